/// What a task or thread is working on. If the process traps, the signal handler records it as the cause.
package struct Activity: Hashable, Sendable {
    /// Such as `job-controller`.
    package var component: String
    /// Empty for the key of a work queue, and if there is no object.
    package var kind: String = ""
    package var namespace: String = ""
    /// Empty if there is no object.
    package var name: String = ""
    /// The scheduling strategy whose code is running, if any.
    package var strategy: String = ""

    /// Nil outside of components, such as in a client's request.
    @TaskLocal package static var current: Activity?

    package init(component: String) { self.component = component }

    /// The same component at work on an object.
    package func about(kind: String, namespace: String, name: String) -> Activity {
        var activity = Activity(component: component)
        activity.kind = kind
        activity.namespace = namespace
        activity.name = name
        return activity
    }

    /// Runs `work` as this activity. Tasks that it starts inherit the activity.
    package func run<Value>(_ work: () -> Value) -> Value {
        let slot: WorkTable.Slot? = WorkTable.shared?.begin(self)
        defer { slot?.end() }
        return Self.$current.withValue(self) {
            trapIfInjected()
            return work()
        }
    }

    package func run<Value>(_ work: () async -> Value) async -> Value {
        let slot: WorkTable.Slot? = WorkTable.shared?.begin(self)
        defer { slot?.end() }
        return await Self.$current.withValue(self) {
            trapIfInjected()
            return await work()
        }
    }

    /// Runs work of the current component on an object.
    package static func run<Value>(kind: String, namespace: String, name: String, _ work: () -> Value) -> Value {
        guard let current else { return work() }
        return current.about(kind: kind, namespace: namespace, name: name).run(work)
    }

    /// Runs code of a scheduling strategy.
    package static func run<Value>(strategy: String, _ work: () -> Value) -> Value {
        var activity: Activity = current ?? Activity(component: "scheduler")
        activity.strategy = strategy
        return activity.run(work)
    }
}

extension Activity: CustomStringConvertible {
    /// `job-controller, working on default/report`
    package var description: String { StringSink.text { describe(to: &$0) } }

    /// `Pod default/web`
    package var object: String { StringSink.text { describeObject(to: &$0) } }

    package func describe(to sink: inout some TextSink) {
        if strategy.isEmpty { sink.put("", component) } else { sink.put("the scheduling strategy ", strategy) }
        guard !name.isEmpty else { return }
        sink.put(", working on ")
        describeObject(to: &sink)
    }

    private func describeObject(to sink: inout some TextSink) {
        sink.put("", kind)
        sink.put(kind.isEmpty ? "" : " ", namespace)
        sink.put(namespace.isEmpty ? "" : "/", name)
    }
}
