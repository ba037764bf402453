import APIClient
import Kubernetes
import Wire

/// The room that the pods of workloads have freed in the quotas of one namespace, kept for their replacements.
///
/// Nothing tells whether a replacement will come. So room is kept from a waiting object for as long as that object's
/// backoff could last on Kubernetes, and a wrong guess costs it no more.
struct QuotaReservations: Sendable {
    typealias Usage = [QuotaResource: Quantity]

    static let reviewPeriod: Duration = .seconds(1)
    private static let holdMin: Duration = .seconds(5)
    private static let holdMax: Duration = .seconds(60)

    /// The oldest first.
    private var freed: [WorkloadKey: [(usage: Usage, time: Duration)]] = [:]
    /// A quota that is older than a replacement still shows its room as free.
    private var replacements: [(workload: WorkloadKey, usage: Usage, revision: ResourceVersion)] = []

    var isEmpty: Bool { freed.isEmpty }

    func has(_ workload: WorkloadKey) -> Bool { freed[workload] != nil }

    mutating func free(_ usage: Usage, of workload: WorkloadKey, now: Duration) {
        freed[workload, default: []].append((usage, now))
    }

    mutating func replace(_ usage: Usage, in workload: WorkloadKey, at revision: ResourceVersion) {
        replacements.append((workload, usage, revision))
    }

    /// Ends the reservations that are used up or old, and those of workloads that need no more pods.
    mutating func expire(_ room: QuotaRoom, now: Duration, isOver: (WorkloadKey) -> Bool) {
        for (workload, usage, revision) in replacements where revision <= room.revision {
            for (resource, amount) in usage { take(amount, of: resource, from: workload) }
        }
        replacements.removeAll { $0.revision <= room.revision }
        for (workload, all) in freed {
            let open = all.filter { now - $0.time < Self.holdMax && $0.usage.keys.contains { room.amounts[$0] != nil } }
            freed[workload] = open.isEmpty || isOver(workload) ? nil : open
        }
    }

    private mutating func take(_ amount: Quantity, of resource: QuotaResource, from workload: WorkloadKey) {
        var rest: Quantity = amount
        for (index, entry) in (freed[workload] ?? []).enumerated() where rest.sign > 0 {
            guard let reserved = entry.usage[resource] else { continue }
            freed[workload]?[index].usage[resource] = reserved.compare(rest) > 0 ? reserved - rest : nil
            rest -= reserved
        }
    }

    /// Returns the part of `room` that a workload may use: all that is not kept from it, and at least its own.
    ///
    /// - Parameter since: When it began to wait; nil if it waits as long as room is kept at all.
    func part(of room: QuotaRoom, for workload: WorkloadKey?, waitingSince since: Duration?, now: Duration) -> QuotaRoom
    {
        let own: [Usage] = workload.flatMap { freed[$0] }?.map(\.usage) ?? []
        let others: [Usage] = freed.filter { $0.key != workload }.values.joined()
            .filter { entry in since.map { now - entry.time < max(Self.holdMin, entry.time - $0) } ?? true }
            .map(\.usage)
        var part: QuotaRoom = room
        for (resource, free) in room.amounts {
            let reserved: Quantity = own.compactMap { $0[resource] }.reduce(.zero, +)
            let left: Quantity = others.compactMap { $0[resource] }.reduce(free, -)
            let usable: Quantity = left.compare(reserved) > 0 ? left : reserved
            if usable.compare(free) < 0 { part.amounts[resource] = usable }
        }
        return part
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

    var isJob: Bool { type === BatchV1.Job.messageType }

    func object(_ informers: InformerSet) -> Message? { type.flatMap(informers.existing)?.object(key) }

    /// Whether it is a Job that creates no more pods. Another workload that is gone may be about to be created again.
    func isOver(_ informers: InformerSet) -> Bool {
        guard let job = object(informers).flatMap(BatchV1.Job.init) else { return isJob }
        return job.isFinished || job.isSuspended || job.metadata.isBeingDeleted
    }
}
