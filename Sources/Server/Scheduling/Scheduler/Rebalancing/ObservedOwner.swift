import Kubernetes
import SchedulerEngine
import Wire

/// A ReplicaSet, StatefulSet or ReplicationController, without regard to its own controller.
///
/// A status without `observedGeneration` was not written by a controller, as in a dump made from manifests, and is ignored.
struct ObservedOwner: Sendable {
    private var description: OwnerDescription
    /// For a ReplicaSet: the UID of its controller.
    private var parent: String?

    init(_ set: AppsV1.ReplicaSet) {
        let status: AppsV1.ReplicaSetStatus = set.status
        self.init(set.metadata, set.spec.replicas, set.spec.template, minReadySeconds: set.spec.minReadySeconds)
        parent = set.metadata.ownerReferences.first { $0.controller == true }?.uid
        guard status.observedGeneration > 0 else { return }
        count(status.replicas, ready: status.readyReplicas, available: status.availableReplicas)
        if status.observedGeneration < set.metadata.generation { description.isSettled = false }
    }

    init(_ set: CoreV1.ReplicationController) {
        let status: CoreV1.ReplicationControllerStatus = set.status
        self.init(set.metadata, set.spec.replicas, set.spec.template, minReadySeconds: set.spec.minReadySeconds)
        guard status.observedGeneration > 0 else { return }
        count(status.replicas, ready: status.readyReplicas, available: status.availableReplicas)
        if status.observedGeneration < set.metadata.generation { description.isSettled = false }
    }

    init(_ set: AppsV1.StatefulSet) {
        let status: AppsV1.StatefulSetStatus = set.status
        self.init(set.metadata, set.spec.replicas, set.spec.template, minReadySeconds: set.spec.minReadySeconds)
        guard status.observedGeneration > 0 else { return }
        count(status.replicas, ready: status.readyReplicas, available: status.availableReplicas)
        // With the strategy OnDelete, the current revision may stay behind after all pods are updated.
        let isUpdated: Bool =
            status.currentRevision == status.updateRevision || status.updatedReplicas >= status.replicas
        if status.observedGeneration < set.metadata.generation || !isUpdated { description.isSettled = false }
    }

    private init(
        _ metadata: MetaV1.ObjectMeta, _ replicas: Int?, _ template: CoreV1.PodTemplateSpec?, minReadySeconds: Int
    ) {
        description = OwnerDescription(replicas: replicas ?? 1)
        description.generation = metadata.generation
        description.isSuperseded = metadata.deletionTimestamp != nil
        description.minReadySeconds = max(0, minReadySeconds)
        if replicas != 0, let template { description.templateRequests = Self.requests(of: template.spec) }
    }

    private mutating func count(_ replicas: Int, ready: Int, available: Int) {
        description.observedReplicas = replicas
        description.availableReplicas = available
        description.isSettled =
            replicas == description.replicas && (description.minReadySeconds == 0 || available >= ready)
    }

    /// A limit becomes the default request only in a pod, not in a template.
    private static func requests(of template: CoreV1.PodSpec) -> PodRequests {
        func defaulted(_ container: CoreV1.Container) -> CoreV1.Container {
            var result: CoreV1.Container = container
            result.resources.requests.merge(container.resources.limits) { request, _ in request }
            return result
        }
        var pod = CoreV1.Pod()
        pod.spec = template
        pod.spec.containers = template.containers.map(defaulted)
        pod.spec.initContainers = template.initContainers.map(defaulted)
        return PodRequests(pod)
    }

    /// Combines sets with their Deployments. All are keyed by UID.
    static func describe(
        _ sets: [String: ObservedOwner], _ deployments: [String: ObservedRollout], canSurge: Bool
    ) -> [String: OwnerDescription] {
        var activeSets: [String: Int] = [:]
        for set in sets.values where set.description.replicas > 0 {
            if let parent = set.parent { activeSets[parent, default: 0] += 1 }
        }
        return sets.mapValues { set in
            var owner: OwnerDescription = set.description
            // This also detects the rollouts of other controllers, such as Argo Rollouts.
            if let parent = set.parent, activeSets[parent, default: 0] > 1 { owner.isSuperseded = true }
            if let rollout = set.parent.flatMap({ deployments[$0] }) {
                owner.canSurge = canSurge && rollout.allowsSurge
                if rollout.replacesPods { owner.isSuperseded = true }
                if !rollout.isObserved || rollout.replicas != owner.replicas { owner.isSettled = false }
            }
            if owner.isSuperseded { owner.isSettled = false }
            return owner
        }
    }
}

/// What a Deployment means for the pods of its ReplicaSets.
struct ObservedRollout: Sendable {
    let replicas: Int
    let allowsSurge: Bool
    /// Whether its controller has seen the current spec.
    let isObserved: Bool
    /// Whether it is being deleted, or has pods of an old template.
    let replacesPods: Bool

    init(_ deployment: AppsV1.Deployment) {
        let status: AppsV1.DeploymentStatus = deployment.status
        let strategy: AppsV1.DeploymentStrategy = deployment.spec.strategy
        let hasStatus: Bool = status.observedGeneration > 0
        replicas = deployment.spec.replicas ?? 1
        // The default is 25 %, rounded up. Only a dump can have an invalid value.
        let surge: Int = strategy.rollingUpdate?.maxSurge.map { (try? $0.scaled(to: 1, roundingUp: true)) ?? 0 } ?? 1
        allowsSurge = strategy.type != "Recreate" && surge > 0
        isObserved = !hasStatus || status.observedGeneration >= deployment.metadata.generation
        replacesPods =
            deployment.metadata.deletionTimestamp != nil || hasStatus && status.updatedReplicas < status.replicas
    }
}
