public import APIErrors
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
    public var name: String? { target.name }
    public var hasSubresource: Bool { target.subresource != nil }

    fileprivate let generation: UInt64
    /// Has an empty body.
    let request: APIRequest
    let options: RequestContext.Options
    let source: AuditRecord.Source
    let accept: String
    let query: QueryParameters
    let target: RequestTarget
    let handler: OperationHandler
    let form: ResponseFormat
    let counted: RequestClass
    /// Has no caller, and an empty body.
    let operation: Operation

    /// Returns nil if no other request can share the head. Errors have been reported to the request itself.
    fileprivate init?(_ sent: APIRequest, _ registry: Registry) async {
        var request: APIRequest = sent
        request.body = { () throws(APIError) in [] }
        request.upload = nil
        request.stream = { nil }
        generation = registry.hub.generation
        let context: RequestContext = RequestContext(request)
        let catalog: ResourceCatalog = registry.resources.current
        guard case .resource = Endpoint(context.target, catalog), context.options.auditID == nil,
            let route = try? Router(catalog).route(context.target), route.handler != .connection,
            let form = try? ResponseFormat(request, for: route),
            let operation = try? await Operation(
                route, context.target, by: context.caller, request: request, query: context.query),
            operation.isReusable
        else { return nil }
        var counted: RequestClass = RequestClass(route, context.target)
        counted.add(operation.write)
        options = context.options
        source = AuditRecord.Source(request)
        accept = request.header("accept")
        query = context.query
        target = context.target
        handler = route.handler
        self.request = request
        self.form = form
        self.counted = counted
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
    public func respond(
        to prepared: PreparedRequest, name: String?, path: String,
        body: @escaping @Sendable (SlowUpload) async throws(APIError) -> [UInt8]
    ) async -> APIResponse {
        var context = RequestContext(prepared, name: name, path: path)
        if case .encoded = prepared.operation.body { context.request.upload = body }
        return await respond(in: &context)
    }
}
