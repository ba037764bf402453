import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Runs one pod of each daemon set on every eligible node.
public final class DaemonSetController: Controller {
    public static let name = "daemonset-controller"
    public static let account = "daemon-set-controller"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<AppsV1.DaemonSet, CoreV1.Pod>
    private let revisions: ControlledObjects<AppsV1.DaemonSet, AppsV1.ControllerRevision>
    private let nodes = NodeShapes()
    private let failures = Mutex(FailedPodBackoff())

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        let pods = ControlledObjects<AppsV1.DaemonSet, CoreV1.Pod>(context.informers)
        self.pods = pods
        revisions = ControlledObjects(context.informers)
        pods.objects.addDigest(PodDigest.self)
        loop.reconciles(pods.owners)
        loop.watches(context.informers.informer(CoreV1.Node.messageType)) { [nodes] change in
            nodes.apply(change) ? pods.owners.keys : []
        }
    }

    public func run() async {
        await loop.run { [self] key throws(APIError) in try await reconcile(key) }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let set = pods.owners.view(AppsV1.DaemonSet.self, key), !set.metadata.isBeingDeleted else {
            return nil
        }
        let selector = try LabelSelector(checked: set.spec.selector)
        guard !selector.isEverything else {
            let message = "This daemon set is selecting all pods. A non-empty selector is required."
            try await writer.perform([
                .announce(EventNote(.warning, about: CoreV1.ObjectReference(to: set.tree), "SelectingAll", message))
            ])
            return nil
        }
        let history = RevisionHistory(
            of: set.tree, selector: selector, controlled: revisions.controlled(by: set),
            orphans: revisions.orphans(for: set))
        try await writer.perform(history.writes)
        let revision = try await revision(set, history)
        let hash = revision.metadata.labels[DaemonPodLabel.hash] ?? revision.metadata.name
        guard let (found, adoptions) = try observe(set, selector, hash) else { return nil }
        var observed = found
        observed.pauses = pauses(found)
        var failure: APIError?
        do throws(APIError) {
            try await writer.perform(observed.plan().after(claiming: adoptions))
        } catch {
            failure = error
        }
        guard var result = try observe(set, selector, hash)?.0 else { return nil }
        result.pauses = observed.pauses
        let report = result.report()
        try await writer.perform(report)
        if let failure { throw failure }
        try await writer.perform(pastRevisions(history, revision, result))
        return report.requeueAfter
    }

    /// Returns the set with its current status, and the required adoptions and releases of pods. Nil if the spec has
    /// changed since: the hash belongs to the old spec, and the new one is reconciled separately.
    private func observe(
        _ planned: AppsV1.DaemonSet, _ selector: LabelSelector, _ hash: String
    ) throws(APIError) -> (ObservedDaemonSet, [Write])? {
        guard let set = pods.owners.view(AppsV1.DaemonSet.self, ObjectKey(of: planned.tree)),
            set.metadata.isSameSpec(as: planned.metadata)
        else { return nil }
        let claim = Claim(
            of: set.tree, selector: selector, controlled: pods.digests(by: set),
            orphans: pods.orphans(for: set).map { PodDigest($0) })
        let observed = ObservedDaemonSet(
            set, nodes: nodes.all, pods: claim.owned, hash: hash, now: context.time.now)
        return (observed, claim.writes)
    }

    /// Nodes whose failed pods must not be replaced yet, with the remaining time.
    private func pauses(_ observed: ObservedDaemonSet) -> [String: Duration] {
        let failed = observed.podsByNode.filter { _, pods in
            pods.contains { $0.phase == "Failed" && !$0.isBeingDeleted }
        }
        let prefix = "\(observed.set.metadata.uid)/\(observed.set.status.observedGeneration)/"
        return failures.withLock { failures in
            var pauses: [String: Duration] = [:]
            for node in failed.keys { pauses[node] = failures.pause(prefix + node, now: context.time.uptime) }
            return pauses
        }
    }

    /// Returns the revision of the set's template. Creates it if it is new.
    private func revision(
        _ set: AppsV1.DaemonSet, _ history: RevisionHistory
    ) async throws(APIError) -> AppsV1.ControllerRevision {
        let patch = try TemplatePatch(checked: set.spec.template, context.settings)
        return try await writer.revision(of: patch, in: history) {
            set.revision(patch, $0)
        } collided: {
            var collided = set
            collided.status.collisionCount = (set.status.collisionCount ?? 0) + 1
            return collided.tree
        }
    }

    /// Deletes the oldest revisions beyond the limit, except those that a pod uses.
    private func pastRevisions(
        _ history: RevisionHistory, _ current: AppsV1.ControllerRevision, _ observed: ObservedDaemonSet
    ) -> [Write] {
        let live = Set(observed.podsByNode.values.joined().compactMap { $0.labels[DaemonPodLabel.hash] })
        let past = history.revisions.count { $0.metadata.name != current.metadata.name }
        let limit = observed.set.spec.revisionHistoryLimit ?? 10
        return history.deletions(of: past - limit) { revision in
            revision.metadata.name == current.metadata.name
                || live.contains(revision.metadata.labels[DaemonPodLabel.hash] ?? "")
        }
    }
}

/// The fields of all nodes that daemon sets depend on. They are stored separately from the informer's copy, because
/// reading that for every pod change would decode each node.
private final class NodeShapes: Sendable {
    private let nodes = Mutex<[String: DaemonNode]>([:])

    var all: [DaemonNode] { nodes.withLock { Array($0.values) } }

    /// Returns whether a field that pods depend on has changed.
    func apply(_ change: ObjectChange) -> Bool {
        let node = change.new.flatMap { CoreV1.Node($0) }.map(DaemonNode.init)
        return nodes.withLock { nodes in
            let old = nodes[change.key.name]
            nodes[change.key.name] = node
            return old != node
        }
    }
}

extension AppsV1.DaemonSet {
    fileprivate func revision(_ patch: TemplatePatch, _ number: Int) -> AppsV1.ControllerRevision {
        let hash = PodTemplateHash.of(spec.template, collisionCount: status.collisionCount)
        return AppsV1.ControllerRevision(
            named: "\(metadata.name)-\(hash)", of: tree, spec.template, patch, number: number,
            hashLabel: (DaemonPodLabel.hash, hash))
    }
}
