import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// Creates a pod's replacement as a dry run.
    func tryReplacement(for move: PodMove) async throws(APIError) -> CoreV1.Pod {
        do { return try await client.tryReplacement(for: move) } catch {
            // Quotas and Pod Security respond with 403 too.
            let pods = ResourceAddress(CoreV1.Pod.messageType, namespace: move.pod.namespace)
            guard error.code == 403, try await !client.isAllowed("create", pods) else { throw error }
            throw .failure("the scheduler may not create pods; apply the manifest rebalancing.yaml")
        }
    }

    /// Records the event of a pod that has been told to end.
    func reportRemoval(_ move: PodMove) {
        let purpose: String = move.makesRoomFor.map { "make room for \($0)" } ?? "free \(move.from)"
        let place: String =
            move.surges ? "its replacement is available" : "a place on \(move.to) is reserved for its replacement"
        events.record(
            EventNote(.normal, about: reference(move.pod, move.uid), "Rebalanced", "Evicted to \(purpose); \(place)"))
    }

    /// Writes the progress of rebalancing to the policy's status.
    ///
    /// - Parameter request: What the policy must still ask for; nil to write in any case.
    /// - Returns: false if it asks for something else.
    func publish(
        _ report: RebalanceReport, onlyIf request: RebalanceRequest?
    ) async throws(APIError) -> Bool {
        var isRequested = false
        try await changeStatus(of: PolicyStatus.objectName) { (policy: inout MartletSchedulingV1.SchedulingPolicy) in
            isRequested = request == nil || request == RebalanceRequest(policy)
            let before: MartletSchedulingV1.SchedulingPolicyStatus = policy.status
            report.write(into: &policy)
            return isRequested && policy.status != before
        }
        return isRequested
    }

    /// Records an event. That of an eviction has been recorded before its move ends.
    func report(_ outcome: RebalanceProgress.Outcome) {
        switch outcome {
        case .moved(let move, _, let node) where node == move.to: if move.surges { reportRemoval(move) }
        case .moved(let move, let replacement, let node):
            report(.failed(move, "the replacement \(replacement) runs on \(node), not on \(move.to) as planned"))
        case .failed(let move, let message):
            events.record(EventNote(.warning, about: reference(move.pod, move.uid), "RebalanceFailed", message))
        case .stays(let name, let message):
            events.record(EventNote(.warning, about: reference(toNode: name), "PodNotMoved", message))
        case .freed(let name):
            let message = "Rebalancing has moved all workloads off this node"
            events.record(EventNote(.normal, about: reference(toNode: name), "NodeFreed", message))
        }
    }

    /// As in the kubelet's events, the name is also the UID.
    private func reference(toNode name: String) -> CoreV1.ObjectReference {
        CoreV1.ObjectReference {
            $0.apiVersion = "v1"
            $0.kind = "Node"
            $0.name = name
            $0.uid = name
        }
    }
}
