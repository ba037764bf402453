import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Gives the extra pods of runs that have died back to their ReplicaSets, which then delete their surplus pods.
struct Leftovers {
    private let mover: Mover
    private var leases: Leases = Leases()
    /// The UIDs of the pods at the first step. A later pod shows that its run is active.
    private var first: Set<String>?
    /// How many moves the last step has seen that belong to an active run.
    private(set) var activeCount: Int = 0

    init(of mover: Mover) { self.mover = mover }

    /// Returns whether nothing is left, except for the moves of active runs.
    ///
    /// - Parameter reader: Lists the pods.
    mutating func step(in cluster: any MovedCluster, reader: any APIClient) async throws(APIError) -> Bool {
        let pods: [CoreV1.Pod] = try await reader.list(CoreV1.Pod.self, mover.selection).filter { $0.movedPod != nil }
        first = first ?? Set(pods.map(\.metadata.uid))
        activeCount = 0
        for pod in pods {
            leases.observe(pod, now: cluster.now)
            if leases.isHeldByOther(pod, now: cluster.now) {
                if leases.isRenewed(pod) || first?.contains(pod.metadata.uid) == false { activeCount += 1 }
                continue
            }
            do throws(APIError) { try await end(pod, in: cluster) } catch {
                guard error.isConflict || error.isNotFound else { throw error }
            }
        }
        return pods.count == activeCount
    }

    private func end(_ pod: CoreV1.Pod, in cluster: any MovedCluster) async throws(APIError) {
        if let surge = EarlierSurge(on: pod) { return try await surge.end(with: cluster.client) }
        guard let detachment = Detachment(on: pod) else { return }
        let selection: Selection = try await cluster.client.siblings(of: pod)
        let pods: [CoreV1.Pod] = try await cluster.client.list(
            CoreV1.Pod.self, namespace: pod.metadata.namespace, selection)
        try await cluster.giveBack(detachment, discardingAmong: pod.isReady ? pods : [])
    }
}

/// A pod of a surge that version 0.5.0 has left open. That version created the replacement itself, and marked the old pod
/// with the lowest deletion cost.
private struct EarlierSurge {
    private static let annotation: String = "scheduling.martlet.dev/move"
    /// The old pod's own deletion cost; empty if it had none.
    private static let savedCostAnnotation: String = "scheduling.martlet.dev/saved-deletion-cost"

    let pod: CoreV1.Pod
    let oldName: String
    private let setName: String
    private let setUID: String

    init?(on pod: CoreV1.Pod) {
        guard let words = pod.metadata.annotation(Self.annotation)?.split(separator: " "), words.count == 7,
            !pod.metadata.isBeingDeleted
        else { return nil }
        self.pod = pod
        oldName = String(words[0])
        setName = String(words[5])
        setUID = String(words[6])
    }

    func end(with client: any APIClient) async throws(APIError) {
        var annotations: [String: String?] = [Self.annotation: nil, Self.savedCostAnnotation: nil]
        if let cost = pod.metadata.annotation(Self.savedCostAnnotation) {
            annotations.updateValue(cost.isEmpty ? nil : cost, forKey: CoreV1.Pod.deletionCostAnnotation)
        }
        try await client.attach(pod, toSet: setName, uid: setUID, annotations)
    }
}

extension CoreV1.Pod {
    /// The pod that is being replaced, if this pod is part of an open move.
    fileprivate var movedPod: PodName? {
        if let surge = EarlierSurge(on: self) { return PodName(metadata.namespace, surge.oldName) }
        return Detachment(on: self) == nil ? nil : name
    }

    /// The pod that `martlet drain` or `martlet rebalance` is replacing, if this pod is part of that move.
    package var podMovedByCommand: PodName? {
        metadata.label(DetachedPod.label) == Mover.command.rawValue ? movedPod : nil
    }
}

extension CoreV1.Node {
    package var isTaintedByCommand: Bool { spec.taints.contains { $0.key == MarkedNodes.commandTaint.key } }
}
