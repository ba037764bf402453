import APIClient
import Kubernetes
import Wire

/// The object that wants pods replaced: their controller, or that of their ReplicaSet. The custom resources and bare
/// pods of a namespace count as one workload, because many of them live only as long as one pod.
struct WorkloadKey: Hashable, Sendable {
    /// Whether it will create more pods. That is unknown if it may be recreated, resumed or scaled up again.
    enum Demand: Sendable { case lacking, met, unknown, over }

    /// Nil for custom resources and bare pods.
    let type: MessageType?
    let key: ObjectKey
}

extension WorkloadKey {
    init(_ type: MessageType?, _ key: ObjectKey, _ informers: InformerSet) {
        let set: Message? = type === AppsV1.ReplicaSet.messageType ? type.flatMap(informers.existing)?.object(key) : nil
        let owner: MetaV1.OwnerReference? = set?.objectMeta.controllerReference
        self.type = owner.map { Schema.kind($0.apiVersion, $0.kind) } ?? type
        self.key = ObjectKey(namespace: key.namespace, name: self.type == nil ? "" : owner?.name ?? key.name)
    }

    init(of pod: Message, _ informers: InformerSet) {
        let owner: MetaV1.OwnerReference? = pod.objectMeta.controllerReference
        let key: ObjectKey = ObjectKey(namespace: pod.objectMeta.namespace, name: owner?.name ?? "")
        self.init(owner.flatMap { Schema.kind($0.apiVersion, $0.kind) }, key, informers)
    }

    var isJob: Bool { type === BatchV1.Job.messageType }

    func object(_ informers: InformerSet) -> Message? { type.flatMap(informers.existing)?.object(key) }
    func job(_ informers: InformerSet) -> BatchV1.Job? { object(informers).flatMap(BatchV1.Job.init) }

    func demand(_ informers: InformerSet) -> Demand {
        guard let object = object(informers), !object.objectMeta.isBeingDeleted else { return .unknown }
        guard let job = BatchV1.Job(object) else { return Self.lacksPods(object) ? .lacking : .unknown }
        if job.isFinished || job.isSuspended { return job.isFinished ? .over : .unknown }
        let tasks: Int = job.spec.completions.map { $0 - job.status.succeeded } ?? (job.status.succeeded > 0 ? 0 : .max)
        return job.status.active < min(job.spec.parallelism ?? 1, tasks) ? .lacking : .met
    }

    /// Other kinds ask for a replacement as soon as a pod is deleted.
    private static func lacksPods(_ object: Message) -> Bool {
        if let set = AppsV1.Deployment(object) { return set.status.updatedReplicas < set.spec.replicas ?? 1 }
        return AppsV1.StatefulSet(object).map { $0.status.replicas < $0.spec.replicas ?? 1 } ?? false
    }
}
