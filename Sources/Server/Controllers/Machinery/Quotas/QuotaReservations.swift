import APIClient
import Kubernetes
import Wire

/// The room that the pods of workloads have freed in the quotas of one namespace, kept for their replacements.
///
/// It is kept for a minute while the workload lacks pods. Otherwise nothing tells whether a replacement will come. Room
/// is then kept from a waiting object as long as its backoff could last on Kubernetes, so a wrong guess costs it no more.
struct QuotaReservations: Sendable {
    typealias Usage = [QuotaResource: Quantity]

    static let reviewPeriod: Duration = .seconds(1)
    private static let holdMin: Duration = .seconds(5)
    private static let holdMax: Duration = .seconds(60)
    /// Of workloads, and of replacements. Further ones are not recorded.
    private static let countMax: Int = 5000

    /// The oldest first, with one entry for each second.
    private var freed: [WorkloadKey: [(usage: Usage, time: Duration)]] = [:]
    private var demands: [WorkloadKey: WorkloadKey.Demand] = [:]
    /// A quota that is older than a replacement still shows its room as free.
    private var replacements: [(workload: WorkloadKey, usage: Usage, revision: ResourceVersion)] = []

    var isEmpty: Bool { freed.isEmpty }

    func has(_ workload: WorkloadKey) -> Bool { freed[workload] != nil }

    mutating func free(_ usage: Usage, of workload: WorkloadKey, at time: Duration) {
        if let index = freed[workload]?.lastIndex(where: { $0.time.components.seconds == time.components.seconds }) {
            freed[workload]?[index].usage.merge(usage, uniquingKeysWith: +)
        } else if freed.count < Self.countMax {
            freed[workload, default: []].append((usage, time))
        }
    }

    mutating func replace(_ usage: Usage, in workload: WorkloadKey, at revision: ResourceVersion) {
        if replacements.count < Self.countMax { replacements.append((workload, usage, revision)) }
    }

    /// Ends the reservations that are used up or old, and those of workloads that need no more pods.
    mutating func expire(_ room: QuotaRoom, now: Duration, demand: (WorkloadKey) -> WorkloadKey.Demand) {
        for (workload, usage, revision) in replacements where revision <= room.revision {
            for (resource, amount) in usage { take(amount, of: resource, from: workload) }
        }
        replacements.removeAll { $0.revision <= room.revision }
        demands = freed.keys.reduce(into: [:]) { $0[$1] = demand($1) }
        for (workload, all) in freed {
            let open = all.filter { now - $0.time < Self.holdMax && $0.usage.keys.contains { room.amounts[$0] != nil } }
            freed[workload] = open.isEmpty || demands[workload] == .over ? nil : open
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

    /// Returns the part of `room` that a waiter may use: all that is not kept from it, and at least its own.
    func part<Owner>(of room: QuotaRoom, for waiter: QuotaWaitQueue<Owner>.Waiter, now: Duration) -> QuotaRoom {
        let own: [Usage] = freed[waiter.workload]?.map(\.usage) ?? []
        var others: [Usage] = []
        for (other, all) in freed where other != waiter.workload {
            let least: Duration = demands[other] == .lacking ? Self.holdMax : Self.holdMin
            let since: Duration = demands[other] == .met ? now : waiter.since
            others += all.filter { now - $0.time < max(least, $0.time - since) }.map(\.usage)
        }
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
