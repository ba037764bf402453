import APIClient
import CommandSupport
import ControlPlane
import Discovery
import KubeClient
import Kubernetes
import Logging
import Monitoring
import Posix
import Synchronization
import Transport
import Wire

/// A program of the control plane that is a client of the API server.
final class Component: Sendable {
    let name: String
    /// `kube-scheduler/v1.36.0`. The name in it is the default field manager.
    let userAgent: String
    let kubeconfig: Kubeconfig
    let client: any APIClient
    let features: Features
    let time = SystemTime()
    let loops = HTTPClientLoops(threadCount: 1)
    private let flags: ComponentFlags
    private let port: Int
    /// Nil without leader election.
    private let lease: LeaseSettings?
    private let isLeader = Atomic<Bool>(false)

    private static let stopGrace: Duration = .seconds(1)

    /// - Parameters:
    ///   - name: In Kubernetes.
    ///   - port: Of health checks and metrics; 0 for none.
    ///   - lease: As a configuration file has it.
    init(_ name: String, _ flags: ComponentFlags, port: Int, lease: LeaseSettings? = nil) throws {
        self.name = name
        self.flags = flags
        self.port = port
        userAgent = "\(name)/\(VersionInfo().gitVersion)"
        self.lease = flags.leaderElect == false ? nil : try flags.lease(lease ?? LeaseSettings(name: name))
        let gates = try FeatureGates(flags.featureGates)
        features = gates.features
        let log: Settings.Log = try Settings.Log(
            format: flags.loggingFormat, flag: "--logging-format", verbosity: flags.v)
        do {
            guard
                let found = try flags.kubeconfig.map({ try Kubeconfig(path: $0, server: flags.master) })
                    ?? Kubeconfig.inCluster()
            else { throw KubeconfigError("is needed outside of a pod") }
            kubeconfig = found
            client = HTTPAPIClient(try ClusterConnection(found, userAgent: userAgent, loops: loops))
        } catch { throw SettingError("--kubeconfig", "\(error)", file: flags.kubeconfig) }
        LoggingSystem.bootstrap { label in LineLogHandler(label: label, settings: log) }
        Warnings.startLogging()
        if let warning = gates.warning { Logger(label: name).warning("\(warning)") }
        GoCommandLine.logIgnored()
    }

    /// Does the work until the program is told to end.
    func run(
        metrics: @escaping @Sendable () -> [MetricFamily], _ work: @escaping @Sendable () async -> Void
    ) async throws {
        let signals = Signals()
        let crashGuard: CrashGuard? = flags.crashHistoryFile.map {
            CrashGuard(path: $0, client: client, time: time)
        }
        let certificates = CertificateMonitor(
            try Self.certificateFiles(flags), flags: Martlet.flags.withLock { $0 }, nowSeconds: time.now.seconds)
        let listener: Listener? = try await serve { [self] in
            metrics() + leaderFamilies + certificates.families + (crashGuard?.families ?? [])
        }
        let renewing = Task { [time, hangups = signals.hangups] in
            guard let listener else { return await certificates.run(time) }
            await listener.renewal.run(
                server: listener.server, shown: listener.tls, monitor: certificates, requests: hangups)
        }
        defer { renewing.cancel() }
        let working = Task {
            guard let crashGuard else { return await lead(work) }
            await crashGuard.protect { await lead(work) }
        }
        await signals.wait()
        working.cancel()
        await working.value
        await listener?.server.shutdown(grace: Self.stopGrace)
    }

    private func lead(_ work: @escaping @Sendable () async -> Void) async {
        await CrashGuard.run(component: String(name.trimmingPrefix("kube-"))) {
            guard let lease else { return await work() }
            await LeasedTask(client: client, time: time, lease: lease, holder: Settings.hostName) { [self] in
                isLeader.store(true, ordering: .relaxed)
                await work()
                isLeader.store(false, ordering: .relaxed)
            }.run()
        }
    }

    // MARK: Health checks and metrics

    private var leaderFamilies: [MetricFamily] {
        guard let lease else { return [] }
        let sample = MetricFamily.Sample([("name", lease.name)], .integer(isLeader.load(ordering: .relaxed) ? 1 : 0))
        return [Self.leaderFamily([sample])]
    }

    static func leaderFamily(_ samples: [MetricFamily.Sample]) -> MetricFamily {
        MetricFamily("leader_election_master_status", .gauge, "Whether this process holds the Lease.", samples)
    }

    private struct Listener: Sendable {
        let server: HTTPServer
        let tls: TLSConfiguration
        let renewal: CertificateRenewal
    }

    private func serve(_ families: @escaping @Sendable () -> [MetricFamily]) async throws -> Listener? {
        guard port != 0 else { return nil }
        var endpoints = ComponentEndpoints(
            authenticator: try client(of: flags.authenticationKubeconfig, "--authentication-kubeconfig"),
            authorizer: try client(of: flags.authorizationKubeconfig, "--authorization-kubeconfig"),
            openPaths: flags.authorizationAlwaysAllowPaths.split(separator: ",").map(String.init), families: families)
        if name == "kube-scheduler" { endpoints.podReader = client }
        let renewal: CertificateRenewal = try Self.renewal(name, flags)
        let tls: TLSConfiguration = try renewal.configuration()
        let server = try HTTPServer(
            ServerConfiguration(host: flags.bindAddress, port: port, tls: tls, threadCount: 1), handler: endpoints)
        do throws(ListenError) { _ = try await server.start() } catch {
            throw SettingError("--secure-port", address: "\(flags.bindAddress):\(port)", error)
        }
        return Listener(server: server, tls: tls, renewal: renewal)
    }

    /// Without a file, returns a client of the pod's service account; nil if there is none.
    private func client(of path: String?, _ flag: String) throws(SettingError) -> (any APIClient)? {
        if path == flags.kubeconfig { return client }
        let found: Kubeconfig?
        do { found = try path.map { try Kubeconfig(path: $0) } ?? Kubeconfig.inCluster() } catch {
            guard path == nil else { throw SettingError(flag, "\(error)", file: path) }
            // A static pod has the variables of a pod, but no token.
            Logger(label: name).warning("\(flag) is not set, and the pod's service account is not usable: \(error)")
            return nil
        }
        do {
            return try found.map { HTTPAPIClient(try ClusterConnection($0, userAgent: userAgent, loops: loops)) }
        } catch {
            throw SettingError(flag, "\(error)", file: path)
        }
    }

    static func identity(_ name: String, _ flags: ComponentFlags) throws -> TLSConfiguration {
        try renewal(name, flags).configuration()
    }

    private static func renewal(_ name: String, _ flags: ComponentFlags) throws -> CertificateRenewal {
        try CertificateRenewal(component: name, files: certificateFiles(flags), policy: flags.tls.policy())
    }

    private static func certificateFiles(_ flags: ComponentFlags) throws(SettingError) -> CertificateFiles {
        var files = try CertificateFiles(
            certificate: flags.tlsCertFile, key: flags.tlsPrivateKeyFile, clientCAs: flags.clientCaFile)
        files.mayLackClientCAs = true
        return files
    }
}

extension SettingFile {
    /// Reads a certificate and its key; nil if neither flag is set.
    static func readPair(
        ifSet certificate: (path: String?, flag: String), _ key: (path: String?, flag: String)
    ) throws(SettingError) -> (certificate: [UInt8], key: [UInt8])? {
        if certificate.path == nil, key.path == nil { return nil }
        guard let certificatePath = certificate.path, let keyPath = key.path else {
            throw SettingError(certificate.flag, "and \(key.flag) go together")
        }
        let pair = try readPair((certificatePath, certificate.flag), (keyPath, key.flag))
        return (pair.certificatePEM, pair.keyPEM)
    }
}
