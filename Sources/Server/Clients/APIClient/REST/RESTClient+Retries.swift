public import APIErrors

extension RESTClient {
    private static var retriesMax: Int { 10 }

    /// Sends a request, and returns a response of any status.
    ///
    /// As in client-go, the request is repeated after a 429 or a 5xx with `Retry-After`, and a GET also after a lost
    /// connection. A GET is repeated after any 429, since some proxies do not set the header.
    public func response(to request: RESTRequest) async throws(APIError) -> RESTResponse {
        let isRead = request.method == "GET"
        for _ in 0..<Self.retriesMax {
            let pause: Duration
            do {
                let response = try await transport.send(request)
                guard response.status == 429 || response.status >= 500,
                    let seconds = response.retryAfterSeconds ?? (isRead && response.status == 429 ? 1 : nil),
                    .seconds(seconds) <= request.timeout
                else { return response }
                // Reading the body keeps the connection. If that fails, the next request opens another one.
                _ = try? await response.bytes(upTo: 4096)
                pause = .seconds(max(0, seconds))
            } catch {
                guard isRead, error.code == 0, let seconds = error.details?.retryAfterSeconds else { throw error }
                pause = .seconds(seconds)
            }
            do { try await Task.sleep(for: pause) } catch { throw .noResponse("cancelled") }
        }
        return try await transport.send(request)
    }
}
