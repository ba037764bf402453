import APIClient
import APIErrors
import Kubernetes
import Wire

/// Maintains the number of pods of each replica set.
public struct ReplicaSetController: Controller {
    public static let name = "replicaset-controller"
    private let loop: ReplicaLoop<AppsV1.ReplicaSet>

    public init(_ context: ControllerContext) { loop = ReplicaLoop(context, rebalances: true) }
    public func run() async { await loop.run() }
}

/// Maintains the number of pods of each replication controller.
public struct ReplicationControllerController: Controller {
    public static let name = "replication-controller"
    private let loop: ReplicaLoop<CoreV1.ReplicationController>

    public init(_ context: ControllerContext) { loop = ReplicaLoop(context) }
    public func run() async { await loop.run() }
}

/// The control loop for replica sets and for replication controllers.
private struct ReplicaLoop<Owner: ReplicaOwner>: Sendable {
    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<Owner, CoreV1.Pod>
    private let policy: RebalancePolicy?
    private let freeing: NodeFreeing?

    init(_ context: ControllerContext, rebalances: Bool = false) {
        self.context = context
        policy = rebalances ? RebalancePolicy(context) : nil
        freeing = rebalances ? NodeFreeing(context.informers) : nil
        loop = ControllerLoop(context)
        writer = Writer(context)
        pods = ControlledObjects(context.informers)
        pods.objects.addDigest(PodDigest.self)
        loop.reconciles(pods.owners).ignoresOwnUpdates()
    }

    func run() async {
        async let following: Void? = policy?.run()
        await loop.run { key throws(APIError) in try await reconcile(key) }
        await following
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard var observed = try observe(key) else { return nil }
        if observed.wanted > 0, observed.pods.count(where: \.isActive) > observed.wanted {
            observed.evictions = await policy?.currentEvictions() ?? []
            observed.relatives = relatives(of: observed.owner)
            if policy?.isPacking == true, let freeing {
                observed.nodesToFree =
                    freeing.nodesToFree(observed.pods.filter(\.isActive).map(\.pod), wanted: observed.wanted)
            }
        }
        let plan = observed.plan()
        let writes = plan.writes
        var failure: APIError?
        do throws(APIError) {
            try await writer.perform(plan)
        } catch {
            failure = error
        }
        guard let result = writes.isEmpty ? observed : try observe(key) else { return nil }
        let report = result.report(failure: failure)
        try await writer.perform(report)
        if let failure { throw failure }
        return report.requeueAfter
    }

    private func observe(_ key: ObjectKey) throws(APIError) -> ObservedReplicaSet<Owner>? {
        guard let owner = pods.owners.view(Owner.self, key) else { return nil }
        return ObservedReplicaSet(
            owner: owner, selector: try LabelSelector(checked: owner.objectSelector),
            pods: pods.digests(by: owner), orphans: pods.orphans(for: owner).map { PodDigest($0) },
            now: context.time.now)
    }

    /// The pods of all objects of the kind that have the same controller as `owner`.
    private func relatives(of owner: Owner) -> [CoreV1.Pod] {
        guard let controller = owner.tree.objectMeta.controllerReference else { return [] }
        return pods.owners.views(Owner.self, .controller, controller.uid).flatMap(pods.controlled)
    }
}
