import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Everything that moves read and write. The scheduler and the commands implement it, and tests with a model.
protocol MovedCluster {
    var now: Timestamp { get }
    var client: any APIClient { get }
    var markedNodes: MarkedNodes { get }
    /// The controllers of pods, by UID.
    var owners: [String: OwnerDescription] { get }

    /// Reads from an engine that watches the cluster.
    ///
    /// - Throws: If the task is cancelled.
    func ask<Answer: Sendable>(
        _ body: @escaping @Sendable (inout SchedulerEngine) -> Answer
    ) async throws(APIError) -> Answer

    func plan(_ limits: ConsolidationLimits) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus

    func warn(_ message: String)
}

extension MovedCluster {
    /// What a pod serves, as the watches show it, while pods are leaving the nodes `sources`.
    func dependents(of name: PodName, sources: Set<String>) async throws(APIError) -> [Dependent] {
        try await ask { [owners] in $0.dependents(of: name, owners: owners, sources: sources) }
    }
}

/// Who moves a pod, and so ends its move after a crash.
enum Mover: String, Sendable {
    case policy
    case command

    var selection: Selection { Selection(labels: "\(DetachedPod.label)=\(rawValue)") }
    /// Closes a node.
    var taint: Taint { self == .policy ? MarkedNodes.taint : MarkedNodes.commandTaint }

    func closedNodes(among nodes: MarkedNodes) -> Set<String> {
        self == .policy ? nodes.tainted : Set(nodes.taintedByCommand.keys)
    }
}
