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

    /// Sends the request again if the response is 401 and there is a new credential.
    public func send(_ request: RESTRequest) async throws(APIError) -> RESTResponse {
        let first: ClientCredential = try await credential(replacing: nil)
        let response: RESTResponse = try await send(request, with: first)
        guard response.status == 401 else { return response }
        let second: ClientCredential = try await credential(replacing: first)
        return second == first ? response : try await send(request, with: second)
    }

    private func credential(replacing rejected: ClientCredential?) async throws(APIError) -> ClientCredential {
        do throws(KubeconfigError) { return try await config.credentials.current(replacing: rejected) } catch {
            throw .noResponse("no credentials: \(error)")
        }
    }

    private func send(_ request: RESTRequest, with credential: ClientCredential) async throws(APIError) -> RESTResponse
    {
        var headers: HTTPHeaders = ["accept": request.accept, "user-agent": userAgent]
        if !request.contentType.isEmpty { headers.add("content-type", request.contentType) }
        if let authorization = credential.authorization { headers.add("authorization", authorization) }
        let connecting: Connecting = connection(for: credential)
        let body: Body
        do throws(HTTPClientError) {
            let call: HTTP2Call = try await connecting.value.get().begin(
                HTTPMethod(request.method), target: config.pathPrefix + request.target, headers: headers,
                timeout: request.timeout)
            body = Body(call)
        } catch {
            if current?.task == connecting { current = nil }
            throw .noResponse(error)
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
            try await read { call throws(HTTPClientError) in try await call.next() }
        }

        /// Ends the request if the task is cancelled meanwhile.
        func read<Part: Sendable>(
            _ part: @Sendable (HTTP2Call) async throws(HTTPClientError) -> Part
        ) async throws(APIError) -> Part {
            let result: Result<Part, APIError> = await withTaskCancellationHandler {
                do throws(HTTPClientError) { return .success(try await part(call)) } catch {
                    return .failure(.noResponse(error))
                }
            } onCancel: { [call] in
                Task { await call.cancel() }
            }
            return try result.get()
        }
    }
}
