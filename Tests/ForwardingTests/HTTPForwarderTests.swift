import API
import ClosedPorts
import Forwarding
import Glibc
import PKI
import Testing
import Transport

@Suite("The client for other servers")
struct HTTPForwarderTests {
    /// An HTTPS server on 127.0.0.1 that tells who the client is, and its certificate's CA.
    private static func server() async throws -> (HTTPServer, port: Int, authority: CertificateAuthority) {
        let now = Int64(time(nil))
        let authority = try CertificateAuthority.makeSelfSigned(
            commonName: "kubelets", nowSeconds: now, validSeconds: 3600)
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueServer(
            commonName: "kubelet", names: ["node.example"], key: key.publicKey, nowSeconds: now,
            validSeconds: 3600)
        let tls = try TLSConfiguration(
            certificateChainPEM: certificate.pem(), privateKeyPEM: key.pem(),
            clientCAsPEM: authority.certificate.pem())
        let server = try HTTPServer(ServerConfiguration(port: 0, tls: tls, threadCount: 1), handler: Handler())
        return (server, try await server.start().port, authority)
    }

    private struct Handler: RequestHandler {
        func respond(to request: HTTPRequest) async -> HTTPResponse {
            var name = "nobody"
            if case .verified(let certificate) = request.connection.peerCertificate { name = certificate.commonName }
            return HTTPResponse(status: 200, headers: ["x-own": "1"], body: .bytes(Array(name.utf8)))
        }
    }

    private struct Sink: BodyWriter {
        let write: @Sendable ([UInt8]) -> Void

        func write(_ bytes: [UInt8]) async throws { write(bytes) }
    }

    private func ask(_ forwarder: HTTPForwarder, _ server: RemoteServer) async -> String {
        do throws(ForwardingFailure) {
            let response = try await forwarder.forward(ForwardedRequest(server, target: "/"))
            guard case .stream(let write) = response.body else { return "no stream" }
            let (parts, part) = AsyncStream.makeStream(of: [UInt8].self)
            do { try await write(Sink { part.yield($0) }) } catch { return "\(error)" }
            part.finish()
            return String(decoding: await parts.reduce([], +), as: UTF8.self)
        } catch { return error.reason }
    }

    @Test("shows its certificate, and checks the server's as it is told to")
    func certificates() async throws {
        let (server, port, authority) = try await Self.server()
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueClient(
            commonName: "api", organizations: [], key: key.publicKey, nowSeconds: Int64(time(nil)),
            validSeconds: 3600)
        let identity = try HTTPForwarder.Identity(certificateChainPEM: certificate.pem(), privateKeyPEM: key.pem())
        let pem = try authority.certificate.pem()
        func remote(_ name: String, _ authorities: RemoteServer.TLS.Authorities) -> RemoteServer {
            RemoteServer(
                host: "127.0.0.1", port: port,
                tls: .init(name: name, authorities: authorities, identity: .kubeletClient))
        }
        let checking = HTTPForwarder(identities: [.kubeletClient: identity], kubeletAuthoritiesPEM: pem)
        #expect(await ask(checking, remote("node.example", .kubelets)) == "api")
        #expect(
            await ask(checking, remote("other.example", .kubelets))
                == "tls: failed to verify certificate: x509: certificate is not valid for other.example")
        #expect(await ask(checking, remote("other.example", .any)) == "api")
        let other = try CertificateAuthority.makeSelfSigned(
            commonName: "other", nowSeconds: Int64(time(nil)), validSeconds: 3600)
        #expect(
            await ask(checking, remote("node.example", .pem(try other.certificate.pem())))
                == "tls: failed to verify certificate: x509: certificate signed by unknown authority")
        let trusting = HTTPForwarder(identities: [:], kubeletAuthoritiesPEM: [])
        #expect(await ask(trusting, remote("127.0.0.1", .kubelets)) == "nobody")
        await server.shutdown(grace: .zero)
        let closed = ClosedPort()
        defer { closed.release() }
        var gone = remote("127.0.0.1", .any)
        gone.port = closed.number
        #expect(await ask(trusting, gone) == "dial tcp 127.0.0.1:\(closed.number): connect: connection refused")
    }
}
