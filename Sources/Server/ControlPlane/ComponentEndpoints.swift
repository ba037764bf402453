import API
import APIClient
import APIErrors
import Kubernetes
import Monitoring
import Transport
import Wire

/// The health checks and metrics of a component that runs on its own. As in Kubernetes, the API server decides who a
/// client is and what it may read.
package struct ComponentEndpoints: RequestHandler {
    /// Without it, clients with a token are anonymous.
    package var authenticator: (any APIClient)?
    /// Without it, only `system:masters` may read more than the open paths.
    package var authorizer: (any APIClient)?
    /// Paths that need no authorization. One that ends with `*` is a prefix.
    package var openPaths: [String]
    package var families: @Sendable () -> [MetricFamily]
    /// Lists the pods for the scheduler's page of their resources; nil for another component.
    package var podReader: (any APIClient)?

    package init(
        authenticator: (any APIClient)?, authorizer: (any APIClient)?, openPaths: [String],
        families: @escaping @Sendable () -> [MetricFamily]
    ) {
        self.authenticator = authenticator
        self.authorizer = authorizer
        self.openPaths = openPaths
        self.families = families
    }

    package func respond(to request: HTTPRequest) async -> HTTPResponse {
        let path = String(request.target.prefix { $0 != "?" })
        let podReader: (any APIClient)? = path == PodResourceMetrics.path ? podReader : nil
        guard ["/healthz", "/livez", "/readyz", "/metrics"].contains(path) || podReader != nil else {
            return Self.text(404, "404 page not found\n")
        }
        do throws(APIError) {
            try await authorize(request, path)
            if let podReader { return try await Self.podResources(podReader) }
        } catch {
            return Self.text([401, 403].contains(error.code) ? error.code : 500, "\(error.message)\n")
        }
        guard path == "/metrics" else { return Self.text(200, "ok") }
        var text: String = ""
        for family in [MetricFamily.build()] + ProcessUsage.current().families + RequestMetrics.shared.families
            + families()
        {
            family.write(to: &text)
        }
        return Self.text(200, text, type: "text/plain; version=0.0.4; charset=utf-8")
    }

    private static func podResources(_ client: any APIClient) async throws(APIError) -> HTTPResponse {
        var metrics = PodResourceMetrics()
        var pages = Pager(ResourceAddress(CoreV1.Pod.messageType), of: client)
        while let page = try await pages.next() {
            for item in page { metrics.add(CoreV1.Pod(unchecked: try item.tree())) }
        }
        return text(200, metrics.text, type: "text/plain; version=0.0.4; charset=utf-8")
    }

    private func authorize(_ request: HTTPRequest, _ path: String) async throws(APIError) {
        if openPaths.contains(where: { $0.hasSuffix("*") ? path.hasPrefix(String($0.dropLast())) : $0 == path }) {
            return
        }
        let user: AuthenticationV1.UserInfo = try await user(of: request)
        if user.groups.contains("system:masters") { return }
        let review = AuthorizationV1.SubjectAccessReview {
            $0.spec.user = user.username
            $0.spec.uid = user.uid
            $0.spec.groups = user.groups
            $0.spec.nonResourceAttributes = AuthorizationV1.NonResourceAttributes {
                $0.path = path
                $0.verb = "get"
            }
        }
        if let authorizer, try await authorizer.create(review).status.allowed { return }
        throw APIError(
            code: 403, reason: .forbidden, message: "forbidden: User \"\(user.username)\" cannot get path \"\(path)\"")
    }

    private func user(of request: HTTPRequest) async throws(APIError) -> AuthenticationV1.UserInfo {
        if case .verified(let certificate) = request.connection.peerCertificate {
            return AuthenticationV1.UserInfo {
                $0.username = certificate.commonName
                $0.groups = certificate.organizations + ["system:authenticated"]
            }
        }
        let words: [Substring] = (request.headers["authorization"] ?? "").split(separator: " ")
        guard let authenticator, words.count == 2, words[0].lowercased() == "bearer" else {
            return AuthenticationV1.UserInfo {
                $0.username = "system:anonymous"
                $0.groups = ["system:unauthenticated"]
            }
        }
        let status = try await authenticator.create(AuthenticationV1.TokenReview { $0.spec.token = String(words[1]) })
            .status
        guard status.authenticated else { throw APIError(code: 401, reason: .unauthorized, message: "Unauthorized") }
        return status.user
    }

    private static func text(_ status: Int, _ text: String, type: String = "text/plain") -> HTTPResponse {
        HTTPResponse(status: status, headers: ["content-type": type], body: .bytes(Array(text.utf8)))
    }
}
