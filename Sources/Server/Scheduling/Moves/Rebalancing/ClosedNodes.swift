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

    init(by mover: Mover) { self.mover = mover }

    /// Takes over the taints that the nodes have now, such as those of a killed run.
    mutating func adopt(in cluster: any MovedCluster) { nodes.formUnion(mover.closedNodes(among: cluster.markedNodes)) }

    /// Returns whether a watch shows the wanted nodes closed and the others open, as the scheduler's will.
    mutating func set(_ wanted: Set<String>, in cluster: any MovedCluster) async throws(APIError) -> Bool {
        let seen: Set<String> = mover.closedNodes(among: cluster.markedNodes)
        var isDone: Bool = true
        // Another run may have removed a taint when it ended.
        for node in nodes.subtracting(wanted).sorted() + wanted.subtracting(seen).sorted() {
            let isClosed: Bool = wanted.contains(node)
            nodes.insert(node)
            do throws(APIError) {
                try await cluster.client.set(mover.taint, isClosed, on: node)
                if !isClosed { nodes.remove(node) }
                isDone = false
            } catch {
                guard error.isNotFound || error.isConflict else { throw error }
                if error.isNotFound { nodes.remove(node) } else { isDone = false }
            }
        }
        return isDone
    }
}
