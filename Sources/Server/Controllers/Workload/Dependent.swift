import APIClient
import Kubernetes
import Wire

/// An object that a controller would create from a template in its owner, for checks without a cluster.
package struct Dependent {
    package var object: Message
    /// The path of the template in the owner.
    package let template: String
    /// The service account in `kube-system` that creates the object.
    package let controller: String

    /// The hash of a template has at most this length, and most hashes reach it.
    private static let hash: String = PodTemplateHash.text(.max)

    /// The kinds that have dependents.
    package static let ownerTypes: Set<MessageType> = [
        AppsV1.Deployment.messageType, AppsV1.ReplicaSet.messageType, AppsV1.StatefulSet.messageType,
        AppsV1.DaemonSet.messageType, BatchV1.CronJob.messageType, BatchV1.Job.messageType,
        CoreV1.ReplicationController.messageType, CoreV1.Pod.messageType,
    ]

    private init(_ object: Message, from template: String = "spec.template", by controller: String) {
        self.object = object
        self.template = template
        self.controller = controller
    }

    /// Returns one object for each template of a stored object, however many replicas it has. Of numbered pods, that is
    /// the last one, which has the longest name.
    package static func all(of owner: Message) -> [Dependent] {
        if let pod = CoreV1.Pod(owner) { return claims(of: pod) }
        if let set = AppsV1.StatefulSet(owner) { return all(of: set) }
        return only(of: owner).map { [$0] } ?? []
    }

    private static func only(of owner: Message) -> Dependent? {
        if let deployment = AppsV1.Deployment(owner) {
            var set = AppsV1.ReplicaSet(newestOf: deployment)
            set.spec.replicas = deployment.spec.replicas
            set.metadata.annotations = deployment.metadata.annotations
            return Dependent(set.tree, from: "", by: "deployment-controller")
        }
        if let set = AppsV1.ReplicaSet(owner) {
            return Dependent(CoreV1.Pod(from: set.spec.template, for: owner).tree, by: "replicaset-controller")
        }
        if let template = CoreV1.ReplicationController(owner)?.spec.template {
            return Dependent(CoreV1.Pod(from: template, for: owner).tree, by: "replication-controller")
        }
        if let set = AppsV1.DaemonSet(owner) {
            return Dependent(set.pod(for: "node", hash: hash, set.podSpec).tree, by: "daemon-set-controller")
        }
        if let cronJob = BatchV1.CronJob(owner) {
            let job = cronJob.job(at: cronJob.lastHandledTime, in: .utc)
            return Dependent(job.tree, from: "spec.jobTemplate", by: "cronjob-controller")
        }
        guard let job = BatchV1.Job(owner), !job.isManagedElsewhere else { return nil }
        let index = job.isIndexed ? max(0, (job.spec.completions ?? 0) - 1) : nil
        return Dependent(job.pod(index: index, replacing: nil).tree, by: "job-controller")
    }

    private static func all(of set: AppsV1.StatefulSet) -> [Dependent] {
        let ordinal = set.ordinals.last ?? set.start
        let controller = "statefulset-controller"
        let claims = set.spec.volumeClaimTemplates.enumerated().map { index, template in
            Dependent(set.claim(template, ordinal).tree, from: "spec.volumeClaimTemplates[\(index)]", by: controller)
        }
        return claims + [Dependent(set.pod(ordinal, revision: "\(set.metadata.name)-\(hash)").tree, by: controller)]
    }

    private static func claims(of pod: CoreV1.Pod) -> [Dependent] {
        pod.spec.volumes.enumerated().compactMap { index, volume in
            guard let source = volume.volumeSource.ephemeral else { return nil }
            return Dependent(
                pod.claim("\(pod.metadata.name)-\(volume.name)", source).tree,
                from: "spec.volumes[\(index)].ephemeral.volumeClaimTemplate", by: "ephemeral-volume-controller")
        }
    }
}
