import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// Any Kubernetes cluster, as a command sees it: an engine follows its objects, and places no pods.
final class WatchedCluster: CommandedCluster {
    /// The usage of pods is read again after this time.
    private static let usageAgeMax = Duration.seconds(60)

    let client: any APIClient
    var request = RebalanceRequest(nil)

    private let feeds: ClusterFeeds
    private let settings: MoveSettings
    private let console: any MoveConsole
    private let time: any TimeSource
    private let advisor: AdvisorEngine
    private let strategies: SimulatedStrategies
    private var marks = MarkedNodes()
    private var updates: UInt64 = 0
    private var usage: (readAt: Duration, pods: [PodName: ResourceAmounts], failure: String?)?

    /// - Parameter feeds: Have listed all objects.
    init(
        _ client: any APIClient, feeds: ClusterFeeds, _ settings: MoveSettings, console: any MoveConsole,
        time: any TimeSource
    ) {
        self.client = client
        self.feeds = feeds
        self.settings = settings
        self.console = console
        self.time = time
        let plugins = PluginLoader.martlet(directory: settings.pluginDirectory)
        advisor = AdvisorEngine(time: time, plugins: plugins, calls: StrategyCalls(), mayLoad: false)
        strategies = SimulatedStrategies(plugins: plugins, time: time)
    }

    private func catchUp() {
        advisor.apply(from: feeds) { input in
            if settings.drain?.disablesEviction == true { input.budgets = [] }
            for (index, update) in input.pods.enumerated() {
                guard var pod = update.description, settings.schedulerNames.contains(pod.schedulerName) else {
                    continue
                }
                pod.schedulerName = SchedulerProfile.defaultName
                input.pods[index] = PodUpdates.Update(name: update.name, description: pod)
            }
            for node in input.nodes { marks.update(node.name, node.description) }
            if !input.pods.isEmpty || !input.nodes.isEmpty || !input.budgets.isEmpty { updates += 1 }
        }
    }

    var now: Timestamp { time.now }
    var uptime: Duration { time.uptime }
    var policy: MartletSchedulingV1.SchedulingPolicy? { nil }
    var owners: [String: OwnerDescription]? { feeds.owners?.descriptions }

    var changes: UInt64 {
        catchUp()
        return updates + (feeds.owners?.changes ?? 0)
    }

    var markedNodes: MarkedNodes {
        catchUp()
        return marks
    }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer? {
        catchUp()
        return body(&advisor.engine)
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        catchUp()
        var snapshot: ClusterSnapshot = advisor.snapshot
        snapshot.removeOwnTaints()
        snapshot.pricing = settings.pricing
        snapshot.contents.nowSeconds = now.seconds
        // The first plan of a drain is made before the cordon.
        for (index, node) in snapshot.contents.nodes.enumerated() where limits.drainedNodes.contains(node.name) {
            snapshot.contents.nodes[index].isUnschedulable = true
        }
        if let usage, uptime - usage.readAt < Self.usageAgeMax {
            snapshot.contents.usage = usage.pods
            snapshot.usageFailure = usage.failure
        } else {
            await snapshot.readUsage(from: client, now: now)
            usage = (uptime, snapshot.contents.usage, snapshot.usageFailure)
        }
        var simulation = SimulationRequest(limits)
        simulation.strategy = settings.strategy
        simulation.config = settings.config
        return try snapshot.simulate(simulation, with: try strategies.host(for: simulation, snapshot, StrategyCalls()))
    }

    func tryReplacement(for move: PodMove) async throws(APIError) -> PodDescription {
        if move.surges {
            // Both the end of a surge and its undoing delete a pod.
            let options = DeleteOptions(uid: move.uid, isDryRun: true)
            try await client.delete(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name, options)
        }
        return PodDescription(try await client.tryReplacement(for: move))
    }

    func ownerGeneration(of pod: PodName) async throws(APIError) -> Int? { try await client.ownerGeneration(of: pod) }

    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError) {
        let grace: Int? = settings.drain?.gracePeriodSeconds
        guard settings.drain?.disablesEviction == true else {
            return try await client.evict(move, gracePeriodSeconds: grace, isDryRun: isDryRun)
        }
        let options = DeleteOptions(uid: move.uid, gracePeriodSeconds: grace, isDryRun: isDryRun)
        try await client.delete(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name, options)
    }

    func setTaint(_ isTainted: Bool, on node: String) async throws(APIError) {
        try await client.set(MarkedNodes.commandTaint, isTainted, on: node)
    }

    /// A command has no status: its moves take effect at once.
    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) -> Bool { true }

    func report(_ outcome: RebalanceProgress.Outcome) {
        switch outcome {
        case .moved(let move, let replacement, let node): say("\(move.pod): replaced by \(replacement) on \(node)")
        case .failed(_, let message): say(message)
        case .freed(let node): if settings.drain == nil { say("node \(node): free") }
        // The plan has shown these pods, and the result will.
        case .stays: break
        }
    }

    func warn(_ message: String) { console.say("warning: \(message)") }

    func say(_ line: String) { console.say(line) }
}
