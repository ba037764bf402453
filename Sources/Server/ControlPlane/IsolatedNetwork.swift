import API
import Registry

/// Replaces the clients for all addresses that objects name: kubelets, pods, extension API servers and webhooks. Opens
/// no connection and resolves no name, so that a twin cannot reach the cluster that it has copied.
struct IsolatedNetwork: RequestForwarder, WebhookClient {
    func forward(_ request: ForwardedRequest) throws(ForwardingFailure) -> APIResponse {
        throw ForwardingFailure(Self.reason(request.server.host))
    }

    func addresses(of name: String) throws(ForwardingFailure) -> [String] { throw ForwardingFailure(Self.reason(name)) }

    func post(_ body: [UInt8], to endpoint: WebhookEndpoint, timeout: Duration) throws(WebhookFailure) -> WebhookAnswer
    {
        throw WebhookFailure(Self.reason(endpoint.server.host))
    }

    private static func reason(_ host: String) -> String { "a twin does not connect to \(host)" }
}
