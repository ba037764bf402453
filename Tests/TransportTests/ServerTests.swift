import NIOCore
import NIOPosix
import PKI
import Synchronization
import Testing
import Waiting
@testable import Transport

@Suite("Server and client over TLS")
struct ServerTests {
    @Test("Requests and answers of all sizes come through", arguments: [0, 1, 16_384, 100_000])
    func echo(count: Int) async throws {
        try await withServer({ await .echo($0) }) { client in
            let body = (0..<count).map { UInt8(truncatingIfNeeded: $0) }
            for _ in 0..<3 {
                let answer = try await client.send(HTTPClientRequest(.post, "/", body: body))
                #expect(answer.status == 200)
                #expect(try await answer.body.collect(upTo: 100_000) == body)
            }
        }
    }

    @Test("A body that is over the limit is 413, however it is framed")
    func tooLarge() async throws {
        try await withServer({ await .echo($0) }) { client in
            let body = [UInt8](repeating: 1, count: 100_001)
            let answer = try await client.send(HTTPClientRequest(.post, "/", body: body))
            #expect(answer.status == 413)
        }
    }

    @Test("A client's certificate is verified against the client CA")
    func clientCertificate() async throws {
        let identity = try TestIdentity.client(commonName: "admin", organizations: ["a", "b"])
        try await withServer(
            { .text("\($0.connection.peerCertificate.summary)") },
            identity: identity
        ) { client in
            let answer = try await client.send(HTTPClientRequest(.get, "/"))
            #expect(try await answer.body.collect(upTo: 1_000) == Array("admin a b".utf8))
        }
    }

    @Test("A certificate of another CA is reported as unverified, and the request gets through")
    func foreignCertificate() async throws {
        let identity = try TestIdentity.client(
            commonName: "admin", organizations: [],
            authority: .makeSelfSigned(
                commonName: "other", nowSeconds: TestIdentity.nowSeconds,
                validSeconds: 86_400))
        try await withServer(
            { .text("\($0.connection.peerCertificate.summary)") },
            identity: identity
        ) { client in
            let answer = try await client.send(HTTPClientRequest(.get, "/"))
            let told = String(decoding: try await answer.body.collect(upTo: 1_000), as: UTF8.self)
            #expect(told.hasPrefix("unverified: "))
        }
    }

    @Test("A client without a certificate is welcome")
    func noCertificate() async throws {
        try await withServer({ .text("\($0.connection.peerCertificate.summary)") }) { client in
            let answer = try await client.send(HTTPClientRequest(.get, "/"))
            #expect(try await answer.body.collect(upTo: 1_000) == Array("none".utf8))
        }
    }

    @Test("A client believes no server of another CA")
    func foreignServer() async throws {
        let other = try CertificateAuthority.makeSelfSigned(
            commonName: "other", nowSeconds: TestIdentity.nowSeconds, validSeconds: 86_400)
        try await withServer({ _ in .text("") }, serverCAs: other.certificate.pem()) { client in
            await #expect { try await client.send(HTTPClientRequest(.get, "/")) } throws: { error in
                guard case .tls(.untrustedServer)? = error as? HTTPClientError else { return false }
                return true
            }
        }
    }

    @Test("A client believes no certificate of another name")
    func foreignName() async throws {
        try await withServer({ _ in .text("") }, serverName: "example.com") { client in
            await #expect(throws: HTTPClientError.self) {
                try await client.send(HTTPClientRequest(.get, "/"))
            }
        }
    }

    @Test("A large body is gzipped for a client that takes it, however it is made")
    func gzip() async throws {
        let body = (0..<300_000).map { UInt8($0 / 1_000 % 26 + 97) }
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { request in
            let isStreamed = request.target == "/stream"
            return HTTPResponse(
                status: 200,
                body: isStreamed
                    ? .stream { try await $0.write(body) }
                    : .chunks([Array(body[..<150_000]), Array(body[150_000...])]),
                isCompressible: true)
        }
        try await withServer(handler) { client in
            for target in ["/chunks", "/stream"] {
                var request = HTTPClientRequest(.get, target)
                let plain = try await client.send(request)
                #expect(plain.headers["content-encoding"] == nil)
                #expect(try await plain.body.collect(upTo: 300_000) == body)
                request.headers.add("accept-encoding", "deflate, gzip")
                let zipped = try await client.send(request)
                #expect(zipped.headers["content-encoding"] == "gzip")
                #expect(zipped.headers["vary"] == "Accept-Encoding")
                let bytes = try await zipped.body.collect(upTo: 300_000)
                #expect(bytes.count < 10_000)
                #expect(try GzippedMessage.expand(bytes, upTo: body.count) == body)
            }
        }
    }

    @Test("A small body is not")
    func noGzip() async throws {
        let body = [UInt8](repeating: 97, count: 131_072)
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { request in
            HTTPResponse(
                status: 200,
                body: request.target == "/stream"
                    ? .stream { try await $0.write(body) } : .bytes(body), isCompressible: true)
        }
        try await withServer(handler) { client in
            for target in ["/", "/stream"] {
                let request = HTTPClientRequest(.get, target, headers: ["accept-encoding": "gzip"])
                let answer = try await client.send(request)
                #expect(answer.headers["content-encoding"] == nil)
                #expect(try await answer.body.collect(upTo: 200_000) == body)
            }
        }
    }

    @Test("A writer waits for a slow client, and the stream comes through whole")
    func backPressure() async throws {
        let piece = [UInt8](repeating: 7, count: 100_000)
        let (written, told) = AsyncStream<Int>.makeStream()
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { _ in
            HTTPResponse(
                status: 200,
                body: .stream { writer in
                    for index in 0..<50 {
                        try await writer.write(piece)
                        told.yield(index)
                    }
                    told.finish()
                })
        }
        try await withServer(handler) { client in
            let answer = try await client.send(HTTPClientRequest(.get, "/"))
            var count = 0
            while let bytes = try await answer.body.next() { count += bytes.count }
            #expect(count == 50 * 100_000)
        }
        var pieces = 0
        for await _ in written { pieces += 1 }
        #expect(pieces == 50)
    }

    @Test("A watch ends for the handler when the client lets go of it")
    func abandonedWatch() async throws {
        let (stream, ended) = AsyncStream<Void>.makeStream()
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { _ in
            HTTPResponse(
                status: 200,
                body: .stream { writer in
                    defer { ended.finish() }
                    try await writer.write(Array("event".utf8))
                    for await _ in AsyncStream<Void>.makeStream().stream {}
                })
        }
        try await withServer(handler) { client in
            var answer: HTTPClientResponse? = try await client.send(HTTPClientRequest(.get, "/"))
            #expect(try await answer?.body.next() == Array("event".utf8))
            answer = nil
            for await _ in stream {}
        }
    }

    @Test("A handler may outlive its connection")
    func outlived() async throws {
        var limits = ServerLimits()
        limits.bodyDiscardBytesMax = 1
        let (started, start) = AsyncStream<Void>.makeStream()
        let (ended, end) = AsyncStream<Int>.makeStream()
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { request in
            start.finish()
            for await _ in AsyncStream<Void>.makeStream().stream {}
            await Task.yield()
            let answer = await HTTPResponse.echo(request)
            end.yield(answer.status)
            end.finish()
            return answer
        }
        try await withServer(handler, limits: limits) { client in
            let sending = Task {
                try await client.send(HTTPClientRequest(.post, "/", body: [1, 2, 3]))
            }
            for await _ in started {}
            sending.cancel()
            for await status in ended { #expect([200, 400].contains(status)) }
            await #expect(throws: HTTPClientError.cancelled) { _ = try await sending.value }
        }
    }

    @Test("Shutting down ends watches cleanly and within the grace")
    func shutdown() async throws {
        let server = try TestServer.make { _ in
            HTTPResponse(
                status: 200,
                body: .stream { writer in
                    try await writer.write(Array("event".utf8))
                    for await _ in AsyncStream<Void>.makeStream().stream {}
                    throw CancellationError()
                })
        }
        let client = try TestServer.client(of: try await server.start())
        let answer = try await client.send(HTTPClientRequest(.get, "/"))
        #expect(try await answer.body.next() == Array("event".utf8))
        async let ended: Void = server.shutdown(grace: .seconds(60))
        #expect(try await answer.body.next() == nil)
        await ended
        await client.shutdown()
    }

    @Test("A client forgets a kept connection that the server closes")
    func closedWhileKept() async throws {
        let server = try TestServer.make { _ in .text("x") }
        let client = try TestServer.client(of: try await server.start())
        let answer = try await client.send(HTTPClientRequest(.get, "/"))
        #expect(try await answer.body.collect(upTo: 1) == Array("x".utf8))
        await server.shutdown(grace: .seconds(60))
        try await wait(while: { client.idleConnectionCount > 0 })
        await client.shutdown()
    }

    @Test("A cancellation does not reach the next request on the same connection")
    func cancelledLate() async throws {
        let server = try TestServer.make { _ in .text("x") }
        let client = try TestServer.client(of: try await server.start())
        let request = HTTPClientRequest(.post, "/")
        let first = try await client.send(request)
        try await wait(while: { client.idleConnectionCount == 0 })
        try await withThrowingTaskGroup(of: [UInt8].self) { group in
            group.cancelAll()
            group.addTask { try await first.body.collect(upTo: 1) }
            let body = try await group.next()
            #expect(body == Array("x".utf8))
        }
        #expect(client.idleConnectionCount == 1)
        for round in 0..<100 {
            let cancelled = Task { try await client.send(request).body.collect(upTo: 1) }
            try await Task.sleep(for: .microseconds(10 * round))
            cancelled.cancel()
            #expect(try await client.send(request).body.collect(upTo: 1) == Array("x".utf8))
            _ = await cancelled.result
        }
        client.retire()
        #expect(try await client.send(request).body.collect(upTo: 1) == Array("x".utf8))
        await client.shutdown()
        await server.shutdown(grace: .seconds(60))
    }

    @Test("Connections beyond the limit are refused, with a notice, until another one ends")
    func connectionsMax() async throws {
        var configuration = ServerConfiguration(port: 0, tls: try TestIdentity.server(), threadCount: 1)
        configuration.limits.connectionsMax = 1
        let (notices, post) = AsyncStream<ServerNotice>.makeStream()
        configuration.onNotice = { post.yield($0) }
        let server = try HTTPServer(configuration, handler: Closure { _ in .text("x") })
        let address = try await server.start()
        let (first, second) = try (TestServer.client(of: address), TestServer.client(of: address))
        let request = HTTPClientRequest(.get, "/")
        #expect(try await first.send(request).body.collect(upTo: 1) == Array("x".utf8))
        await #expect(throws: HTTPClientError.self) { try await second.send(request) }
        for await notice in notices {
            #expect(notice == .connectionsRefused(connectionsMax: 1))
            break
        }
        await first.shutdown()
        while true {
            // The server has still to hear that the first one is gone.
            do { #expect(try await second.send(request).status == 200) } catch { continue }
            break
        }
        await second.shutdown()
        await server.shutdown(grace: .seconds(60))
    }

    @Test("A handler that never rests does not keep other requests from being read")
    func restlessHandler() async throws {
        let (ends, end) = (Flag(), HTTPClientRequest(.get, "/end"))
        let handler: @Sendable (HTTPRequest) async -> HTTPResponse = { request in
            if request.target == "/end" { ends.isSet.store(true, ordering: .relaxed) }
            let patience = Patience()
            while !ends.isSet.load(ordering: .relaxed), !patience.isExhausted { await Task.yield() }
            #expect(!patience.isExhausted)
            return .text("")
        }
        try await withServer(handler) { client in
            async let first = client.send(HTTPClientRequest(.get, "/"))
            let statuses = try await [client.send(end).status, first.status]
            #expect(statuses == [200, 200])
        }
    }

    @Test("A client does not wait for ever for a server that does not shake hands")
    func silentServer() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let listener = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0).get()
        var configuration = HTTPClientConfiguration(
            host: "127.0.0.1", port: try #require(listener.localAddress?.port),
            tls: ClientTLSConfiguration(serverCAsPEM: []))
        configuration.connectTimeout = .milliseconds(500)
        let client = try HTTPClient(configuration)
        await #expect(throws: HTTPClientError.self) {
            try await client.send(HTTPClientRequest(.get, "/"))
        }
        await client.shutdown()
        try await group.shutdownGracefully()
    }

    @Test("An exchanged certificate is shown to new connections, and open ones go on")
    func reload() async throws {
        let server = try TestServer.make { _ in .text("x") }
        let address = try await server.start()
        let request = HTTPClientRequest(.get, "/")
        let old = try TestServer.client(of: address)
        #expect(try await old.send(request).body.collect(upTo: 1) == Array("x".utf8))
        let authority = try CertificateAuthority.makeSelfSigned(
            commonName: "other", nowSeconds: TestIdentity.nowSeconds, validSeconds: 86_400)
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueServer(
            commonName: "server", names: ["127.0.0.1"], key: key.publicKey,
            nowSeconds: TestIdentity.nowSeconds, validSeconds: 86_400)
        let configuration = try TLSConfiguration(
            certificateChainPEM: certificate.pem(), privateKeyPEM: key.pem())
        try server.reload(tls: configuration)
        #expect(throws: TLSError.self) {
            try server.reload(tls: TLSConfiguration(certificateChainPEM: [], privateKeyPEM: []))
        }
        let new = try TestServer.client(of: address, serverCAs: authority.certificate.pem())
        #expect(try await new.send(request).status == 200)
        #expect(try await old.send(request).status == 200)
        await old.shutdown()
        await new.shutdown()
        await server.shutdown(grace: .seconds(60))
    }

    @Test("Keys and certificates that can't be used are refused with a reason")
    func unusable() throws {
        let authority = try TestIdentity.authority.get()
        #expect(throws: TLSError.self) {
            try HTTPServer(
                ServerConfiguration(
                    port: 0,
                    tls: TLSConfiguration(
                        certificateChainPEM: try authority.certificate.pem(),
                        privateKeyPEM: try PrivateKey.makeP256().pem())),
                handler: Closure { _ in .text("") })
        }
        #expect(throws: TLSError.self) {
            try HTTPServer(
                ServerConfiguration(
                    port: 0,
                    tls: TLSConfiguration(
                        certificateChainPEM: Array("nonsense".utf8), privateKeyPEM: [])),
                handler: Closure { _ in .text("") })
        }
    }
}

private final class Flag: Sendable {
    let isSet = Atomic<Bool>(false)
}

extension ConnectionInfo.PeerCertificate {
    var summary: String {
        switch self {
        case .none: "none"
        case .verified(let certificate):
            ([certificate.commonName] + certificate.organizations).joined(separator: " ")
        case .unverified(let reason): "unverified: \(reason)"
        }
    }
}
