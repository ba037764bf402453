import APIClient
import Kubernetes
import Wire

/// A disruption budget and its pods as they were observed.
struct ObservedBudget: Sendable {
    var budget: PolicyV1.PodDisruptionBudget
    /// Pods that the budget selects.
    var pods: [PodDigest]
    /// Total number of replicas that the controllers of the pods request. Only set if
    /// ``PolicyV1/PodDisruptionBudget/countsReplicas``.
    var replicas = 0
    var now: Timestamp

    /// How long after an eviction a pod is expected to be marked for deletion.
    static let deletionTimeout = Duration.seconds(120)

    /// Returns the status that matches the pods, with the number of permitted evictions.
    func reconcile() -> Decision {
        let (expected, desired) = counts()
        let disrupted = expectedDeletions()
        let healthy = pods.count { pod in
            pod.isReady && !pod.isBeingDeleted && (disrupted.isEmpty || disrupted[pod.name] == nil)
        }
        var updated = budget
        updated.status.expectedPods = expected
        updated.status.desiredHealthy = desired
        updated.status.currentHealthy = healthy
        // Without pods, no eviction is permitted. Future pods are counted when they are observed.
        updated.status.disruptionsAllowed = expected > 0 ? max(0, healthy - desired) : 0
        updated.status.disruptedPods = disrupted
        updated.status.observedGeneration = budget.metadata.generation
        let isAllowed = updated.status.disruptionsAllowed > 0
        updated.status.setCondition(
            isAllowed, isAllowed ? "SufficientPods" : "InsufficientPods", "", now)
        var decision = Decision()
        if updated.status != budget.status {
            decision.writes =
                [.updatePart(updated.tree, "status")]
                + events(disrupted).map(Write.announce)
        }
        if let first = disrupted.values.min() {
            decision.requeue(after: max(.zero, first + Self.deletionTimeout - now))
        }
        return decision
    }

    /// The status after a failure to count the pods: no eviction is permitted.
    func failed(_ message: String) -> Decision {
        var updated = budget
        updated.status.disruptionsAllowed = 0
        updated.status.observedGeneration = budget.metadata.generation
        updated.status.setCondition(false, "SyncFailed", message, now)
        guard updated.status != budget.status else { return Decision() }
        let event = event(
            .warning, "CalculateExpectedPodCountFailed",
            "Failed to calculate the number of expected pods: \(message)")
        return Decision(writes: [.updatePart(updated.tree, "status"), .announce(event)])
    }

    /// The expected number of pods, and how many of them must be healthy.
    private func counts() -> (expected: Int, desired: Int) {
        if let maxUnavailable = budget.spec.maxUnavailable {
            return (replicas, max(0, replicas - maxUnavailable.share(of: replicas)))
        }
        switch budget.spec.minAvailable {
        case nil: return (0, 0)
        case .int(let count)?: return (pods.count, count)
        case let percentage?: return (replicas, percentage.share(of: replicas))
        }
    }

    /// Evicted pods that are not yet marked for deletion, with the time of the eviction.
    private func expectedDeletions() -> [String: Timestamp] {
        guard !budget.status.disruptedPods.isEmpty else { return [:] }
        let waiting = Set(pods.filter { !$0.isBeingDeleted }.map(\.name))
        return budget.status.disruptedPods.filter { name, time in
            waiting.contains(name) && time + Self.deletionTimeout >= now
        }
    }

    // MARK: Events

    private func events(_ disrupted: [String: Timestamp]) -> [EventNote] {
        if pods.isEmpty { return [event(.normal, "NoPods", "No matching pods found")] }
        let listed = budget.status.disruptedPods
        let kept = pods.filter { pod in
            !listed.isEmpty && !pod.isBeingDeleted && disrupted[pod.name] == nil && listed[pod.name] != nil
        }
        let notes = kept.map { pod in
            EventNote(
                .warning, about: CoreV1.ObjectReference(to: pod.tree), "NotDeleted",
                "Pod was expected by PDB \(ObjectKey(of: budget.tree)) to be deleted but it wasn't")
        }
        let isUnmanaged = pods.contains { $0.controllerHash == nil }
        guard budget.countsReplicas, isUnmanaged else { return notes }
        return notes + [
            event(
                .warning, "UnmanagedPods",
                "Pods selected by this PodDisruptionBudget were found to be unmanaged. As a result, "
                    + "the status of the PDB cannot be calculated correctly, which may result in "
                    + "undefined behavior. To account for these pods please set "
                    + "\".spec.minAvailable\" field of the PDB to an integer value.")
        ]
    }

    private func event(
        _ severity: EventNote.Severity, _ reason: String, _ message: String
    ) -> EventNote {
        EventNote(severity, about: CoreV1.ObjectReference(to: budget.tree), reason, message)
    }
}

extension PolicyV1.PodDisruptionBudget {
    /// Whether the limit depends on the replicas that controllers request, not on the number of existing pods.
    var countsReplicas: Bool {
        if spec.maxUnavailable != nil { return true }
        if case .string? = spec.minAvailable { return true }
        return false
    }
}

extension PolicyV1.PodDisruptionBudgetStatus {
    /// Sets the condition DisruptionAllowed.
    fileprivate mutating func setCondition(
        _ isAllowed: Bool, _ reason: String, _ message: String, _ now: Timestamp
    ) {
        let status = isAllowed ? "True" : "False"
        let index = conditions.set("DisruptionAllowed", status, reason: reason, message, now: now)
        conditions[index].observedGeneration = observedGeneration
    }
}

extension IntOrString {
    /// The number, or the percentage of `total` rounded up. A percentage gives a result between 0 and `total`. The API
    /// has validated that the value is a number or a percentage.
    fileprivate func share(of total: Int) -> Int {
        do throws(IntOrStringError) {
            let share = try scaled(to: total, roundingUp: true)
            return if case .int = self { share } else { min(max(0, share), total) }
        } catch {
            return 0
        }
    }
}
