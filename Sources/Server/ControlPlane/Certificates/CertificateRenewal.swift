import APIClient
import Logging
import PKI
import Transport
import Wire

/// Renews the server's own certificates before they expire, and reloads certificate files that have changed.
struct CertificateRenewal: Sendable {
    /// Nil if the files have the serving certificate and all CAs.
    let identity: ClusterIdentity?
    let files: CertificateFiles
    let policy: TLSPolicy
    let time: SystemTime
    let logger: Logger
    let monitor: CertificateMonitor

    private static let interval = Duration.seconds(60)

    /// The server's current certificate and client CAs.
    ///
    /// - Throws: One sentence that names the file.
    func configuration() throws -> TLSConfiguration {
        let contents = try files.read()
        if let identity { try contents.checkIssuer(among: Certificate.all(pem: identity.authorityPEM)) }
        guard let (certificatePEM, keyPEM) = try contents.serving ?? identity?.serving(nowSeconds: time.now.seconds)
        else { preconditionFailure("a server without a CA has a certificate file") }
        // A file may lack a line break at its end.
        let ownPEM: [UInt8] = identity.map { $0.authorityPEM + [UInt8(ascii: "\n")] } ?? []
        return TLSConfiguration(
            certificateChainPEM: certificatePEM, privateKeyPEM: keyPEM, clientCAsPEM: ownPEM + contents.clientCAsPEM,
            proxyCAsPEM: contents.proxyCAsPEM, named: contents.named, policy: policy)
    }

    /// Checks the files every minute, and immediately for each element of `requests`, until cancelled.
    ///
    /// - Parameter shown: The configuration that `server` was started with.
    func run(
        server: HTTPServer, shown: TLSConfiguration, kubeconfig: AdminKubeconfig?,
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
        let ownPEM: [UInt8] = identity.map { $0.authorityPEM + [UInt8(ascii: "\n")] } ?? []
        if let pem = try? files.readClientCAs() { tls.clientCAsPEM = ownPEM + pem }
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
        let valid = try names.first(where: Certificate(pem: tls.certificateChainPEM).isValid(forServer:))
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
