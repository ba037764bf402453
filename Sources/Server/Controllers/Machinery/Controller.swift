public import APIClient
public import Kubernetes
public import Logging
public import PKI
public import Wire

/// A part of the controller manager, which reconciles one kind of object.
public protocol Controller: Sendable {
    /// `deployment-controller`
    static var name: String { get }
    /// Its service account in kube-system. The default is the name of the controller.
    static var account: String { get }
    /// The identity of its requests. The default is its service account.
    static var identity: Identity { get }
    init(_ context: ControllerContext)
    /// Runs until the task is cancelled.
    func run() async
}

extension Controller {
    public static var account: String { name }
    public static var identity: Identity { .serviceAccount(account) }
}

/// The dependencies of a controller.
public struct ControllerContext: Sendable {
    /// Has the identity of the controller.
    public let client: any APIClient
    /// Name of the controller.
    public let name: String
    /// Shared by all controllers.
    public let informers: InformerSet
    /// Shared by all controllers.
    public let kinds: ServedKinds
    public let events: EventRecorder
    /// Writes the events of control loops as the controller manager. The roles of some controllers allow no events.
    let loopEvents: EventRecorder
    /// Shared by all controllers.
    public let failures: FailureLog
    public let time: any TimeSource
    public let logger: Logger
    public let settings: ControllerSettings
    /// Shared by all controllers.
    let timers: Timers
    /// Shared by all controllers.
    let quotaBackoffs: QuotaBackoffs
    /// Shared by all controllers.
    let cascades: Cascades
}

/// Settings for operators. The defaults are those of kube-controller-manager.
public struct ControllerSettings: Sendable {
    /// The names of the controllers that run.
    public var controllers = ControllerSet.all.map { $0.name }
    /// PEM certificates of the CA that clients in the cluster trust. If empty, none are published.
    public var rootCertificates = ""
    /// A node whose lease was not renewed for this time is unhealthy.
    public var nodeMonitorGrace = Duration.seconds(50)
    /// The same for a node that has not reported yet whether it is ready.
    public var nodeStartupGrace = Duration.seconds(60)
    public var nodeEvictionRates = NodeEvictionRates()
    /// Whether a volume is detached when an unhealthy node has not released it in time.
    public var forcesDetach: Bool = true
    public var autoscalers: AutoscalerSettings = AutoscalerSettings()
    /// How many pods that have ended are kept; 0 for any number.
    public var endedPodsMax = 12_500
    /// Where the networks of nodes' pods are taken from; nil if nodes get none from the controllers.
    public var nodeNetworks: NodeNetworks?
    /// Number of objects that one controller processes concurrently.
    public var workers = 5
    /// Returns a compact JWT with the given payload; nil if this server cannot sign tokens.
    public var signToken: (@Sendable (Value) throws -> String)?
    /// Signs the certificates that clients request; nil if this server does not have the CA's key.
    public var certificateAuthority: CertificateAuthority?
    /// The CAs of signers that have their own, by signer name.
    public var signerAuthorities: [String: CertificateAuthority] = [:]
    /// The longest validity of these certificates, and the default one.
    public var certificateDuration = Duration.seconds(365 * 24 * 3600)
    /// The cloud that makes load balancers and knows the nodes; nil if there is none, or other programs do its work.
    public var cloud: (any CloudProvider)?
    /// Whether the cloud needs a route to each node's pods.
    public var hasCloudRoutes = false
    /// Whether Services of type LoadBalancer get the addresses of the nodes.
    public var hasNodeLoadBalancers: Bool = false
    /// Whether Services keep a load balancer address that they have, as in a copy of another cluster.
    public var keepsLoadBalancers = false
    /// Whether ``HostPathProvisioner`` stands in for the provisioners of all storage classes.
    public var provisionsAllClasses = false
    /// Whether ``HostPathProvisioner`` stands in for Kubernetes' provisioner `kubernetes.io/host-path`.
    public var provisionsHostPaths: Bool = false
    /// False if claims only bind to existing volumes.
    public var provisionsVolumes: Bool = true
    public var sliceEndpointsMax: Int = 100
    /// Maximum number of addresses of an Endpoints subset that are mirrored.
    public var mirroredAddressesMax: Int = 1000
    /// Time without a use after which a generated token becomes invalid, and then is deleted.
    public var legacyTokenUnusedMax: Duration = .seconds(365 * 24 * 3600)
    /// Whether the API server may be kube-apiserver, which leaves it to the controller to subtract from quotas.
    public var releasesQuotas: Bool = false
    /// The UIDs of owners that a copy of another cluster lacks. Their dependents are not garbage collected.
    public var absentOwners: Set<String> = []
    /// Returns a time zone by name, such as `Europe/Paris`; nil if the machine does not know it.
    public var timeZone: @Sendable (String) -> TimeZoneRules? = { $0 == "UTC" ? .utc : nil }
    /// The zone of CronJobs that name none.
    public var localTimeZone: TimeZoneRules = .utc
    /// Gives an object the API server's defaults, which a ControllerRevision from an earlier version may lack.
    public var applyDefaults: @Sendable (inout Message) -> Void = { _ in }
    /// The parts of the API that are switched on.
    public var optionalAPIs = OptionalAPIs()
    /// Metrics of the controllers' work queues.
    public var workQueues = WorkQueueMetrics()
    public var metrics: ControllerMetrics = ControllerMetrics()
    /// Nil if timers start again with the controllers.
    public var succession: TimerHandover?
    /// Returns the budget of one reconcile.
    var makeBudget: @Sendable () -> Budget = { Budget() }

    public init() {}
}
