import APIClient
import APIErrors
import Kubernetes
import Wire

/// Writes the number of permitted evictions into the status of each disruption budget.
public struct DisruptionController: Controller {
    public static let name = "disruption-controller"
    /// Delay before the pods of a budget are counted again after a failure.
    static let retryPause: Duration = Retry.pauseMax
    private static let scaledTypes: [MessageType] = [
        AppsV1.Deployment.messageType, AppsV1.ReplicaSet.messageType, AppsV1.StatefulSet.messageType,
        CoreV1.ReplicationController.messageType,
    ]

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let staleLoop: ControllerLoop
    private let writer: Writer
    private let budgets: Informer
    private let pods: Informer
    private let sets: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        staleLoop = ControllerLoop(context, queue: "stale-pod-disruption")
        writer = Writer(context)
        budgets = context.informers.informer(PolicyV1.PodDisruptionBudget.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .label)
        pods.addDigest(PodDigest.self)
        sets = context.informers.informer(AppsV1.ReplicaSet.messageType)
        loop.reconciles(budgets).ignoresOwnUpdates().ignoresUpdates(of: CoreV1.Pod.self) { $0.countsLike($1) }
        for type in Self.scaledTypes {
            loop.ignoresUpdates(of: type) { old, new in
                old.objectMeta.generation == new.objectMeta.generation
                    && ObjectFields.ownerReferences.isSame(in: old, new)
            }
        }
        staleLoop.reconciles(pods, only: .disruptionTargets) {
            $0.new.flatMap(CoreV1.Pod.init).map(StaleDisruption.concerns) == true
        }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask {
                await staleLoop.run { key throws(APIError) in
                    guard let pod = pods.view(CoreV1.Pod.self, key) else { return nil }
                    return try await writer.perform(StaleDisruption.decide(pod, now: context.time.now))
                }
            }
            await loop.run { key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let budget = budgets.view(PolicyV1.PodDisruptionBudget.self, key) else { return nil }
        let selector = try LabelSelector(checked: budget.spec.selector)
        let labels = SelectorKey(
            key.namespace, selector: budget.spec.selector?.matchLabels ?? [:], in: .label, of: pods)
        // After this count, every pod with the label wakes the budget, whether it is selected or not.
        if selector.steps(toMatch: 1) > 0 {
            try Budget.require(steps: selector.steps(toMatch: pods.count(.label, labels.text)))
        }
        let selected = pods.pods(labels) { selector.matches($0) }
        var observed = ObservedBudget(budget: budget, pods: selected, now: context.time.now)
        do throws(APIError) {
            if budget.countsReplicas { observed.replicas = try await replicas(of: selected) }
        } catch {
            try await writer.perform(observed.failed(error.message))
            return Self.retryPause
        }
        return try await writer.perform(observed.reconcile())
    }

    // MARK: Replicas

    /// The number of replicas that the controllers of `pods` request. Each controller is counted once.
    private func replicas(of pods: [PodDigest]) async throws(APIError) -> Int {
        var replicas: [String: Int] = [:]
        var seen: Set<Int> = []
        for digest in pods {
            guard let hash = digest.controllerHash, seen.insert(hash).inserted, case let pod = digest.pod,
                let owner = pod.metadata.controllerReference
            else { continue }
            let namespace = pod.metadata.namespace
            var scale: AutoscalingV1.Scale?
            if let deployment = deployment(of: owner, namespace) {
                scale = try await self.scale(of: deployment, namespace)
            }
            if scale == nil { scale = try await self.scale(of: owner, namespace) }
            guard let scale else {
                // A Deployment prunes an old ReplicaSet while its pods are still terminating.
                if pod.metadata.isBeingDeleted {
                    seen.remove(hash)
                    continue
                }
                throw .failure("found no controllers for pod \"\(pod.metadata.name)\"")
            }
            replicas[scale.metadata.uid] = scale.spec.replicas
        }
        return replicas.values.reduce(0, +)
    }

    /// The deployment that controls a replica set. During a rollout, it has several sets, whose sizes change.
    private func deployment(
        of owner: MetaV1.OwnerReference, _ namespace: String
    ) -> MetaV1.OwnerReference? {
        guard owner.kind == "ReplicaSet",
            let set = sets.object(ObjectKey(namespace: namespace, name: owner.name)),
            set.objectMeta.uid == owner.uid, let above = set.objectMeta.controllerReference,
            above.kind == "Deployment"
        else { return nil }
        return above
    }

    /// The scale of an owner; nil if it is gone.
    private func scale(
        of owner: MetaV1.OwnerReference, _ namespace: String
    ) async throws(APIError) -> AutoscalingV1.Scale? {
        guard let type = context.kinds.type(owner.apiVersion, owner.kind), let resource = type.resource
        else {
            throw .failure("no matches for kind \"\(owner.kind)\" in version \"\(owner.apiVersion)\"")
        }
        guard resource.subresources.contains(where: { $0.name == "scale" }) else {
            let name = GroupResource(group: type.group, resource: resource.name)
            throw .failure("\(name) does not implement the scale subresource")
        }
        // This read wakes the budget when the owner is scaled.
        if Self.scaledTypes.contains(type) {
            _ = context.informers.existing(type)?.contains(ObjectKey(namespace: namespace, name: owner.name))
        }
        let address = ResourceAddress(
            type, namespace: namespace, name: owner.name, subresource: "scale")
        do throws(APIError) {
            let scale = AutoscalingV1.Scale(try await context.client.get(address))
            return scale?.metadata.uid == owner.uid ? scale : nil
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }
}

extension CoreV1.Pod {
    /// Returns whether the two states of a pod are equal for all budgets.
    fileprivate func countsLike(_ other: CoreV1.Pod) -> Bool {
        metadata.uid == other.metadata.uid && ObjectFields.labels.isSame(in: tree, other.tree)
            && isReady == other.isReady
            && metadata.isBeingDeleted == other.metadata.isBeingDeleted
            && metadata.controllerReference == other.metadata.controllerReference
    }
}
