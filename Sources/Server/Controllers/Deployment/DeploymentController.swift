import APIClient
import APIErrors
import Kubernetes
import Wire

/// Reconciles deployments through replica sets.
public struct DeploymentController: Controller {
    public static let name = "deployment-controller"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let sets: ControlledObjects<AppsV1.Deployment, AppsV1.ReplicaSet>
    private let pods: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        let sets = ControlledObjects<AppsV1.Deployment, AppsV1.ReplicaSet>(context.informers)
        self.sets = sets
        pods = context.informers.informer(CoreV1.Pod.messageType, .controller)
        pods.addDigest(PodDigest.self)
        loop.reconciles(sets.owners).owns(sets).retriesAfterQuotaChanges(context)
        loop.watches(pods) { change in
            guard change.new == nil else { return [] }
            let set = change.old?.controller(of: AppsV1.ReplicaSet.messageType)
                .flatMap(sets.objects.object)
            return set?.controller(of: AppsV1.Deployment.messageType).map { [$0] } ?? []
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in try await reconcile(key) }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let observed = try observe(key) else { return nil }
        let decision = observed.reconcile()
        var writes = decision.writes[...]
        if case .create(let set, _)? = writes.first {
            try await create(set, writes.removeFirst(), observed)
        }
        try await writer.perform(Array(writes))
        return decision.requeueAfter
    }

    /// Creates the replica set of the deployment's template. A failure is reported in the deployment's status.
    private func create(
        _ set: Message, _ creation: Write, _ observed: ObservedDeployment
    ) async throws(APIError) {
        do throws(APIError) {
            try await writer.perform([creation])
        } catch {
            if !error.isAlreadyExists {
                try await writer.perform(observed.afterFailure(toCreate: set, error.message))
            } else if isCollision(set, observed) {
                try await writer.perform([observed.afterCollision()])
            }
            throw error
        }
    }

    private func observe(_ key: ObjectKey) throws(APIError) -> ObservedDeployment? {
        guard let deployment = sets.owners.view(AppsV1.Deployment.self, key) else { return nil }
        let owned = sets.controlled(by: deployment)
        return ObservedDeployment(
            deployment: deployment,
            selector: try LabelSelector(checked: deployment.spec.selector), sets: owned,
            orphans: sets.orphans(for: deployment),
            setsWithPods: deployment.isRollingUpdate ? [] : setsWithPods(owned),
            now: context.time.now)
    }

    private func setsWithPods(_ sets: [AppsV1.ReplicaSet]) -> Set<String> {
        let running = sets.filter { set in
            pods.digests(PodDigest.self, .controller, set.metadata.uid).contains { !$0.hasEnded }
        }
        return Set(running.map(\.metadata.name))
    }

    /// Returns whether a different set already has the name of the set that could not be created.
    private func isCollision(_ wanted: Message, _ observed: ObservedDeployment) -> Bool {
        guard let there = sets.objects.view(AppsV1.ReplicaSet.self, ObjectKey(of: wanted)) else {
            return false
        }
        let owner = there.metadata.controllerReference?.uid
        return owner != observed.deployment.metadata.uid
            || !there.hasTemplate(of: observed.deployment)
    }
}
