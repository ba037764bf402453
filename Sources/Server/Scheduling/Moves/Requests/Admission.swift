import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What a dry run says about the pod that a controller would create in place of another.
struct Admission {
    /// nil if the pod was rejected.
    var labels: Labels?
    /// What admission has given the old pod, and not the new one.
    var loss: String?
    var lacksContainer: Bool = false
    /// The controller sends another request at another time, which may succeed.
    var rejection: APIError?

    var exceedsQuota: Bool { rejection?.trigger == .quota }

    /// A smaller loss may depend on who creates the pod, which a surge finds out without harm.
    var allowsSurge: Bool { !exceedsQuota && !lacksContainer }

    /// A clause about the old pod; nil if the new one is as good.
    var objection: String? {
        loss.map { Gate.Obstacle.lacks($0).message } ?? rejection.map { "its replacement is rejected: \($0.message)" }
    }
}

extension APIClient {
    func admission(ofReplacing old: CoreV1.Pod) async -> Admission {
        do throws(APIError) {
            let owner: PodOwner? = try await owner(of: old)
            let wanted: CoreV1.Pod = old.replacement(from: owner?.template, claimTemplates: owner?.claimTemplates ?? [])
            let address = ResourceAddress(CoreV1.Pod.messageType, namespace: old.metadata.namespace)
            let new = CoreV1.Pod(unchecked: try await create(wanted.tree, at: address, WriteOptions(isDryRun: true)))
            if owner?.hasOtherTemplate == true { return Admission(labels: new.described.labels) }
            return Admission(
                labels: new.described.labels, loss: new.loss(since: old, comparesSecurity: false),
                lacksContainer: new.lacksContainer(of: old))
        } catch { return Admission(rejection: error) }
    }
}
