import Audit
import Authentication
import Authorization
import Controllers
import Glibc
import Joining
import KubeClient
import Kubernetes
import Logging
import OpenIDConnect
import PKI
import Registry
import Scheduler
import SimulatedNodes
import Store
import Transport
import Validation
import Wire

/// The validated settings of `martlet serve`.
struct Settings {
    struct Log: Sendable {
        var isJSON = false
        var verbosity = 0
        /// Whether only warnings and errors are logged, if `verbosity` is 0.
        var isQuiet = false

        var level: Logger.Level { verbosity >= 4 ? .debug : verbosity == 0 && isQuiet ? .warning : .info }
    }

    var dataDirectory: String
    var host: String
    var port: Int
    var name: String
    /// The other members, if any.
    var cluster: ClusterPlan
    var simulatedNodes: Int
    var nodeTemplate: NodeTemplate
    var pluginDirectory: String
    var runsControllers: Bool
    var runsScheduler: Bool
    var scheduler = SchedulerConfiguration()
    /// The settings of the controllers that flags determine.
    var controllers: ControllerSettings
    /// Whether clients can authenticate with bootstrap tokens.
    var acceptsBootstrapTokens: Bool
    var tokens: StaticTokens?
    /// Nil without `--authentication-config`.
    var authentication: AuthenticationFile?
    /// The issuers of users' tokens.
    var foreignIssuers: ForeignIssuers
    var certificates: CertificateFiles
    /// Where nodes reach the cluster, whichever members run; nil for an address of this server.
    var endpoint: ServerURL?
    private let extraServingNames: [String]
    var kubelets: KubeletFiles
    /// Nil for certificates of a CA of its own.
    var frontProxy: FrontProxyFlags.Files?
    /// Proxies whose word about a request's user counts.
    var frontProxies: FrontProxies
    /// Nil for one of the machine's addresses.
    var advertisedHost: String?
    var serviceAccountKeys: [UInt8] = []
    /// Nil if the cluster's own key signs tokens.
    var serviceAccountSigningKey: PrivateKey?
    /// New tokens have the first one.
    var serviceAccountIssuers: [String]
    /// The audiences of tokens for this server.
    var audiences: [String]
    /// Where the keys for service account tokens are published; nil for this server.
    var serviceAccountKeysURL: String?
    /// Of service account tokens.
    var tokenLifetime: TokenLifetime
    /// Nil if the flag is absent. A cluster that has a range keeps it in any case.
    var services: ServiceRange?
    var nodePorts: NodePortRange
    var tlsPolicy: TLSPolicy
    var authorization: AuthorizationSettings
    var allowsAnonymous: Bool
    /// The only paths of anonymous requests; empty for any.
    var anonymousPaths: Set<String>
    /// Whether anonymous requests were asked for, and are refused all the same.
    private let isAnonymousRequestRefused: Bool
    var admission: AdmissionSettings
    /// Requested admission plugins that this version does not support.
    var missingAdmissionPlugins: [String]
    /// Concurrent requests without mutating ones, which have a limit of their own; 0 for no limit.
    var requestsMax: Int
    var mutatingRequestsMax: Int
    /// Whether clients share the server by priority.
    let hasPriorities: Bool
    /// Age at which history is compacted; nil for never.
    var compactionInterval: Duration?
    var storeQuota: StoreQuota
    /// Nil for the store's own log.
    var etcd: EtcdBackend.Settings?
    /// Nil stores objects as they are.
    var encryption: EncryptionFile?
    /// The disk of the data directory.
    var disk: any Disk
    /// Nil if requests are not logged.
    var audit: AuditSettings?
    /// Settings of the audit log that have no effect.
    private let auditWarning: String?
    let features: FeatureGates
    private let runtimeConfig: RuntimeConfig
    /// Nil if events do not expire.
    var eventTTL: Duration?
    var log = Log()

    /// Components that can be disabled.
    private static let parts = ["controllers", "scheduler", "cloud"]

    /// - Throws: ``SettingError`` naming the flag.
    init(_ serve: Serve) throws {
        dataDirectory = try Self.directory(serve.dataDir, flag: "--data-dir")
        (host, port) = try Self.address(serve.listen, flag: "--listen")
        name = serve.name ?? Self.hostName
        cluster = try Self.cluster(serve, name: name)
        simulatedNodes = serve.simulatedNodes
        pluginDirectory = serve.pluginDir ?? Self.pluginDirectory(ofProgramIn: Files.programDirectory)
        guard serve.pluginDir == nil || Files.exists(pluginDirectory) else {
            throw SettingError("--plugin-dir", "\(pluginDirectory): there is no such directory")
        }
        let disabled = serve.disable.split(separator: ",").map(String.init)
        if let unknown = disabled.first(where: { !Self.parts.contains($0) }) {
            throw SettingError(
                "--disable", "knows controllers, scheduler and cloud, not \"\(unknown)\"")
        }
        runsControllers = !disabled.contains("controllers")
        runsScheduler = !disabled.contains("scheduler")
        if let path = serve.config { scheduler = try ConfigFile.scheduler(path: path) }
        controllers = try serve.controllers.settings(
            hasSimulatedNodes: simulatedNodes > 0, runsCloud: !disabled.contains("cloud"))
        acceptsBootstrapTokens = serve.enableBootstrapTokenAuth
        if let text = serve.serviceClusterIpRange {
            services = ServiceRange(text)
            guard services != nil else {
                throw SettingError(
                    "--service-cluster-ip-range",
                    "takes a range such as 10.0.0.0/16, or one of each family: 10.0.0.0/16,fd00::/112")
            }
        }
        guard let ports = NodePortRange(serve.serviceNodePortRange) else {
            throw SettingError("--service-node-port-range", "takes a range of ports such as 30000-32767")
        }
        (nodePorts, tlsPolicy) = (ports, try serve.tls.policy())
        nodeTemplate = try serve.nodes.template(
            count: simulatedNodes, services: services, silenceMax: controllers.nodeMonitorGrace)
        let issuers = serve.serviceAccountIssuer.flatMap { $0.split(separator: ",").map(String.init) }
        serviceAccountIssuers = issuers.isEmpty ? [ServerFlags.standardIssuer] : issuers
        let named = serve.apiAudiences.split(separator: ",").map(String.init)
        audiences = named.isEmpty ? serviceAccountIssuers : named
        serviceAccountKeysURL = serve.serviceAccountJwksUri
        if let url = serviceAccountKeysURL, !url.hasPrefix("https://") {
            throw SettingError("--service-account-jwks-uri", "requires https scheme, parsed as: \(url)")
        }
        tokenLifetime = try serve.tokenLifetime.lifetime()
        authentication = try AuthenticationFile(serve, ownIssuers: serviceAccountIssuers)
        foreignIssuers = try authentication?.issuers ?? serve.openID.issuers(ownIssuers: serviceAccountIssuers)
        authorization = try AuthorizationSettings(serve.authorization)
        // As in kube-apiserver: with AlwaysAllow, anonymous requests are refused regardless of the flag.
        let anonymous = authentication?.anonymous
        let isAnonymousRequestWanted = anonymous?.isAllowed ?? serve.anonymousAuth ?? true
        allowsAnonymous = isAnonymousRequestWanted && !authorization.allowsEverything
        anonymousPaths = anonymous?.paths ?? []
        isAnonymousRequestRefused = isAnonymousRequestWanted && !allowsAnonymous
        (admission, missingAdmissionPlugins) = try Self.admission(serve)
        (audit, auditWarning) = (try serve.audit.settings(serve.auditWebhook), serve.audit.warning(serve.auditWebhook))
        requestsMax = serve.maxRequestsInflight
        mutatingRequestsMax = serve.maxMutatingRequestsInflight
        hasPriorities = serve.enablePriorityAndFairness
        guard requestsMax >= 0 else {
            throw SettingError("--max-requests-inflight", "can not be negative value")
        }
        guard mutatingRequestsMax >= 0 else {
            throw SettingError("--max-mutating-requests-inflight", "can not be negative value")
        }
        features = try FeatureGates(serve.featureGates)
        runtimeConfig = try RuntimeConfig(serve.runtimeConfig)
        compactionInterval = try Self.interval(
            serve.etcdCompactionInterval, flag: "--etcd-compaction-interval")
        storeQuota = StoreQuota(flag: serve.quotaBackendBytes)
        etcd = try Self.etcd(serve)
        encryption = try EncryptionFile(serve)
        disk = serve.unsafeNoFsync ? UnsyncedDisk() : PosixDisk()
        eventTTL = try Self.interval(serve.eventTtl, flag: "--event-ttl")
        guard ["text", "json"].contains(serve.logFormat) else {
            throw SettingError("--log-format", "takes text or json")
        }
        log = Log(isJSON: serve.logFormat == "json", verbosity: serve.v)
        certificates = try CertificateFiles(
            certificate: serve.tlsCertFile, key: serve.tlsPrivateKeyFile,
            clientCAs: serve.clientCaFile, proxyCAs: serve.frontProxy.requestheaderClientCaFile)
        _ = try certificates.read()
        (endpoint, extraServingNames) = (try serve.endpoint.endpoint(), try serve.endpoint.names())
        kubelets = try KubeletFiles(serve)
        (frontProxy, frontProxies) = (try serve.frontProxy.files(), try serve.frontProxy.proxies())
        advertisedHost = serve.advertiseAddress
        try readFiles(serve)
    }

    private static func etcd(_ serve: Serve) throws(SettingError) -> EtcdBackend.Settings? {
        guard let servers = serve.etcdServers else { return nil }
        guard serve.peerListen == nil, serve.join == nil, serve.initialCluster == nil else {
            throw SettingError("--etcd-servers", "replaces the store, which then has no members: leave out their flags")
        }
        return EtcdBackend.Settings(
            configuration: try serve.etcd.configuration(servers, flag: "--etcd-servers"), prefix: serve.etcd.etcdPrefix)
    }

    /// Directs log lines to standard error, and warns of settings that exclude each other.
    func startLogging() {
        LoggingSystem.bootstrap { [log] label in LineLogHandler(label: label, settings: log) }
        if let auditWarning { Logger(label: "audit").warning("\(auditWarning)") }
        for field in audit?.policy.unknownFields ?? [] {
            Logger(label: "audit").warning("--audit-policy-file: unknown field \(field) has no effect")
        }
        for warning in [features.warning].compactMap({ $0 }) + runtimeConfig.warnings(features.features) {
            Logger(label: "serve").warning("\(warning)")
        }
        guard isAnonymousRequestRefused else { return }
        Logger(label: "serve").warning(
            """
            requests without credentials are refused, as --authorization-mode AlwaysAllow would let them do \
            everything
            """)
    }

    /// The parts of the API that are switched on.
    var optionalAPIs: OptionalAPIs {
        OptionalAPIs(features: runtimeConfig.effective(features.features))
    }

    /// Whether the scheduler places the pods of a group together.
    var placesGangs: Bool { optionalAPIs.features.has(.gangScheduling) && optionalAPIs.hasPodGroups }

    /// Names and addresses for the serving certificate, in addition to the default ones.
    var servingNames: [String] {
        let isEverywhere = ["0.0.0.0", "::"].contains(host)
        return [name, (services ?? .standard).kubernetesService]
            + (isEverywhere ? Files.hostAddresses : [host]) + [endpoint?.host].compactMap { $0 } + extraServingNames
    }

    private static func admission(
        _ serve: Serve
    ) throws(SettingError) -> (AdmissionSettings, missing: [String]) {
        let names = { (list: String) in list.split(separator: ",").map { String($0) } }
        let enabled = names(serve.enableAdmissionPlugins)
        do throws(AdmissionSettings.Problem) {
            var settings = try AdmissionSettings(
                enabling: enabled, disabling: names(serve.disableAdmissionPlugins))
            settings.skipsSimulatedWebhooks = serve.skipSimulatedWebhooks
            settings.defaultTolerations = DefaultTolerations(
                notReadySeconds: serve.defaultNotReadyTolerationSeconds,
                unreachableSeconds: serve.defaultUnreachableTolerationSeconds)
            if let path = serve.admissionControlConfigFile { try settings.configure(file: Files.absolute(path)) }
            return (settings, AdmissionSettings.missing(among: enabled))
        } catch { throw SettingError("--\(error.flag)", error.problem) }
    }

    private static func cluster(
        _ serve: Serve, name: String
    ) throws(SettingError) -> ClusterPlan {
        var flags = ClusterPlan.Flags(name: name)
        (flags.peerListen, flags.initialCluster) = (serve.peerListen, serve.initialCluster)
        (flags.join, flags.joinToken) = (serve.join, serve.joinToken)
        if let token = unsafe getenv("MARTLET_JOIN_TOKEN") {
            flags.joinTokenFromEnvironment = unsafe String(cString: token)
        }
        do throws(ClusterPlanError) { return try ClusterPlan(flags) } catch {
            throw SettingError(error.flag, error.problem)
        }
    }

    /// Where strategies are: beside a program that was just built, or in the prefix that it was installed under.
    static func pluginDirectory(ofProgramIn directory: String) -> String {
        let beside = directory + "/lib/martlet/plugins"
        let parent = directory.lastIndex(of: "/").map { String(directory[..<$0]) } ?? directory + "/.."
        return Files.exists(beside) ? beside : parent + "/lib/martlet/plugins"
    }

    private mutating func readFiles(_ serve: Serve) throws {
        if let path = serve.tokenAuthFile {
            do { tokens = try StaticTokens(csv: Files.read(path)) } catch {
                let file = error is FileError ? "" : "\(path): "
                throw SettingError("--token-auth-file", "\(file)\(error)")
            }
        }
        if let path = serve.serviceAccountKeyFile {
            serviceAccountKeys = try SettingFile.read(path, "--service-account-key-file") {
                (pem) throws(PKIError) in _ = try PublicKey.all(pem: pem)
            }
        }
        if let path = serve.serviceAccountSigningKeyFile {
            var key: PrivateKey?
            _ = try SettingFile.read(path, "--service-account-signing-key-file") {
                (pem) throws(PKIError) in key = try PrivateKey(pem: pem)
            }
            serviceAccountSigningKey = key
        }
    }

    /// Parses a duration such as `5m0s`; nil for 0.
    private static func interval(
        _ text: String, flag: String
    ) throws(SettingError) -> Duration? {
        let duration: GoDuration
        do { duration = try GoDuration(parsing: text) } catch {
            throw SettingError(flag, "takes a duration such as 5m: \(error)")
        }
        guard duration.nanoseconds >= 0 else {
            throw SettingError(flag, "takes no negative duration")
        }
        return duration.nanoseconds == 0 ? nil : duration.duration
    }

    /// Returns the absolute path of a directory, and creates it if it does not exist.
    private static func directory(_ path: String, flag: String) throws(SettingError) -> String {
        let path = Files.absolute(path)
        do throws(FileError) {
            try Files.makeDirectory(path)
            return path
        } catch {
            throw SettingError(flag, "\(error)")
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

/// An invalid setting. The text is one sentence that names the flag.
struct SettingError: Error, CustomStringConvertible {
    let flag: String
    let problem: String

    init(_ flag: String, _ problem: String) {
        self.flag = flag
        self.problem = problem
    }

    var description: String { "\(flag) \(problem)" }
}
