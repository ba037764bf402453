import APIErrors
import Authentication
import Authorization
import Kubernetes
import Registry
import Wire

// Requests that are answered by a node or a pod: `kubectl logs`, `exec`, `attach`, `port-forward`, `cp`, and `proxy`.

extension APIServer {
    /// Passes a request on.
    func connect(_ route: Router.Route, _ request: APIRequest, _ context: RequestContext) async throws(APIError)
        -> APIResponse
    {
        try await NodeConnector(api: self, context: context).connect(route, request)
    }
}

/// Connects one user.
private struct NodeConnector {
    let api: APIServer
    let context: RequestContext

    private var caller: UserInfo { context.caller }
    private var registry: Registry { api.registry }
    private var forwarding: ForwardingSettings { api.forwarding }

    func connect(_ route: Router.Route, _ request: APIRequest) async throws(APIError) -> APIResponse {
        let (target, query) = (context.target, context.query)
        let subresource = route.subresource?.name ?? ""
        let name = target.name ?? ""
        let namespace = target.namespace ?? ""
        try await authorizeTunnel()
        try await registry.confirmNewest()
        guard subresource != "log" else { return try await log(of: pod(name, namespace), LogOptions(query, pod: name)) }
        let path = ProxiedPath(request.path, isNamespaced: target.namespace != nil).rest.drop { $0 == "/" }
        let admitted = try await registry.admitConnection(
            route, target, query, path: String(path), by: caller, context.audit?.ifLogged)
        var passed = request
        if admitted.isChanged, let path = admitted.path {
            let asked = ProxiedPath(request.path, isNamespaced: target.namespace != nil)
            passed.path = "\(asked.prefix)/\(path)"
        }
        var response = try await connected(
            to: name, namespace, route.resource.name, subresource, passed, admitted.isChanged ? admitted.query : query)
        for text in admitted.warnings { response.warn(text) }
        return response
    }

    /// With a WebSocket, the method is GET, and the right to read a pod must not be enough.
    private func authorizeTunnel() async throws(APIError) {
        var creation: RequestTarget = context.target
        guard ["attach", "exec", "portforward"].contains(creation.subresource ?? "") else { return }
        creation.verb = "create"
        try await api.permit(Attributes(of: creation, by: caller), context.slot)
    }

    /// The target that was just read may be in a new namespace of the same name, with another owner.
    private func authorizeAgain() async throws(APIError) {
        guard try registry.hasChanged(namespace: context.target.namespace, since: context.authorizedAt) else { return }
        try await api.permit(Attributes(of: context.target, by: caller), context.slot)
        try await authorizeTunnel()
    }

    private func connected(
        to name: String, _ namespace: String, _ resource: String, _ subresource: String, _ request: APIRequest,
        _ query: QueryParameters
    ) async throws(APIError) -> APIResponse {
        switch (resource, subresource) {
        case ("pods", "proxy"):
            let asked = try ProxiedName(name, kind: "pod")
            return try await proxy(request, to: registry.endpoint(ofPod: asked, in: namespace), asked)
        case ("services", "proxy"):
            let asked = try ProxiedName(name, kind: "service")
            return try await proxy(request, to: registry.endpoint(ofService: asked, in: namespace), asked)
        case ("nodes", "proxy"): return try await proxy(request, toNode: ProxiedName(name, kind: "node"))
        case ("pods", _): return try await tunnel(request, subresource, pod(name, namespace), query)
        default: throw .unknownPath
        }
    }

    private func pod(_ name: String, _ namespace: String) async throws(APIError) -> CoreV1.Pod {
        guard let pod: CoreV1.Pod = try registry.find(namespace: namespace, name: name) else {
            throw .notFound(GroupResource(group: "", resource: "pods"), name)
        }
        try await authorizeAgain()
        return pod
    }

    private func kubelet(of name: String) throws(APIError) -> Kubelet {
        guard let node: CoreV1.Node = try registry.find(namespace: nil, name: name) else {
            throw .notFound(GroupResource(group: "", resource: "nodes"), name)
        }
        return try Kubelet(of: node, preferring: forwarding.kubeletAddressTypes)
    }

    /// - Throws: An error with what `failure` makes of the reason if the server cannot be reached.
    private func forward(
        _ request: ForwardedRequest, or failure: (String) -> APIError
    ) async throws(APIError) -> APIResponse {
        try await api.forward(request, for: caller).mapError { failure($0.reason) }.get()
    }

    // MARK: Logs

    private func log(of pod: CoreV1.Pod, _ options: LogOptions) async throws(APIError) -> APIResponse {
        let container = try pod.container(named: options.container)
        guard !pod.spec.nodeName.isEmpty else {
            return APIResponse(status: 204, contentType: "", body: .bytes([]))
        }
        let text = "text/plain"
        guard case .server(let host, let port) = try kubelet(of: pod.spec.nodeName) else {
            return try api.simulatedLog(of: pod, container, options)
        }
        let server = RemoteServer(host: host, port: port, tls: .kubelet(host, isChecked: !options.trustsAnyKubelet))
        let path = "/containerLogs/\(pod.metadata.namespace)/\(pod.metadata.name)/\(container)\(options.query)"
        var response = try await forward(ForwardedRequest(server, target: path)) {
            .failure("Get \("https://\(server.authority)\(path)".quoted): \($0)")
        }
        guard (200...206).contains(response.status) else {
            throw await .ofKubelet(response, GroupResource(group: "", resource: "pods/log"), pod.metadata.name)
        }
        (response.contentType, response.headers, response.isLongRunning) = (text, [], true)
        return response
    }

    // MARK: Commands and ports

    private func tunnel(
        _ request: APIRequest, _ action: String, _ pod: CoreV1.Pod, _ query: QueryParameters
    ) async throws(APIError) -> APIResponse {
        let name = pod.metadata.name
        var path = "\(pod.metadata.namespace)/\(name)"
        if action == "portforward" {
            let ports = query.all("ports").joined(separator: ",")
            path = "/portForward/\(path)" + queryText(ports.isEmpty ? [] : [("port", ports)])
        } else {
            let container = try pod.container(named: query["container"] ?? "")
            path = "/\(action)/\(path)/\(container)" + queryText(Self.streams(query))
        }
        guard !pod.spec.nodeName.isEmpty else { throw .badRequest("pod \(name) does not have a host assigned") }
        guard case .server(let host, let port) = try kubelet(of: pod.spec.nodeName) else {
            if action == "exec", let command = try SimulatedCommand(in: pod, query) {
                return try command.response(to: request, CommandStreams(query))
            }
            let purposes = ["exec": "to run a command in", "attach": "to attach to"]
            throw .simulated(pod, purposes[action] ?? "to connect to")
        }
        guard let stream = request.stream(), stream.isUpgrade else { throw .badRequest("Upgrade request required") }
        let server = RemoteServer(host: host, port: port, tls: .kubelet(host, isChecked: true))
        var forwarded = ForwardedRequest(server, method: request.method, target: path)
        forwarded.headers = ForwardedHeaders.passed(request)
        forwarded.stream = stream
        let node: CoreV1.Node? = try registry.find(namespace: nil, name: pod.spec.nodeName)
        let isTranslatedThere = node?.status.declaredFeatures.contains(KubeletTranslation.kubeletFeature) ?? false
        let translation = isTranslatedThere ? nil : try KubeletTranslation(request, stream, action, query)
        if let translation { forwarded = translation.request(forwarded) }
        let response = try await upgraded(forwarded) { .failure("error dialing backend: \($0)") }
        return translation?.response(response) ?? response
    }

    /// The kubelet's parameters for a command.
    private static func streams(_ query: QueryParameters) -> [(String, String)] {
        [("stdin", "input"), ("stdout", "output"), ("stderr", "error"), ("tty", "tty")]
            .filter { query.flag($0.0) }.map { ($0.1, "1") } + query.all("command").map { ("command", $0) }
    }

    private func upgraded(
        _ request: ForwardedRequest, or failure: (String) -> APIError
    ) async throws(APIError) -> APIResponse {
        var response = try await forward(request, or: failure)
        guard response.status == 101 || response.status >= 400 else {
            throw .failure("invalid upgrade response: status code \(response.status)")
        }
        response.isLongRunning = true
        return response
    }

    // MARK: Proxies

    private func proxy(
        _ request: APIRequest, to endpoint: PodEndpoint, _ asked: ProxiedName
    ) async throws(APIError) -> APIResponse {
        try await authorizeAgain()
        // The certificate of a pod is not for its address.
        let tls = RemoteServer.TLS(name: endpoint.host, authorities: .any, identity: .none)
        let server = RemoteServer(
            host: endpoint.host, port: endpoint.port, tls: asked.scheme == "https" ? tls : nil)
        return try await proxy(request, to: server, isNamespaced: true)
    }

    private func proxy(_ request: APIRequest, toNode asked: ProxiedName) async throws(APIError) -> APIResponse {
        guard case .server(let host, let port) = try kubelet(of: asked.name) else {
            throw .badRequest("node \(asked.name) is simulated, and has no kubelet")
        }
        try await checkIsProxyable(nameOrAddress: host)
        if asked.port.isEmpty || asked.port == "\(port)" {
            let server = RemoteServer(host: host, port: port, tls: .kubelet(host, isChecked: true))
            return try await proxy(request, to: server, isNamespaced: false)
        }
        guard let other = asked.portNumber else { throw .badRequest("invalid node request \(asked.port.quoted)") }
        let tls = RemoteServer.TLS(name: host, authorities: .any, identity: .none)
        let server = RemoteServer(host: host, port: other, tls: asked.scheme == "https" ? tls : nil)
        return try await proxy(request, to: server, isNamespaced: false)
    }

    /// - Throws: 400 if a node's name is not known, or one of its addresses may not be reached.
    private func checkIsProxyable(nameOrAddress host: String) async throws(APIError) {
        guard IPAddress(host) == nil, let forwarder = forwarding.forwarder else {
            return try API.checkIsProxyable(host)
        }
        let addresses: [String]
        do throws(ForwardingFailure) { addresses = try await forwarder.addresses(of: host) } catch {
            throw .badRequest(error.reason)
        }
        guard !addresses.isEmpty else { throw .badRequest("no addresses for hostname") }
        for address in addresses { try API.checkIsProxyable(address) }
    }

    private func proxy(
        _ request: APIRequest, to server: RemoteServer, isNamespaced: Bool
    ) async throws(APIError) -> APIResponse {
        let path = ProxiedPath(request.path, isNamespaced: isNamespaced)
        let query = request.query.isEmpty ? "" : "?\(request.query)"
        let stream = request.stream()
        if path.rest.isEmpty, stream?.isUpgrade != true, ["GET", "HEAD"].contains(request.method) {
            // Relative links of the server need the slash.
            return APIResponse(
                status: 301, contentType: "", headers: [("location", "\(path.prefix)/\(query)")], body: .bytes([]))
        }
        var forwarded = ForwardedRequest(
            server, method: request.method, target: (path.rest.isEmpty ? "/" : path.rest) + query)
        forwarded.headers = ForwardedHeaders.passed(request)
        // The links of a page can only be rewritten if it is not compressed.
        if request.header("accept").contains("text/html") {
            forwarded.headers.removeAll { $0.name == "accept-encoding" }
        }
        // Applications choose a site by the name that the client uses, and make links with it.
        let host = request.header("host").isEmpty ? server.authority : request.header("host")
        forwarded.headers += ForwardedHeaders.place(request, host: host, path: path.prefix + path.rest)
        forwarded.stream = stream
        var response = try await forward(forwarded) {
            .serviceUnavailable("error trying to reach service: \($0)")
        }
        response.isLongRunning = true
        response.headers = response.headers.compactMap { name, value in
            if name == "location" { return (name, path.location(value, from: [server.authority, host])) }
            return name.hasPrefix("access-control-allow-") ? nil : (name, value)
        }
        return response.rewritingLinks { path.location($0, from: [server.authority, host]) }
    }
}

extension RemoteServer.TLS {
    fileprivate static func kubelet(_ host: String, isChecked: Bool) -> RemoteServer.TLS {
        RemoteServer.TLS(name: host, authorities: isChecked ? .kubelets : .any, identity: .kubeletClient)
    }
}

extension APIError {
    /// Bytes of an error's text.
    private static let textBytesMax = 50_000

    /// The error that a kubelet's response is passed on as.
    fileprivate static func ofKubelet(
        _ response: APIResponse, _ resource: GroupResource, _ name: String
    ) async -> APIError {
        let text: String
        do { text = String(decoding: try await response.bytes(upTo: textBytesMax), as: UTF8.self) } catch {
            return .internalError("the kubelet's response ended early")
        }
        switch response.status {
        case 400: return .badRequest(text)
        case 500: return .internalError(text)
        case 404:
            var error = APIError.notFound(resource, name)
            error.message = "the server could not find the requested resource ( \(resource) \(name))"
            return error
        case 403: return APIError(code: 403, reason: .forbidden, message: "\(text) ( \(resource) \(name))")
        default:
            return APIError(
                code: response.status, reason: response.status >= 500 ? .internalError : .unknown,
                message: "an error on the server (\(text.quoted)) has prevented the request from succeeding "
                    + "( \(resource) \(name))")
        }
    }
}
