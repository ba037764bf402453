import Audit
import AuditBackends
import Authentication
import CommandSupport
import Controllers
import ControlPlane
import Glibc
import Joining
import Kubernetes
import OpenIDConnect
import PKI
import Posix
import Registry
import Scheduler
import Store
import Synchronization
import Validation
import Wire

extension Settings {
    /// Components that can be disabled.
    private static let parts = ["controllers", "scheduler", "cloud"]

    /// - Throws: ``SettingError`` naming the flag.
    init(_ serve: Serve) throws {
        let dataDirectory = try Self.directory(serve.dataDir, flag: "--data-dir")
        let named = serve.serviceAccounts.serviceAccountIssuer.flatMap { $0.split(separator: ",").map(String.init) }
        let issuers = named.isEmpty ? [ServerFlags.standardIssuer] : named
        let authentication = try AuthenticationFile(serve, ownIssuers: issuers)
        self.init(
            dataDirectory: dataDirectory, cluster: try Self.cluster(serve, dataDirectory: dataDirectory),
            certificates: try CertificateFiles(
                certificate: serve.serving.tlsCertFile, key: serve.serving.tlsPrivateKeyFile,
                clientCAs: serve.authentication.clientCaFile, proxyCAs: serve.frontProxy.requestheaderClientCaFile),
            kubelets: try KubeletFiles(serve), frontProxies: try serve.frontProxy.proxies(),
            serviceAccountIssuers: issuers,
            foreignIssuers: try authentication?.issuers ?? serve.openID.issuers(ownIssuers: issuers),
            authorization: try AuthorizationSettings(serve.authorization))
        self.authentication = authentication
        isNameGiven = serve.name != nil
        try readNetwork(serve)
        try readComponents(serve)
        try readLog(serve)
        try readAPI(serve)
        try readAuthentication(serve)
        try readStorage(serve)
        try readFiles(serve)
        try readInstallerFlags(serve)
    }

    private mutating func readNetwork(_ serve: Serve) throws(SettingError) {
        (host, port) = try Self.address(serve.listen, flag: "--listen")
        if let text = serve.network.serviceClusterIpRange {
            services = ServiceRange(text)
            guard services != nil else {
                throw SettingError(
                    "--service-cluster-ip-range",
                    "takes a range such as 10.0.0.0/16, or one of each family: 10.0.0.0/16,fd00::/112")
            }
        }
        guard let ports = NodePortRange(serve.network.serviceNodePortRange) else {
            throw SettingError("--service-node-port-range", "takes a range of ports such as 30000-32767")
        }
        (nodePorts, tlsPolicy) = (ports, try serve.tls.policy())
        _ = try certificates.read()
        (endpoint, extraServingNames) = (try serve.endpoint.endpoint(), try serve.endpoint.names())
        frontProxy = try serve.frontProxy.files()
        advertisedHost = serve.network.advertiseAddress
    }

    private mutating func readComponents(_ serve: Serve) throws(SettingError) {
        simulatedNodes = serve.simulatedNodes
        pluginDirectory = serve.general.pluginDir ?? pluginDirectory
        guard serve.general.pluginDir == nil || Files.exists(pluginDirectory) else {
            throw SettingError("--plugin-dir", "\(pluginDirectory): there is no such directory")
        }
        let disabled = serve.general.disable.split(separator: ",").map(String.init)
        if let unknown = disabled.first(where: { !Self.parts.contains($0) }) {
            throw SettingError(
                "--disable", "knows controllers, scheduler and cloud, not \"\(unknown)\"")
        }
        runsControllers = !disabled.contains("controllers")
        runsScheduler = !disabled.contains("scheduler")
        if let path = serve.config { scheduler = try ConfigFile(path: path).scheduler() }
        controllers = try serve.controllers.settings(
            hasSimulatedNodes: simulatedNodes > 0, runsCloud: !disabled.contains("cloud"))
        nodeTemplate = try serve.nodes.template(
            count: simulatedNodes, services: services, silenceMax: controllers.nodeMonitorGrace)
    }

    private mutating func readLog(_ serve: Serve) throws(SettingError) {
        log = try Log(format: serve.general.logFormat, flag: "--log-format", verbosity: serve.v)
        audit = try serve.audit.settings(serve.auditWebhook)
        if let warning = serve.audit.warning(serve.auditWebhook) { warnings.append(("audit", warning)) }
    }

    private mutating func readAPI(_ serve: Serve) throws(SettingError) {
        try readAdmission(serve)
        requestsMax = serve.requests.maxRequestsInflight
        mutatingRequestsMax = serve.requests.maxMutatingRequestsInflight
        hasPriorities = serve.requests.enablePriorityAndFairness
        guard requestsMax >= 0 else {
            throw SettingError("--max-requests-inflight", "can not be negative value")
        }
        guard mutatingRequestsMax >= 0 else {
            throw SettingError("--max-mutating-requests-inflight", "can not be negative value")
        }
        let gates = try FeatureGates(serve.featureGates)
        let runtimeConfig = try RuntimeConfig(serve.general.runtimeConfig)
        features = gates.features
        optionalAPIs = OptionalAPIs(features: runtimeConfig.effective(features))
        optionalAPIs.disabled = runtimeConfig.disabled
        optionalAPIs.allowsPrivileged = serve.admission.allowPrivileged
        guard !placesGangs || !scheduler.hasExtenders else {
            throw SettingError("--config", "has extenders, which gang scheduling does not ask: disable one of them")
        }
        for warning in [gates.warning].compactMap({ $0 }) + runtimeConfig.warnings(features) {
            warnings.append(("serve", warning))
        }
        flags = Martlet.flags.withLock { $0 }
    }

    private mutating func readAuthentication(_ serve: Serve) throws(SettingError) {
        acceptsBootstrapTokens = serve.authentication.enableBootstrapTokenAuth
        let named = serve.serviceAccounts.apiAudiences.split(separator: ",").map(String.init)
        audiences = named.isEmpty ? serviceAccountIssuers : named
        serviceAccountKeysURL = serve.serviceAccounts.serviceAccountJwksUri
        if let url = serviceAccountKeysURL, !url.hasPrefix("https://") {
            throw SettingError("--service-account-jwks-uri", "requires https scheme, parsed as: \(url)")
        }
        tokenLifetime = try serve.tokenLifetime.lifetime()
        // As in kube-apiserver: with AlwaysAllow, anonymous requests are refused regardless of the flag.
        let anonymous = authentication?.anonymous
        let isAnonymousRequestWanted = anonymous?.isAllowed ?? serve.authentication.anonymousAuth ?? true
        allowsAnonymous = isAnonymousRequestWanted && !authorization.allowsEverything
        anonymousPaths = anonymous?.paths ?? []
        guard isAnonymousRequestWanted, !allowsAnonymous else { return }
        let warning = """
            requests without credentials are refused, as --authorization-mode AlwaysAllow would let them do \
            everything
            """
        warnings.append(("serve", warning))
    }

    private mutating func readStorage(_ serve: Serve) throws(SettingError) {
        compactionInterval = try Self.interval(
            serve.storage.etcdCompactionInterval, flag: "--etcd-compaction-interval")
        storeQuota = StoreQuota(flag: serve.storage.quotaBackendBytes)
        etcd = try Self.etcd(serve)
        encryption = try EncryptionFile(serve)
        disk = serve.storage.unsafeNoFsync ? UnsyncedDisk() : PosixDisk()
        snapshots = try serve.snapshots.schedule(dataDirectory: dataDirectory)
        if let warning = serve.snapshots.warning { warnings.append(("snapshots", warning)) }
        eventTTL = try Self.interval(serve.storage.eventTtl, flag: "--event-ttl")
    }

    private static func etcd(_ serve: Serve) throws(SettingError) -> EtcdSettings? {
        guard let servers = serve.etcdServers else { return nil }
        guard serve.peerListen == nil, serve.join == nil, serve.initialCluster == nil, serve.electionTimeout == nil
        else {
            throw SettingError("--etcd-servers", "replaces the store, which then has no members: leave out their flags")
        }
        return EtcdSettings(
            configuration: try serve.etcd.configuration(servers, flag: "--etcd-servers"), prefix: serve.etcd.etcdPrefix)
    }

    private mutating func readAdmission(_ serve: Serve) throws(SettingError) {
        let names = { (list: String) in list.split(separator: ",").map { String($0) } }
        let enabled = names(serve.admission.enableAdmissionPlugins)
        do throws(AdmissionSettings.Problem) {
            var settings = try AdmissionSettings(
                enabling: enabled, disabling: names(serve.admission.disableAdmissionPlugins))
            settings.skipsSimulatedWebhooks = serve.admission.skipSimulatedWebhooks
            settings.defaultTolerations = DefaultTolerations(
                notReadySeconds: serve.admission.defaultNotReadyTolerationSeconds,
                unreachableSeconds: serve.admission.defaultUnreachableTolerationSeconds)
            if let path = serve.admission.admissionControlConfigFile {
                try settings.configure(file: Files.absolute(path))
                webhookUsers = try settings.webhookUsers()
            }
            try settings.checkConfigured()
            admission = settings
        } catch {
            throw SettingError("--\(error.flag)", error.problem, file: serve.admission.admissionControlConfigFile)
        }
    }

    private static func cluster(
        _ serve: Serve, dataDirectory: String
    ) throws -> ClusterPlan {
        var flags = ClusterPlan.Flags(name: serve.name ?? hostName)
        if serve.name == nil, serve.initialCluster != nil {
            flags.earlierName = try ServedRecord.member(in: dataDirectory)
        }
        (flags.peerListen, flags.initialCluster) = (serve.peerListen, serve.initialCluster)
        (flags.join, flags.joinToken) = (serve.join, serve.joinToken)
        flags.electionMilliseconds = serve.electionTimeout
        if let token = unsafe getenv("MARTLET_JOIN_TOKEN") {
            flags.joinTokenFromEnvironment = unsafe String(cString: token)
        }
        do throws(ClusterPlanError) { return try ClusterPlan(flags) } catch {
            throw SettingError(error.flag, error.problem)
        }
    }

    private mutating func readFiles(_ serve: Serve) throws {
        if let path = serve.authentication.tokenAuthFile {
            do { tokens = try StaticTokens(csv: Files.read(path)) } catch {
                let file = error is FileError ? "" : "\(path): "
                throw SettingError("--token-auth-file", file, cause: error)
            }
            for (line, message) in tokens?.ignored ?? [] { FileWarnings.shared.add(message, line: line, in: path) }
        }
        for path in serve.serviceAccounts.serviceAccountKeyFile {
            if !serviceAccountKeys.isEmpty { serviceAccountKeys.append(UInt8(ascii: "\n")) }
            serviceAccountKeys += try SettingFile.read(path, "--service-account-key-file") {
                (pem) throws(PKIError) in _ = try PublicKey.all(pem: pem)
            }
        }
        if let path = serve.serviceAccounts.serviceAccountSigningKeyFile {
            serviceAccountSigningKey = try SettingFile.readTokenKey(path, "--service-account-signing-key-file")
        }
    }

    /// Returns nil for 0.
    private static func interval(_ text: String, flag: String) throws(SettingError) -> Duration? {
        let duration = try Duration(flag: flag, text)
        return duration == .zero ? nil : duration
    }

    /// Returns the absolute path of a directory, and creates it if it does not exist.
    private static func directory(_ path: String, flag: String) throws(SettingError) -> String {
        let path = Files.absolute(path)
        do throws(FileError) {
            try Files.makeDirectory(path)
            return path
        } catch {
            throw SettingError(flag, cause: error)
        }
    }

    /// Splits `127.0.0.1:6443`, `[::1]:6443` or `:6443`.
    static func address(
        _ text: String, flag: String
    ) throws(SettingError) -> (host: String, port: Int) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...])
        else { throw SettingError(flag, "takes ADDRESS:PORT, not \"\(text)\"") }
        var host = String(text[..<colon])
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        return (host.isEmpty ? "0.0.0.0" : host, Int(port))
    }
}

extension Settings.Log {
    init(format: String, flag: String, verbosity: Int) throws(SettingError) {
        guard ["text", "json"].contains(format) else { throw SettingError(flag, "takes text or json") }
        self.init(isJSON: format == "json", verbosity: verbosity)
    }
}
