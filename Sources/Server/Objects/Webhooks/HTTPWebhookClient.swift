public import KubeClient
public import Registry
import Timeouts
public import Transport

/// Calls webhooks over HTTPS. Keeps separate connections for each server, so that a server that hangs does not
/// delay others.
public final class HTTPWebhookClient: WebhookClient {
    /// The longest timeout of a webhook.
    private static let connectTimeout = Duration.seconds(30)

    /// Calls with different certificates never share a connection.
    private struct Peers: Hashable {
        let server: WebhookEndpoint.Server
        let certificatePEM: [UInt8]
    }

    private let clients = HTTPClientPool<Peers>()
    private let users: [String: WebhookUsers]
    private let proxies: HTTPProxies
    private let egress: (any TunnelProxy)?

    /// - Parameters:
    ///   - proxies: For webhooks outside the cluster.
    ///   - egress: For webhooks at Services; nil for direct connections.
    ///   - users: The kubeconfigs that endpoints name, by their paths.
    public init(
        proxies: HTTPProxies = .ofProcess, egress: (any TunnelProxy)? = nil, users: [String: WebhookUsers] = [:]
    ) {
        self.users = users
        (self.proxies, self.egress) = (proxies, egress)
    }

    public func post(
        _ body: [UInt8], to endpoint: WebhookEndpoint, timeout: Duration
    ) async throws(WebhookFailure) -> WebhookAnswer {
        var request = HTTPClientRequest(
            .post, endpoint.target,
            headers: [
                "host": endpoint.authority, "accept": "application/json, */*",
                "content-type": "application/json", "user-agent": "kube-apiserver-admission",
            ], body: body)
        // A server may close an idle connection at any time, and an admission review has no side effects.
        request.isRepeatable = true
        let result = await within(timeout) { [request] in
            await self.answer(to: request, at: endpoint)
        }
        guard let result else {
            throw Task.isCancelled ? WebhookFailure("context canceled") : .timedOut
        }
        return try result.get()
    }

    private func answer(
        to request: HTTPClientRequest, at endpoint: WebhookEndpoint
    ) async -> Result<WebhookAnswer, WebhookFailure> {
        do throws(KubeconfigError) {
            let file: WebhookUsers? = endpoint.kubeconfig.flatMap { users[$0] }
            let identity: WebhookUsers.Identity? = try await file?.identity(for: endpoint.authority)
            var request: HTTPClientRequest = request
            for (name, value) in identity?.headers ?? HTTPHeaders() { request.headers.add(name, value) }
            let client: HTTPClient
            do throws(WebhookFailure) { client = try self.client(of: endpoint.server, as: identity) } catch {
                return .failure(error)
            }
            let result = await Self.answer(client, request, endpoint.server)
            if case .success(let answer) = result, answer.status == 401 { try await identity?.renew() }
            return result
        } catch { return .failure(WebhookFailure("getting credentials: \(error)")) }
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

    private func client(of server: WebhookEndpoint.Server, as identity: WebhookUsers.Identity?) throws(WebhookFailure)
        -> HTTPClient
    {
        let certificatePEM: [UInt8] = identity?.certificatePEM ?? []
        do throws(TLSError) {
            return try clients.client(of: Peers(server: server, certificatePEM: certificatePEM)) {
                var configuration = HTTPClientConfiguration(
                    host: server.host, port: server.port,
                    tls: ClientTLSConfiguration(
                        serverCAsPEM: server.authoritiesPEM, certificateChainPEM: certificatePEM,
                        privateKeyPEM: identity?.keyPEM ?? [], serverName: server.name))
                configuration.connectTimeout = Self.connectTimeout
                if server.allowsProxy {
                    configuration.proxy = proxies.proxy(for: server.host, port: server.port, isSecure: true)
                } else {
                    configuration.tunnelProxy = egress
                }
                return configuration
            }
        } catch {
            throw WebhookFailure("unable to load \(certificatePEM.isEmpty ? "root " : "")certificates: \(error)")
        }
    }
}
