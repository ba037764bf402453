import PKI
import Testing
import Transport

@Suite("A pool of HTTP/2 connections")
struct HTTP2PoolTests {
    /// They outlive the test, because a response is released on its event loop later.
    private static let loops: HTTPClientLoops = HTTPClientLoops(threadCount: 1)

    @Test("keeps watches on one connection until that is full")
    func full() async throws {
        var limits: ServerLimits = ServerLimits()
        limits.streamsPerConnectionMax = 2
        let server: HTTPServer = try TestServer.make(limits: limits) { request in
            let endless: HTTPResponse.Body = .stream { writer in
                try await writer.write([1])
                try await Task.sleep(for: .seconds(3600))
            }
            return HTTPResponse(status: 200, headers: ["peer": request.connection.remoteAddress], body: endless)
        }
        let address: HTTPServer.Address = try await server.start()
        let tls = try ClientTLSConfiguration(serverCAsPEM: TestIdentity.authority.get().certificate.pem())
        var configuration = HTTPClientConfiguration(host: address.host, port: address.port, tls: tls)
        configuration.connectTimeout = .seconds(3600)
        let pool: HTTP2Pool = HTTP2Pool(configuration, loops: Self.loops)
        var request: HTTPClientRequest = HTTPClientRequest(.get, "/")
        request.timeout = nil

        var watches: [HTTPClientResponse] = []
        for _ in 0..<3 { watches.append(try #require(try await pool.send(request))) }

        let peers: [String] = try watches.map { try #require($0.headers["peer"]) }
        #expect(peers[0] == peers[1])
        #expect(peers[1] != peers[2])
        await pool.close()
        await server.shutdown(grace: .seconds(60))
    }
}
