import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Keeps a mover's taint on the nodes that should get no pods.
struct ClosedNodes {
    private let mover: Mover
    /// The nodes that may have the taint, and that this run has to open again.
    private(set) var nodes: Set<String> = []
    private var renewedAt: Timestamp = .zero

    init(by mover: Mover) { self.mover = mover }

    /// Takes over the taints that the nodes have now, such as those of an earlier leader.
    mutating func adopt(in cluster: any MovedCluster) { nodes.formUnion(mover.closedNodes(among: cluster.markedNodes)) }

    /// Returns whether a watch shows the wanted nodes closed and the others open, as the scheduler's will.
    mutating func set(_ wanted: Set<String>, in cluster: any MovedCluster) async throws(APIError) -> Bool {
        let seen: Set<String> = mover.closedNodes(among: cluster.markedNodes)
        nodes.formUnion(wanted)
        var isDone: Bool = true
        // Another run may have removed a taint when it ended.
        for node in nodes.subtracting(wanted).sorted() + wanted.subtracting(seen).sorted() {
            let isClosed: Bool = wanted.contains(node)
            if try await cluster.client.set(mover.taint, isClosed, on: node), !isClosed { nodes.remove(node) }
            if try await cluster.ask({ $0.node(named: node) != nil }) { isDone = false }
        }
        return isDone
    }

    /// Shows that a command is alive, so that its taints are not taken for ``AbandonedTaints``.
    mutating func renew(in cluster: any MovedCluster) async throws(APIError) {
        guard cluster.now - renewedAt >= Leases.renewalInterval,
            let node = nodes.intersection(mover.closedNodes(among: cluster.markedNodes)).min()
        else { return }
        let taint = Taint(mover.taint.key, "\(cluster.now.seconds)", mover.taint.effect)
        if try await cluster.client.set(taint, true, on: node) { renewedAt = cluster.now }
    }
}
