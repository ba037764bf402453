public import APIErrors
import Authentication
import Authorization
import Crashes
import Registry
import Wire

/// What the head of a request for one object says, except for the object's name: route, parameters and formats.
/// Requests that differ only in the name and the body share it.
///
/// It has no decision about the client. Each request is authenticated, queued and authorized as any other.
public final class PreparedRequest: Sendable {
    /// The name in the request from which it was made; nil for a create.
    public var name: String? { target.name }
    public var hasSubresource: Bool { target.subresource != nil }

    fileprivate let generation: UInt64
    fileprivate let method: String
    fileprivate let credentials: Credentials
    fileprivate let accept: String
    fileprivate let query: QueryParameters
    fileprivate let target: RequestTarget
    fileprivate let handler: OperationHandler
    fileprivate let form: ResponseFormat
    fileprivate let counted: RequestClass
    /// Has no caller, and an empty body.
    fileprivate let operation: Operation

    /// Returns nil for a request that needs more than ``APIServer/respond(to:name:path:body:)`` does.
    fileprivate init?(_ sent: APIRequest, _ registry: Registry) async {
        var request: APIRequest = sent
        request.body = { () throws(APIError) in [] }
        generation = registry.hub.generation
        let context: RequestContext = RequestContext(request, registry.resources.current)
        guard case .resource = Endpoint(context.target, context.catalog), request.impersonation.isEmpty,
            request.header("audit-id").isEmpty, request.credentials.warning == nil,
            !request.wantsIndentation(context.query), let route = try? Router(context.catalog).route(context.target),
            case .registry = route.handler, let form = try? ResponseFormat(request, for: route),
            var operation = try? await Operation(
                route, context.target, by: context.caller, request: request, query: context.query),
            operation.isReusable
        else { return nil }
        operation.write.wantsJSON = form == .json
        var counted: RequestClass = RequestClass(route, context.target)
        counted.add(operation.write)
        method = request.method
        credentials = request.credentials
        accept = request.header("accept")
        query = context.query
        target = context.target
        handler = route.handler
        self.form = form
        self.counted = counted
        self.operation = operation
    }
}

extension APIServer {
    /// Returns nil for a request that cannot be prepared. The audit log needs the whole head of each.
    public func prepare(_ request: APIRequest) async -> PreparedRequest? {
        audit == nil ? await PreparedRequest(request, registry) : nil
    }

    /// Whether the same head would still be prepared in the same way.
    public func isCurrent(_ prepared: PreparedRequest) -> Bool { prepared.generation == registry.hub.generation }

    /// Returns what ``respond(to:)-(APIRequest)`` would.
    ///
    /// - Parameter name: Needs no percent-decoding.
    public func respond(
        to prepared: PreparedRequest, name: String?, path: String,
        body: (SlowUpload) async throws(APIError) -> [UInt8]
    ) async -> APIResponse {
        let arrival: Metrics.RequestStart = metrics.begin(method: prepared.method)
        var target: RequestTarget = prepared.target
        target.name = name
        target.path = path
        var place: RequestPlace?
        var isAuthenticated: Bool = false
        var response: APIResponse
        do throws(APIError) {
            let caller: UserInfo = try await authenticator.identity(
                of: prepared.credentials, path: path, now: registry.environment.now())
            isAuthenticated = caller.name != UserInfo.Name.anonymous
            observeCertificate(of: prepared.credentials)
            let admitted: RequestPlace = await admit(target, by: caller, prepared.query)
            place = admitted
            if let seconds = place?.retryAfterSeconds {
                metrics.recordTermination(prepared.counted, code: 429)
                response = .refusal(retryAfterSeconds: seconds)
            } else {
                try await permit(target, caller, place?.slot)
                var operation: Operation = prepared.operation
                operation.reuse(
                    by: caller, name: name, body: operation.verb == .get ? [] : try await body(slowUpload(at: admitted))
                )
                operation.slot = place?.slot
                response = try await RequestActivity(target, by: caller).run { () async throws(APIError) in
                    try await self.response(
                        to: operation, by: prepared.handler, prepared.form, accept: prepared.accept, nil)
                }
            }
        } catch { response = ResponseEncoder.encode(error, accept: prepared.accept) }
        if let admission = place?.admission { response.add(admission) }
        if let place { response.charge(to: responseMemory, place) }
        response.addCommonHeaders { registry.environment.makeUID() }
        response.isForUnauthenticated = !isAuthenticated
        response.hold(metrics.observe(prepared.counted, code: response.status, since: arrival))
        extendLifetime(place)
        return response
    }
}
