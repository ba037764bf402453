public import APIErrors
import ByteText
import Timeouts

extension RESTClient {
    /// Sends a request, and returns a response of any status.
    ///
    /// As in client-go, the request is repeated after a 429 or a 5xx with `Retry-After`, and a GET also after a lost
    /// connection. A GET is repeated after any 429, since some proxies do not set the header.
    public func response(to request: RESTRequest) async throws(APIError) -> RESTResponse {
        let isRead = request.method == "GET"
        return try await RetryRule(backoff: nil, timeLimit: request.timeout).run(
            advice: { result in
                switch result {
                case .success(let response):
                    let seconds = response.retryAfterSeconds ?? (isRead && response.status == 429 ? 1 : nil)
                    return RetryRule.Advice(status: response.status, retryAfterSeconds: seconds)
                case .failure(let error):
                    guard isRead, error.code == 0, let seconds = error.details?.retryAfterSeconds else { return .stop }
                    return .wait(.seconds(seconds))
                }
            },
            attempt: { (_: Duration) async throws(APIError) -> RESTResponse in
                try await transport.send(request)
            })
    }
}
