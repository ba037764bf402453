import APIErrors
import Audit
import Authentication
import Authorization
import CEL
import Kubernetes
import Registry
import Synchronization
import Wire

/// Collects what the audit log has of one request, and writes it at the stages of the request.
///
/// The last event is written when the response is complete. A watch holds the record until it ends.
final class AuditRecord: OperationAudit {
    fileprivate struct State {
        /// Nil until the user is known, and if the policy leaves the request out.
        var event: AuditEvent?
        var decision = AuditPolicy.Decision()
        /// Nil once it is written.
        var lastStage: AuditPolicy.Stage? = .responseComplete
    }

    /// What the client gives to the request, beside its target.
    struct Source: Sendable {
        var requestURI = ""
        var sourceIPs: [String] = []
        var userAgent = ""
    }

    /// Larger objects in responses are left out, with an annotation that says so.
    private static let responseBytesMax = 16 << 20
    /// Requests that take longer have their time in an annotation.
    private static let latencyMin = Duration.milliseconds(500)

    /// The ID in the header Audit-ID of the response.
    let id: String
    private let log: AuditLog
    private let target: RequestTarget
    private let source: Source
    private let now: @Sendable () -> Timestamp
    private let received: Timestamp
    private let state = Mutex(State())

    init(
        _ log: AuditLog, id: String, _ target: RequestTarget, _ source: Source,
        now: @escaping @Sendable () -> Timestamp
    ) {
        (self.log, self.id, self.target, self.source, self.now) = (log, id, target, source, now)
        received = now()
    }

    deinit { if let event = takeLastEvent() { log.enqueue(event) } }

    private var level: AuditPolicy.Level { state.withLock { $0.decision.level } }
    /// Nil if the policy leaves the request out, which is known when the user is.
    var ifLogged: AuditRecord? { level == .none ? nil : self }
    /// Whether the log has what the client sent.
    var hasRequestObject: Bool { level >= .request }

    // MARK: Stages

    /// Asks the policy, and logs that the request was received.
    ///
    /// - Parameter user: As authenticated, which may impersonate another one.
    /// - Throws: 500 if requests must not go on without the log.
    func begin(by user: UserInfo) async throws(APIError) {
        decide(user)
        guard await write(.requestReceived) else { throw .internalError("failed to store audit event") }
    }

    /// Logs a request whose credentials are refused, when it is answered.
    func refuse(_ credentials: Credentials) {
        decide(nil)
        change { $0.responseStatus = ValueMap([("message", .string(credentials.attempts))]) }
        state.withLock { $0.lastStage = .responseStarted }
    }

    private func decide(_ user: UserInfo?) {
        let asked = Attributes(of: target, by: user ?? UserInfo(name: ""))
        let decision = log.decision(on: asked)
        guard decision.level != .none else { return }
        var event = AuditEvent(
            level: decision.level, id: id, requestURI: source.requestURI, asked, by: user, received: received)
        (event.sourceIPs, event.userAgent) = (source.sourceIPs, source.userAgent)
        state.withLock { [event] in ($0.event, $0.decision) = (event, decision) }
    }

    /// Logs that the response begins or, if it is a whole, that it is complete. The record of any other response is
    /// complete when its body is.
    func answer(_ response: inout APIResponse) async {
        record(status: response.status)
        let isRefused = state.withLock { $0.lastStage == .responseStarted }
        if target.isLongRunning, !isRefused { await write(.responseStarted) }
        switch response.body {
        case .bytes: await complete()
        case .stream(let write):
            response.body = .stream { [self] writer in
                do { try await write(writer) } catch {
                    await complete()
                    throw error
                }
                await complete()
            }
        // Its encoder has the operation, which has the record.
        case .watch: break
        }
    }

    /// Logs the result of a request of this process. A watch holds the record.
    func answer(_ result: Result<Outcome, APIError>) async {
        record(status: result.httpStatus)
        guard case .success(.watch) = result else { return await complete() }
        await write(.responseStarted)
    }

    private func complete() async {
        if let event = takeLastEvent() { _ = await log.write(event) }
    }

    private func takeLastEvent() -> AuditEvent? {
        state.withLock { state in
            defer { state.lastStage = nil }
            return state.lastStage.flatMap { event(at: $0, state) }
        }
    }

    /// - Returns: Whether the request may go on.
    @discardableResult
    private func write(_ stage: AuditPolicy.Stage) async -> Bool {
        guard let event = state.withLock({ event(at: stage, $0) }) else { return true }
        return await log.write(event)
    }

    private func event(at stage: AuditPolicy.Stage, _ state: State) -> AuditEvent? {
        guard var event = state.event, !state.decision.omittedStages.contains(stage) else { return nil }
        event.stage = stage
        if stage != .requestReceived { event.stageTime = now() }
        if stage == .responseComplete {
            let latency = event.stageTime - received
            if latency > Self.latencyMin {
                let nanoseconds = Int64(latency / .nanoseconds(1))
                event.annotations["apiserver.latency.k8s.io/total"] = GoDuration(nanoseconds: nanoseconds).text
            }
        }
        return event
    }

    // MARK: Contents

    private func change(_ body: (inout AuditEvent) -> Void) {
        state.withLock { state in
            guard var event = state.event else { return }
            state.event = nil
            body(&event)
            state.event = event
        }
    }

    /// Adds an annotation, unless there is one with this key.
    func annotate(_ key: String, _ value: String) {
        change { if $0.annotations[key] == nil { $0.annotations[key] = value } }
    }

    func record(_ verdict: Verdict) {
        annotate("authorization.k8s.io/decision", verdict.decision == .allow ? "allow" : "forbid")
        annotate("authorization.k8s.io/reason", verdict.reason)
    }

    /// - Parameter constraint: The verb of constrained impersonation; nil without.
    func record(impersonated user: UserInfo, constraint: String?) {
        change { ($0.impersonatedUser, $0.impersonationConstraint) = (user, constraint) }
    }

    private func record(status code: Int) {
        change { event in
            var status = event.responseStatus ?? ValueMap()
            status["metadata"] = status["metadata"] ?? .map(ValueMap())
            status["code"] = .int(Int64(code))
            event.responseStatus = status
        }
    }

    /// Records an object of the request. The first is the client's; others are made of it.
    func record(request object: Message) {
        guard level != .none else { return }
        let metadata = object.type.isCustom || object.type.field("metadata") != nil ? object.metadata : nil
        let value = hasRequestObject ? shown(object.asJSON) : nil
        change { event in
            if event.requestObject == nil { event.requestObject = value }
            guard let metadata, var reference = event.object else { return }
            if reference.namespace.isEmpty { reference.namespace = metadata.namespace }
            if reference.name.isEmpty { reference.name = metadata.name }
            if reference.uid.isEmpty { reference.uid = metadata.uid }
            if reference.resourceVersion.isEmpty { reference.resourceVersion = metadata.resourceVersion }
            event.object = reference
        }
    }

    func record(patchOf operation: Operation) {
        guard hasRequestObject, operation.verb == .patch, case .encoded(let bytes, _) = operation.body else { return }
        let patch = operation.write.patch == .apply ? Value(loggedYAML: bytes) : Value(loggedJSON: bytes)
        change { $0.requestObject = patch }
    }

    func record(_ error: APIError) {
        let status = error.status.tree
        record(status: status)
        if level == .requestResponse { change { $0.responseObject = status.asJSON } }
    }

    private func record(status: Message) {
        guard level != .none, case .map(var fields) = status.asJSON else { return }
        (fields["kind"], fields["apiVersion"]) = (nil, nil)
        // The text about refused credentials stays.
        change { $0.responseStatus = $0.responseStatus ?? fields }
    }

    /// Replaces the result of a request that succeeded, and is refused after all.
    func replace(with error: APIError) {
        change { ($0.responseStatus, $0.responseObject) = (nil, nil) }
        record(error)
    }

    /// Sets the version of the object that the client receives.
    func record(resourceVersion: String) {
        change { event in
            guard case .map(var object)? = event.responseObject, case .map(var metadata)? = object["metadata"] else {
                return
            }
            metadata["resourceVersion"] = .string(resourceVersion)
            object["metadata"] = .map(metadata)
            event.responseObject = .map(object)
        }
    }

    /// Records the object or the list that the client receives.
    func record(_ outcome: Outcome, of operation: Operation) async {
        if case .tree(let tree, _) = outcome, tree.type === MetaV1.Status.messageType { record(status: tree) }
        if case .watch = outcome { return }
        guard level == .requestResponse else { return }
        do throws(APIError) {
            let response = try ResponseEncoder(form: .json, operation: operation, now: now).encode(outcome)
            let object = shown(try await response.json(upTo: Self.responseBytesMax))
            change { $0.responseObject = object }
        } catch { annotate("audit.k8s.io/truncated", "true") }
    }

    private func shown(_ object: Value) -> Value {
        state.withLock { $0.decision.omitsManagedFields } ? object.withoutManagedFields : object
    }
}

extension Message {
    fileprivate var asJSON: Value {
        var writer = ByteWriter()
        ObjectCodec.encode(self, .json, into: &writer)
        return Value(loggedJSON: writer.array())
    }
}

extension Value {
    fileprivate init(loggedYAML bytes: [UInt8]) {
        do throws(YAMLError) { self = try Value(yaml: bytes) } catch {
            self = .string(String(decoding: bytes, as: UTF8.self))
        }
    }

    /// An object, or a list of objects, without their managed fields.
    fileprivate var withoutManagedFields: Value {
        guard case .map(var fields) = self else { return self }
        if case .map(var metadata)? = fields["metadata"] {
            metadata["managedFields"] = nil
            fields["metadata"] = .map(metadata)
        }
        if case .list(let items)? = fields["items"] { fields["items"] = .list(items.map(\.withoutManagedFields)) }
        return .map(fields)
    }
}

extension Credentials {
    /// Which credentials the client sent, with Kubernetes' words.
    fileprivate var attempts: String {
        let scheme = (authorization ?? "").split(separator: " ").first?.lowercased()
        var methods = [scheme].compactMap { $0 }.filter { ["basic", "bearer"].contains($0) }
        if certificate != nil || hasRefusedCertificate { methods.append("x509") }
        return methods.isEmpty
            ? "Authentication failed, no credentials provided"
            : "Authentication failed, attempted: \(methods.joined(separator: ", "))"
    }
}
