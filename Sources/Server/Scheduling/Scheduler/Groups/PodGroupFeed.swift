import Kubernetes
import SchedulerEngine

typealias PodGroupUpdates = PendingUpdates<PodName, PodGroupDescription>
typealias PodGroupFeed = ResourceFeed<SchedulingV1alpha2.PodGroup, PodName, PodGroupDescription>

extension PodGroupFeed {
    static var podGroups: PodGroupFeed {
        PodGroupFeed(name: { PodName($0.namespace, $0.name) }, describe: PodGroupDescription.init)
    }
}

extension PodGroupDescription {
    init(_ group: SchedulingV1alpha2.PodGroup) {
        self.init(
            uid: group.metadata.uid, minCount: group.spec.schedulingPolicy.gang?.minCount ?? 0,
            topologyKey: group.spec.schedulingConstraints?.topology.first?.key,
            priority: group.spec.priority.map { Int32(clamping: $0) },
            isDisruptedWhole: group.spec.disruptionMode == "PodGroup")
        claims = group.spec.resourceClaims.map {
            PodDeviceClaims.Claim(label: $0.name, name: $0.resourceClaimName, template: $0.resourceClaimTemplateName)
        }
    }
}
