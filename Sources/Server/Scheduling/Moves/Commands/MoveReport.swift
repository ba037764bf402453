import Kubernetes
import SchedulerEngine
import Wire

/// The plan of a command, and then its result.
package struct MoveReport: Sendable {
    package enum Way: String, Sendable {
        /// The replacement starts first.
        case surge
        case eviction
        case stay
    }

    package struct Pod: Sendable {
        package var name: PodName
        package var from: String
        /// Empty if the plan has no target for it.
        package var to = ""
        package var way: Way
        /// `Deployment shop/web`
        package var workload: String
        /// Why it does not surge. In a result: why it is still there.
        package var reason = ""
        /// Whether its workload has no ready pod after its eviction.
        package var hasDowntime = false
        package var hasLeft = false
        var uid: String
        /// UID of its controller.
        var owner: String?
        /// Whether there is no point in waiting for it to leave.
        var isStuck = false
        /// Whether only the plan may move it, once its workload is fully ready.
        var awaitsWorkload = false
    }

    package var pods: [Pod] = []
    package var plan = MartletSchedulingV1.SchedulingSimulationStatus()
    /// Whether a drain lacks one of the flags with which `kubectl drain` confirms a loss.
    package var lacksConsent = false
    /// Why the command has ended early.
    package var failure: String?

    /// The workloads that are down for a while.
    package var downtime: [String] { Set(pods.filter(\.hasDowntime).map(\.workload)).sorted() }
}
