import APIErrors
import Encodings
import Kubernetes
import Timeouts
import Wire

/// Sends a body to an admission or conversion webhook. Errors have Kubernetes' messages.
struct WebhookPost {
    enum Route {
        /// The URL appears in messages.
        case endpoint(WebhookEndpoint, url: String)
        /// The pods of the service are on simulated nodes and cannot respond.
        case simulated
    }

    let registry: Registry
    let place: Webhook.Place
    let authoritiesPEM: [UInt8]
    /// For all attempts together.
    let timeout: Duration
    /// As in ``WebhookEndpoint``. Conversion webhooks get no credentials.
    var kubeconfig: String?

    /// The timeout in seconds, for the webhook.
    private var query: String {
        let (seconds, rest) = timeout.components
        return "?timeout=\(GoDuration(nanoseconds: (seconds + (rest > 0 ? 1 : 0)) * 1_000_000_000).text)"
    }

    /// - Throws: If the service has no endpoint.
    func route() throws(WebhookFailure) -> Route {
        if registry.admission.settings.isIsolated { return .simulated }
        switch place {
        case .none:
            throw WebhookFailure("webhook configuration must have either service or URL")
        case .url(let text):
            guard let url = WebURL(lenient: text), url.scheme == "https", url.user == nil,
                let server = url.server(defaultPort: 443)
            else {
                throw WebhookFailure("Unparsable URL: \(text.quoted)")
            }
            return endpoint(
                host: server.host, port: server.port, name: server.host, authority: url.host,
                PercentEncoding.decode(url.path[...]), allowsProxy: true)
        case .service(let namespace, let name, let port, let path):
            let serverName = "\(name).\(namespace).svc"
            let authority = "\(serverName):\(port)"
            let found: ServiceEndpoint
            do throws(ServiceEndpointError) {
                found = try registry.endpoint(ofService: name, in: namespace, port: port)
            } catch {
                throw failure("https://\(authority)\(WebhookPath.cleaned(path))\(query)", error.message)
            }
            guard case .address(let host, let targetPort) = found else {
                return .simulated
            }
            return endpoint(
                host: host, port: targetPort, name: serverName, authority: authority, path)
        }
    }

    /// The warning for each response for which the route is ``Route/simulated``.
    func warning(ofSkipped webhook: String) -> String {
        guard !registry.admission.settings.isIsolated, case .service(let namespace, let name, _, _) = place else {
            return "the \(webhook) is not called: this cluster is a copy"
        }
        return "the \(webhook) is not called: the pods of service \("\(namespace)/\(name)".quoted) are on simulated "
            + "nodes, which run no containers"
    }

    private func endpoint(
        host: String, port: Int, name: String, authority: String, _ path: String, allowsProxy: Bool = false
    ) -> Route {
        let target = WebhookPath.cleaned(path) + query
        var server = WebhookEndpoint.Server(
            host: host, port: port, name: name, authoritiesPEM: authoritiesPEM)
        server.allowsProxy = allowsProxy
        var endpoint = WebhookEndpoint(server: server, authority: authority, target: target)
        endpoint.kubeconfig = kubeconfig
        return .endpoint(endpoint, url: "https://\(authority)\(target)")
    }

    /// Sends the request again if the webhook asks for it and there is time left.
    ///
    /// - Parameter clientTimeout: For each attempt, in place of what is left of ``timeout``.
    /// - Throws: If there is no response.
    func send(
        _ body: [UInt8], to endpoint: WebhookEndpoint, _ url: String, clientTimeout: Duration? = nil
    ) async throws(WebhookFailure) -> WebhookAnswer {
        guard let client = registry.admission.settings.webhookClient else {
            throw failure(url, "this server has no client for webhooks")
        }
        return try await RetryRule(backoff: nil, timeLimit: timeout).run(
            sleep: registry.environment.sleep, advice: \.advice
        ) {
            (left: Duration) async throws(WebhookFailure) -> WebhookAnswer in
            try await answer(to: body, endpoint, url, client, timeout: clientTimeout ?? left)
        }
    }

    /// The same with the timeout of a turn, if there is one.
    ///
    /// - Parameter call: Counts as long as the request is open.
    func send(
        _ body: [UInt8], to endpoint: WebhookEndpoint, _ url: String, in turn: WebhookTurn?, as call: OutgoingCalls.Call
    ) async throws(WebhookFailure) -> WebhookAnswer {
        defer { extendLifetime(call) }
        guard let turn else { return try await send(body, to: endpoint, url) }
        let answer: WebhookAnswer? = try await turn.send(timeout: timeout) { () async throws(WebhookFailure) in
            defer { extendLifetime(call) }
            return try await send(body, to: endpoint, url, clientTimeout: WebhookTurn.clientTimeout)
        }
        guard let answer else { throw failure(url, WebhookFailure.timedOut.reason) }
        return answer
    }

    private func answer(
        to body: [UInt8], _ endpoint: WebhookEndpoint, _ url: String, _ client: any WebhookClient, timeout: Duration
    ) async throws(WebhookFailure) -> WebhookAnswer {
        do throws(WebhookFailure) {
            return try await client.post(body, to: endpoint, timeout: timeout)
        } catch {
            guard error.isOfBody else { throw error.isLocalLimit ? error : failure(url, error.reason) }
            throw WebhookFailure(
                "unexpected error when reading response body. Please retry. "
                    + "Original error: \(error.reason)")
        }
    }

    private func failure(_ url: String, _ why: String) -> WebhookFailure {
        WebhookFailure("Post \(url.quoted): \(why)")
    }
}

extension Result<WebhookAnswer, WebhookFailure> {
    var advice: RetryRule.Advice {
        switch self {
        case .success(let answer): RetryRule.Advice(status: answer.status, retryAfterSeconds: answer.retryAfterSeconds)
        case .failure(let failure): failure.isDisconnection ? .backOff : .stop
        }
    }
}
