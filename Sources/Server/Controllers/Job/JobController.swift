import APIClient
import APIErrors
import Kubernetes
import Monitoring
import Synchronization
import Wire

/// Runs pods for Jobs until enough of them have succeeded.
public struct JobController: Controller {
    public static let name = "job-controller"
    /// A worker spends most of its time waiting for writes.
    private static let workersMin = 256
    /// With this number of Jobs waiting or at work, the first status of a Job is written later, often with the last.
    private static let busyCount = 32
    /// Maximum number of reports in one reconciliation: two end a Job, and a third has nothing to write.
    private static let reportsMax = 3

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<BatchV1.Job, CoreV1.Pod>
    private let namespaces: Informer
    private let untracking: JobPodUntracking
    private let backoffs = BackoffTable()
    /// Nil unless Jobs have Workloads.
    private let workloads: JobWorkloads?

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, workersMin: Self.workersMin, quotaPace: .job)
        writer = Writer(context)
        pods = ControlledObjects(context.informers)
        pods.objects.addIndex(.unsettledPodsOfJob)
        pods.objects.addIndex(.failedPodsOfJob)
        namespaces = context.informers.informer(CoreV1.Namespace.messageType)
        loop.reconciles(pods.owners) { change in
            // The reconcile for the change that ends a Job has cleaned up.
            [change.old ?? change.object, change.object].contains { !BatchV1.Job(unchecked: $0).isFinished }
        }
        loop.ignoresUpdates(of: CoreV1.Pod.self) { [jobs = pods.owners] old, new in
            guard let key = new.tree.controller(of: BatchV1.Job.messageType) else { return false }
            return jobs.view(BatchV1.Job.self, key)?.decidesAlike(for: old, new) ?? false
        }
        loop.measuresProgress { [jobs = pods.owners] key in
            jobs.view(BatchV1.Job.self, key).map { job in
                let uncounted = job.status.uncountedTerminatedPods ?? BatchV1.UncountedTerminatedPods()
                return job.status.succeeded + job.status.failed + uncounted.succeeded.count + uncounted.failed.count
            } ?? 0
        }
        untracking = JobPodUntracking(context, pods)
        let features = context.settings.optionalAPIs.features
        workloads = features.has(.workloadWithJob) && features.has(.genericWorkload) ? JobWorkloads(context) : nil
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await untracking.run() }
            await loop.run { key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        let start: Duration = context.time.uptime
        guard var observed = try observe(key) else {
            backoffs[key] = nil
            return nil
        }
        switch workloads?.step(for: observed) {
        case .create(let writes)?:
            try await writer.perform(writes)
            return try await reconcile(key)
        case .use(let group)?: observed.podGroup = group
        case .separate?, nil: break
        }
        var decision = observed.plan()
        var sync = ControllerMetrics.JobSync(isIndexed: observed.job.isIndexed, action: .init(decision.writes))
        defer { context.settings.metrics.jobSyncs.observe(context.time.uptime - start, sync) }
        var failure: APIError?
        do throws(APIError) {
            try await writer.perform(decision)
        } catch {
            failure = error
        }
        let ending = observed.decideEnding()
        var current = decision.writes.isEmpty ? observed : try observe(key, ending)
        for _ in 0..<Self.reportsMax {
            guard let report = current?.report() else { break }
            if let pause = report.requeueAfter {
                decision.requeue(after: pause)
                Reads.current?.expire(after: pause)
            }
            let uid: String = observed.job.metadata.uid
            if report.status.isEmpty, report.removals.isEmpty {
                if current?.backoff == nil { backoffs[key] = (uid, report.backoff) }
                break
            }
            // The status may be stored without a response. The pods then tell which failures it has counted.
            if current?.backoff?.failures == 0 { backoffs[key] = nil }
            if case .updatePart(let new, _)? = report.status.first, let old = current?.job {
                try await untracking.perform(report.status, resultingIn: BatchV1.Job(unchecked: new))
                context.settings.metrics.record(BatchV1.Job(unchecked: new), after: old)
            }
            backoffs[key] = (uid, report.backoff)
            try await writer.perform([.together(report.removals)])
            current = try observe(key, ending)
        }
        if let failure { throw failure }
        sync.hasFailed = false
        return decision.requeueAfter
    }

    /// Settled pods tell only the backoff, and whether a rule fails the Job.
    private func relevantPods(of job: BatchV1.Job) -> [CoreV1.Pod] {
        let mayFail: Bool = job.spec.podFailurePolicy?.rules.contains { $0.action == "FailJob" } == true
        let indexes: [ObjectIndex] = [.unsettledPodsOfJob] + (mayFail ? [.failedPodsOfJob] : [])
        var seen: Set<String> = []
        return indexes.flatMap { pods.objects.views(CoreV1.Pod.self, $0, job.metadata.uid) }
            .filter { !mayFail || seen.insert($0.metadata.uid).inserted }
    }

    /// Returns nil if the Job needs no work.
    private func observe(
        _ key: ObjectKey, _ ending: JobEnding? = nil
    ) throws(APIError) -> ObservedJob? {
        guard let job = pods.owners.view(BatchV1.Job.self, key), !job.isFinished,
            !job.isManagedElsewhere
        else { return nil }
        let backoff: PodBackoff? = backoffs[key].flatMap { $0.uid == job.metadata.uid ? $0.backoff : nil }
        return ObservedJob(
            job: job, selector: try LabelSelector(checked: job.spec.selector),
            pods: backoff == nil ? pods.controlled(by: job) : relevantPods(of: job), orphans: pods.orphans(for: job),
            backoff: backoff, ending: ending,
            isBusy: loop.keyCount >= Self.busyCount,
            isInTerminatingNamespace: job.spec.backoffLimitPerIndex != nil
                && namespaces.object(ObjectKey(name: key.namespace))?.objectMeta.isBeingDeleted == true,
            now: context.time.now)
    }
}

/// The Workloads and PodGroups of all Jobs.
private struct JobWorkloads: Sendable {
    private let workloads: Informer
    private let groups: Informer

    private static let byJob = ObjectIndex("workload-job") { object in
        guard let reference = SchedulingV1alpha2.Workload(object)?.spec.controllerRef, reference.apiGroup == "batch",
            reference.kind == "Job"
        else { return [] }
        return ["\(object.objectMeta.namespace)/\(reference.name)"]
    }

    private static let byWorkload = ObjectIndex("pod-group-workload") { object in
        let reference = SchedulingV1alpha2.PodGroup(object)?.spec.podGroupTemplateRef?.workload
        return reference.map { ["\(object.objectMeta.namespace)/\($0.workloadName)"] } ?? []
    }

    init(_ context: ControllerContext) {
        workloads = context.informers.informer(SchedulingV1alpha2.Workload.messageType, Self.byJob)
        groups = context.informers.informer(SchedulingV1alpha2.PodGroup.messageType, Self.byWorkload)
    }

    func step(for observed: ObservedJob) -> JobWorkload.Step {
        let (job, status) = (observed.job, observed.job.status)
        let namespace = job.metadata.namespace
        let found = workloads.objects(Self.byJob, "\(namespace)/\(job.metadata.name)").compactMap {
            SchedulingV1alpha2.Workload($0)
        }
        return JobWorkload(
            job: job,
            hasBegun: !observed.pods.isEmpty || status.startTime != nil || status.succeeded + status.failed > 0
                || status.conditions.contains { $0.type == "Suspended" },
            workloads: found,
            groups: found.flatMap { groups.objects(Self.byWorkload, "\(namespace)/\($0.metadata.name)") }.compactMap {
                SchedulingV1alpha2.PodGroup($0)
            }
        ).step
    }
}

/// The backoffs of unfinished Jobs, after the pods that their statuses have counted.
private final class BackoffTable: Sendable {
    typealias Entry = (uid: String, backoff: PodBackoff)
    private let entries = Mutex<[ObjectKey: Entry]>([:])

    subscript(key: ObjectKey) -> Entry? {
        get { entries.withLock { $0[key] } }
        set { entries.withLock { $0[key] = newValue } }
    }
}
