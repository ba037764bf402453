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
        /// Empty if the plan has no target for it. It is only a forecast, except for a rebalancing's surge.
        package var to = ""
        package var method: RemovalMethod
        /// `Deployment shop/web`
        package var workload: String
        /// Why it does not surge. In a result: why it is still there.
        package var reason = ""
        /// What has no ready pod for a while when it has left: its workload, Services and budgets.
        package var outages: [String] = []
        package var hasLeft = false
        var uid: String
        /// UID of its controller.
        var owner: String?
        /// Whether the user has seen it in the plan, and has given the flags that it needs.
        var isConfirmed = true
    }

    package var pods: [Pod] = []
    package var plan = MartletSchedulingV1.SchedulingSimulationStatus()
    /// The pods that replacements are expected to preempt, and what has no ready pod without them.
    package var victims: (pods: [PodName], outages: [String]) = ([], [])
    /// What could not be read, and may cause further downtime.
    package var unchecked: [String] = []
    /// What is not known, and decides whether pods can leave, or their replacements start.
    package var conditions: [String] = []
    /// What `--timeout` means for the pod that has the least time.
    package var timeoutLimits: (probation: Duration, evictsAfter: Duration)?
    /// The nodes of a rebalancing's plan that were seen to be empty at its end, and why the others are not free.
    package var freedNodes: [String] = []
    package var occupiedNodes: [(name: String, reason: String)] = []
    /// Whether a drain lacks one of the flags with which `kubectl drain` confirms a loss.
    package var lacksConsent = false
    /// Whether a drain has left pods that `--disable-eviction` would delete.
    package var hasProtectedPods: Bool = false
    /// Why the command has ended early.
    package var failure: String?

    /// The workloads, Services and budgets that have no ready pod for a while.
    package var downtime: [String] { Set(pods.flatMap(\.outages) + victims.outages).sorted() }
}
