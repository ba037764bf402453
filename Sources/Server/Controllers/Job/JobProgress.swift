import APIClient
import Kubernetes
import Wire

/// The progress of a Job: what its status has counted, and what its pods add.
struct JobProgress: Sendable {
    let job: BatchV1.Job
    /// The Job's pods, sorted by completion index, then by name.
    let pods: [CoreV1.Pod]
    let active: [CoreV1.Pod]
    let terminating: Int
    /// Number of pods that succeeded, and of those that failed.
    private(set) var succeeded: Int
    let failed: Int
    /// Succeeded indexes of an indexed Job, from its status and its pods.
    private(set) var countedIndexes = CompletionIndexes()
    private(set) var succeededIndexes = CompletionIndexes()
    /// Nil unless failures are counted for each index.
    private(set) var failedIndexes: CompletionIndexes?
    /// Failed pods that are kept until the next pod of their index has recorded the failure.
    private(set) var predecessors: [Int: CoreV1.Pod] = [:]
    let backoff: PodBackoff

    /// - Parameters:
    ///   - backoff: The backoff after the pods that the status has counted; nil if it is unknown, for example after a
    ///     change of the leader.
    ///   - ending: The decision to end the Job, if its pods are being deleted for that. Such deletions are not failures
    ///     of an index, and no failures at all if the Job succeeds.
    init(_ job: BatchV1.Job, pods: [CoreV1.Pod], backoff: PodBackoff?, ending: JobEnding?) {
        self.job = job
        let keyed = pods.map { (index: $0.completionIndex ?? -1, name: $0.metadata.name, pod: $0) }
        self.pods = keyed.sorted { ($0.index, $0.name) < ($1.index, $1.name) }.map(\.pod)
        active = self.pods.filter(\.isActive)
        terminating = pods.count(where: \.isTerminating)
        let status = job.status
        let uncounted = status.uncountedTerminatedPods ?? BatchV1.UncountedTerminatedPods()
        let known = Set(uncounted.succeeded + uncounted.failed)
        let new = self.pods.filter {
            $0.isTracked && !known.contains($0.metadata.uid) && job.hasValidIndex($0)
        }
        let newSucceeded = new.filter { $0.status.phase == "Succeeded" }
        let isSucceeding = ending?.outcome.isSuccess == true
        let newFailed = new.filter { job.isFailed($0) && !(isSucceeding && $0.isBeingDeleted) }
        succeeded = status.succeeded + newSucceeded.count + uncounted.succeeded.count
        failed = status.failed + newFailed.count { job.judge($0).isCounted } + uncounted.failed.count
        let counted = self.pods.filter { !$0.isTracked || known.contains($0.metadata.uid) }
        let before =
            backoff
            ?? PodBackoff().after(
                succeeded: counted.filter { $0.status.phase == "Succeeded" },
                failed: counted.filter(job.isFailed))
        self.backoff = before.after(succeeded: newSucceeded, failed: newFailed)
        if job.isIndexed { findIndexes(ending) }
    }

    private mutating func findIndexes(_ ending: JobEnding?) {
        let completions = job.spec.completions ?? 0
        let tracked = pods.filter { $0.isTracked && job.hasValidIndex($0) }
        countedIndexes = CompletionIndexes(job.status.completedIndexes, below: completions)
        let new = tracked.filter { $0.status.phase == "Succeeded" }.compactMap(\.completionIndex)
        succeededIndexes = countedIndexes.union(CompletionIndexes(new))
        succeeded = succeededIndexes.count
        guard let limit = job.spec.backoffLimitPerIndex else { return }
        let failedPods = tracked.filter(job.isFailed)
        let given = failedPods.filter { pod in
            if ending != nil, pod.status.phase != "Failed" { return false }
            let verdict = job.judge(pod)
            return verdict.failsIndex || verdict.isCounted && pod.indexFailures >= limit
        }
        let failedIndexes = CompletionIndexes(job.status.failedIndexes ?? "", below: completions)
            .union(CompletionIndexes(given.compactMap(\.completionIndex)))
            .union(ending?.failedIndexes ?? CompletionIndexes())
        self.failedIndexes = failedIndexes
        let settled = succeededIndexes.union(failedIndexes).union(active.indexes)
        for pod in failedPods {
            guard let index = pod.completionIndex, !settled.contains(index) else { continue }
            if let other = predecessors[index], other.isLaterFailure(than: pod) { continue }
            predecessors[index] = pod
        }
    }
}

// MARK: The end

/// Why a Job ends.
enum JobOutcome: Hashable, Sendable {
    case success(reason: String, message: String)
    case failure(reason: String, message: String)

    var isSuccess: Bool { if case .success = self { true } else { false } }
}

/// The decision to end a Job, made before its pods are deleted.
struct JobEnding: Sendable {
    var outcome: JobOutcome
    /// The indexes that had failed by then; nil unless failures are counted for each index.
    var failedIndexes: CompletionIndexes?
}

extension JobProgress {
    /// The outcome that ends the Job even if pods still run; nil if the Job continues.
    func outcome(now: Timestamp) -> JobOutcome? {
        if let met = job.status.conditions.findTrue("SuccessCriteriaMet") {
            return .success(reason: met.reason, message: met.message)
        }
        if let target = job.status.conditions.findTrue("FailureTarget") {
            return .failure(reason: target.reason, message: target.message)
        }
        for pod in pods where job.spec.podFailurePolicy != nil && job.isFailed(pod) {
            if let message = job.judge(pod).jobFailure {
                return .failure(reason: "PodFailurePolicy", message: message)
            }
        }
        return limitExceeded(now: now) ?? indexesOutcome()
    }

    private func limitExceeded(now: Timestamp) -> JobOutcome? {
        if failed > job.backoffLimit || hasTooManyRestarts {
            return .failure(
                reason: "BackoffLimitExceeded",
                message: "Job has reached the specified backoff limit")
        }
        if let left = job.timeUntilDeadline(now: now), left <= .zero {
            return .failure(
                reason: "DeadlineExceeded",
                message: "Job was active longer than specified deadline")
        }
        return nil
    }

    /// Container restarts also count as failures.
    private var hasTooManyRestarts: Bool {
        guard job.spec.template.spec.restartPolicy == "OnFailure" else { return false }
        let running = pods.filter { ["Running", "Pending"].contains($0.status.phase) }
        return running.reduce(0) { $0 + $1.restartCount } >= max(1, job.backoffLimit)
    }

    private func indexesOutcome() -> JobOutcome? {
        guard job.isIndexed, let completions = job.spec.completions else { return nil }
        if let failed = failedIndexes, !failed.isEmpty {
            if let limit = job.spec.maxFailedIndexes, failed.count > limit {
                return .failure(
                    reason: "MaxFailedIndexesExceeded",
                    message: "Job has exceeded the specified maximal number of failed indexes")
            }
            if failed.count + succeededIndexes.count >= completions {
                return .failure(reason: "FailedIndexes", message: "Job has failed indexes")
            }
        }
        let rule = job.spec.successPolicy?.firstRule(
            metBy: succeededIndexes, completions: completions)
        return rule.map {
            .success(reason: "SuccessPolicy", message: "Matched rules at index \($0)")
        }
    }

    /// Whether all completions are reached and no pod runs.
    var isComplete: Bool {
        guard active.isEmpty else { return false }
        return job.spec.completions.map { succeeded >= $0 } ?? (succeeded > 0)
    }
}

// MARK: Facts about a Job

extension BatchV1.Job {
    var isIndexed: Bool { spec.completionMode == "Indexed" }
    var isSuspended: Bool { spec.suspend == true }
    var backoffLimit: Int { spec.backoffLimit ?? 6 }

    var isFinished: Bool {
        status.conditions.findTrue("Complete") != nil || status.conditions.findTrue("Failed") != nil
    }

    /// Whether another controller manages the Job.
    var isManagedElsewhere: Bool {
        spec.managedBy.map { $0 != "kubernetes.io/job-controller" } ?? false
    }

    /// Returns whether the index of a pod is within the Job's completions; true for all pods if the Job has no indexes.
    func hasValidIndex(_ pod: CoreV1.Pod) -> Bool {
        guard isIndexed else { return true }
        return pod.completionIndex.map { $0 < spec.completions ?? 0 } ?? false
    }

    /// How long the Job may still be active; nil if it has no deadline, or is not active.
    func timeUntilDeadline(now: Timestamp) -> Duration? {
        guard let seconds = spec.activeDeadlineSeconds, let start = status.startTime, !isSuspended
        else { return nil }
        return .seconds(seconds) - (now - start)
    }
}

extension [CoreV1.Pod] {
    var indexes: CompletionIndexes { CompletionIndexes(compactMap(\.completionIndex)) }
}

extension CoreV1.Pod {
    /// Returns whether this pod failed after another failed pod of the same index.
    fileprivate func isLaterFailure(than other: CoreV1.Pod) -> Bool {
        let mine = indexFailures + ignoredIndexFailures
        let others = other.indexFailures + other.ignoredIndexFailures
        return (mine, finishTime) > (others, other.finishTime)
    }
}
