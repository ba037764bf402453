public import APIClient
public import APIErrors
public import Transport

/// Sends all requests of a client over one HTTP/2 connection, as Kubernetes' own clients do. Connects when needed.
public actor MultiplexedConnection: RESTTransport {
    private typealias Connecting = Task<Result<HTTP2Client, HTTPClientError>, Never>

    private let config: Kubeconfig
    private let userAgent: String
    private let loops: HTTPClientLoops
    private var current: (task: Connecting, certificatePEM: [UInt8])?

    /// - Parameter loops: Their shutdown closes the connection.
    public init(_ config: Kubeconfig, userAgent: String, loops: HTTPClientLoops) {
        self.config = config
        self.userAgent = userAgent
        self.loops = loops
    }

    public nonisolated func send(_ request: RESTRequest) async throws(APIError) -> RESTResponse {
        var outgoing = HTTPClientRequest(request)
        outgoing.headers.add("user-agent", userAgent)
        do throws(HTTPClientError) {
            return try await config.send(outgoing, status: \RESTResponse.status, transmit: transmit)
        } catch { throw .noResponse(error) }
    }

    private func transmit(
        _ request: HTTPClientRequest, with credential: ClientCredential
    ) async throws(HTTPClientError) -> RESTResponse {
        let connecting: Connecting = connection(for: credential)
        let body: Body
        do throws(HTTPClientError) {
            let call: HTTP2Call = try await connecting.value.get().begin(
                request.method, target: request.target, headers: request.headers, timeout: request.timeout)
            body = Body(call)
        } catch {
            if current?.task == connecting { current = nil }
            throw error
        }
        await body.call.finish(with: request.body)
        let head: (status: Int, headers: HTTPHeaders) = try await body.read { call throws(HTTPClientError) in
            try await call.head()
        }
        return RESTResponse(status: head.status, headers: head.headers, body: body)
    }

    /// A new certificate needs a new connection. The server closes the old one when it is idle.
    private func connection(for credential: ClientCredential) -> Connecting {
        if let current, current.certificatePEM == credential.certificatePEM { return current.task }
        let configuration: HTTPClientConfiguration = credential.certifying(config.configuration)
        let task: Connecting = Task { [loops] in
            do throws(HTTPClientError) { return .success(try await HTTP2Client(configuration, loops: loops)) } catch {
                return .failure(error)
            }
        }
        current = (task, credential.certificatePEM)
        return task
    }

    private final class Body: RESTBody {
        let call: HTTP2Call

        init(_ call: HTTP2Call) { self.call = call }

        deinit { Task { [call] in await call.cancel() } }

        func next() async throws(APIError) -> [UInt8]? {
            do throws(HTTPClientError) {
                return try await read { call throws(HTTPClientError) in try await call.next() }
            } catch { throw .noResponse(error) }
        }

        /// Ends the request if the task is cancelled meanwhile.
        func read<Part: Sendable>(
            _ part: @Sendable (HTTP2Call) async throws(HTTPClientError) -> Part
        ) async throws(HTTPClientError) -> Part {
            let result: Result<Part, HTTPClientError> = await withTaskCancellationHandler {
                do throws(HTTPClientError) { return .success(try await part(call)) } catch { return .failure(error) }
            } onCancel: { [call] in
                Task { await call.cancel() }
            }
            return try result.get()
        }
    }
}
