import APIErrors
import Authorization
import Kubernetes
import Registry
import Wire

/// Who responds to an HTTP request that is not for a resource of this server.
enum Endpoint {
    /// Another module: the paths below `/martlet/`.
    case operators
    /// An aggregated API server.
    case remote(RemoteAPI)
    case health
    case debuggingPage(DebuggingPage)
    case flowControlPage(FlowControlPage)
    /// Discovery, OpenAPI, metrics, keys and the version.
    case document

    /// Returns nil for the resources of this server: ``Router``.
    init?(_ target: RequestTarget, _ catalog: ResourceCatalog) {
        if target.path.hasPrefix("/martlet/") {
            self = .operators
        } else if let api = catalog.remote.api(path: target.path) {
            self = .remote(api)
        } else if target.isResource {
            return nil
        } else if HealthCheck.isAsked(by: target) {
            self = .health
        } else if let page = FlowControlPage(path: target.path) {
            self = .flowControlPage(page)
        } else {
            self = DebuggingPage(path: target.path).map { .debuggingPage($0) } ?? .document
        }
    }
}

extension APIServer {
    func response(
        of endpoint: Endpoint, to request: APIRequest, _ context: inout RequestContext, _ catalog: ResourceCatalog
    ) async throws(APIError) -> APIResponse {
        let (target, query) = (context.target, context.query)
        switch endpoint {
        case .operators:
            if let writes, target.path == WriteLog.path, target.verb == "get" {
                return writes.response(query, faults: faults)
            }
            if let response = try await undeleteResponse(to: request, context) { return response }
            if let response = try await leftoversResponse(context) { return response }
            let response = try await operatorPaths?.respond(verb: target.verb, path: target.path, query: query)
            return response ?? NonResourceEndpoints.notFound
        case .remote(let api):
            // The other server does the work, and may itself wait for requests to this one.
            context.slot?.release()
            context.place?.reservation = nil
            return try await forward(request, context, to: api)
        case .health: return health(target, query)
        case .debuggingPage(let page): return try show(page, target, request)
        case .flowControlPage(let page): return show(page, target, query)
        case .document where target.path == PodResourceMetrics.path && target.verb == "get":
            return try await longRequests.run(for: context.caller) { [registry] () throws(APIError) in
                var page = PodResourceMetrics()
                try registry.forEachReadable(CoreV1.Pod.messageType) { page.add(CoreV1.Pod(unchecked: $0)) }
                return NonResourceEndpoints.text(page.text, type: "text/plain; version=0.0.4; charset=utf-8")
            }
        case .document:
            return try await longRequests.run(for: context.caller) { [self] () throws(APIError) in
                try nonResourceEndpoints.respond(target, request, query, metrics, catalog)  // 404, 406
            }
        }
    }
}
