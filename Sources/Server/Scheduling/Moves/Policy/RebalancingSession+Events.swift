import APIClient
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

extension RebalancingSession {
    /// Counts what has happened, and records its event.
    func report(_ event: MoveEvent) {
        switch event {
        case .detached: break
        case .evicted(let move, _):
            link.metrics.recordEviction()
            let purpose: String =
                switch move.planned.balances {
                case .usage: "relieve \(move.planned.from)"
                case .topologySpread, .zones, .nodes: "spread its workload evenly"
                case nil: "free \(move.planned.from)"
                }
            let message: String = "Evicted to \(purpose)\(move.isDetached ? "; its replacement is available" : "")"
            link.record(EventNote(.normal, about: reference(toPodOf: move.planned), "Rebalanced", message))
        case .replaced(let move, _, let node): link.metrics.record(node == move.planned.to ? .asPlanned : .otherNode)
        case .gaveUp(let move, let setback):
            link.metrics.record(.failed)
            link.record(
                EventNote(.warning, about: reference(toPodOf: move.planned), "RebalanceFailed", setback.message))
        case .freed(let name):
            link.metrics.recordFreeNode()
            let message = "Rebalancing has moved all workloads off this node"
            link.record(EventNote(.normal, about: reference(toNode: name), "NodeFreed", message))
        }
    }

    func report(_ kept: MartletSchedulingV1.KeptNode) {
        link.record(EventNote(.warning, about: reference(toNode: kept.name), "PodNotMoved", kept.message))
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
