public import Timeouts
public import Transport

/// The whole response of a webhook.
public struct WebhookResponse: Sendable {
    public let status: Int
    public let headers: HTTPHeaders
    public let body: [UInt8]

    public var retryAfterSeconds: Int? { headers["retry-after"].flatMap { Int($0) } }
}

extension ClusterConnection {
    /// Posts JSON to the URL of the kubeconfig. The server must accept the same body twice.
    public func post(json: [UInt8], query: String = "", timeout: Duration, bytesMax: Int = 1 << 20)
        async throws(HTTPClientError) -> WebhookResponse
    {
        var request = HTTPClientRequest(
            .post, (config.pathPrefix.isEmpty ? "/" : "") + query,
            headers: ["content-type": "application/json", "accept": "application/json, */*"], body: json)
        request.isRepeatable = true
        request.followsRedirects = true
        request.timeout = timeout
        let response: HTTPClientResponse = try await send(request)
        do throws(RequestBodyError) {
            return WebhookResponse(
                status: response.status, headers: response.headers,
                body: try await response.body.collect(upTo: bytesMax))
        } catch { throw error == .disconnected ? .disconnected : .malformedResponse("\(error)") }
    }
}

extension Result<WebhookResponse, HTTPClientError> {
    public var advice: RetryRule.Advice {
        switch self {
        case .success(let response):
            RetryRule.Advice(status: response.status, retryAfterSeconds: response.retryAfterSeconds)
        case .failure(let error): error == .disconnected ? .backOff : .stop
        }
    }
}
