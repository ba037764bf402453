import Kubernetes
import SchedulerEngine
import Wire

/// The plan of a command, and then its result.
package struct MoveReport: Sendable {
    package enum RemovalMethod: String, Sendable {
        /// The replacement starts first.
        case surge
        case eviction
        case stay
    }

    package struct Pod: Sendable {
        package var name: PodName
        package var from: String
        /// A forecast; empty if there is none.
        package var to = ""
        package var method: RemovalMethod
        /// `Deployment shop/web`
        package var workload: String
        /// Why it does not surge. In a result: why it is still there.
        package var reason = ""
        /// What loses its last ready pod or its majority when the pod leaves: its workload, Services and budgets.
        package var outages: [String] = []
        package var hasLeft = false
        /// Whether it has come to its node since the cordon. As with kubectl, it stays, and the drain succeeds.
        package var isLate = false
        var uid: String
        /// Why it was last seen waiting.
        var wait: Move.Wait?
        /// Whether the user has seen it in the plan, and has given the flags that it needs.
        var isConfirmed = true

        init(_ pod: PodDescription, _ method: RemovalMethod, _ reason: String = "") {
            name = pod.name
            from = pod.nodeName ?? ""
            self.method = method
            workload = pod.workloadTitle
            self.reason = reason
            uid = pod.uid
        }
    }

    package var pods: [Pod] = []
    package var plan = MartletSchedulingV1.SchedulingSimulationStatus()
    /// In a plan, the outages of its pods. In a result, what was observed without a ready pod or a majority.
    package var downtime: [String] = []
    /// Whether the watch of pods was interrupted during the run.
    package var mayHaveMissedDowntime = false
    /// For whose sake a drain will wait, by the forecast that no other node takes the replacements.
    package var waitsFor: [String] = []
    /// What could not be read.
    package var unchecked: [String] = []
    /// The shortest probation, if `--timeout` limits it.
    package var shortenedProbation: Duration?
    /// The nodes that were empty before a rebalancing, and that it does not need.
    package var emptyNodes: [String] = []
    /// Those and the nodes of the plan, if they were seen to be empty at the end, and why the others are not free.
    package var freedNodes: [String] = []
    package var occupiedNodes: [(name: String, reason: String)] = []
    /// Whether a drain lacks one of the flags with which `kubectl drain` confirms a loss.
    package var lacksConsent = false
    /// Why the command has ended early.
    package var failure: String?

    /// Whether a pod stays that `--allow-downtime` would evict.
    package var hasProtectedPods: Bool { pods.contains { !$0.hasLeft && $0.wait?.cause == .gate } }
    /// Whether a pod stays that `--disable-eviction` would delete.
    package var hasPodsKeptByBudgets: Bool { pods.contains { !$0.hasLeft && $0.wait?.cause == .budget } }
}
