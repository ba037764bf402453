import APIClient
import Kubernetes
import Wire

/// A deployment and its replica sets as they were observed.
struct ObservedDeployment: Sendable {
    var deployment: AppsV1.Deployment
    var selector: LabelSelector
    /// Replica sets that name the deployment as their controller.
    var sets: [AppsV1.ReplicaSet]
    /// Replica sets of the namespace that have no controller.
    var orphans: [AppsV1.ReplicaSet]
    /// Names of replica sets with pods that have not ended. Only set for the strategy `Recreate`.
    var setsWithPods: Set<String> = []
    var now: Timestamp

    /// Returns the next step. Further steps follow from the changes that it makes.
    func reconcile() -> Decision {
        let claim = Claim(
            of: deployment.tree, selector: selector, controlled: sets, orphans: orphans)
        guard claim.writes.isEmpty else { return Decision(writes: claim.writes) }
        var rollout = Rollout(self, claim.owned)
        return rollout.decide()
    }

    /// Increments the collision count in the status, so that the next attempt uses another hash.
    func afterCollision() -> Write {
        var changed = deployment
        changed.status.collisionCount = (deployment.status.collisionCount ?? 0) + 1
        return .updatePart(changed.tree, "status")
    }

    /// Returns the status that reports why the replica set could not be created; empty if the status already reports
    /// it, or if the deployment has no progress deadline.
    func afterFailure(toCreate set: Message, _ message: String) -> [Write] {
        guard deployment.hasProgressDeadline else { return [] }
        var changed = deployment
        changed.status.setCondition(
            "Progressing", "False", "ReplicaSetCreateError",
            "Failed to create new replica set \"\(set.objectMeta.name)\": \(message)", now)
        return changed == deployment ? [] : [.updatePart(changed.tree, "status")]
    }
}

/// One step of a deployment's rollout.
struct Rollout {
    let deployment: AppsV1.Deployment
    let now: Timestamp
    private let setsWithPods: Set<String>
    var plan: RolloutPlan
    /// The observed status, with the conditions that this step adds.
    var status: AppsV1.DeploymentStatus
    private var doomed: [AppsV1.ReplicaSet] = []

    init(_ observed: ObservedDeployment, _ owned: [AppsV1.ReplicaSet]) {
        deployment = observed.deployment
        now = observed.now
        setsWithPods = observed.setsWithPods
        plan = RolloutPlan(observed.deployment, owned)
        status = observed.deployment.status
    }

    mutating func decide() -> Decision {
        if deployment.metadata.isBeingDeleted { return finish(isRollingOut: false) }
        setPaused()
        if !deployment.spec.paused, let revision = deployment.rollbackRevision {
            scaleUpNewSet(create: true)
            let rollback: [Write] = [deployment.rollback(to: revision, among: plan.all)]
            return Decision(writes: plan.creation + rollback.after(plan.updates))
        }
        if deployment.spec.paused || isToBeScaled {
            scaleUpNewSet(create: false)
            scaleProportionally()
            if deployment.spec.paused { cleanUp() }
            return finish(isRollingOut: false)
        }
        if deployment.isRollingUpdate { roll() } else { recreate() }
        return finish(isRollingOut: true)
    }

    /// Returns the writes of this step. The revision is written with the status, so that it does not count as a change
    /// of the spec.
    private func finish(isRollingOut: Bool) -> Decision {
        var decision = Decision(writes: plan.creation)
        var reports: [Write] = []
        let report = DeploymentStatusBuilder(deployment: deployment, now: now, before: status)
        var updated = deployment
        if let revision = plan.new?.revision, revision > 0 {
            updated.metadata.annotations[DeploymentAnnotation.revision] = String(revision)
        }
        updated.status = report.status(plan, isRollingOut: isRollingOut)
        if updated != deployment {
            reports = [.updatePart(updated.tree, "status")]
        } else if isRollingOut, let pause = report.timeUntilDeadline(updated.status) {
            decision.requeue(after: pause)
        }
        decision.writes += doomed.map { .delete($0.tree, DeleteOptions()) } + reports.after(plan.updates)
        return decision
    }

    /// Whether the deployment's size has changed since its replica sets were last scaled.
    private var isToBeScaled: Bool {
        plan.all.contains { set in
            set.size > 0 && set.desiredReplicas.map { $0 != deployment.wanted } ?? false
        }
    }

    private mutating func setPaused() {
        let reason = status.conditions.find("Progressing")?.reason
        guard deployment.hasProgressDeadline, reason != "ProgressDeadlineExceeded" else { return }
        let isNoted = reason == "DeploymentPaused"
        if deployment.spec.paused, !isNoted {
            status.setCondition("Progressing", "Unknown", "DeploymentPaused", "Deployment is paused", now)
        } else if !deployment.spec.paused, isNoted {
            status.setCondition("Progressing", "Unknown", "DeploymentResumed", "Deployment is resumed", now)
        }
    }

    /// Updates the annotations of the replica set with the deployment's template. Creates the set if there is none and
    /// `create` is true.
    private mutating func scaleUpNewSet(create: Bool) {
        let revision = (plan.old.map(\.revision).max() ?? 0) + 1
        guard let new = plan.new else {
            if create { makeNewSet(revision: revision) }
            return
        }
        let deployment = self.deployment
        plan.change(new) { set in
            set.copyAnnotations(of: deployment)
            set.raise(toRevision: revision)
            set.spec.minReadySeconds = deployment.spec.minReadySeconds
        }
        if deployment.hasProgressDeadline, status.conditions.find("Progressing") == nil {
            status.setCondition(
                "Progressing", "True", "FoundNewReplicaSet",
                "Found new replica set \"\(new.metadata.name)\"", now)
        }
    }

    private mutating func makeNewSet(revision: Int) {
        var set = AppsV1.ReplicaSet(newestOf: deployment)
        set.spec.replicas = newSetSize(has: 0)
        set.copyAnnotations(of: deployment)
        set.raise(toRevision: revision)
        set.recordSizes(of: deployment)
        plan.create(set)
        guard deployment.hasProgressDeadline else { return }
        status.setCondition(
            "Progressing", "True", "NewReplicaSetCreated",
            "Created new replica set \"\(set.metadata.name)\"", now)
    }

    // MARK: Rolling update

    private mutating func roll() {
        scaleUpNewSet(create: true)
        // A status of an earlier size may count pods that are gone, and lack pods that exist.
        guard let new = plan.new, plan.all.allSatisfy({ $0.status.observedGeneration >= $0.metadata.generation })
        else { return }
        let target = min(newSetSize(has: new.size), deployment.wanted)
        if new.size != target { return plan.scale(new, to: target) }
        if shrinkOldSets(new) { return }
        if isComplete { cleanUp() }
    }

    /// Returns the size that the new replica set may have now.
    private func newSetSize(has size: Int) -> Int {
        guard deployment.isRollingUpdate, deployment.wanted > size else { return deployment.wanted }
        let total = plan.all.map { max($0.size, $0.status.replicas) }.reduce(0, +)
        let room = deployment.wanted + deployment.maxSurge - total
        return room <= 0 ? size : size + min(room, deployment.wanted - size)
    }

    /// Scales down old replica sets: unhealthy pods first, then as many as keep enough pods available.
    private mutating func shrinkOldSets(_ new: AppsV1.ReplicaSet) -> Bool {
        let total = plan.all.map(\.size).reduce(0, +)
        let newMissing = max(0, new.size - new.status.availableReplicas)
        let spare = total - deployment.minAvailable - newMissing
        guard plan.old.contains(where: { $0.size > 0 }), spare > 0 else { return false }
        let broken = shrink(by: spare) { max(0, $0.size - $0.status.availableReplicas) }
        let available = plan.all.map { min($0.size, $0.status.availableReplicas) }.reduce(0, +)
        let surplus = available - deployment.minAvailable
        return broken + (surplus > 0 ? shrink(by: surplus, \.size) : 0) > 0
    }

    /// Removes up to `limit` pods, from the oldest sets first, and from each set at most `spare` pods.
    private mutating func shrink(by limit: Int, _ spare: (AppsV1.ReplicaSet) -> Int) -> Int {
        var taken = 0
        for set in plan.old where set.size > 0 && taken < limit {
            let count = min(set.size, spare(set), limit - taken)
            guard count > 0 else { continue }
            plan.scale(set, to: set.size - count)
            taken += count
        }
        return taken
    }

    // MARK: Recreate

    private mutating func recreate() {
        scaleUpNewSet(create: false)
        let running = plan.old.filter { $0.size > 0 }
        guard running.isEmpty else {
            for set in running { plan.scale(set, to: 0) }
            return
        }
        if plan.old.contains(where: { setsWithPods.contains($0.metadata.name) }) { return }
        if plan.new == nil { scaleUpNewSet(create: true) }
        guard let new = plan.new else { return }
        if new.size != deployment.wanted { plan.scale(new, to: deployment.wanted) }
        if isComplete { cleanUp() }
    }

    // MARK: Scaling

    /// Scales all replica sets that have pods in proportion, when the deployment's size changes during a rollout.
    private mutating func scaleProportionally() {
        let active = plan.all.filter { $0.size > 0 }
        if active.count <= 1 {
            guard let only = active.first ?? plan.new ?? plan.all.last else { return }
            guard only.size != deployment.wanted || isToBeScaled else { return }
            return plan.scale(only, to: deployment.wanted)
        }
        if let new = plan.new, new.isSaturated(deployment) {
            for set in plan.old where set.size > 0 { plan.scale(set, to: 0) }
            return
        }
        guard deployment.isRollingUpdate else { return }
        let allowed = deployment.wanted > 0 ? deployment.wanted + deployment.maxSurge : 0
        spread(allowed - active.map(\.size).reduce(0, +), over: active)
    }

    /// Adds `count` pods, or removes them if it is negative, to the larger sets first. The first set receives the
    /// rounding remainder.
    private mutating func spread(_ count: Int, over sets: [AppsV1.ReplicaSet]) {
        let bySize = sets.sorted { a, b in
            if a.size != b.size { return a.size > b.size }
            return AppsV1.ReplicaSet.isOlder(a, b) == (count < 0)
        }
        var left = count
        let sizes = bySize.map { set in
            let share = set.fraction(of: deployment)
            let part = count > 0 ? min(share, left) : max(share, left)
            let added = left == 0 ? 0 : part
            left -= added
            return set.size + added
        }
        for (index, set) in bySize.enumerated() {
            plan.scale(set, to: max(0, index == 0 ? sizes[index] + left : sizes[index]))
        }
    }

    // MARK: Clean-up

    private var isComplete: Bool { deployment.isComplete(deployment.status) }

    /// Deletes the oldest replica sets beyond the history limit.
    private mutating func cleanUp() {
        guard let limit = deployment.spec.revisionHistoryLimit, limit != Int(Int32.max) else {
            return
        }
        let cleanable = plan.old.filter { !$0.metadata.isBeingDeleted }
            .sorted { $0.revision < $1.revision }
        let excess = cleanable.count - limit
        guard excess > 0 else { return }
        doomed = cleanable.prefix(excess).filter { set in
            set.status.replicas == 0 && set.size == 0
                && set.metadata.generation <= set.status.observedGeneration
        }
    }
}

extension AppsV1.ReplicaSet {
    /// The replica set of a deployment's template, without size and annotations.
    init(newestOf deployment: AppsV1.Deployment) {
        let hash = PodTemplateHash.of(
            deployment.spec.template, collisionCount: deployment.status.collisionCount)
        self.init {
            $0.metadata.name = "\(deployment.metadata.name)-\(hash)"
            $0.metadata.namespace = deployment.metadata.namespace
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: deployment.tree)]
            $0.spec.template = deployment.spec.template
            $0.spec.template.metadata.labels[PodTemplateHash.label] = hash
            $0.metadata.labels = $0.spec.template.metadata.labels
            $0.spec.minReadySeconds = deployment.spec.minReadySeconds
            var selector = deployment.spec.selector ?? MetaV1.LabelSelector()
            selector.matchLabels[PodTemplateHash.label] = hash
            $0.spec.selector = selector
        }
    }

    /// Whether this set alone has all replicas of the deployment.
    fileprivate func isSaturated(_ deployment: AppsV1.Deployment) -> Bool {
        size == deployment.wanted && desiredReplicas == deployment.wanted
            && status.availableReplicas == deployment.wanted
    }

    /// How many replicas the set gains or loses when it is scaled in proportion to the deployment.
    fileprivate func fraction(of deployment: AppsV1.Deployment) -> Int {
        guard deployment.wanted > 0 else { return -size }
        let before = maxReplicas.flatMap { $0 == 0 ? nil : $0 } ?? deployment.status.replicas
        guard before > 0 else { return 0 }
        let after = deployment.wanted + deployment.maxSurge
        return Int(replicas: (Double(size) * Double(after) / Double(before)).rounded()) - size
    }
}

extension AppsV1.Deployment {
    var hasProgressDeadline: Bool {
        spec.progressDeadlineSeconds.map { $0 != Int(Int32.max) } ?? false
    }

    /// Whether all requested replicas are updated and available, and no old ones remain.
    func isComplete(_ status: AppsV1.DeploymentStatus) -> Bool {
        status.updatedReplicas == wanted && status.replicas == wanted
            && status.availableReplicas == wanted
            && status.observedGeneration >= metadata.generation
    }
}
