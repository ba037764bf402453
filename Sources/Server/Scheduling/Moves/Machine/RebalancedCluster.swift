import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Everything that ``Rebalancer`` reads and writes. The scheduler and the commands implement it, and tests with a model.
protocol RebalancedCluster {
    var now: Timestamp { get }
    /// The engine's clock.
    var uptime: Duration { get }
    var client: any APIClient { get }
    var request: RebalanceRequest { get }
    /// Has the status; nil for a command.
    var policy: MartletSchedulingV1.SchedulingPolicy? { get }
    /// Increases with each change of the objects that a plan depends on.
    var changes: UInt64 { get }
    var markedNodes: MarkedNodes { get }
    /// The controllers of pods by UID; nil until they are listed.
    var owners: [String: OwnerDescription]? { get }

    /// For how long a pod has been in this state at least, including the terms of earlier leaders.
    func timeUnchanged(_ pod: CoreV1.Pod) -> Duration

    /// Runs `body` between two decisions of the engine. Returns nil if the scheduler is stopping.
    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) async -> Answer?

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus

    func describe(_ pod: CoreV1.Pod) -> PodDescription

    /// Adds the remedy to the error of a pod's creation.
    func explain(_ error: APIError, ofCreationIn namespace: String) async -> APIError

    /// Reads the generation of a pod's controller from the API server; nil for a kind that ``owners`` lacks.
    func ownerGeneration(of pod: PodName) async throws(APIError) -> Int?

    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError)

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

extension RebalancedCluster {
    func timeUnchanged(_ pod: CoreV1.Pod) -> Duration { .zero }
    func explain(_ error: APIError, ofCreationIn namespace: String) async -> APIError { error }
}

extension CoreV1.Node {
    package var isTaintedByCommand: Bool { spec.taints.contains { $0.key == MarkedNodes.commandTaint.key } }
}
