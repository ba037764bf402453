/// The client's request that a task is working on. Has no query, header or body, which may contain secrets.
package struct RequestActivity: Equatable, Sendable {
    let verb: String
    /// Empty during authentication.
    let user: String
    let group: String
    /// The path of a request that is not for a resource.
    let resource: String
    let subresource: String
    let namespace: String
    let name: String

    @TaskLocal package static var current: RequestActivity?

    package init(
        verb: String, user: String, group: String, resource: String, subresource: String, namespace: String,
        name: String
    ) {
        self.verb = verb
        self.user = user
        self.group = group
        self.resource = resource
        self.subresource = subresource
        self.namespace = namespace
        self.name = name
    }

    /// Runs `work` as this request, so that the log names the request if the process dies meanwhile.
    package func run<Value, Failure: Error>(_ work: () async throws(Failure) -> Value) async throws(Failure) -> Value {
        let slot: WorkTable.Slot? = WorkTable.shared?.begin(self)
        defer { slot?.end() }
        let result: Result<Value, Failure> = await Self.$current.withValue(self) {
            do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// Writes `request patch deployments.apps/scale default/web by user alice`.
    package func describe(to sink: inout some TextSink) {
        sink.put("request ", verb)
        sink.put(" ", resource)
        if !group.isEmpty { sink.put(".", group) }
        if !subresource.isEmpty { sink.put("/", subresource) }
        if !namespace.isEmpty { sink.put(name.isEmpty ? " in " : " ", namespace) }
        if !name.isEmpty { sink.put(namespace.isEmpty ? " " : "/", name) }
        sink.put(user.isEmpty ? " during authentication" : " by user ", user)
    }
}
