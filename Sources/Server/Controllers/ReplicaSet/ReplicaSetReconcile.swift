import APIClient
import APIErrors
import Kubernetes
import Wire

/// A replica set, or a replication controller, and its pods as they were observed.
struct ObservedReplicaSet<Owner: ReplicaOwner>: Sendable {
    var owner: Owner
    var selector: LabelSelector
    /// Pods that name the owner as their controller.
    var pods: [PodDigest]
    /// Pods of the namespace that have no controller.
    var orphans: [PodDigest]
    /// Pods of the sets that have the same controller. Used to choose the pods to delete.
    var relatives: [CoreV1.Pod] = []
    /// Nodes that are free once their pods of this set are deleted.
    var nodesToFree: Set<String> = []
    /// UIDs of pods that may have been evicted, although they look active.
    var evictions: Set<String> = []
    var now: Timestamp

    /// Maximum number of pods created in one round.
    static var burstMax: Int { 500 }

    var wanted: Int { owner.replicas ?? 1 }

    /// Adopts and releases pods, then creates missing pods or deletes surplus ones.
    func plan() -> Decision {
        let claim = Claim(of: owner.tree, selector: selector, controlled: pods, orphans: orphans)
        var decision = Decision(writes: claim.writes)
        guard !owner.tree.objectMeta.isBeingDeleted else { return decision }
        let active = claim.owned.filter(\.isActive)
        let lacking = wanted - active.count
        if lacking > 0 {
            let pod = CoreV1.Pod(from: owner.template, for: owner.tree)
            let creation = Write.create(pod.tree, .podCreation(by: owner.tree))
            decision.writes.append(.together(Array(repeating: creation, count: min(lacking, Self.burstMax))))
        } else if lacking < 0 {
            let surplus = surplus(PodRanking.burst(surplus: -lacking), among: active)
            let deletions = surplus.map { Write.delete($0.tree, DeleteOptions(), .podDeletion(by: owner.tree)) }
            decision.writes = [.together(deletions)].after(claim.writes)
        }
        return decision
    }

    /// Returns the pods to delete.
    private func surplus(_ count: Int, among active: [PodDigest]) -> [CoreV1.Pod] {
        if wanted == 0 { return active.prefix(count).map(\.pod) }
        let ranking = PodRanking(active: active.map(\.pod), relatives: relatives, nodesToFree: nodesToFree, now: now)
        var chosen: [CoreV1.Pod] = ranking.first(count)
        if let evicted = active.first(where: { evictions.contains($0.uid) }),
            !chosen.contains(where: { $0.metadata.uid == evicted.uid }), let spared = chosen.lastIndex(where: \.isReady)
        {
            chosen[spared] = evicted.pod
        }
        return chosen
    }

    /// Returns the status that matches the pods; no write if it is current.
    ///
    /// - Parameter failure: The error that occurred while the plan was executed.
    func report(failure: APIError?) -> Decision {
        let claim = Claim(of: owner.tree, selector: selector, controlled: pods, orphans: [])
        var decision = Decision()
        if let pause = timeUntilMoreAvailable(claim.owned) { decision.requeue(after: pause) }
        var updated = owner
        updated.replicaStatus = status(claim.owned, failure)
        if updated != owner { decision.writes = [.updatePart(updated.tree, "status")] }
        return decision
    }

    private func status(
        _ pods: [PodDigest], _ failure: APIError?
    ) -> AppsV1.ReplicaSetStatus {
        let active = pods.filter(\.isActive)
        let (labels, minReadySeconds) = (owner.template.metadata.labels, owner.minReadySeconds)
        var status = owner.replicaStatus
        status.replicas = active.count
        var isLabeled = LabelTest { $0.contains(all: labels) }
        status.fullyLabeledReplicas = active.count { isLabeled($0) }
        status.readyReplicas = active.count(where: \.isReady)
        status.availableReplicas = active.count { $0.isAvailable(minReadySeconds: minReadySeconds, now: now) }
        status.terminatingReplicas = pods.count(where: \.isTerminating)
        status.observedGeneration = owner.tree.objectMeta.generation
        status.conditions.removeAll { $0.type == "ReplicaFailure" && failure == nil }
        if let failure, !status.conditions.contains(where: { $0.type == "ReplicaFailure" }) {
            status.conditions.append(condition(failure, isLacking: active.count < wanted))
        }
        return status
    }

    private func condition(
        _ failure: APIError, isLacking: Bool
    ) -> AppsV1.ReplicaSetCondition {
        AppsV1.ReplicaSetCondition {
            $0.type = "ReplicaFailure"
            $0.status = "True"
            $0.lastTransitionTime = now.wholeSeconds
            $0.reason = isLacking ? "FailedCreate" : "FailedDelete"
            $0.message = failure.message
        }
    }

    /// The time until the next ready pod counts as available.
    private func timeUntilMoreAvailable(_ pods: [PodDigest]) -> Duration? {
        guard owner.minReadySeconds > 0 else { return nil }
        return pods.filter(\.isActive)
            .compactMap { pod in
                pod.timeUntilAvailable(minReadySeconds: owner.minReadySeconds, now: now)
            }
            .filter { $0 > .zero }.min()
    }
}

extension [String: String] {
    func contains(all others: [String: String]) -> Bool {
        others.allSatisfy { self[$0.key] == $0.value }
    }
}
