import API
import AuditBackends
import Authentication
import Authorization
import AuthorizationWebhooks
import Backups
import Controllers
import Glibc
import Joining
import KubeClient
import Kubernetes
import Logging
import OpenIDConnect
import PKI
import Posix
import Registry
import Scheduler
import SimulatedNodes
import Store
import StrategyHost
import Transport
import Wire

/// The validated settings of `martlet serve`.
package struct Settings: Sendable {
    package struct Log: Sendable {
        package var isJSON = false
        package var verbosity = 0
        /// Whether only warnings and errors are logged, if `verbosity` is 0.
        package var isQuiet = false

        package init(isJSON: Bool = false, verbosity: Int = 0) {
            self.isJSON = isJSON
            self.verbosity = verbosity
        }

        var level: Logger.Level { verbosity >= 4 ? .debug : verbosity == 0 && isQuiet ? .warning : .info }
    }

    package enum Trust: Sendable {
        /// The CA in the data directory, which the first start creates, and the given CAs.
        case ownAuthority
        /// The given CAs alone. The server has no CA and no administrator. A self-signed serving certificate goes into
        /// the directory if none is given.
        case givenOnly(certificateDirectory: String)
    }

    package var dataDirectory: String
    package var host = "127.0.0.1"
    package var port = 0
    /// The other members, if any.
    package var cluster: ClusterPlan
    /// False if the member's name is the host name by default.
    package var isNameGiven: Bool = false
    package var simulatedNodes = 0
    /// Whether a single server simulates the Nodes that clients create, although it starts with none.
    package var simulatesWithoutNodes = false
    /// No flag of a server sets this.
    package var faults: InjectedFaults?
    /// Every test cluster has one, and no other.
    package var writes: WriteLog?
    /// Whether a server with controllers connects to the nodes' addresses for their resource usage.
    package var readsKubeletMetrics = true
    package var nodeTemplate = NodeTemplate()
    /// What the simulated nodes know about Nodes, and admission asks.
    let nodeOwnership = NodeOwnership()
    package var pluginDirectory = PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
    package var runsControllers = true
    /// Whether flow schemas get their status although no controllers run, as from kube-apiserver.
    package var alwaysChecksFlowSchemas = false
    package var runsScheduler = true
    package var scheduler = SchedulerConfiguration()
    /// The settings of the controllers that flags determine.
    package var controllers = ControllerSettings()
    /// Whether clients can authenticate with bootstrap tokens.
    package var acceptsBootstrapTokens = false
    package var tokens: StaticTokens?
    /// Nil without `--authentication-config`.
    package var authentication: AuthenticationFile?
    /// The issuers of users' tokens.
    package var foreignIssuers: ForeignIssuers
    package var certificates: CertificateFiles
    /// Where the certificates of the cluster come from.
    package var trust = Trust.ownAuthority
    /// Where nodes reach the cluster, whichever members run; nil for an address of this server.
    package var endpoint: ServerURL?
    package var extraServingNames: [String] = []
    package var kubelets: KubeletFiles
    /// Nil for certificates of a CA of its own.
    package var frontProxy: FrontProxyFiles?
    /// Proxies whose word about a request's user counts.
    package var frontProxies: FrontProxies
    /// Nil for one of the machine's addresses.
    package var advertisedHost: String?
    package var serviceAccountKeys: [UInt8] = []
    /// Nil if the cluster's own key signs tokens.
    package var serviceAccountSigningKey: PrivateKey?
    /// New tokens have the first one.
    package var serviceAccountIssuers: [String]
    /// The audiences of tokens for this server.
    package var audiences: [String]
    /// Where the keys for service account tokens are published; nil for this server.
    package var serviceAccountKeysURL: String?
    /// Of service account tokens.
    package var tokenLifetime = TokenLifetime()
    /// Nil if the flag is absent. A cluster that has a range keeps it in any case.
    package var services: ServiceRange?
    package var nodePorts = NodePortRange.standard
    /// The node port of the Service `kubernetes`; 0 for none.
    package var serviceNodePort: Int = 0
    package var tlsPolicy = TLSPolicy()
    package var authorization: AuthorizationSettings
    package var allowsAnonymous = false
    /// The only paths of anonymous requests; empty for any.
    package var anonymousPaths: Set<String> = []
    package var admission = AdmissionSettings()
    /// The credentials for admission webhooks, by the paths in ``admission``.
    package var webhookUsers: [String: WebhookUsers] = [:]
    /// Concurrent requests without mutating ones, which have a limit of their own; 0 for no limit.
    package var requestsMax = 0
    package var mutatingRequestsMax = 0
    /// The time limit of a request that is not long-running.
    package var requestTimeout: Duration = .seconds(60)
    /// For how long the server is not ready, but serves, before it stops.
    package var shutdownDelay: Duration = .zero
    package var recipeUse: RecipeUse = .repeated
    /// Whether the server writes the endpoints of the Service `kubernetes`.
    package var maintainsEndpoints: Bool = true
    /// Reviews the tokens that no other authenticator knows.
    package var tokenWebhook: TokenWebhook?
    /// The proxy for connections to nodes, pods and Services; nil for direct ones.
    package var clusterEgress: (any TunnelProxy)?
    /// Whether clients share the server by priority.
    package var hasPriorities = true
    /// Age at which history is compacted; nil for never.
    package var compactionInterval: Duration?
    package var storeQuota = StoreQuota(flag: 0)
    /// Nil for the store's own log.
    package var etcd: EtcdSettings?
    /// Nil stores objects as they are.
    package var encryption: EncryptionFile?
    /// The disk of the data directory.
    package var disk: any Disk = PosixDisk()
    /// Small files are synced if the log is.
    var fileSync: FileSync { disk is UnsyncedDisk ? .skipped : .durable }
    /// Nil if requests are not logged.
    package var audit: AuditSettings?
    /// The feature gates as they were set.
    package var features = Features()
    /// The parts of the API that are switched on.
    package var optionalAPIs = OptionalAPIs()
    /// Nil if events do not expire.
    package var eventTTL: Duration?
    /// Nil if no snapshots are scheduled.
    package var snapshots: SnapshotSchedule?
    package var log = Log()
    /// Settings that have no effect or exclude each other, with the label of the logger that reports them.
    package var warnings: [(label: String, text: String)] = []
    /// The flags of the process with their values, for /flagz. They must have no secrets.
    package var flags: [String: String] = [:]

    /// Takes the settings that have no default.
    package init(
        dataDirectory: String, cluster: ClusterPlan, certificates: CertificateFiles, kubelets: KubeletFiles,
        frontProxies: FrontProxies, serviceAccountIssuers: [String], foreignIssuers: ForeignIssuers,
        authorization: AuthorizationSettings
    ) {
        self.dataDirectory = dataDirectory
        self.cluster = cluster
        self.certificates = certificates
        self.kubelets = kubelets
        self.frontProxies = frontProxies
        self.serviceAccountIssuers = serviceAccountIssuers
        self.foreignIssuers = foreignIssuers
        self.authorization = authorization
        audiences = serviceAccountIssuers
    }

    package var name: String { cluster.name }

    /// Directs log lines to standard error, and warns of settings that exclude each other.
    package func startLogging() {
        LoggingSystem.bootstrap { [log] label in LineLogHandler(label: label, settings: log) }
        Warnings.startLogging()
        for (label, text) in warnings { Logger(label: label).warning("\(text)") }
    }

    /// Whether the server simulates no nodes, so that the cluster's addresses are likely to be routed.
    var expectsRealNodes: Bool { simulatedNodes == 0 && !simulatesWithoutNodes && nodeTemplate.copied.isEmpty }

    /// Whether the scheduler places the pods of a group together.
    package var placesGangs: Bool { optionalAPIs.features.has(.gangScheduling) && optionalAPIs.hasPodGroups }

    /// Names and addresses for the serving certificate, in addition to the default ones.
    func servingNames(_ services: ServiceRange) -> [String] {
        let isEverywhere = ["0.0.0.0", "::"].contains(host)
        return [isNameGiven ? name : Self.hostName, services.kubernetesService]
            + (isEverywhere ? Files.hostAddresses : [host]) + [endpoint?.host].compactMap { $0 } + extraServingNames
    }

    package static var hostName: String {
        var buffer = [UInt8](repeating: 0, count: 256)
        let failed = unsafe buffer.withUnsafeMutableBytes {
            unsafe gethostname($0.baseAddress!.assumingMemoryBound(to: CChar.self), $0.count - 1)
        }
        guard failed == 0 else { return "martlet" }
        return String(decoding: buffer.prefix { $0 != 0 }, as: UTF8.self)
    }
}
