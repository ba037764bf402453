package import Crashes
import Kubernetes
package import Logging
package import Monitoring
import Synchronization
package import Wire

/// Keeps components from the objects that have crashed them, so that the process stays up. Reports each skip once in
/// the log, in an event and in a metric.
package final class CrashGuard: Sendable {
    /// The state of an object that a user can change.
    private struct Version: Equatable {
        let uid: String
        let generation: Int
        let isDeleted: Bool

        init?(_ object: Message?) {
            guard let metadata = object?.objectMeta else { return nil }
            uid = metadata.uid
            generation = metadata.generation
            isDeleted = metadata.isBeingDeleted
        }
    }

    private struct Skip {
        let scope: CrashHistory.Scope
        /// Of a single object, as it was first skipped.
        let version: Version?
    }

    private struct State {
        var history: CrashHistory
        /// By the activity without the fields that its scope ignores.
        var skips: [Activity: Skip] = [:]
    }

    /// Nil if nothing has crashed recently.
    @TaskLocal private static var current: CrashGuard?

    private let state: Mutex<State>
    private let hasCrashes: Bool
    private let path: String
    private let save: @Sendable (CrashHistory) -> Void
    private let events: EventRecorder
    private let logger: Logger

    /// - Parameters:
    ///   - path: The file of the history, for messages.
    ///   - save: Called when the history has changed.
    package init(
        _ history: CrashHistory, path: String, events: EventRecorder, logger: Logger,
        save: @escaping @Sendable (CrashHistory) -> Void
    ) {
        state = Mutex(State(history: history))
        hasCrashes = !history.crashes.isEmpty
        self.path = path
        self.save = save
        self.events = events
        self.logger = logger
    }

    /// Runs `work`, and guards the components that it starts.
    package func protect(_ work: () async -> Void) async {
        guard hasCrashes else { return await work() }
        await withDiscardingTaskGroup { group in
            group.addTask { await self.events.run() }
            await Self.$current.withValue(self) { await work() }
            group.cancelAll()
        }
    }

    /// Runs a component, unless it has crashed too often.
    package static func run(component: String, _ work: () async -> Void) async {
        let activity = Activity(component: component)
        if admits(activity, nil) { await activity.run(work) }
    }

    /// Whether an activity may run.
    ///
    /// - Parameter object: What the activity is about; nil if it does not exist or is not known. A change of the object
    ///   ends its skip.
    package static func admits(_ activity: Activity, _ object: @autoclosure () -> Message?) -> Bool {
        guard let current, let scope = current.state.withLock({ $0.history.skippedScope(of: activity) }) else {
            return true
        }
        return current.admits(activity, in: scope, object())
    }

    /// Ends the skip of an object that was deleted.
    package static func forget(_ activity: Activity) {
        guard let current else { return }
        current.state.withLock { if $0.skips[activity]?.scope == .object { current.forgive(activity, &$0) } }
    }

    private func admits(_ activity: Activity, in scope: CrashHistory.Scope, _ object: Message?) -> Bool {
        let key: Activity =
            scope == .object
            ? activity : activity.about(kind: "", namespace: scope == .namespace ? activity.namespace : "", name: "")
        let version: Version? = scope == .object ? Version(object) : nil
        return state.withLock { state in
            let isChanged: Bool = state.skips[key].map { $0.version != version } ?? false
            let createdSeconds: Int64 = object?.objectMeta.creationTimestamp?.seconds ?? .min
            if scope == .object, isChanged || createdSeconds > state.history.lastSeconds(of: activity) ?? .min {
                forgive(activity, &state)
                return true
            }
            if state.skips.updateValue(Skip(scope: scope, version: version), forKey: key) == nil {
                report(key, scope, object)
            }
            return false
        }
    }

    private func forgive(_ activity: Activity, _ state: inout State) {
        state.history.forgive(activity)
        state.skips[activity] = nil
        save(state.history)
        logger.notice("\(activity.component) no longer skips \(activity.object), which has changed")
    }

    private func report(_ activity: Activity, _ scope: CrashHistory.Scope, _ object: Message?) {
        let reset = "delete \(path) and restart"
        let message: String =
            switch scope {
            case .object:
                "\(activity.component) skips \(activity.object), which has crashed it twice: "
                    + (object == nil ? "" : "change or re-create the object, or ") + reset
            case .namespace:
                "\(activity.component) skips the namespace \(activity.namespace), whose objects have crashed it "
                    + "\(scope.crashesMax) times: remove them, \(reset)"
            case .component:
                "\(activity.component) does not run, as it has crashed \(scope.crashesMax) times: remove the cause, "
                    + reset
            }
        logger.error("\(message)")
        let namespace = CoreV1.ObjectReference {
            $0.apiVersion = "v1"
            $0.kind = "Namespace"
            $0.name = activity.namespace.isEmpty ? "kube-system" : activity.namespace
            $0.namespace = $0.name
        }
        let regarding: CoreV1.ObjectReference? = scope == .object ? object.map { .init(to: $0) } : nil
        events.record(EventNote(.warning, about: regarding ?? namespace, "SkippedAfterCrashes", message))
    }

    package var families: [MetricFamily] {
        let skips: [Activity: Skip] = state.withLock { $0.skips }
        var counts: [[String]: Int64] = [:]
        for (activity, skip) in skips { counts[[activity.component, skip.scope.rawValue], default: 0] += 1 }
        let samples: [MetricFamily.Sample] = counts.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
            MetricFamily.Sample([("component", $0.key[0]), ("scope", $0.key[1])], .integer($0.value))
        }
        return [
            MetricFamily(
                "martlet_skipped_after_crashes", .gauge,
                "Objects, namespaces and components that are skipped because they have crashed the process.", samples)
        ]
    }
}
