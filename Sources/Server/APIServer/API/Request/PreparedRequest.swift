import APIErrors
import Authentication
import Authorization
import Registry
import Wire

/// What the head of a request for one object says, except for the object's name: route, parameters and formats.
/// Requests that differ only in the name and the body share it.
///
/// It has no decision about the client. Each request is authenticated, queued, authorized and audited as any other.
public final class PreparedRequest: Sendable {
    /// The name in the request from which it was made; nil for a create.
    public var name: String? { context.target.name }
    public var hasSubresource: Bool { context.target.subresource != nil }

    fileprivate let generation: UInt64
    /// Has an empty body.
    fileprivate let request: APIRequest
    fileprivate let context: RequestContext
    let wantsIndentation: Bool
    let handler: OperationHandler
    let form: ResponseFormat
    /// Has no caller, and an empty body.
    let operation: Operation

    /// Returns nil if no other request can share the head. Errors have been reported to the request itself.
    fileprivate init?(_ sent: APIRequest, _ registry: Registry) async {
        var request: APIRequest = sent
        request.body = { () throws(APIError) in [] }
        request.upload = nil
        request.stream = { nil }
        generation = registry.hub.generation
        var context = RequestContext(request, from: RequestSender(request, isAudited: true))
        let catalog: ResourceCatalog = registry.resources.current
        guard Endpoint(context.target, catalog) == nil, context.auditID == nil,
            let route = try? Router(catalog).route(context.target), route.handler != .connection,
            let form = try? ResponseFormat(request, for: route),
            let operation = try? await Operation(route, context, request, body: request.body), operation.isReusable
        else { return nil }
        context.counted = RequestClass(route, context.target)
        context.isPrepared = true
        wantsIndentation = request.wantsIndentation(context.query)
        handler = route.handler
        self.context = context
        self.request = request
        self.form = form
        self.operation = operation
    }
}

extension APIServer {
    /// Returns nil for a request that cannot be prepared.
    public func prepare(_ request: APIRequest) async -> PreparedRequest? { await PreparedRequest(request, registry) }

    /// Whether the same head would still be prepared in the same way.
    public func isCurrent(_ prepared: PreparedRequest) -> Bool { prepared.generation == registry.hub.generation }

    /// Returns what ``respond(to:)-(APIRequest)`` would.
    ///
    /// - Parameter name: Needs no percent-decoding.
    package func respond(to prepared: PreparedRequest, name: String?, path: String, upload: Upload?) async
        -> APIResponse
    {
        var context: RequestContext = prepared.context
        context.target.name = name
        context.target.path = path
        guard case .encoded = prepared.operation.body else {
            return await respond(to: prepared.request, prepared, &context)
        }
        var request: APIRequest = prepared.request
        request.upload = upload
        return await respond(to: request, prepared, &context)
    }
}
