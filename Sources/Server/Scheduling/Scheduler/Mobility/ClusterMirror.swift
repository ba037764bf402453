import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import StrategyHost
import Wire

/// An engine that follows the objects of any Kubernetes cluster, and places no pods. Only one task uses it.
package final class ClusterMirror {
    package struct Settings: Sendable {
        /// What the user has named; nil for the cluster's strategy.
        package var strategy: PlanStrategy?
        /// Replaces the strategy's settings.
        package var config: [UInt8]?
        /// For a cluster whose strategy is the standard one, or is not known.
        package var usualStrategy: PlanStrategy = .builtIn
        package var pricing: NodePricing = NodePricing()
        /// Further schedulers whose pods may move.
        package var schedulerNames: Set<String> = []
        package var pluginDirectory: String = ""
        package var ignoresBudgets: Bool = false

        package init() {}

        /// The strategy of the forecast.
        package func strategy(for cluster: ClusterStrategy) -> PlanStrategy {
            var chosen = strategy ?? cluster.planStrategy ?? usualStrategy
            if let config { chosen.config = config }
            return chosen
        }
    }

    /// The usage of pods is read again after this time.
    private static let usageAgeMax: Duration = .seconds(60)

    /// What must be listed and watched. Without access to devices or EndpointSlices, the pods that depend on them stay.
    package static var requiredKinds: [MessageType] {
        let optional: [MessageType] =
            DeviceFeeds.kinds + [
                MartletSchedulingV1.SchedulingPolicy.messageType, DiscoveryV1.EndpointSlice.messageType,
            ]
        return ClusterFeeds.kinds.filter { !optional.contains($0) }
    }

    private let client: any APIClient
    private let feeds: ClusterFeeds = ClusterFeeds(strategy: PluginHost.builtInID, owners: OwnerFeeds())
    private let settings: Settings
    private let clusterStrategy: ClusterStrategy
    private let time: any TimeSource
    private let advisor: AdvisorEngine
    private let strategies: SimulatedStrategies
    private var marks: MarkedNodes = MarkedNodes()
    private var usage: (readAt: Duration, values: ClusterUsage, failure: String?)?

    package init(
        _ client: any APIClient, _ settings: Settings, _ clusterStrategy: ClusterStrategy, time: any TimeSource
    ) {
        self.clusterStrategy = clusterStrategy
        self.client = client
        self.settings = settings
        self.time = time
        let plugins = PluginLoader.martlet(directory: settings.pluginDirectory)
        advisor = AdvisorEngine(time: time, plugins: plugins, calls: StrategyCalls(), mayLoad: false)
        strategies = SimulatedStrategies(plugins: plugins, time: time)
    }

    /// Watches until the returned task is cancelled.
    package func watch() -> Task<Void, Never> {
        Task { [feeds, client, time] in
            var logger = Logger(label: "watch")
            logger.logLevel = .warning
            await feeds.run(client, time, logger) {}
        }
    }

    /// Whether all objects have been listed.
    package var isComplete: Bool { feeds.isComplete }

    /// False while the watch of pods is interrupted.
    package var isFollowingPods: Bool { feeds.isFollowingPods }

    private func catchUp() {
        advisor.apply(from: feeds) { input in
            if settings.ignoresBudgets { input.budgets = [] }
            for (index, update) in input.pods.enumerated() {
                guard var pod = update.description, settings.schedulerNames.contains(pod.schedulerName) else {
                    continue
                }
                pod.schedulerName = SchedulerProfile.defaultName
                input.pods[index] = PodUpdates.Update(name: update.name, description: pod)
            }
            for node in input.nodes { marks.update(node.name, node.description) }
        }
    }

    package var owners: [String: OwnerDescription]? { feeds.owners?.descriptions }

    package var markedNodes: MarkedNodes {
        catchUp()
        return marks
    }

    package func ask<Answer>(_ body: (inout SchedulerEngine) -> Answer) -> Answer {
        catchUp()
        advisor.engine.endpoints = feeds.owners?.endpoints
        return body(&advisor.engine)
    }

    package func plan(
        _ limits: ConsolidationLimits
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        catchUp()
        var snapshot: ClusterSnapshot = advisor.snapshot
        snapshot.pricing = settings.pricing
        snapshot.contents.nowSeconds = time.now.seconds
        // The first plan of a drain is made before the cordon.
        for (index, node) in snapshot.contents.nodes.enumerated() where limits.drainedNodes.contains(node.name) {
            snapshot.contents.nodes[index].isUnschedulable = true
        }
        if let usage, time.uptime - usage.readAt < Self.usageAgeMax {
            snapshot.contents.usage = usage.values
            snapshot.usageFailure = usage.failure
        } else {
            snapshot.setUsage(await UsageReading(from: client, time: time))
            usage = (time.uptime, snapshot.contents.usage, snapshot.usageFailure)
        }
        if limits.drainedNodes.isEmpty, !limits.options.balances, snapshot.contents.usage == ClusterUsage() {
            snapshot.usageFailure = snapshot.usageFailure ?? "the cluster has none; install metrics-server"
        }
        snapshot.removeOwnChanges(for: limits)
        let strategy = settings.strategy(for: clusterStrategy)
        var simulation = SimulationRequest(limits)
        simulation.strategy = strategy.id
        simulation.config = strategy.config
        return try snapshot.simulate(simulation, with: try strategies.host(for: simulation, snapshot, StrategyCalls()))
    }
}
