import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Removes the finalizer from pods whose Job no longer counts them, because it is deleted or has ended.
struct JobPodUntracking: Sendable {
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<BatchV1.Job, CoreV1.Pod>
    private let ending: EndingJobs = EndingJobs()

    /// The number of pods whose finalizers are removed together with the last status of their Job.
    private static let companionsMax: Int = 16
    private static let tracking: ObjectFields = ObjectFields("metadata.finalizers", of: CoreV1.Pod.messageType)
        .union(.ownerReferences)

    init(_ context: ControllerContext, _ pods: ControlledObjects<BatchV1.Job, CoreV1.Pod>) {
        loop = ControllerLoop(context, queue: "job-orphan-pod", workersMin: 128)
        writer = Writer(context)
        self.pods = pods
        loop.reconciles(pods.objects, only: .trackedPods) { change in
            // The end of the Job is noticed below.
            if let old = change.old, Self.tracking.isSame(in: old, change.object) { return false }
            guard let pod = change.new.flatMap(CoreV1.Pod.init), pod.isTracked else { return false }
            return Self.job(of: pod, in: pods.owners)?.isFinished ?? true
        }
        // Each status of a Job would wake all its pods.
        loop.ignoresReads(of: pods.owners).watches(pods.owners) { [ending] change in
            guard let job = BatchV1.Job(change.object), change.new == nil || job.isFinished,
                !ending.uids.withLock({ $0.contains(job.metadata.uid) })
            else { return [] }
            return Self.trackedPods(of: job, in: pods.objects).map { ObjectKey(of: $0.tree) }
        }
    }

    /// Writes a status of a Job. If that ends the Job, the finalizers of its last pods go in the same transaction.
    func perform(_ status: [Write], resultingIn job: BatchV1.Job) async throws(APIError) {
        guard job.isFinished else { return try await writer.perform(status) }
        // The informers may show the end of the Job before the changes of its pods.
        ending.uids.withLock { _ = $0.insert(job.metadata.uid) }
        defer {
            ending.uids.withLock { _ = $0.remove(job.metadata.uid) }
            for pod in Self.trackedPods(of: job, in: pods.objects) { loop.add(ObjectKey(of: pod.tree)) }
        }
        let last: ArraySlice<CoreV1.Pod> = Self.trackedPods(of: job, in: pods.objects).prefix(Self.companionsMax)
        try await writer.perform(status, with: last.flatMap { Self.writes($0, job: job) })
    }

    private static func trackedPods(of job: BatchV1.Job, in pods: Informer) -> [CoreV1.Pod] {
        pods.views(CoreV1.Pod.self, .unsettledPodsOfJob, job.metadata.uid).filter(\.isTracked)
    }

    func run() async {
        await loop.run { key throws(APIError) in
            guard let pod = pods.objects.view(CoreV1.Pod.self, key) else { return nil }
            try await writer.perform(Self.writes(pod, job: Self.job(of: pod, in: pods.owners)))
            return nil
        }
    }

    /// The Job that controls a pod, if it exists.
    private static func job(of pod: CoreV1.Pod, in jobs: Informer) -> BatchV1.Job? {
        let owner = pod.metadata.controllerReference
        let job = pod.tree.controller(of: BatchV1.Job.messageType)
            .flatMap { jobs.view(BatchV1.Job.self, $0) }
        return job?.metadata.uid == owner?.uid ? job : nil
    }

    /// Returns no writes for pods that another kind of controller owns.
    static func writes(_ pod: CoreV1.Pod, job: BatchV1.Job?) -> [Write] {
        guard pod.isTracked else { return [] }
        if let job { return job.isFinished && !job.isManagedElsewhere ? [pod.untracking] : [] }
        let isOthers =
            pod.metadata.controllerReference != nil
            && pod.tree.controller(of: BatchV1.Job.messageType) == nil
        return isOthers ? [] : [pod.untracking]
    }
}

/// The Jobs whose last status is being written.
private final class EndingJobs: Sendable {
    let uids: Mutex<Set<String>> = Mutex([])
}
