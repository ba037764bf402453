/// A proxy that opens tunnels for `CONNECT` requests. Unlike an ``HTTPProxy``, it may use TLS or a Unix domain socket.
public struct ConnectProxy: TunnelProxy {
    private struct Connection: Tunnel {
        let connection: ClientConnection
        let body: HTTPClientBody

        func send(_ bytes: [UInt8]) async throws(HTTPClientError) { try await connection.write(body: bytes) }

        func next() async throws(HTTPClientError) -> [UInt8]? {
            do throws(RequestBodyError) { return try await body.next() } catch { throw .disconnected }
        }

        func close() { connection.cancel() }
    }

    private let client: HTTPClient
    private let configuration: HTTPClientConfiguration

    /// - Throws: ``TLSError/unusableIdentity(_:)`` if certificates or key can't be used.
    public init(_ configuration: HTTPClientConfiguration) throws(TLSError) {
        var own: HTTPClientConfiguration = configuration
        // The clients of the servers have limits of their own.
        own.connectionsMax = .max
        client = try HTTPClient(own)
        self.configuration = own
    }

    public func open(to authority: String, timeout: Duration) async throws(HTTPClientError) -> any Tunnel {
        let connection: ClientConnection
        let response: HTTPClientResponse
        do throws(HTTPClientError) {
            connection = try await client.connect()
            response = try await connection.send(
                HTTP1Writer.request("CONNECT", authority, ["host": authority], body: []), kind: .connect,
                timeout: timeout)
        } catch {
            let reason: String =
                configuration.socketPath.map { "\($0): \(error)" }
                ?? error.text(host: configuration.host, port: configuration.port, name: configuration.host)
            throw .proxy("the egress proxy cannot connect to \(authority): \(reason)")
        }
        guard response.status < 300 else {
            connection.cancel()
            throw .proxy("the egress proxy cannot connect to \(authority): status \(response.status)")
        }
        return Connection(connection: connection, body: response.body)
    }
}
