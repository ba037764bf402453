/// Spreads requests over a few HTTP/2 connections, and opens another one only when all are full. Follows no redirects.
package actor HTTP2Pool {
    private typealias Connecting = Task<Result<HTTP2Client, HTTPClientError>, Never>

    private static let connectionsMax: Int = 64
    /// For a request that the server has not begun, as on a connection that it is closing.
    private static let attemptsMax: Int = 5

    private let configuration: HTTPClientConfiguration
    private let loops: HTTPClientLoops
    private var connections: [Connecting] = []
    private var hasHTTP2: Bool
    private var isClosed: Bool = false

    package init(_ configuration: HTTPClientConfiguration, loops: HTTPClientLoops) {
        self.configuration = configuration
        self.loops = loops
        hasHTTP2 = configuration.tls != nil && configuration.tunnelProxy == nil
    }

    /// Sends a request and waits for the head of its response.
    ///
    /// - Returns: Nil if the server has not got the request, and HTTP/1.1 may work.
    package func send(_ request: HTTPClientRequest) async throws(HTTPClientError) -> HTTPClientResponse? {
        for _ in 0..<Self.attemptsMax {
            let start: ContinuousClock.Instant = .now
            guard let (call, connection) = try await begin(request) else { return nil }
            let body = HTTPClientBody(call)
            do throws(HTTPClientError) {
                let head = try await body.cancellable { () async throws(HTTPClientError) in try await call.head() }
                return HTTPClientResponse(status: head.status, headers: head.headers, body: body)
            } catch {
                if error == .refusedRequest { continue }
                guard let limit = request.timeout, start.duration(to: .now) >= limit else { throw error }
                // The connection may be dead. Its other requests have their own deadlines.
                connections.removeAll { $0 == connection }
                throw .timedOut(limit)
            }
        }
        return nil
    }

    /// Ends the requests, and refuses new ones.
    package func close() {
        isClosed = true
        for connection in connections {
            Task { if case .success(let client) = await connection.value { await client.close() } }
        }
        connections = []
    }

    private func begin(_ request: HTTPClientRequest) async throws(HTTPClientError) -> (HTTP2Call, Connecting)? {
        var tried: Set<Connecting> = []
        var openedCount: Int = 0
        while hasHTTP2, openedCount < Self.attemptsMax {
            guard !isClosed, !Task.isCancelled else { throw .cancelled }
            guard let connection = connections.last(where: { !tried.contains($0) }) else {
                guard connections.count < Self.connectionsMax else { throw .tooManyConnections }
                connections.append(connect())
                openedCount += 1
                continue
            }
            tried.insert(connection)
            do throws(HTTPClientError) {
                if let call = try await connection.value.get().sendIfRoom(request) { return (call, connection) }
            } catch {
                connections.removeAll { $0 == connection }
                switch error {
                case .unreachable(_, .refusedRequest): continue
                case .unreachable(_, .connectTimeout): throw error
                case .unreachable(_, .silence): throw .tls(.handshakeTimedOut(configuration.connectTimeout))
                // HTTP/1.1 would fail in the same way. Its client words the failures of a proxy.
                case .unreachable where configuration.proxy == nil: throw error
                case .malformedResponse, .tls(.handshakeFailed): hasHTTP2 = false
                default: return nil
                }
            }
        }
        return nil
    }

    private func connect() -> Connecting {
        Task { [configuration, loops] in
            do throws(HTTPClientError) { return .success(try await HTTP2Client(configuration, loops: loops)) } catch {
                return .failure(error)
            }
        }
    }
}
