import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// Evicts the pod of a move, if its disruption budget allows it.
    func evict(_ move: PodMove) async throws(APIError) {
        let eviction = PolicyV1.Eviction {
            $0.metadata.name = move.pod.name
            $0.metadata.namespace = move.pod.namespace
            $0.deleteOptions = MetaV1.DeleteOptions { $0.preconditions = MetaV1.Preconditions { $0.uid = move.uid } }
        }
        let address = ResourceAddress(
            CoreV1.Pod.messageType, namespace: move.pod.namespace, name: move.pod.name, subresource: "eviction")
        _ = try await client.create(eviction.tree, at: address, WriteOptions())
        let purpose: String = move.makesRoomFor.map { "make room for \($0)" } ?? "free \(move.from)"
        events.record(
            EventNote(
                .normal, about: reference(move.pod, move.uid), "Rebalanced",
                "Evicted to \(purpose); a place on \(move.to) is reserved for its replacement"))
    }

    /// Writes the progress of rebalancing to the policy's status.
    ///
    /// - Parameter request: What the policy must still ask for; nil to write in any case.
    /// - Returns: false if it asks for something else.
    func publish(
        _ status: MartletSchedulingV1.RebalanceStatus, onlyIf request: RebalanceRequest?
    ) async throws(APIError) -> Bool {
        var isRequested = false
        try await changeStatus(of: PolicyStatus.objectName) { (policy: inout MartletSchedulingV1.SchedulingPolicy) in
            isRequested = request == nil || request == RebalanceRequest(policy)
            defer { policy.status.rebalance = status }
            return isRequested && policy.status.rebalance != status
        }
        return isRequested
    }

    /// Records an event, unless a move has ended as planned.
    func report(_ outcome: RebalanceProgress.Outcome) {
        switch outcome {
        case .moved(let move, _, let node) where node == move.to: break
        case .moved(let move, let replacement, let node):
            report(.failed(move, "the replacement \(replacement) runs on \(node), not on \(move.to) as planned"))
        case .failed(let move, let message):
            events.record(EventNote(.warning, about: reference(move.pod, move.uid), "RebalanceFailed", message))
        case .freed(let name):
            // As in the kubelet's events, the name is also the UID.
            let node = CoreV1.ObjectReference {
                $0.apiVersion = "v1"
                $0.kind = "Node"
                $0.name = name
                $0.uid = name
            }
            events.record(
                EventNote(.normal, about: node, "NodeFreed", "Rebalancing has moved all workloads off this node"))
        }
    }
}
