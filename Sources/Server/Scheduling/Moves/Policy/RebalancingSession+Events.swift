import APIClient
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

extension RebalancingSession {
    /// Counts a pod that has been told to end, and records its event.
    func reportRemoval(_ move: PodMove) {
        link.metrics.recordEviction()
        let purpose: String =
            switch move.balances {
            case .usage: "relieve \(move.from)"
            case .topologySpread, .zones: "spread its workload evenly"
            case nil: move.makesRoomFor.map { "make room for \($0)" } ?? "free \(move.from)"
            }
        let place: String =
            move.surges ? "its replacement is available" : "a place on \(move.to) is reserved for its replacement"
        link.record(
            EventNote(.normal, about: reference(toPodOf: move), "Rebalanced", "Evicted to \(purpose); \(place)"))
    }

    /// Counts an outcome, and records its event. That of an eviction has been recorded before its move ends.
    func report(_ outcome: RebalanceProgress.Outcome) {
        switch outcome {
        case .moved(let move, let replacement, let node):
            link.metrics.record(node == move.to ? .asPlanned : .otherNode)
            if move.surges { reportRemoval(move) }
            guard node != move.to else { return }
            reportFailure(of: move, "the replacement \(replacement) runs on \(node), not on \(move.to) as planned")
        case .evicted: break
        case .failed(let move, let message):
            link.metrics.record(.failed)
            reportFailure(of: move, message)
        case .stays(let name, let message):
            link.record(EventNote(.warning, about: reference(toNode: name), "PodNotMoved", message))
        case .freed(let name):
            link.metrics.recordFreeNode()
            let message = "Rebalancing has moved all workloads off this node"
            link.record(EventNote(.normal, about: reference(toNode: name), "NodeFreed", message))
        }
    }

    private func reportFailure(of move: PodMove, _ message: String) {
        link.record(EventNote(.warning, about: reference(toPodOf: move), "RebalanceFailed", message))
    }

    private func reference(toPodOf move: PodMove) -> CoreV1.ObjectReference {
        CoreV1.ObjectReference {
            $0.apiVersion = "v1"
            $0.kind = "Pod"
            $0.namespace = move.pod.namespace
            $0.name = move.pod.name
            $0.uid = move.uid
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
