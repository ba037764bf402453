import APIClient
import APIErrors
import Kubernetes
import Wire

/// Removes the finalizer from pods whose Job no longer counts them, because it is deleted or has ended.
struct JobPodUntracking: Sendable {
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: ControlledObjects<BatchV1.Job, CoreV1.Pod>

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
        loop.ignoresReads(of: pods.owners).watches(pods.owners) { change in
            guard let job = BatchV1.Job(change.object), change.new == nil || job.isFinished else {
                return []
            }
            return pods.objects.views(CoreV1.Pod.self, .unsettledPodsOfJob, job.metadata.uid).filter(\.isTracked)
                .map { ObjectKey(of: $0.tree) }
        }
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
