import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

/// Everything that ``Rebalancer`` reads and writes. The server implements it with its API client, and tests with a model.
protocol RebalancedCluster {
    var now: Timestamp { get }
    /// The engine's clock.
    var uptime: Duration { get }
    var policy: MartletSchedulingV1.SchedulingPolicy? { get }
    /// Increases with each change of the objects that a plan depends on.
    var changes: UInt64 { get }
    var markedNodes: MarkedNodes { get }

    /// Returns the controllers of pods by UID; nil until they are listed.
    func owners(canSurge: Bool) -> [String: OwnerDescription]?

    /// Runs `body` between two decisions of the engine. Returns nil if the scheduler is stopping.
    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) async -> Answer?

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus

    /// Creates a pod's replacement as a dry run, and returns it as admission has changed it.
    func tryReplacement(for move: PodMove) async throws(APIError) -> PodDescription

    /// Reads the generation of a pod's controller from the API server; nil for a kind that ``owners(canSurge:)`` lacks.
    func ownerGeneration(of pod: PodName) async throws(APIError) -> Int?

    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError)

    /// Returns why the kubelet cannot start a pod; nil if it reports no such error.
    func startFailure(of pod: PodName) async throws(APIError) -> String?

    /// Adds or removes ``MarkedNodes/taint``.
    func setTaint(_ isTainted: Bool, on node: String) async throws(APIError)

    /// Writes the policy's status.
    ///
    /// - Parameter request: What the policy must still ask for; nil to write in any case.
    /// - Returns: false if it asks for something else.
    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) async throws(APIError) -> Bool

    func report(_ outcome: RebalanceProgress.Outcome)
    func warn(_ message: String)
}

/// The nodes that concern rebalancing even if it has no plan.
struct MarkedNodes: Equatable, Sendable {
    /// Marks a node that is being emptied. It is only a preference, so that it can never keep a pod pending.
    static let taint = Taint("scheduling.martlet.dev/emptying", "", .preferNoSchedule)

    private(set) var tainted: Set<String> = []
    private(set) var cordoned: Set<String> = []

    /// - Parameter node: nil if it was deleted.
    mutating func update(_ name: String, _ node: NodeDescription?) {
        if node?.taints.contains(Self.taint) == true { tainted.insert(name) } else { tainted.remove(name) }
        if node?.isUnschedulable == true { cordoned.insert(name) } else { cordoned.remove(name) }
    }
}

extension ClusterSnapshot {
    /// Adds the controllers, and removes the taints of the previous plan.
    mutating func prepareForRebalancing(owners: [String: OwnerDescription]) {
        contents.owners = owners
        for index in contents.nodes.indices { contents.nodes[index].taints.removeAll { $0 == MarkedNodes.taint } }
    }
}
