import Monitoring
import Synchronization

/// Metrics of rebalancing.
package final class RebalanceMetrics: Sendable {
    package enum Result: String {
        case asPlanned = "as_planned"
        case otherNode = "other_node"
        case failed
    }

    private let evictions = Counter()
    private let freedNodes = Counter()
    /// By result.
    private let moves = Mutex<[String: Int64]>(["as_planned": 0, "other_node": 0, "failed": 0])
    private let plannedMoves = Atomic<Int>(0)
    private let isPaused = Atomic<Bool>(false)

    package func recordEviction() { evictions.increment() }

    package func setProgress(moves: Int, isPaused: Bool) {
        plannedMoves.store(moves, ordering: .relaxed)
        self.isPaused.store(isPaused, ordering: .relaxed)
    }

    package func recordFreeNode() { freedNodes.increment() }

    package func record(_ result: Result) { moves.withLock { $0[result.rawValue, default: 0] += 1 } }

    var families: [MetricFamily] {
        [
            MetricFamily(
                "martlet_rebalance_evictions_total", .counter, "Pods that rebalancing has evicted.", evictions.current),
            MetricFamily(
                "martlet_rebalance_moves_total", .counter, "Moves that have ended, by their result.",
                moves.withLock { $0 }.sorted { $0.key < $1.key }.map {
                    MetricFamily.Sample([(name: "result", value: $0.key)], .integer($0.value))
                }),
            MetricFamily(
                "martlet_rebalance_freed_nodes_total", .counter, "Nodes that rebalancing has freed.", freedNodes.current
            ),
            MetricFamily(
                "martlet_rebalance_planned_moves", .gauge, "Moves of the current plan that have not ended.",
                [MetricFamily.Sample([], .integer(Int64(plannedMoves.load(ordering: .relaxed))))]),
            MetricFamily(
                "martlet_rebalance_paused", .gauge, "1 while rebalancing is paused after a failed move.",
                [MetricFamily.Sample([], .integer(isPaused.load(ordering: .relaxed) ? 1 : 0))]),
        ]
    }
}
