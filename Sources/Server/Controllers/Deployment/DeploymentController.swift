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
    private let leases: TimerTable

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        sets = ControlledObjects(context.informers)
        pods = context.informers.informer(CoreV1.Pod.messageType, .controller)
        pods.addDigest(PodDigest.self)
        leases = loop.timers("detached-pods")
        loop.reconciles(sets.owners)
        loop.ignoresUpdates(of: CoreV1.Pod.self) { old, new in
            old.hasEnded == new.hasEnded && ObjectFields.ownerReferences.isSame(in: old.tree, new.tree)
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in try await reconcile(key) }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let observed = try observe(key) else {
            leases[key] = [:]
            return nil
        }
        var decision = observed.reconcile()
        let returns: Decision = returnAbandonedPods(of: observed.deployment, key)
        decision.writes += returns.writes
        if let pause = returns.requeueAfter { decision.requeue(after: pause) }
        if case .create(let set, _)? = decision.writes.first {
            try await create(set, decision.writes.removeFirst(), observed)
        }
        return try await writer.perform(decision)
    }

    private func returnAbandonedPods(of deployment: AppsV1.Deployment, _ key: ObjectKey) -> Decision {
        // The garbage collector deletes or orphans the pods of a deployment that is being deleted.
        let detached: [DetachedPod] =
            deployment.metadata.isBeingDeleted
            ? [] : pods.views(CoreV1.Pod.self, .controller, deployment.metadata.uid).compactMap { DetachedPod($0) }
        let starts: TimerTable.Starts = leases.keep(detached.map(AbandonedMoves.timer), of: key)
        return AbandonedMoves.decide(detached, timers: starts, now: leases.clock.now)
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
