import Kubernetes
public import Monitoring
import Wire

/// The metrics of single controllers, with kube-controller-manager's names.
public final class ControllerMetrics: Sendable {
    struct JobSync: Hashable {
        enum Action: String { case tracking, podsCreated = "pods_created", podsDeleted = "pods_deleted" }

        let isIndexed: Bool
        let action: Action
        var hasFailed: Bool = true
    }

    private struct JobResult: Hashable {
        let isIndexed: Bool
        let hasSucceeded: Bool
        /// Nil for a pod.
        var reason: String?
    }

    let volumeConflicts: VolumeConflictMetrics = VolumeConflictMetrics()
    let jobSyncs: HistogramTable<JobSync> = HistogramTable(
        Buckets(seconds: "0.004 0.008 0.016 0.032 0.064 0.128 0.256 0.512 1.024 2.048 4.096 8.192 16.384 32.768 65.536")
    )
    let cronJobDelays: HistogramRecorder = HistogramRecorder(Buckets(seconds: "1 2 4 8 16 32 64 128 256 512"))
    /// By `REGION/ZONE`. Kubernetes separates them with a zero byte, which makes tools take the page for binary.
    let nodeEvictions: CounterTable<String> = CounterTable()
    private let finishedJobs: CounterTable<JobResult> = CounterTable()
    private let finishedPods: CounterTable<JobResult> = CounterTable()

    public init() {}

    /// Counts what a stored status adds to that of an unfinished Job.
    func record(_ new: BatchV1.Job, after old: BatchV1.Job) {
        let added = [
            (true, new.status.succeeded - old.status.succeeded), (false, new.status.failed - old.status.failed),
        ]
        for (hasSucceeded, count) in added {
            var result = JobResult(isIndexed: new.isIndexed, hasSucceeded: hasSucceeded)
            finishedPods.increment(result, by: max(0, count))
            result.reason = new.status.conditions.findTrue(hasSucceeded ? "Complete" : "Failed")?.reason
            if result.reason != nil { finishedJobs.increment(result) }
        }
    }

    public var families: [MetricFamily] {
        volumeConflicts.families + [
            MetricFamily(
                "job_controller_job_syncs_total", .counter, "Reconciles of Jobs.", jobSyncs.counts(Self.labels)),
            MetricFamily(
                "job_controller_job_sync_duration_seconds", .histogram, "Time of reconciles of Jobs.",
                jobSyncs.durations(Self.labels)),
            MetricFamily(
                "job_controller_jobs_finished_total", .counter, "Jobs that have finished.",
                finishedJobs.samples(Self.labels)),
            MetricFamily(
                "job_controller_job_pods_finished_total", .counter, "Finished pods that their Jobs have counted.",
                finishedPods.samples(Self.labels)),
            MetricFamily(
                "cronjob_controller_job_creation_skew_duration_seconds", .histogram,
                "Time from a CronJob's scheduled time to the creation of its Job.",
                [.init([], .histogram(cronJobDelays.current))]),
            MetricFamily(
                "node_collector_evictions_total", .counter, "Nodes that were tainted to evict their pods.",
                nodeEvictions.samples { [(name: "zone", value: $0 == "/" ? "" : $0)] }),
        ]
    }

    private static func labels(_ sync: JobSync) -> [(name: String, value: String)] {
        [("action", sync.action.rawValue), mode(sync.isIndexed), ("result", sync.hasFailed ? "error" : "success")]
    }

    private static func labels(_ result: JobResult) -> [(name: String, value: String)] {
        var labels = [mode(result.isIndexed), (name: "result", value: result.hasSucceeded ? "succeeded" : "failed")]
        if let reason = result.reason { labels.insert(("reason", reason), at: 1) }
        return labels
    }

    private static func mode(_ isIndexed: Bool) -> (name: String, value: String) {
        ("completion_mode", isIndexed ? "Indexed" : "NonIndexed")
    }
}

extension ControllerMetrics.JobSync.Action {
    init(_ writes: [Write]) {
        self = .tracking
        for write in writes where self == .tracking {
            switch write {
            case .create, .deferred: self = .podsCreated
            case .delete: self = .podsDeleted
            case .together(let inner), .ordered(let inner): self = Self(inner)
            default: break
            }
        }
    }
}
