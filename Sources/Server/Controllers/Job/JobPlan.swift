import APIClient
import Kubernetes
import Wire

/// A Job and its pods as they were observed.
struct ObservedJob: Sendable {
    var job: BatchV1.Job
    var selector: LabelSelector
    /// Pods that name the Job as their controller. Settled ones may be missing if ``backoff`` is known.
    var pods: [CoreV1.Pod] = []
    /// Pods of the namespace that have no controller.
    var orphans: [CoreV1.Pod] = []
    /// Nil if it is unknown.
    var backoff: PodBackoff?
    /// The decision to end the Job, if it was made before its pods were deleted.
    var ending: JobEnding?
    /// Whether there are so many Jobs that the controller saves writes.
    var isBusy = false
    /// The name of the PodGroup of its pods; nil if they are scheduled one by one.
    var podGroup: String?
    /// Whether its namespace is being deleted, so that no pod can be replaced.
    var isInTerminatingNamespace = false
    var now: Timestamp

    /// Maximum number of pods created or deleted in one round.
    static let burstMax = 500

    private var claim: Claim<CoreV1.Pod> {
        Claim(
            of: job.tree, selector: selector, controlled: pods, orphans: orphans,
            finalizer: JobPodKey.finalizer)
    }

    var progress: JobProgress { progress(claim.owned) }

    private func progress(_ pods: [CoreV1.Pod]) -> JobProgress {
        JobProgress(job, pods: pods, backoff: backoff, ending: ending)
    }

    /// Decides whether the Job ends, even if pods still run. Returns nil if it continues.
    func decideEnding() -> JobEnding? {
        let progress = self.progress
        return progress.outcome(now: now).map { JobEnding(outcome: $0, failedIndexes: progress.failedIndexes) }
    }

    /// Adopts and releases pods, then creates missing pods or deletes surplus ones.
    func plan() -> Decision {
        let claim = self.claim
        let progress = self.progress(claim.owned)
        var decision = Decision(writes: claim.writes)
        if progress.outcome(now: now) != nil {
            // The pods keep their finalizers, so that the status counts them.
            decision.writes = [.together(progress.active.map(deletion))].after(claim.writes)
            return decision
        }
        if let left = job.timeUntilDeadline(now: now) { decision.requeue(after: left) }
        guard !job.metadata.isBeingDeleted else { return decision }
        let wanted = job.isSuspended ? 0 : progress.wantedActive
        let excess = progress.excessPods(max(0, progress.active.count - wanted))
        if !excess.isEmpty {
            // The finalizers are removed, because these pods did not fail.
            let pods = job.isSuspended ? excess[...] : excess.prefix(PodRanking.burst(surplus: excess.count))
            let removals = pods.map { Write.ordered(($0.isTracked ? [$0.untracking] : []) + [deletion($0)]) }
            decision.writes = [.together(removals)].after(claim.writes)
        } else {
            create(wanted - progress.active.count, progress, &decision)
        }
        return decision
    }

    private func deletion(_ pod: CoreV1.Pod) -> Write {
        .delete(pod.tree, DeleteOptions(), .podDeletion(by: job.tree))
    }

    /// Creates `count` pods, minus those that must wait for another pod to end, once the backoff is over.
    private func create(_ count: Int, _ progress: JobProgress, _ decision: inout Decision) {
        let count = min(
            count - (job.replacesOnlyFailedPods ? progress.terminating : 0), Self.burstMax)
        guard count > 0 else { return }
        if job.spec.backoffLimitPerIndex == nil {
            let pause = progress.backoff.remaining(now: now)
            guard pause <= .zero else { return decision.requeue(after: pause) }
        }
        guard job.isIndexed else {
            decision.writes.append(.together(Array(repeating: creation(nil, nil), count: count)))
            return
        }
        var creations: [Write] = []
        for index in progress.pendingIndexes(count) {
            let predecessor = progress.predecessors[index]
            let pause = predecessor.map { $0.indexBackoff.remaining(now: now) } ?? .zero
            if pause <= .zero {
                creations.append(.deferred { creation(index, predecessor) })
            } else {
                decision.requeue(after: pause)
            }
        }
        decision.writes.append(.together(creations))
    }

    private func creation(_ index: Int?, _ predecessor: CoreV1.Pod?) -> Write {
        var pod = job.pod(index: index, replacing: predecessor)
        if let podGroup { pod.spec.schedulingGroup = CoreV1.PodSchedulingGroup { $0.podGroupName = podGroup } }
        return .create(pod.tree, .podCreation(by: job.tree))
    }
}

extension JobProgress {
    /// Number of pods that should be active, unless the Job is suspended.
    fileprivate var wantedActive: Int {
        let parallelism = job.spec.parallelism ?? 1
        guard let completions = job.spec.completions else {
            // After the first success, no pods are created, and the active ones may finish.
            return succeeded > 0 ? active.count : parallelism
        }
        return max(0, min(completions - succeeded, parallelism))
    }

    /// The pods to delete: at least `count`, and all that have no index or a duplicate one.
    fileprivate func excessPods(_ count: Int) -> [CoreV1.Pod] {
        guard job.isIndexed else { return PodRanking(active: active).first(count) }
        var excess = active.filter { !job.hasValidIndex($0) }
        var rest: [CoreV1.Pod] = []
        let byIndex = Dictionary(grouping: active.filter(job.hasValidIndex), by: \.completionIndex)
        for pods in byIndex.values {
            let ranked = PodRanking(active: pods).first(pods.count)
            excess += ranked.dropLast()
            rest += ranked.suffix(1)
        }
        return excess + PodRanking(active: rest).first(max(0, count - excess.count))
    }

    /// The first `count` indexes that have not ended and have no active pod.
    fileprivate func pendingIndexes(_ count: Int) -> [Int] {
        var taken = succeededIndexes.union(active.indexes)
        if let failedIndexes { taken = taken.union(failedIndexes) }
        if job.replacesOnlyFailedPods {
            taken = taken.union(pods.filter(\.isTerminating).indexes)
        }
        return taken.missing(count, below: job.spec.completions ?? 0)
    }
}

extension CoreV1.Pod {
    /// The backoff of the index of a failed pod.
    fileprivate var indexBackoff: PodBackoff {
        PodBackoff(failures: indexFailures + ignoredIndexFailures + 1, lastFailure: finishTime)
    }
}
