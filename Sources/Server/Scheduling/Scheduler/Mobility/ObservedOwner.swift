import Kubernetes
import SchedulerEngine
import Wire

/// A ReplicaSet, StatefulSet or ReplicationController, without regard to its own controller.
///
/// A status without `observedGeneration` was not written by a controller, as in a dump made from manifests, and is ignored.
struct ObservedOwner: Sendable {
    private var description: OwnerDescription
    /// The time that the probes of a new pod allow for its start.
    private var probeSeconds = 0

    init(_ set: AppsV1.ReplicaSet) {
        let status: AppsV1.ReplicaSetStatus = set.status
        self.init(set.metadata, set.spec.replicas, set.spec.template, minReadySeconds: set.spec.minReadySeconds)
        description.parent = set.metadata.controllerReference?.uid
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
        description.isSuperseded = metadata.isBeingDeleted
        description.minReadySeconds = max(0, minReadySeconds)
        guard replicas != 0, let spec = template?.spec else { return }
        description.templateRequests = Self.requests(of: spec)
        description.templateDemand = NodeDemand(spec)
        description.templateDemand?.nodeName = spec.nodeName.isEmpty ? nil : spec.nodeName
        probeSeconds = (spec.initContainers + spec.containers).map(Self.startSeconds).max() ?? 0
        description.startSecondsMax = max(description.startSecondsMax, probeSeconds)
        description.templateLabels = template.map { Labels(of: $0.metadata) }
        description.templateVolumes = Set(spec.volumes.map(\.name))
    }

    private static func startSeconds(of container: CoreV1.Container) -> Int {
        func seconds(_ probe: CoreV1.Probe?) -> Int {
            guard let probe else { return 0 }
            // Only a dump can have negative numbers. A year is as good as forever.
            let year: Int = 365 * 24 * 3600
            return min(year, max(0, probe.initialDelaySeconds + probe.periodSeconds * probe.failureThreshold))
        }
        return seconds(container.startupProbe) + seconds(container.readinessProbe)
    }

    private mutating func count(_ replicas: Int, ready: Int, available: Int) {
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

    /// Combines sets with their Deployments. Both are keyed by UID.
    static func describe(
        _ sets: [String: ObservedOwner], _ deployments: [String: ObservedRollout]
    ) -> [String: OwnerDescription] {
        var activeSets: [String: Int] = [:]
        for set in sets.values where set.description.replicas > 0 {
            if let parent = set.description.parent { activeSets[parent, default: 0] += 1 }
        }
        return sets.mapValues { set in
            var owner: OwnerDescription = set.description
            // This also detects the rollouts of other controllers, such as Argo Rollouts.
            if let parent = owner.parent, activeSets[parent, default: 0] > 1 { owner.isSuperseded = true }
            if let rollout = owner.parent.flatMap({ deployments[$0] }) {
                owner.canSurge = rollout.surgesMax > 0
                (owner.surgesMax, owner.unavailableMax) = (rollout.surgesMax, rollout.unavailableMax)
                owner.parentReplicas = rollout.replicas
                owner.startSecondsMax = max(rollout.progressDeadlineSeconds, set.probeSeconds)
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
    let progressDeadlineSeconds: Int
    let surgesMax: Int
    let unavailableMax: Int
    /// Whether its controller has seen the current spec.
    let isObserved: Bool
    /// Whether it is being deleted, or has pods of an old template.
    let replacesPods: Bool

    init(_ deployment: AppsV1.Deployment) {
        let status: AppsV1.DeploymentStatus = deployment.status
        let strategy: AppsV1.DeploymentStrategy = deployment.spec.strategy
        let hasStatus: Bool = status.observedGeneration > 0
        replicas = deployment.spec.replicas ?? 1
        progressDeadlineSeconds = deployment.spec.progressDeadlineSeconds ?? 600
        // The default is 25 %, rounded up. Only a dump can have an invalid value.
        let size: Int = max(1, replicas)
        let surge: Int? = strategy.rollingUpdate?.maxSurge.map { (try? $0.scaled(to: size, roundingUp: true)) ?? 0 }
        surgesMax = strategy.type == "Recreate" ? 0 : surge ?? (size - 1) / 4 + 1
        let unavailable: Int? = strategy.rollingUpdate?.maxUnavailable.map {
            (try? $0.scaled(to: size, roundingUp: false)) ?? 0
        }
        unavailableMax = strategy.type == "Recreate" ? 0 : unavailable ?? size / 4
        isObserved = !hasStatus || status.observedGeneration >= deployment.metadata.generation
        replacesPods =
            deployment.metadata.isBeingDeleted || hasStatus && status.updatedReplicas < status.replicas
    }
}
