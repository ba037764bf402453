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
        var convertedPatch: [UInt8]?
        var form: ResponseFormat = .json
        /// Nil once it is written.
        var lastStage: AuditPolicy.Stage? = .responseComplete
    }

    /// Larger objects in responses are left out, with an annotation that says so.
    private static let responseBytesMax = 16 << 20
    /// Requests that take longer have their time in an annotation.
    private static let latencyMin = Duration.milliseconds(500)

    /// The ID in the header Audit-ID of the response.
    let id: String
    private let log: AuditLog
    private let target: RequestTarget
    private let sender: RequestSender?
    /// Without the question mark; empty if the request has not come over HTTP.
    private let queryText: Substring
    private let query: QueryParameters
    /// Whether only the last stage is written, since the request may be discarded.
    private let isProvisional: Bool
    private let now: @Sendable () -> Timestamp
    private let received: Timestamp
    private let state = Mutex(State())

    init(_ log: AuditLog, of request: borrowing RequestContext, _ environment: Registry.Environment) {
        self.log = log
        id = request.auditID ?? environment.makeUID()
        target = request.target
        sender = request.sender
        queryText = request.queryText
        query = request.query
        isProvisional = request.opensCall
        now = environment.now
        received = environment.now()
    }

    deinit { if let event = takeLastEvent() { log.enqueue(event) } }

    private var level: AuditPolicy.Level { state.withLock { $0.decision.level } }
    /// Nil if the policy leaves the request out, which is known when the user is.
    var ifLogged: AuditRecord? { level > .none ? self : nil }
    /// Whether the log has what the client sent.
    var hasRequestObject: Bool { level >= .request }
    /// Whether the log has what the client receives.
    var hasResponseObject: Bool { level >= .requestResponse }

    // MARK: Stages

    /// Asks the policy, and logs that the request was received.
    ///
    /// - Parameter user: As authenticated, which may impersonate another one.
    /// - Throws: 500 if requests must not go on without the log.
    func begin(by user: UserInfo) async throws(APIError) {
        decide(user)
        guard !isProvisional else { return }
        guard await write(.requestReceived) else { throw .internalError("failed to store audit event") }
    }

    func discard() { state.withLock { $0.lastStage = nil } }

    /// Logs a request whose credentials are refused, when it is answered.
    func refuse(_ credentials: Credentials) {
        decide(nil)
        state.withLock { state in
            state.event?.responseStatus = ValueMap([("message", .string(credentials.attempts))])
            state.lastStage = .responseStarted
        }
    }

    private func decide(_ user: UserInfo?) {
        let asked = Attributes(of: target, by: user ?? UserInfo(name: ""))
        let decision = log.decision(on: asked)
        guard decision.level > .none else { return }
        let uri: String = target.uri(query: queryText.isEmpty ? query.text[...] : queryText)
        state.withLock { state in
            var event = AuditEvent(
                level: decision.level, id: id, requestURI: uri, asked, by: user,
                received: received)
            event.sourceIPs = sender?.sourceIPs ?? []
            event.userAgent = sender?.userAgent ?? ""
            state.event = event
            state.decision = decision
        }
    }

    /// Logs that the response begins or, if it is a whole, that it is complete. The record of any other response is
    /// complete when its body is.
    func answer(_ response: inout APIResponse) async {
        record(status: response.status)
        if target.isLongRunning, state.withLock({ $0.lastStage != .responseStarted }) { await write(.responseStarted) }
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
        // Its session has the record.
        case .watch: break
        }
    }

    /// Logs the result of a request that has not come over HTTP. A watch holds the record.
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
            guard let stage = state.lastStage.take() else { return nil }
            return event(at: stage, state)
        }
    }

    /// - Returns: Whether the request may go on.
    @discardableResult
    private func write(_ stage: AuditPolicy.Stage) async -> Bool {
        guard let event = state.withLock({ event(at: stage, $0) }) else { return true }
        return await log.write(event)
    }

    private func event(at stage: AuditPolicy.Stage, _ state: State) -> AuditEvent? {
        guard !state.decision.omittedStages.contains(stage), var event = state.event else { return nil }
        event.stage = stage
        if stage != .requestReceived { event.stageTime = now() }
        if stage == .responseComplete {
            let latency = event.stageTime - received
            if latency > Self.latencyMin {
                let nanoseconds = Int64(latency / .nanoseconds(1))
                event.annotate("apiserver.latency.k8s.io/total", GoDuration(nanoseconds: nanoseconds).text)
            }
        }
        return event
    }

    // MARK: Contents

    /// Adds an annotation, unless there is one with this key.
    func annotate(_ key: String, _ value: String) { state.withLock { $0.event?.annotate(key, value) } }

    func record(_ verdict: Verdict) {
        annotate("authorization.k8s.io/decision", verdict.decision == .allow ? "allow" : "forbid")
        annotate("authorization.k8s.io/reason", verdict.reason)
    }

    /// - Parameter constraint: The verb of constrained impersonation; nil without.
    func record(impersonated user: UserInfo, constraint: String?) {
        state.withLock { state in
            state.event?.impersonatedUser = user
            state.event?.impersonationConstraint = constraint
        }
    }

    private func record(status code: Int) { state.withLock { $0.event?.responseCode = code } }

    /// Records an object of the request. The first is the client's; others are made of it.
    func record(request object: Message) {
        if object.type.isCustom || object.type.field("metadata") != nil {
            state.withLock { $0.event?.object?.complete(from: object.metadata) }
        }
        guard state.withLock({ $0.decision.level >= .request && $0.event?.requestObject == nil }) else { return }
        let json: JSONText? = shown(ObjectCodec.encode(object, .json), isList: false)
        state.withLock { $0.event?.requestObject = json }
    }

    func replace(request object: Message) {
        state.withLock { state in
            state.event?.object?.resourceVersion = ""
            state.event?.requestObject = nil
        }
        record(request: object)
    }

    /// Has the event show a table or metadata, as the response does.
    func show(_ form: ResponseFormat) {
        state.withLock { state in
            state.form = form
            state.form.encoding = .json
        }
    }

    func record(convertedPatch json: [UInt8]) { state.withLock { $0.convertedPatch = json } }

    /// Records the patch of an operation that has been executed.
    func record(patchOf operation: Operation) {
        guard case .patch = operation.verb, hasRequestObject, case .encoded(let bytes, _) = operation.body else {
            return
        }
        let converted: [UInt8]? = state.withLock { $0.convertedPatch.take() }
        let patch: JSONText = JSONText(patch: converted ?? bytes, mayBeYAML: operation.write.patch == .apply)
        state.withLock { $0.event?.requestObject = patch }
    }

    func record(_ error: APIError) {
        guard level > .none else { return }
        let status = error.status.tree
        record(status: status)
        if hasResponseObject { record(response: ObjectCodec.encode(status, .json), isList: false) }
    }

    private func record(status: Message) {
        // The text about refused credentials stays.
        state.withLock { if $0.event?.responseStatus == nil { $0.event?.responseStatus = status.jsonMembers } }
    }

    /// Replaces the result of a request that succeeded, and is refused after all.
    func replace(with error: APIError) {
        state.withLock { $0.event?.responseStatus = nil }
        record(error)
    }

    /// Records the object that the client receives, and leaves its JSON in it for the response.
    func record(response object: inout EncodedObject) {
        guard hasResponseObject else { return }
        object.json = object.json ?? SharedJSON()
        do throws(APIError) { record(response: try object.jsonResponse(), isList: false) } catch { markTruncated() }
    }

    /// Records the object or the list that the client receives.
    func record(_ outcome: inout Outcome, of operation: Operation) async {
        if case .tree(let tree, _) = outcome, tree.type === MetaV1.Status.messageType { record(status: tree) }
        guard hasResponseObject else { return }
        let form: ResponseFormat = state.withLock { $0.form }
        switch outcome {
        case .object(let object, _) where form.shape != .object:
            var writer = ByteWriter()
            do throws(APIError) {
                try ResponseEncoder(form: form, operation: operation, now: now).append(object, to: &writer)
                record(response: writer.array(), isList: false)
            } catch { markTruncated() }
        case .object(var object, let status):
            record(response: &object)
            outcome = .object(object, status: status)
        case .tree(let tree, _): record(response: ObjectCodec.encode(tree, .json), isList: !tree.type.hasObjectMeta)
        case .list(let list):
            do {
                let response = try ResponseEncoder(form: form, operation: operation, now: now).list(list)
                record(response: try await response.bytes(upTo: Self.responseBytesMax), isList: true)
            } catch { markTruncated() }
        case .watch: break
        }
    }

    private func record(response bytes: [UInt8], isList: Bool) {
        guard bytes.count <= Self.responseBytesMax else { return markTruncated() }
        let json: JSONText? = shown(bytes, isList: isList)
        state.withLock { $0.event?.responseObject = json }
    }

    private func shown(_ bytes: [UInt8], isList: Bool) -> JSONText? {
        let json: JSONText = JSONText(written: bytes)
        guard state.withLock({ $0.decision.omitsManagedFields }) else { return json }
        do throws(JSONError) { return try json.withoutManagedFields(isList: isList) } catch {
            markTruncated()
            return nil
        }
    }

    private func markTruncated() { annotate("audit.k8s.io/truncated", "true") }
}

extension AuditEvent.ObjectReference {
    /// Adds what the request's path does not say.
    fileprivate mutating func complete(from metadata: MetaV1.ObjectMeta) {
        if namespace.isEmpty { namespace = metadata.namespace }
        if name.isEmpty { name = metadata.name }
        if uid.isEmpty { uid = metadata.uid }
        if resourceVersion.isEmpty { resourceVersion = metadata.resourceVersion }
    }
}

extension JSONText {
    /// A malformed patch becomes a string. The request itself reports the error.
    fileprivate init(patch bytes: [UInt8], mayBeYAML: Bool) {
        if let json = try? JSONText(checking: bytes) {
            self = json
        } else if mayBeYAML, let document = bytes.withRawSpan({ try? YAMLAsJSON.first(of: $0) }),
            let json = try? JSONText(checking: document.json)
        {
            self = json
        } else {
            self.init(.string(String(decoding: bytes, as: UTF8.self)))
        }
    }
}

extension RequestTarget {
    /// A request that does not come over HTTP gets the URI that it would have there.
    fileprivate func uri(query: Substring) -> String {
        guard path.isEmpty, isResource else { return query.isEmpty ? path : "\(path)?\(query)" }
        var parts = group.isEmpty ? ["", "api", version] : ["", "apis", group, version]
        if let namespace, resource != "namespaces" { parts += ["namespaces", namespace] }
        parts += [resource] + [name, subresource].compactMap { $0 }
        let all: String = [query, verb == "watch" ? "watch=true" : ""].filter { !$0.isEmpty }.joined(separator: "&")
        return parts.joined(separator: "/") + (all.isEmpty ? "" : "?\(all)")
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
