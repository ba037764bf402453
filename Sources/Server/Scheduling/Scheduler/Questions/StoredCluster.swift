public import APIClient
public import APIErrors
public import Kubernetes
import SchedulerEngine
import StrategyHost
public import Wire

/// The objects of a cluster that does not run, such as those in a backup. Strategies place its pods anew.
public final class StoredCluster {
    private let feeds = ClusterFeeds()
    private let engine: AdvisorEngine
    private let strategies: SimulatedStrategies

    /// The kinds that decisions depend on.
    public static let kinds = ClusterFeeds.kinds

    public init(time: any TimeSource, pluginDirectory: String) {
        let plugins = PluginLoader(directory: pluginDirectory)
        strategies = SimulatedStrategies(plugins: plugins, time: time)
        engine = AdvisorEngine(time: time, plugins: plugins, calls: StrategyCalls(), mayLoad: true)
    }

    /// Adds an object of one of ``kinds``.
    public func add(_ object: Message) { feeds.add(object) }

    /// Returns what a strategy would do with all pods.
    ///
    /// - Throws: If the strategy cannot be used.
    public func replay(
        strategy: String, config: [UInt8]?
    ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        engine.applyUpdates(from: feeds)
        let spec = MartletSchedulingV1.SchedulingSimulationSpec {
            ($0.strategy, $0.replaceRunning) = (strategy, true)
            $0.config = config.map { RawJSON(bytes: $0) }
        }
        let (request, snapshot) = (try SimulationRequest(spec, templates: []), engine.snapshot)
        return try snapshot.simulate(request, with: try strategies.host(for: request, snapshot, StrategyCalls()))
    }
}
