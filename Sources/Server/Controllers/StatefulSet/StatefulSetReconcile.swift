import APIClient
import Kubernetes
import Wire

/// A revision of a stateful set: its name, and the set with its template.
struct StatefulSetRevision: Sendable {
    var name: String
    var set: AppsV1.StatefulSet
}

/// A stateful set and its pods as they were observed.
struct ObservedStatefulSet: Sendable {
    var set: AppsV1.StatefulSet
    /// Pods whose names belong to the set.
    var pods: [PodDigest]
    /// The existing claims of its pods, and the claims that it controls, by name.
    var claims: [String: ClaimDigest] = [:]
    /// The revision before the last change of the template.
    var current: StatefulSetRevision
    /// The revision of the current template.
    var update: StatefulSetRevision
    var now: Timestamp

    /// Maximum number of pods created or deleted in one round.
    static let burstMax = 500

    /// Writes of one round. Only those of the same ordinal depend on each other.
    private struct Plan {
        var corrections: [Write] = []
        /// Updates of owners, by the claim's name.
        var correctedClaims: [String: Write] = [:]
        /// Pods whose claims exist. A full storage quota must not hold these up.
        var pods: [Write] = []
        /// Claims, each followed by its pod unless that exists.
        var claims: [Write] = []
        var podCount: Int = 0
        var claimCount: Int = 0
        var deletions: [PodDigest] = []
    }

    func plan() -> [Write] {
        guard !set.metadata.isBeingDeleted else { return [] }
        var plan = Plan()
        planPods(&plan)
        releaseClaims(&plan)
        // The deletion of a pod also deletes the claims that it owns.
        let deletions = plan.deletions.flatMap { pod in
            let names = set.ordinal(of: pod).map { ordinal in
                set.spec.volumeClaimTemplates.map { set.claimName($0, ordinal) }
            }
            return [deletion(of: pod)].after((names ?? []).compactMap { plan.correctedClaims.removeValue(forKey: $0) })
        }
        let claims = plan.correctedClaims.sorted { $0.key < $1.key }.map(\.value)
        return plan.corrections + claims
            + [plan.pods, plan.claims, deletions].filter { !$0.isEmpty }.map(Write.together)
    }

    /// Lets claims outlive the set or their pod as soon as the policy says so, whatever the pods wait for.
    private func releaseClaims(_ plan: inout Plan) {
        let owned = claims.values.filter { !$0.owners.isEmpty && plan.correctedClaims[$0.name] == nil }
        guard !owned.isEmpty else { return }
        let unwanted = ClaimRetention(set).unwantedOwners(among: pods)
        let released = owned.filter { $0.owners.contains { unwanted.contains($0.uid) } }
        for claim in released {
            var corrected = claim.tree
            corrected.objectMeta.ownerReferences = claim.owners.filter { !unwanted.contains($0.uid) }
            plan.correctedClaims[claim.name] = .update(corrected)
        }
    }

    /// Creates missing pods, then deletes surplus ones, then replaces those with an old template. With ordered
    /// management, a pod is changed only when all pods before it are available.
    private func planPods(_ plan: inout Plan) {
        let byOrdinal = Dictionary(
            pods.compactMap { pod in set.ordinal(of: pod).map { ($0, pod) } }, uniquingKeysWith: { $1 })
        let burst = set.creationBurst
        for ordinal in set.ordinals {
            let isSettled = settle(ordinal, byOrdinal[ordinal], &plan)
            let isFull = plan.podCount >= burst || plan.claimCount >= CreationAllowance.countMax
            if set.isOrdered && !isSettled || isFull { return }
        }
        let isScaled = scaleDown(byOrdinal.filter { !set.ordinals.contains($0.key) }, &plan)
        if isScaled || !set.isOrdered { replaceOld(byOrdinal, &plan) }
    }

    // MARK: Pods that there should be

    /// Creates or corrects the pod of an ordinal. Returns whether it exists and is available.
    private func settle(_ ordinal: Int, _ pod: PodDigest?, _ plan: inout Plan) -> Bool {
        guard let pod else {
            create(ordinal, &plan)
            return false
        }
        if pod.hasEnded {
            if !pod.isBeingDeleted { plan.deletions.append(pod) }
            return false
        }
        if pod.phase == "Pending", !pod.isBeingDeleted { plan.claims += missingClaims(ordinal, &plan) }
        let isSettled = isAvailable(pod) && !pod.isBeingDeleted
        guard isSettled || !set.isOrdered else {
            if pod.phase == "Pending" { correctClaims(of: pod, ordinal, &plan) }
            return false
        }
        correct(pod, ordinal, &plan)
        return isSettled
    }

    private func create(_ ordinal: Int, _ plan: inout Plan) {
        let retention = ClaimRetention(set)
        for template in set.spec.volumeClaimTemplates {
            guard let claim = claims[set.claimName(template, ordinal)] else { continue }
            if retention.isDoomed(claim, ordinal) { return }
            guard !claim.isBeingDeleted else {
                let why = "pvc \(claim.name) is being deleted"
                return plan.corrections.append(.announce(set.failure("Create", set.podName(ordinal), why)))
            }
        }
        let missing = missingClaims(ordinal, &plan)
        let revision = revision(for: ordinal)
        let creation = Write.deferred { [set] in
            let pod = revision.set.pod(ordinal, revision: revision.name)
            return .create(pod.tree, set.podAnnouncement("Create", set.podName(ordinal)))
        }
        plan.podCount += 1
        if missing.isEmpty { plan.pods.append(creation) } else { plan.claims += [creation].after(missing) }
    }

    /// Pods with an ordinal below the partition keep the old template.
    private func revision(for ordinal: Int) -> StatefulSetRevision {
        let strategy = set.spec.updateStrategy
        let index = ordinal - set.start
        if let rolling = strategy.rollingUpdate { return index < rolling.partition ?? 0 ? current : update }
        return strategy.type == "RollingUpdate" && index < set.status.currentReplicas ? current : update
    }

    private func missingClaims(_ ordinal: Int, _ plan: inout Plan) -> [Write] {
        let owner = ClaimRetention(set).owner(ordinal, nil)
        let missing = set.spec.volumeClaimTemplates.filter { claims[set.claimName($0, ordinal)] == nil }
        plan.claimCount += missing.count
        return missing.map { template in
            .deferred { [set] in
                var claim = set.claim(template, ordinal)
                if let owner { claim.addRetentionOwner(owner) }
                return .create(claim.tree, set.claimAnnouncement(claim, set.podName(ordinal)))
            }
        }
    }

    /// Sets the labels of the ordinal on an adopted pod, and the owners that the retention policy requires on its
    /// claims.
    private func correct(_ pod: PodDigest, _ ordinal: Int, _ plan: inout Plan) {
        if pod.labels[StatefulPodLabel.name] != pod.name {
            var corrected = pod.pod
            set.setIdentity(of: &corrected, ordinal)
            plan.corrections.append(.update(corrected.tree))
        }
        correctClaims(of: pod, ordinal, &plan)
    }

    private func correctClaims(of pod: PodDigest, _ ordinal: Int, _ plan: inout Plan) {
        let retention = ClaimRetention(set)
        for template in set.spec.volumeClaimTemplates {
            guard let claim = claims[set.claimName(template, ordinal)],
                let corrected = retention.corrected(claim, ordinal, pod)
            else { continue }
            plan.correctedClaims[claim.name] = .update(corrected)
        }
    }

    // MARK: Pods that are too many

    /// Deletes pods from the highest ordinal down. Returns whether none are left.
    private func scaleDown(_ condemned: [Int: PodDigest], _ plan: inout Plan) -> Bool {
        let order = condemned.sorted { $0.key > $1.key }
        for (ordinal, pod) in order { correctClaims(of: pod, ordinal, &plan) }
        guard set.isOrdered else {
            let deleted = order.map(\.value).filter { !$0.isBeingDeleted }
            plan.deletions += deleted.prefix(Self.burstMax)
            return order.isEmpty
        }
        guard let (ordinal, pod) = order.first else { return true }
        // Of several unavailable pods, only the one with the lowest ordinal blocks the others.
        let firstUnavailable = order.last { entry in
            !isAvailable(entry.value) || entry.value.isBeingDeleted
        }?.key
        let mayGo = isAvailable(pod) || firstUnavailable == ordinal
        if mayGo, !pod.isBeingDeleted { plan.deletions.append(pod) }
        return false
    }

    // MARK: Pods with an old template

    /// Deletes the last pod with an old template when all pods after it are available. The next round creates it again.
    private func replaceOld(_ byOrdinal: [Int: PodDigest], _ plan: inout Plan) {
        let strategy = set.spec.updateStrategy
        guard strategy.type != "OnDelete" else { return }
        let partition = max(0, strategy.rollingUpdate?.partition ?? 0)
        for ordinal in set.ordinals.dropFirst(partition).reversed() {
            guard let pod = byOrdinal[ordinal] else { return }
            let isOld = pod.labels[StatefulPodLabel.revision] != update.name
            if isOld, !pod.isBeingDeleted {
                if !pod.hasEnded { plan.deletions.append(pod) }
                return
            }
            guard isAvailable(pod), !pod.isBeingDeleted else { return }
        }
    }

    // MARK: Pods

    private func isAvailable(_ pod: PodDigest) -> Bool {
        pod.phase == "Running" && pod.isAvailable(minReadySeconds: set.spec.minReadySeconds, now: now)
    }

    private func deletion(of pod: PodDigest) -> Write {
        .delete(pod.tree, DeleteOptions(), set.podAnnouncement("Delete", pod.name))
    }
}

// MARK: Status

extension ObservedStatefulSet {
    /// Returns the status that matches the pods; no write if it is current.
    func report() -> Decision {
        var decision = Decision()
        let pauses = pods.compactMap {
            $0.timeUntilAvailable(minReadySeconds: set.spec.minReadySeconds, now: now)
        }
        if let pause = pauses.filter({ $0 > .zero }).min() { decision.requeue(after: pause) }
        var updated = set
        updated.status = status()
        if updated.status != set.status { decision.writes = [.updatePart(updated.tree, "status")] }
        return decision
    }

    private func status() -> AppsV1.StatefulSetStatus {
        let lasting = pods.filter { !$0.isBeingDeleted }
        func count(_ revision: StatefulSetRevision) -> Int {
            lasting.count { $0.labels[StatefulPodLabel.revision] == revision.name }
        }
        var status = set.status
        status.observedGeneration = set.metadata.generation
        status.replicas = pods.count
        status.readyReplicas = pods.count { $0.phase == "Running" && $0.isReady }
        status.availableReplicas = pods.count(where: isAvailable)
        status.currentReplicas = count(current)
        status.updatedReplicas = count(update)
        status.currentRevision = current.name
        status.updateRevision = update.name
        status.collisionCount = set.status.collisionCount ?? 0
        let isUpdated = [status.updatedReplicas, status.readyReplicas, status.replicas]
            .allSatisfy { $0 == set.wanted }
        if set.spec.updateStrategy.type == "RollingUpdate", isUpdated {
            (status.currentReplicas, status.currentRevision) = (status.updatedReplicas, update.name)
        }
        return status
    }
}

// MARK: Events

extension AppsV1.StatefulSet {
    /// Maximum number of pods that one round creates with their claims.
    var creationBurst: Int {
        min(ObservedStatefulSet.burstMax, max(1, CreationAllowance.countMax / (spec.volumeClaimTemplates.count + 1)))
    }

    fileprivate func podAnnouncement(_ verb: String, _ pod: String) -> Announcement {
        Announcement(
            regarding: CoreV1.ObjectReference(to: tree),
            success: Announcement.Wording(
                reason: "Successful\(verb)", text: "\(verb) Pod ",
                end: " in StatefulSet \(metadata.name) successful"),
            failure: Announcement.Wording(
                reason: "Failed\(verb)",
                text: "\(verb) Pod \(pod) in StatefulSet \(metadata.name) failed error: "))
    }

    fileprivate func claimAnnouncement(_ claim: CoreV1.PersistentVolumeClaim, _ pod: String) -> Announcement {
        let place = "Pod \(pod) in StatefulSet \(metadata.name)"
        return Announcement(
            regarding: CoreV1.ObjectReference(to: tree),
            success: Announcement.Wording(
                reason: "SuccessfulCreate", text: "Create Claim ", end: " \(place) success"),
            failure: Announcement.Wording(
                reason: "FailedCreate",
                text: "Create Claim \(claim.metadata.name) for \(place) failed error: "))
    }

    fileprivate func failure(_ verb: String, _ pod: String, _ why: String) -> EventNote {
        let failure = podAnnouncement(verb, pod).failure
        return EventNote(
            .warning, about: CoreV1.ObjectReference(to: tree), failure.reason, failure.text + why)
    }
}
