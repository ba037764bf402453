import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Any Kubernetes cluster, as a command sees it.
final class WatchedCluster: CommandedCluster {
    let client: any APIClient
    var request = RebalanceRequest(nil)

    private let mirror: ClusterMirror
    private let settings: MoveSettings
    private let console: any MoveConsole
    private let time: any TimeSource
    private var warnings: Set<String> = []

    /// - Parameter mirror: Has listed all objects.
    init(
        _ client: any APIClient, mirror: ClusterMirror, _ settings: MoveSettings, console: any MoveConsole,
        time: any TimeSource
    ) {
        self.client = client
        self.mirror = mirror
        self.settings = settings
        self.console = console
        self.time = time
    }

    var now: Timestamp { time.now }
    var uptime: Duration { time.uptime }
    var policy: MartletSchedulingV1.SchedulingPolicy? { nil }
    var owners: [String: OwnerDescription]? { mirror.owners }
    var changes: UInt64 { mirror.changes }
    var markedNodes: MarkedNodes { mirror.markedNodes }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer? {
        mirror.ask(body)
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus { try await mirror.plan(limits) }

    func describe(_ pod: CoreV1.Pod) -> PodDescription { mirror.describe(pod) }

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
        case .evicted(let move): say("\(move.pod): evicted from \(move.from)")
        case .failed(_, let message): say(message)
        // The plan has shown these pods. The result shows them too, and the nodes whose pods have terminated.
        case .stays, .freed: break
        }
    }

    func warn(_ message: String) {
        if warnings.insert(message).inserted { console.say("warning: \(message)") }
    }

    func say(_ line: String) { console.say(line) }
}
