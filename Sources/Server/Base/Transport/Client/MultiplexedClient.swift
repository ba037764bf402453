/// Sends all requests over one HTTP/2 connection, and connects when needed. Follows no redirects.
package actor MultiplexedClient {
    private typealias Connecting = Task<Result<HTTP2Client, HTTPClientError>, Never>

    private let configuration: HTTPClientConfiguration
    private let loops: HTTPClientLoops
    private var current: Connecting?

    /// - Parameter loops: Their shutdown closes the connection.
    package init(_ configuration: HTTPClientConfiguration, loops: HTTPClientLoops) {
        self.configuration = configuration
        self.loops = loops
    }

    /// Sends a request and waits for the head of its response.
    package func send(_ request: HTTPClientRequest) async throws(HTTPClientError) -> HTTPClientResponse {
        let connecting = current ?? connect()
        current = connecting
        let call: HTTP2Call
        do throws(HTTPClientError) {
            call = try await connecting.value.get().begin(
                request.method, target: request.target, headers: request.headers, timeout: request.timeout)
        } catch {
            if current == connecting { current = nil }
            throw error
        }
        let body = HTTPClientBody(call)
        await call.finish(with: request.body)
        let head = try await body.cancellable { () async throws(HTTPClientError) in try await call.head() }
        return HTTPClientResponse(status: head.status, headers: head.headers, body: body)
    }

    private func connect() -> Connecting {
        Task { [configuration, loops] in
            do throws(HTTPClientError) { return .success(try await HTTP2Client(configuration, loops: loops)) } catch {
                return .failure(error)
            }
        }
    }
}
