public import APIClient
public import APIErrors
public import Kubernetes
public import SchedulerEngine
import StrategyHost
public import Wire

/// Answers questions about a cluster from its objects, such as those in a backup or a dump. Needs no server.
public final class StoredCluster {
    private let feeds = ClusterFeeds(owners: OwnerFeeds())
    private let engine: AdvisorEngine
    private let strategies: SimulatedStrategies
    private var metrics: ResourceMetrics = ResourceMetrics()

    /// The kinds that decisions depend on.
    public static let kinds = ClusterFeeds.kinds + ResourceMetrics.kinds

    public init(time: any TimeSource, pluginDirectory: String) {
        let plugins = PluginLoader.martlet(directory: pluginDirectory)
        strategies = SimulatedStrategies(plugins: plugins, time: time)
        engine = AdvisorEngine(time: time, plugins: plugins, calls: StrategyCalls(), mayLoad: true)
    }

    /// Adds or replaces an object of one of ``kinds``. Ignores other kinds.
    public func add(_ object: Message) {
        if !metrics.add(object) { feeds.add(object) }
    }

    /// Returns what simulates with the objects that were added so far.
    public func simulator(pricing: NodePricing = NodePricing()) -> Simulator {
        engine.applyUpdates(from: feeds)
        var snapshot: ClusterSnapshot = engine.snapshot
        snapshot.removeOwnTaints()
        snapshot.pricing = pricing
        snapshot.contents.nowSeconds = strategies.time.now.seconds
        snapshot.contents.setUsage(metrics.sample(now: nil))
        return Simulator(snapshot: snapshot, strategies: strategies)
    }

    /// Returns the status of a SchedulingSimulation. The templates of new pods pass no admission.
    ///
    /// - Throws: 422 if the spec is invalid or the strategy cannot be used.
    public func simulate(
        _ spec: MartletSchedulingV1.SchedulingSimulationSpec
    ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        try simulator().simulate(spec)
    }

    /// Returns where a pod may run and why; nil if there is no such pod.
    public func explain(namespace: String, name: String) -> MartletSchedulingV1.PodPlacementStatus? {
        engine.applyUpdates(from: feeds)
        let pod = PodName(namespace, name)
        if engine.needsUsage(for: pod) { engine.add(UsageReading(sample: metrics.sample(now: nil))) }
        return engine.explain(pod, uid: nil)
    }

    /// Runs simulations on the calling thread. Several threads may use it at a time.
    public struct Simulator: Sendable {
        fileprivate let snapshot: ClusterSnapshot
        fileprivate let strategies: SimulatedStrategies

        /// The names of the nodes that have a price.
        public var pricedNodes: Set<String> { Set(snapshot.pricing.prices(of: snapshot.contents.nodes).keys) }

        /// The nodes that have no workload and do not run the control plane.
        public var emptyNodes: [String] {
            let inUse = Set(snapshot.contents.pods.filter(\.keepsNodeInUse).compactMap(\.nodeName))
            return snapshot.contents.nodes.filter { !$0.isControlPlane && !inUse.contains($0.name) }.map(\.name)
                .sorted()
        }

        /// Like ``StoredCluster/simulate(_:)``.
        ///
        /// - Parameter adjust: Sets the limits of a plan that the API lacks.
        public func simulate(
            _ spec: MartletSchedulingV1.SchedulingSimulationSpec, adjust: (inout ConsolidationLimits) -> Void = { _ in }
        ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
            let templates: [CoreV1.Pod] = spec.pods.map { group in
                CoreV1.Pod {
                    $0.metadata = group.template.metadata
                    $0.metadata.namespace = group.namespace.isEmpty ? "default" : group.namespace
                    $0.spec = group.template.spec
                }
            }
            var request = try SimulationRequest(spec, templates: templates)
            if var limits = request.consolidation {
                adjust(&limits)
                request.consolidation = limits
            }
            return try snapshot.simulate(request, with: try strategies.host(for: request, snapshot, StrategyCalls()))
        }
    }
}
