import APIClient
import Logging
import PKI
import Transport
import Wire

/// Renews the server's own certificates before they expire, and reloads certificate files that have changed.
package struct CertificateRenewal: Sendable {
    /// Nil if the files have the serving certificate and all CAs.
    let identity: ClusterIdentity?
    let files: CertificateFiles
    let policy: TLSPolicy
    let time: SystemTime
    let logger: Logger
    /// What is served if there is neither a file nor an identity.
    var selfSigned: (certificatePEM: [UInt8], keyPEM: [UInt8])?

    private static let interval = Duration.seconds(60)

    /// The server's current certificate and client CAs.
    ///
    /// - Throws: One sentence that names the file.
    package func configuration() throws -> TLSConfiguration {
        let contents = try files.read(after: identity)
        if let identity { try contents.checkIssuer(among: Certificate.all(pem: identity.authorityPEM)) }
        let given: (certificatePEM: [UInt8], keyPEM: [UInt8])? = contents.serving ?? selfSigned
        guard let (certificatePEM, keyPEM) = try given ?? identity?.serving(nowSeconds: time.now.seconds)
        else { preconditionFailure("a server without a CA has a certificate") }
        return TLSConfiguration(
            certificateChainPEM: certificatePEM, privateKeyPEM: keyPEM, clientCAsPEM: contents.clientCAsPEM,
            proxyCAsPEM: contents.proxyCAsPEM, named: contents.named, policy: policy)
    }

    /// Checks the files every minute, and immediately for each element of `requests`, until cancelled.
    ///
    /// - Parameter shown: The configuration that `server` was started with.
    func run(
        server: HTTPServer, shown: TLSConfiguration, kubeconfig: AdminKubeconfig?, monitor: CertificateMonitor,
        requests: AsyncStream<Void>, publish: @Sendable (TLSConfiguration) async throws -> Void
    ) async {
        let (checks, check) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        await withDiscardingTaskGroup { group in
            group.addTask { for await _ in requests { check.yield() } }
            group.addTask {
                while true {
                    do { try await time.sleep(for: Self.interval) } catch { return }
                    check.yield()
                }
            }
            var (shown, kubeconfig) = (shown, kubeconfig)
            var (servingProblem, kubeconfigProblem) = (Problem(), Problem())
            var published: TLSConfiguration = shown
            for await _ in checks {
                servingProblem.log(to: logger) {
                    func use(_ found: TLSConfiguration) throws {
                        guard found != shown else { return }
                        try server.reload(tls: found)
                        shown = found
                        logger.notice("certificates were read again: new connections get the new ones")
                    }
                    do { try use(configuration()) } catch {
                        try use(withReadableCAs(shown))
                        throw error
                    }
                }
                kubeconfigProblem.log(to: logger) {
                    try kubeconfig?.adapt(to: shown)
                    if let identity { try kubeconfig?.renew(identity, nowSeconds: time.now.seconds) }
                }
                monitor.check(nowSeconds: time.now.seconds, listenerHasReloaded: servingProblem.text == nil)
                guard published != shown else { continue }
                do {
                    try await publish(shown)
                    published = shown
                } catch { logger.warning("the CAs are published for extension API servers later: \(error)") }
            }
        }
    }

    /// An unusable file must not keep a CA trusted that another file has dropped. ``configuration()`` reports errors.
    private func withReadableCAs(_ shown: TLSConfiguration) -> TLSConfiguration {
        var tls: TLSConfiguration = shown
        if let pem = try? files.readClientCAs(after: identity) { tls.clientCAsPEM = pem }
        if let pem = try? files.readProxyCAs() { tls.proxyCAsPEM = pem }
        return tls
    }

    /// Logs an error once while it persists.
    private struct Problem {
        private(set) var text: String?

        mutating func log(to logger: Logger, of work: () throws -> Void) {
            do {
                try work()
                text = nil
            } catch {
                let found = "\(error)"
                if found != text { logger.warning("\(found)") }
                text = found
            }
        }
    }
}

// A controller manager or a scheduler that runs on its own has no CA, and publishes nothing.
extension CertificateRenewal {
    private static let selfSignedSeconds: Int64 = 365 * 24 * 3600

    /// Without a file, the component serves a certificate that nobody checks, as in Kubernetes.
    package init(component name: String, files: CertificateFiles, policy: TLSPolicy) throws {
        self.init(
            identity: nil, files: files, policy: policy, time: SystemTime(), logger: Logger(label: "certificates"))
        guard !files.hasServing else { return }
        let key = try PrivateKey.makeP256()
        let authority = try CertificateAuthority.makeSelfSigned(
            commonName: "\(name)-ca", nowSeconds: time.now.seconds, validSeconds: Self.selfSignedSeconds)
        let certificate = try authority.issueServer(
            commonName: name, names: ["localhost", "127.0.0.1"], key: key.publicKey, nowSeconds: time.now.seconds,
            validSeconds: Self.selfSignedSeconds)
        selfSigned = (try certificate.pem(), try key.pem())
    }

    package func run(
        server: HTTPServer, shown: TLSConfiguration, monitor: CertificateMonitor, requests: AsyncStream<Void>
    ) async {
        await run(server: server, shown: shown, kubeconfig: nil, monitor: monitor, requests: requests) { _ in }
    }
}

/// The administrator's kubeconfig in the data directory.
struct AdminKubeconfig: Sendable {
    let path: String
    /// The server's URL.
    let server: String
    /// Expiry of its certificate, in seconds since 1970; nil if this process has not written the file yet.
    private(set) var endSeconds: Int64?
    private var writtenSeconds: Int64 = 0
    /// The host of the URL, and then the server's other names.
    private let names: [String]
    /// The name that clients verify in place of the URL's host.
    private var serverName: String?

    init(path: String, server: String, names: [String] = []) {
        self.path = path
        self.server = server
        self.names = names
    }

    /// Chooses a name that the serving certificate has. kubeadm's certificate has no loopback address.
    mutating func adapt(to tls: TLSConfiguration) throws(PKIError) {
        let valid = try names.first(where: Certificate(leafOf: tls.certificateChainPEM).isValid(forServer:))
        let chosen = valid == names.first ? nil : valid
        if chosen != serverName { endSeconds = nil }
        serverName = chosen
    }

    /// Writes the file, unless this process has written it and its certificate is valid for long enough.
    ///
    /// - Throws: An error whose text is one sentence that names the file.
    mutating func renew(_ identity: ClusterIdentity, nowSeconds: Int64) throws {
        // If the clock was set back, the certificate may not be valid yet.
        if let endSeconds, nowSeconds >= writtenSeconds,
            !identity.canSign || endSeconds > nowSeconds + ClusterIdentity.renewalSeconds
        {
            return
        }
        endSeconds = try identity.writeAdminKubeconfig(
            to: path, server: server, serverName: serverName, nowSeconds: nowSeconds)
        writtenSeconds = nowSeconds
    }
}
