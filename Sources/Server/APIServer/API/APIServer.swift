public import Audit
import Authentication
public import Registry

/// The API server without sockets.
public final class APIServer: Sendable {
    let authenticator: Authenticator
    let nonResourceEndpoints: NonResourceEndpoints
    let registry: Registry
    let metrics: Metrics
    let limits: RequestLimits
    let longRequests: LongRequests
    let responseMemory: UserPool = UserPool(ResponseDelivery.limits)
    let uploadMemory: UserPool = UserPool(SlowUpload.limits)
    let watchMemory: WatchMemory = WatchMemory()
    let connections: UserPool
    let operatorPaths: (any OperatorPaths)?
    let forwarding: ForwardingSettings
    /// Nil if requests are not logged.
    let audit: AuditLog?
    /// Only in test clusters.
    let faults: InjectedFaults?
    let writes: WriteLog?
    let isStopping = Latch()
    let hasBuiltInObjects: @Sendable () -> Bool
    let healthStatistics = HealthStatistics()
    /// The flags of the process with their values, for /flagz.
    let flags: [String: String]
    let advisor: (any SchedulingAdvisor)?

    /// - Parameters:
    ///   - connectionsMax: The limit of the transport, which users share.
    ///   - advisor: Answers the requests for PodPlacements and SchedulingSimulations.
    ///   - flags: The flags of the process with their values, for /flagz. They must have no secrets.
    ///   - hasBuiltInObjects: Whether the objects of every cluster exist. /readyz fails until they do.
    public init(
        authenticator: Authenticator, nonResourceEndpoints: NonResourceEndpoints, registry: Registry,
        metrics: Metrics, limits: RequestLimits = RequestLimits(), longRequests: LongRequests = LongRequests(),
        connectionsMax: Int = 20_000,
        operatorPaths: (any OperatorPaths)? = nil, forwarding: ForwardingSettings = ForwardingSettings(),
        audit: AuditLog? = nil, faults: InjectedFaults? = nil, advisor: (any SchedulingAdvisor)? = nil,
        writes: WriteLog? = nil, flags: [String: String] = [:],
        hasBuiltInObjects: @escaping @Sendable () -> Bool = { true }
    ) {
        self.advisor = advisor
        self.flags = flags
        self.hasBuiltInObjects = hasBuiltInObjects
        self.audit = audit
        self.faults = faults
        self.writes = writes
        self.forwarding = forwarding
        self.operatorPaths = operatorPaths
        self.authenticator = authenticator
        self.nonResourceEndpoints = nonResourceEndpoints
        self.registry = registry
        self.metrics = metrics
        self.limits = limits
        self.longRequests = longRequests
        connections = UserPool(ConnectionShare.limits(connectionsMax: connectionsMax))
        followFlowControl()
    }

    /// Makes /readyz fail from now on, so that load balancers send requests to other members.
    public func beginShutdown() { isStopping.set() }

    /// Ends every watch when the server stops.
    public func stop() { registry.hub.endAll() }

    /// Returns when all events so far are written, or when that takes too long.
    public func flushAuditLog() async { await audit?.flush() }

    package var isShuttingDown: Bool { isStopping.isSet }

    /// Whether this member may lack the cluster's newest changes, so that its clients should go to another one.
    package var isCutOff: Bool { registry.cutOffProblem != nil }
}
