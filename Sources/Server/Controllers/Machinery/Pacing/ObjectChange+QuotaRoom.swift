import APIClient
import Kubernetes
import Wire

/// The changes after which a Job's room in a quota is free, and the Job does not need it again.
extension ObjectChange {
    /// Whether a Job has finished, or is deleted after all its pods have ended.
    func leavesRoomOfJob(pods: Informer) -> Bool {
        guard let before = old.flatMap(BatchV1.Job.init), !before.isFinished else { return false }
        let after: BatchV1.Job? = new.flatMap(BatchV1.Job.init)
        if after?.isFinished == true { return true }
        guard !before.metadata.isBeingDeleted, after?.metadata.isBeingDeleted ?? true else { return false }
        let own: [CoreV1.Pod] = pods.objects(.controller, before.metadata.uid).compactMap(CoreV1.Pod.init)
        guard own.isEmpty else { return own.allSatisfy(\.hasEnded) }
        // A Job that has only waited leaves no room.
        let status: BatchV1.JobStatus = before.status
        return status.active > 0 || status.succeeded > 0 || status.failed > 0
    }

    /// Whether quotas no longer count a pod of a deleted Job, also an orphaned one.
    func leavesRoomOfPod(jobs: Informer, now: Timestamp) -> Bool {
        guard let pod = old.flatMap(CoreV1.Pod.init), !pod.hasEnded,
            new.flatMap(CoreV1.Pod.init)?.isReleasedFromQuotas(at: now) ?? true, let (name, uid) = pod.creatingJob
        else { return false }
        guard let job = jobs.object(ObjectKey(namespace: key.namespace, name: name))?.objectMeta else { return true }
        return job.uid != uid || job.isBeingDeleted
    }
}

extension CoreV1.Pod {
    fileprivate var creatingJob: (name: String, uid: String)? {
        if let owner = metadata.controllerReference { return owner.kind == "Job" ? (owner.name, owner.uid) : nil }
        guard let name = metadata.label("batch.kubernetes.io/job-name"),
            let uid = metadata.label("batch.kubernetes.io/controller-uid")
        else { return nil }
        return (name, uid)
    }
}
