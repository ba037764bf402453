import APIClient
import Kubernetes
import Wire

/// The room that the pods of workloads have freed in the quotas of one namespace, kept for their replacements.
struct QuotaReservations: Sendable {
    private struct Freed {
        let usage: [QuotaResource: Quantity]
        let time: Duration
        /// The revision of its replacement. An older quota still shows the room as free.
        var replacedAt: ResourceVersion?
    }

    static let reviewPeriod: Duration = .milliseconds(100)
    /// The time that a workload has to show in its status that it lacks pods.
    private static let ageMin: Duration = .seconds(2)
    /// On Kubernetes, a waiting Job has tried again by then.
    private static let ageMax: Duration = .seconds(60)

    /// The oldest first.
    private var freed: [WorkloadKey: [Freed]] = [:]

    var isEmpty: Bool { freed.isEmpty }

    func has(_ workload: WorkloadKey) -> Bool { freed[workload] != nil }

    mutating func free(_ usage: [QuotaResource: Quantity], of workload: WorkloadKey, now: Duration) {
        freed[workload, default: []].append(Freed(usage: usage, time: now))
    }

    mutating func replace(in workload: WorkloadKey, at revision: ResourceVersion?) {
        guard let index = freed[workload]?.firstIndex(where: { $0.replacedAt == nil }) else { return }
        freed[workload]?[index].replacedAt = revision
    }

    /// Ends the reservations that are used up or not needed.
    ///
    /// - Parameter lacking: Returns how many pods a workload lacks; nil if it is gone or finished.
    mutating func expire(_ room: QuotaRoom, now: Duration, lacking: (WorkloadKey) -> Int?) {
        for (workload, all) in freed {
            let unused: [Freed] = all.filter { $0.replacedAt.map { $0 > room.revision } ?? true }
            let open: [Freed] = unused.filter { now - $0.time < Self.ageMax }
            let count: Int = lacking(workload).map { max($0, open.count { now - $0.time < Self.ageMin }) } ?? 0
            freed[workload] = count > 0 && !open.isEmpty ? open.suffix(count) : nil
        }
    }

    /// Returns the part of `room` that a workload may use: all that is not reserved for others, and at least its own.
    func part(of room: QuotaRoom, for workload: WorkloadKey?) -> QuotaRoom {
        var part: QuotaRoom = room
        for (resource, free) in room.amounts {
            let own: Quantity = Self.sum(resource, of: workload.flatMap { freed[$0] } ?? [])
            let unreserved: Quantity = free - Self.sum(resource, of: freed.values.joined())
            let usable: Quantity = unreserved.sign > 0 ? own + unreserved : own
            if usable.compare(free) < 0 { part.amounts[resource] = usable }
        }
        return part
    }

    private static func sum(_ resource: QuotaResource, of pods: some Sequence<Freed>) -> Quantity {
        pods.reduce(.zero) { $0 + ($1.usage[resource] ?? .zero) }
    }
}

/// The object that wants pods replaced: their controller, or that of their ReplicaSet.
struct WorkloadKey: Hashable, Sendable {
    /// Nil for a custom kind.
    let type: MessageType?
    let key: ObjectKey
}

extension WorkloadKey {
    init(_ type: MessageType?, _ key: ObjectKey, _ informers: InformerSet) {
        let set: Message? = type === AppsV1.ReplicaSet.messageType ? type.flatMap(informers.existing)?.object(key) : nil
        let owner: MetaV1.OwnerReference? = set?.objectMeta.controllerReference
        self.type = owner.map { Schema.kind($0.apiVersion, $0.kind) } ?? type
        self.key = ObjectKey(namespace: key.namespace, name: owner?.name ?? key.name)
    }

    func object(_ informers: InformerSet) -> Message? { type.flatMap(informers.existing)?.object(key) }

    /// How many pods with its current template it lacks, by its status; nil if it is gone or finished.
    func lackingCount(_ informers: InformerSet) -> Int? {
        guard type != nil else { return 0 }
        guard let object = object(informers), !object.objectMeta.isBeingDeleted else { return nil }
        if let job = BatchV1.Job(object) {
            let wanted: Int = min(job.spec.parallelism ?? 1, (job.spec.completions ?? 1) - job.status.succeeded)
            return job.isFinished || job.isSuspended ? nil : wanted - job.status.active
        }
        // A status from before the latest change tells nothing, however long its controller takes.
        guard case .message(let status)? = object["status"] else { return .max }
        guard status["observedGeneration"]?.asInteger ?? 0 >= object.objectMeta.generation else { return .max }
        if let set = AppsV1.Deployment(object) { return set.wanted - set.status.updatedReplicas }
        if let set = AppsV1.StatefulSet(object) { return set.wanted - set.status.updatedReplicas }
        if let set = AppsV1.ReplicaSet(object) { return (set.spec.replicas ?? 1) - set.status.replicas }
        return AppsV1.DaemonSet(object).map { $0.status.desiredNumberScheduled - $0.status.updatedNumberScheduled } ?? 0
    }
}
