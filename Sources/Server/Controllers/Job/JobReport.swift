import APIClient
import Kubernetes
import Wire

/// The writes that follow the creation and deletion of a Job's pods.
struct JobReport: Sendable {
    /// The status update with its events, if the status differs.
    var status: [Write] = []
    /// Removals of the finalizers of pods that the status now lists.
    var removals: [Write] = []
    /// The backoff to store after the status is written.
    var backoff = PodBackoff()
    var requeueAfter: Duration?
}

extension ObservedJob {
    /// Maximum number of pod UIDs in the status.
    static let uncountedMax = 500
    /// How long the status may be out of date where it can be. The times of pods are whole seconds, so it can be a second
    /// less.
    static let statusLag = Duration.seconds(2)

    /// Updates the status from the pods, in steps that count each pod once even after a crash:
    ///
    /// 1. The status lists the UIDs of pods that have ended.
    /// 2. The finalizers of these pods are removed.
    /// 3. The status counts the UIDs whose pods have no finalizer, and removes them from the list.
    ///
    /// When the last pod has ended, one update counts all that are left and sets the final condition of the Job. Nobody
    /// counts pods after that, so ``JobPodUntracking`` removes their finalizers.
    func report() -> JobReport {
        let progress = self.progress
        var report = JobReport(backoff: progress.backoff)
        var notes: [EventNote] = []
        var updated = job
        var outcome = ending?.outcome ?? progress.outcome(now: now)
        if outcome != nil, !progress.active.isEmpty {
            outcome = nil
        } else if outcome == nil, progress.isComplete {
            outcome = .success(
                reason: "CompletionsReached", message: "Reached expected number of succeeded pods")
        } else if outcome == nil, !job.metadata.isBeingDeleted {
            notes += updated.status.setSuspended(job, now)
        }
        if updated.status.startTime == nil, !job.isSuspended {
            // The first pod can be older than the first status.
            let firstPod = progress.pods.compactMap(\.metadata.creationTimestamp).min() ?? now
            updated.status.startTime = min(now, max(firstPod, job.metadata.creationTimestamp ?? firstPod)).wholeSeconds
        }
        updated.status.active = progress.active.count
        updated.status.ready = progress.active.count(where: \.isReady)
        updated.status.terminating = progress.terminating
        if let outcome { updated.status.conditions.setInterim(outcome, now) }
        if let outcome, progress.terminating == 0 {
            progress.countAll(in: &updated.status)
            notes += updated.finish(outcome, now)
        } else {
            let ended = progress.endedPods(outcome, areReplaced: !isInTerminatingNamespace)
            report.removals = progress.count(ended, outcome, in: &updated.status)
        }
        if updated.status != job.status {
            if let pause = pause(before: updated.status, progress) {
                report.requeueAfter = pause
            } else {
                report.status = [.updatePart(updated.tree, "status")] + notes.map(Write.announce)
            }
        }
        return report
    }

    /// Returns how long a status update can wait; nil if it cannot. Only the number of ready pods can be out of date for a
    /// while, and the first status of a Job if there are many Jobs. Pods often end shortly after they become ready.
    private func pause(before status: BatchV1.JobStatus, _ progress: JobProgress) -> Duration? {
        var same = status
        same.ready = job.status.ready
        let isFirst =
            job.status == BatchV1.JobStatus() && status.conditions.isEmpty && job.spec.activeDeadlineSeconds == nil
        let times: [Timestamp?]
        if same == job.status {
            times = progress.active.map(\.readySince)
        } else if isBusy, isFirst, progress.active.count == progress.pods.count {
            times = progress.active.map(\.metadata.creationTimestamp)
        } else {
            return nil
        }
        guard let since = times.compactMap({ $0 }).max() else { return nil }
        let pause = Self.statusLag - (now - since)
        return pause > .zero && pause <= Self.statusLag ? pause : nil
    }
}

extension JobProgress {
    /// Pods whose finalizer can be removed, because they or the Job have ended.
    ///
    /// - Parameter areReplaced: Whether a failed pod can wait for the next pod of its index.
    fileprivate func endedPods(_ outcome: JobOutcome?, areReplaced: Bool) -> [CoreV1.Pod] {
        pods.filter { pod in
            guard pod.isTracked else { return false }
            if outcome != nil || job.metadata.isBeingDeleted || pod.status.phase == "Succeeded" {
                return true
            }
            guard job.isFailed(pod) else { return false }
            let waiting = pod.completionIndex.flatMap { predecessors[$0] }
            return !areReplaced || waiting?.metadata.uid != pod.metadata.uid
        }
    }

    /// Counts the pods without a finalizer whose UIDs `status` lists, and adds the UIDs of `ended` to it. Returns the
    /// writes that remove the finalizers of these pods.
    fileprivate func count(
        _ ended: [CoreV1.Pod], _ outcome: JobOutcome?, in status: inout BatchV1.JobStatus
    ) -> [Write] {
        let tracked = Set(pods.filter(\.isTracked).map(\.metadata.uid))
        var uncounted = status.uncountedTerminatedPods ?? BatchV1.UncountedTerminatedPods()
        let (succeeded, failed) = (uncounted.succeeded.count, uncounted.failed.count)
        uncounted.succeeded.removeAll { !tracked.contains($0) }
        uncounted.failed.removeAll { !tracked.contains($0) }
        status.succeeded += succeeded - uncounted.succeeded.count
        status.failed += failed - uncounted.failed.count
        var (succeededUIDs, failedUIDs) = (Set(uncounted.succeeded), Set(uncounted.failed))
        var removals: [Write] = []
        for pod in ended {
            let size = succeededUIDs.count + failedUIDs.count
            guard size < ObservedJob.uncountedMax, removals.count < ObservedJob.uncountedMax else {
                break
            }
            removals.append(pod.untracking)
            let uid = pod.metadata.uid
            if pod.status.phase == "Succeeded", !failedUIDs.contains(uid) {
                // For an indexed Job, the index shows whether the pod has been counted.
                if !job.isIndexed, succeededUIDs.insert(uid).inserted { uncounted.succeeded.append(uid) }
            } else if isFailure(pod, outcome), failedUIDs.insert(uid).inserted {
                uncounted.failed.append(uid)
            }
        }
        status.uncountedTerminatedPods = uncounted
        setIndexes(in: &status)
        return removals
    }

    /// Counts all pods that have ended, whether they have a finalizer or not.
    fileprivate func countAll(in status: inout BatchV1.JobStatus) {
        (status.succeeded, status.failed) = (succeeded, failed)
        status.uncountedTerminatedPods = BatchV1.UncountedTerminatedPods()
        setIndexes(in: &status)
    }

    private func setIndexes(in status: inout BatchV1.JobStatus) {
        guard job.isIndexed else { return }
        status.completedIndexes = succeededIndexes.text
        status.succeeded = succeededIndexes.count
        status.failedIndexes = failedIndexes?.text
    }

    /// Returns whether a pod counts as failed when its finalizer is removed. If the Job fails, this includes all pods
    /// that have not ended.
    private func isFailure(_ pod: CoreV1.Pod, _ outcome: JobOutcome?) -> Bool {
        guard job.hasValidIndex(pod) else { return false }
        if outcome?.isSuccess == true, pod.isBeingDeleted { return false }
        return (outcome?.isSuccess == false || job.isFailed(pod)) && job.judge(pod).isCounted
    }
}
