import APIClient
import ControlPlane
import KubeClient
import Logging
import PKI
import Posix
import Transport
import Wire

/// A program of the control plane that is a client of the API server.
struct Component: Sendable {
    let name: String
    let kubeconfig: Kubeconfig
    let client: any APIClient
    let time = SystemTime()
    private let flags: ComponentFlags
    private let port: Int

    private static let yearSeconds: Int64 = 365 * 24 * 3600
    private static let stopGrace = Duration.seconds(1)

    /// - Parameters:
    ///   - name: In Kubernetes.
    ///   - port: Of the health checks.
    init(_ name: String, _ flags: ComponentFlags, port: Int) throws {
        (self.name, self.flags, self.port) = (name, flags, port)
        do {
            kubeconfig = try Kubeconfig(path: flags.kubeconfig)
            client = try HTTPAPIClient(kubeconfig)
        } catch { throw SettingError("--kubeconfig", "\(error)") }
        let log = Settings.Log(verbosity: flags.v)
        LoggingSystem.bootstrap { label in LineLogHandler(label: label, settings: log) }
    }

    /// Does the work until the program is told to end.
    func run(_ work: @escaping @Sendable () async -> Void) async throws {
        let signals = Signals()
        let health = try HTTPServer(
            ServerConfiguration(host: flags.bindAddress, port: port, tls: try identity(), threadCount: 1),
            handler: Health())
        do throws(ListenError) { _ = try await health.start() } catch {
            throw SettingError("--secure-port", "\(flags.bindAddress):\(port) cannot be had: \(error.reason)")
        }
        let crashGuard = flags.crashHistoryFile.map { CrashGuard(path: $0, client: client, time: time) }
        let working = Task {
            guard let crashGuard else { return await lead(work) }
            await crashGuard.protect { await lead(work) }
        }
        await signals.wait()
        working.cancel()
        await working.value
        await health.shutdown(grace: Self.stopGrace)
    }

    private func lead(_ work: @escaping @Sendable () async -> Void) async {
        await CrashGuard.run(component: String(name.trimmingPrefix("kube-"))) {
            guard flags.leaderElect else { return await work() }
            await LeasedTask(client: client, time: time, lease: name, holder: Settings.hostName, work: work).run()
        }
    }

    /// A certificate that nobody checks, as Kubernetes' programs make it.
    private func identity() throws -> TLSConfiguration {
        let key = try PrivateKey.makeP256()
        let authority = try CertificateAuthority.makeSelfSigned(
            commonName: "\(name)-ca", nowSeconds: time.now.seconds, validSeconds: Self.yearSeconds)
        let certificate = try authority.issueServer(
            commonName: name, names: ["localhost", "127.0.0.1"], key: key.publicKey, nowSeconds: time.now.seconds,
            validSeconds: Self.yearSeconds)
        return TLSConfiguration(
            certificateChainPEM: try certificate.pem(), privateKeyPEM: try key.pem(), policy: try flags.tls.policy())
    }

    private struct Health: RequestHandler {
        func respond(to request: HTTPRequest) async -> HTTPResponse {
            guard ["/healthz", "/livez", "/readyz"].contains(request.target) else { return HTTPResponse(status: 404) }
            return HTTPResponse(status: 200, headers: ["content-type": "text/plain"], body: .bytes(Array("ok".utf8)))
        }
    }
}
