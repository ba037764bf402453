import APIClient
import APIErrors
import Kubernetes
import Scheduler
import Wire

/// Removes the taints of `martlet rebalance` when no run renews any of them. No clocks are compared.
///
/// A run that was only slow taints its nodes again.
struct AbandonedTaints {
    private let silenceMax: Duration
    /// By node.
    private var values: [String: String] = [:]
    private var changedAt: Timestamp = .zero
    /// Whether a run has been seen to renew them.
    private(set) var isRenewed: Bool = false

    init(after silenceMax: Duration) { self.silenceMax = silenceMax }

    /// Returns whether none is left, except those of an active run.
    mutating func step(in cluster: any MovedCluster) async throws(APIError) -> Bool {
        let current: [String: String] = cluster.markedNodes.taintedByCommand
        if !current.allSatisfy({ values[$0.key]?.elementsEqual($0.value) ?? false }) {
            isRenewed = !values.isEmpty
            changedAt = cluster.now
        }
        values = current
        guard cluster.now - changedAt >= silenceMax else { return current.isEmpty || isRenewed }
        isRenewed = false
        for node in current.keys.sorted() { _ = try await cluster.client.set(Mover.command.taint, false, on: node) }
        return current.isEmpty
    }
}
