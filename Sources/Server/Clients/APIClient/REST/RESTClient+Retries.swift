public import APIErrors
import Timeouts

extension RESTClient {
    /// Sends a request, and returns a response of any status.
    ///
    /// As in client-go, the request is repeated after a 429 or a 5xx with `Retry-After`, and a GET also after a lost
    /// connection. A GET is repeated after any 429, since some proxies do not set the header. A request without effect
    /// is repeated a few times after any quick 5xx, so that a command that makes many of them survives an election.
    ///
    /// - Parameter returnsVerdicts: Whether a response with a Status is returned although it has `Retry-After`. A server
    ///   that is overloaded sends plain text.
    public func response(to request: RESTRequest, returnsVerdicts: Bool = false) async throws(APIError) -> RESTResponse
    {
        let isRead = request.method == "GET"
        let start: ContinuousClock.Instant = .now
        return try await RetryRule(backoff: .milliseconds(100), timeLimit: request.timeout).run(
            advice: { result in
                switch result {
                case .success(let response):
                    let isVerdict: Bool = returnsVerdicts && !response.contentType.hasPrefix("text/plain")
                    if !isVerdict,
                        let seconds = response.retryAfterSeconds ?? (isRead && response.status == 429 ? 1 : nil)
                    {
                        return RetryRule.Advice(status: response.status, retryAfterSeconds: seconds)
                    }
                    let isQuickFailure: Bool = response.status >= 500 && start.duration(to: .now) < .seconds(5)
                    return isQuickFailure && request.hasNoEffect ? .backOff : .stop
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

extension RESTRequest {
    /// A read, a dry run or an access review.
    fileprivate var hasNoEffect: Bool {
        method == "GET" || target.hasPrefix("/apis/authorization.k8s.io/")
            || target.split(whereSeparator: { $0 == "?" || $0 == "&" }).dropFirst().contains { $0 == "dryRun=All" }
    }
}
