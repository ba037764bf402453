import API
import ClosedPorts
import Glibc
import PKI
import Registry
import Synchronization
import Testing
import Transport
import Webhooks

@Suite("The client for webhooks")
struct HTTPWebhookClientTests {
    private let client = HTTPWebhookClient()

    /// Posts `body` to a server of its own, which listens as `hook.b.svc`.
    private func post(
        _ target: String, as name: String = "hook.b.svc", timeout: Duration = .seconds(3600),
        isTrusted: Bool = true, port: Int? = nil, _ server: TestWebhook
    ) async -> Result<String, WebhookFailure> {
        let endpoint = WebhookEndpoint(
            server: .init(
                host: "127.0.0.1", port: port ?? server.port, name: name,
                authoritiesPEM: isTrusted ? server.authorityPEM : server.otherAuthorityPEM),
            authority: "\(name):443", target: target)
        do throws(WebhookFailure) {
            let answer = try await client.post(Array("ask".utf8), to: endpoint, timeout: timeout)
            return .success("\(answer.status) \(String(decoding: answer.body, as: UTF8.self))")
        } catch {
            return .failure(error)
        }
    }

    @Test("posts to the service's name, and keeps the connection")
    func posts() async throws {
        let server = try await TestWebhook()
        for _ in 0..<3 {
            #expect(
                await post("/echo?timeout=1s", server)
                    == .success("200 POST /echo?timeout=1s hook.b.svc:443 application/json ask"))
        }
        #expect(server.connectionCount == 1)
        await server.stop()
    }

    @Test("gives up in time, while others are answered")
    func hangs() async throws {
        let server = try await TestWebhook()
        async let hanging = post("/hang", timeout: .milliseconds(200), server)
        #expect(try await post("/echo", server).get().hasPrefix("200 "))
        #expect(await hanging == .failure(.timedOut))
        await server.stop()
    }

    @Test("believes only the configured CAs and the service's name")
    func certificates() async throws {
        let server = try await TestWebhook()
        #expect(
            await post("/echo", isTrusted: false, server)
                == .failure(
                    WebhookFailure(
                        "tls: failed to verify certificate: x509: certificate signed by unknown authority")))
        #expect(
            await post("/echo", as: "other.b.svc", server)
                == .failure(
                    WebhookFailure(
                        "tls: failed to verify certificate: x509: certificate is not valid for other.b.svc")))
        await server.stop()
    }

    @Test("believes no certificate that has the name only in its subject")
    func commonName() async throws {
        let server = try await TestWebhook(names: ["127.0.0.1"])
        #expect(
            await post("/echo", server)
                == .failure(
                    WebhookFailure(
                        "tls: failed to verify certificate: x509: certificate is not valid for hook.b.svc")))
        await server.stop()
    }

    @Test("uses the proxy of the environment for webhooks outside the cluster")
    func proxy() async throws {
        let server = try await TestWebhook()
        await server.stop()
        let closed = ClosedPort()
        defer { closed.release() }
        let proxies = HTTPProxies { $0 == "HTTPS_PROXY" ? "127.0.0.1:\(closed.number)" : nil }
        var outside = WebhookEndpoint.Server(
            host: "hook.invalid", port: 443, name: "hook.invalid", authoritiesPEM: server.authorityPEM)
        outside.allowsProxy = true
        let refusal = "dial tcp 127.0.0.1:\(closed.number): connect: connection refused"
        await #expect(throws: WebhookFailure("proxyconnect tcp: \(refusal)")) {
            try await HTTPWebhookClient(proxies: proxies).post(
                [], to: WebhookEndpoint(server: outside, authority: "hook.invalid", target: "/"), timeout: .seconds(30))
        }
    }

    @Test("takes no answer without end")
    func tooMuch() async throws {
        let server = try await TestWebhook()
        let answer = await post("/endless", server)
        #expect(answer == .failure(WebhookFailure("more than \(WebhookAnswer.bytesMax) bytes", isOfBody: true)))
        await server.stop()
    }

    @Test("says so if nobody listens")
    func refused() async throws {
        let server = try await TestWebhook()
        await server.stop()
        let closed = ClosedPort()
        defer { closed.release() }
        #expect(
            await post("/echo", port: closed.number, server)
                == .failure(WebhookFailure("dial tcp 127.0.0.1:\(closed.number): connect: connection refused")))
    }
}

/// An HTTPS server on 127.0.0.1 that does what the path says.
private final class TestWebhook: Sendable {
    let port: Int
    let authorityPEM: [UInt8]
    let otherAuthorityPEM: [UInt8]
    private let server: HTTPServer
    private let handler = Handler()

    var connectionCount: Int { handler.connections.withLock { $0.count } }

    init(names: [String] = ["hook.b.svc"]) async throws {
        let now = Int64(time(nil))
        let authority = try CertificateAuthority.makeSelfSigned(
            commonName: "webhooks", nowSeconds: now, validSeconds: 3600)
        authorityPEM = try authority.certificate.pem()
        otherAuthorityPEM = try CertificateAuthority.makeSelfSigned(
            commonName: "others", nowSeconds: now, validSeconds: 3600
        ).certificate.pem()
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueServer(
            commonName: "hook.b.svc", names: names, key: key.publicKey, nowSeconds: now,
            validSeconds: 3600)
        let tls = try TLSConfiguration(
            certificateChainPEM: certificate.pem(), privateKeyPEM: key.pem(), clientCAsPEM: [])
        var configuration = ServerConfiguration(port: 0, tls: tls, threadCount: 1)
        // On a busy machine, minutes may pass between two requests.
        configuration.limits.handshakeTimeout = .seconds(3600)
        configuration.limits.readHeaderTimeout = .seconds(3600)
        configuration.limits.idleTimeout = .seconds(3600)
        configuration.limits.stalledAnswerTimeout = .seconds(3600)
        server = try HTTPServer(configuration, handler: handler)
        port = try await server.start().port
    }

    func stop() async { await server.shutdown(grace: .zero) }

    private final class Handler: RequestHandler {
        let connections = Mutex<[ObjectIdentifier: ConnectionInfo]>([:])

        func respond(to request: HTTPRequest) async -> HTTPResponse {
            connections.withLock { $0[ObjectIdentifier(request.connection)] = request.connection }
            switch request.target {
            case "/hang":
                // Until the client goes away, which cancels this.
                do { try await Task.sleep(for: .seconds(3600)) } catch { return HTTPResponse(status: 500) }
                return HTTPResponse(status: 200)
            case "/endless":
                return HTTPResponse(
                    status: 200,
                    body: .stream { writer in
                        let piece = [UInt8](repeating: 32, count: 65536)
                        while true { try await writer.write(piece) }
                    })
            default:
                let body = (try? await request.body.collect(upTo: 100)) ?? []
                let text =
                    "\(request.method.name) \(request.target) \(request.headers["host"] ?? "") "
                    + "\(request.headers["content-type"] ?? "") \(String(decoding: body, as: UTF8.self))"
                return HTTPResponse(status: 200, body: .bytes(Array(text.utf8)))
            }
        }
    }
}
