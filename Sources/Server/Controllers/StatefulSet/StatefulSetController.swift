import APIClient
import APIErrors
import Kubernetes
import Wire

/// Maintains the pods of stateful sets. Each pod has a stable name and its own claims.
public struct StatefulSetController: Controller {
    public static let name = "statefulset-controller"
    private static let stepsPerClaim: Int = 20

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<AppsV1.StatefulSet, CoreV1.Pod>
    private let revisions: ControlledObjects<AppsV1.StatefulSet, AppsV1.ControllerRevision>
    private let claims: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        pods = ControlledObjects(context.informers)
        revisions = ControlledObjects(context.informers)
        claims = context.informers.informer(CoreV1.PersistentVolumeClaim.messageType, .controller)
        pods.objects.addDigest(PodDigest.self)
        claims.addDigest(ClaimDigest.self)
        loop.reconciles(pods.owners)
        loop.ignoresUpdates(of: claims.type) { old, new in
            ObjectFields.ownerReferences.isSame(in: old, new)
                && old.objectMeta.isBeingDeleted == new.objectMeta.isBeingDeleted
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in try await reconcile(key) }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let set = pods.owners.view(AppsV1.StatefulSet.self, key) else { return nil }
        guard !set.metadata.isBeingDeleted else { return try await reportRemainingPods(of: set) }
        let selector = try LabelSelector(checked: set.spec.selector)
        let history = RevisionHistory(
            of: set.tree, selector: selector, controlled: revisions.controlled(by: set),
            orphans: revisions.orphans(for: set))
        try await writer.perform(history.writes)
        let update = try await updateRevision(set, history)
        let current = history.revisions.first { $0.metadata.name == set.status.currentRevision } ?? update
        guard let (found, adoptions) = try observe(set, selector, current, update) else { return nil }
        var observed = found
        try Budget.require(steps: found.pods.count * set.spec.volumeClaimTemplates.count * Self.stepsPerClaim)
        observed.claims = existingClaims(found.set, found.pods)
        var failure: APIError?
        do throws(APIError) {
            try await writer.perform(observed.plan().after(claiming: adoptions))
        } catch {
            failure = error
        }
        guard let result = try observe(set, selector, current, update)?.0 else { return nil }
        let report = result.report()
        try await writer.perform(report)
        if let failure { throw failure }
        try await writer.perform(pastRevisions(history, [current, update], result))
        return report.requeueAfter
    }

    /// The garbage collector deletes the pods and the revisions of a set that is being deleted.
    private func reportRemainingPods(of set: AppsV1.StatefulSet) async throws(APIError) -> Duration? {
        let report = ObservedStatefulSet(
            set: set, pods: pods.digests(by: set).filter { set.ordinal(of: $0) != nil },
            current: StatefulSetRevision(name: set.status.currentRevision, set: set),
            update: StatefulSetRevision(name: set.status.updateRevision, set: set), now: context.time.now
        ).report()
        return try await writer.perform(report)
    }

    /// Deletes the oldest revisions beyond the limit, except those that a pod uses.
    private func pastRevisions(
        _ history: RevisionHistory, _ own: [AppsV1.ControllerRevision], _ observed: ObservedStatefulSet
    ) -> [Write] {
        let ofPods = observed.pods.compactMap { $0.labels[StatefulPodLabel.revision] }
        let live = Set(own.map(\.metadata.name) + ofPods)
        let past = history.revisions.count { !live.contains($0.metadata.name) }
        let limit = observed.set.spec.revisionHistoryLimit ?? 10
        return limit < 0 ? [] : history.deletions(of: past - limit) { live.contains($0.metadata.name) }
    }

    /// Returns the revision of the set's template. Creates it if it is new.
    private func updateRevision(
        _ set: AppsV1.StatefulSet, _ history: RevisionHistory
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

    /// Returns the set with its current status, and the required adoptions and releases of pods. Nil if the spec has
    /// changed since: the revisions belong to the old spec, and the new one is reconciled separately.
    private func observe(
        _ planned: AppsV1.StatefulSet, _ selector: LabelSelector, _ current: AppsV1.ControllerRevision,
        _ update: AppsV1.ControllerRevision
    ) throws(APIError) -> (ObservedStatefulSet, [Write])? {
        guard let set = pods.owners.view(AppsV1.StatefulSet.self, ObjectKey(of: planned.tree)),
            set.metadata.isSameSpec(as: planned.metadata)
        else { return nil }
        let orphans = pods.orphans(for: set).map { PodDigest($0) }.filter { set.ordinal(of: $0) != nil }
        let claim = Claim(
            of: set.tree, selector: selector, controlled: pods.digests(by: set), orphans: orphans)
        let members = claim.owned.filter { set.ordinal(of: $0) != nil }
        let observed = ObservedStatefulSet(
            set: set, pods: members,
            current: StatefulSetRevision(name: current.metadata.name, set: current.applied(to: set) ?? set),
            update: StatefulSetRevision(name: update.metadata.name, set: set), now: context.time.now)
        return (observed, claim.writes)
    }

    /// The claims of existing pods and of pods that may be created now, and the claims that the set controls.
    private func existingClaims(
        _ set: AppsV1.StatefulSet, _ pods: [PodDigest]
    ) -> [String: ClaimDigest] {
        let templates = set.spec.volumeClaimTemplates
        guard !templates.isEmpty else { return [:] }
        let there = Set(pods.compactMap(set.ordinal))
        let missing = set.ordinals.lazy.filter { !there.contains($0) }.prefix(set.creationBurst)
        var found: [String: ClaimDigest] = [:]
        for claim in claims.digests(ClaimDigest.self, .controller, set.metadata.uid) { found[claim.name] = claim }
        for ordinal in there.union(missing) {
            for template in templates {
                let name = set.claimName(template, ordinal)
                found[name] = claims.digest(
                    ClaimDigest.self, ObjectKey(namespace: set.metadata.namespace, name: name))
            }
        }
        return found
    }
}

extension TemplatePatch {
    /// The patch of a template that the API has validated.
    init(checked template: CoreV1.PodTemplateSpec, _ settings: ControllerSettings) throws(APIError) {
        do throws(JSONError) { try self.init(template, settings.applyDefaults) } catch {
            throw APIError.noResponse("a template that the API let pass: \(error)")
        }
    }
}

extension AppsV1.StatefulSet {
    /// Returns a revision of the set's template, with the name that Kubernetes gives it.
    fileprivate func revision(_ patch: TemplatePatch, _ number: Int) -> AppsV1.ControllerRevision {
        let hash = patch.hash(collisionCount: status.collisionCount ?? 0)
        return AppsV1.ControllerRevision(
            named: "\(metadata.name.prefix(223))-\(hash)", of: tree, spec.template, patch, number: number,
            hashLabel: ("controller.kubernetes.io/hash", hash))
    }
}
