import APIClient
import APIErrors
import Kubernetes
import Wire

/// Prevents the removal of PodGroups while they have pods that have not ended.
public struct PodGroupProtection: Controller {
    public static let name = "podgroup-protection-controller"

    private let context: ControllerContext

    public init(_ context: ControllerContext) { self.context = context }

    public func run() async {
        guard context.settings.optionalAPIs.hasPodGroups else { return }
        let (loop, writer) = (ControllerLoop(context), Writer(context))
        let groups = context.informers.informer(SchedulingV1alpha2.PodGroup.messageType)
        let pods = context.informers.informer(CoreV1.Pod.messageType, .podGroup)
        loop.reconciles(groups) { $0.new?.objectMeta.isBeingDeleted == true }
        await loop.run { key throws(APIError) in
            guard let group = groups.object(key) else { return nil }
            let isUsed = pods.count(.podGroup, "\(key.namespace)/\(key.name)") > 0
            try await writer.perform(Self.writes(group, isUsed: isUsed))
            return nil
        }
    }

    /// As in Kubernetes, a group that lost its finalizer does not get it again.
    static func writes(_ group: Message, isUsed: Bool) -> [Write] {
        group.objectMeta.isBeingDeleted ? Protection.podGroup.reconcile(group, isUsed: isUsed) : []
    }
}

extension ObjectIndex {
    /// The pods that have not ended, by their group.
    static let podGroup = ObjectIndex("pod-group", only: .podsInGroups) { object in
        guard let pod = CoreV1.Pod(object), let group = pod.spec.schedulingGroup?.podGroupName, !pod.hasEnded else {
            return []
        }
        return ["\(pod.metadata.namespace)/\(group)"]
    }
}
