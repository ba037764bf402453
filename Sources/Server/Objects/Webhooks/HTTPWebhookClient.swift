public import Registry
import Timeouts
public import Transport

/// Calls webhooks over HTTPS. Keeps separate connections for each server, so that a server that hangs does not
/// delay others.
public final class HTTPWebhookClient: WebhookClient {
    /// The longest timeout of a webhook.
    private static let connectTimeout = Duration.seconds(30)

    private let clients = HTTPClientPool<WebhookEndpoint.Server>()
    private let proxies: HTTPProxies
    private let egress: (any TunnelProxy)?

    /// - Parameters:
    ///   - proxies: For webhooks outside the cluster.
    ///   - egress: For webhooks at Services; nil for direct connections.
    public init(proxies: HTTPProxies = .ofProcess, egress: (any TunnelProxy)? = nil) {
        (self.proxies, self.egress) = (proxies, egress)
    }

    public func post(
        _ body: [UInt8], to endpoint: WebhookEndpoint, timeout: Duration
    ) async throws(WebhookFailure) -> WebhookAnswer {
        let client = try client(of: endpoint.server)
        var request = HTTPClientRequest(
            .post, endpoint.target,
            headers: [
                "host": endpoint.authority, "accept": "application/json, */*",
                "content-type": "application/json", "user-agent": "kube-apiserver-admission",
            ], body: body)
        // A server may close an idle connection at any time, and an admission review has no side effects.
        request.isRepeatable = true
        let result = await within(timeout) { [request] in
            await Self.answer(client, request, endpoint.server)
        }
        guard let result else {
            throw Task.isCancelled ? WebhookFailure("context canceled") : .timedOut
        }
        return try result.get()
    }

    private static func answer(
        _ client: HTTPClient, _ request: HTTPClientRequest, _ server: WebhookEndpoint.Server
    ) async -> Result<WebhookAnswer, WebhookFailure> {
        let response: HTTPClientResponse
        do throws(HTTPClientError) { response = try await client.send(request) } catch {
            var failure = WebhookFailure(error.text(host: server.host, port: server.port, name: server.name))
            failure.isLocalLimit = error == .tooManyConnections
            return .failure(failure)
        }
        do throws(RequestBodyError) {
            return .success(
                WebhookAnswer(
                    status: response.status, contentType: response.headers["content-type"] ?? "",
                    body: try await response.body.collect(upTo: WebhookAnswer.bytesMax),
                    retryAfterSeconds: response.headers["retry-after"].flatMap { Int($0) }))
        } catch {
            let reason = error == .disconnected ? "unexpected EOF" : "\(error)"
            return .failure(WebhookFailure(reason, isOfBody: true))
        }
    }

    private func client(of server: WebhookEndpoint.Server) throws(WebhookFailure) -> HTTPClient {
        do throws(TLSError) {
            return try clients.client(of: server) {
                var configuration = HTTPClientConfiguration(
                    host: server.host, port: server.port,
                    tls: ClientTLSConfiguration(
                        serverCAsPEM: server.authoritiesPEM, serverName: server.name))
                configuration.connectTimeout = Self.connectTimeout
                if server.allowsProxy {
                    configuration.proxy = proxies.proxy(for: server.host, port: server.port, isSecure: true)
                } else {
                    configuration.tunnelProxy = egress
                }
                return configuration
            }
        } catch {
            throw WebhookFailure("unable to load root certificates: \(error)")
        }
    }
}
