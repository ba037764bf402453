import APIClient
import Kubernetes
import Synchronization
import Wire

/// Wakes the keys that a quota has refused, in all controllers, when the quota has room for them.
final class QuotaLines: Sendable {
    /// A key in the queue of one control loop.
    struct Owner: Hashable, Sendable {
        let key: ObjectKey
        let workers: Workers<ObjectKey>

        static func == (a: Owner, b: Owner) -> Bool { a.key == b.key && a.workers === b.workers }
        func hash(into hasher: inout Hasher) { hasher.combine(key) }
    }

    /// Admission may lower the needs of one owner alone, which is noticed only by trying.
    static let waitMax: Duration = .seconds(300)

    private let informers: InformerSet
    private let time: any TimeSource
    private let namespaces: Workers<String>
    /// By namespace.
    private let lines: Mutex<[String: QuotaLine<Owner>]> = Mutex([:])
    /// Quotas are not watched before.
    private let isNeeded: Latch = Latch()

    init(_ informers: InformerSet, time: any TimeSource) {
        self.informers = informers
        self.time = time
        namespaces = Workers(time: time)
    }

    var statistics: WorkQueueStatistics { namespaces.statistics }

    /// - Parameter rank: Called only if the owner does not wait already.
    func refuse(_ owner: Owner, _ need: QuotaShortage, rank: () -> QuotaLine<Owner>.Rank) {
        let namespace: String = owner.key.namespace
        let rank: QuotaLine<Owner>.Rank = lines.withLock { $0[namespace]?.rank(of: owner) } ?? rank()
        lines.withLock { $0[namespace, default: QuotaLine()].refuse(owner, need, rank: rank, now: time.uptime) }
        isNeeded.open()
        wake(namespace)
    }

    func leave(_ owner: Owner) {
        let namespace: String = owner.key.namespace
        let hasWaited: Bool = lines.withLock { lines in
            guard !lines.isEmpty, lines[namespace]?.rank(of: owner) != nil else { return false }
            lines[namespace]?.leave(owner)
            if lines[namespace]?.groupCount == 0 { lines[namespace] = nil }
            return true
        }
        if hasWaited { wake(namespace) }
    }

    /// Removes the owners of a loop that has ended.
    func leave(allOf workers: Workers<ObjectKey>) {
        lines.withLock { $0.values.flatMap { $0.owners.filter { $0.workers === workers } } }.forEach(leave)
    }

    /// Runs until the task is cancelled.
    func run() async {
        await isNeeded.wait()
        guard !Task.isCancelled else { return }
        let quotas: Informer = informers.informer(CoreV1.ResourceQuota.messageType, .namespace)
        let handler: Informer.HandlerID = quotas.onChange { [self] change in
            lines.withLock { $0[change.key.namespace]?.noteChangeOfQuota() }
            wake(change.key.namespace)
        }
        defer { quotas.remove(handler) }
        await quotas.waitUntilSynced()
        await namespaces.run(count: 1) { [self] namespace in
            let room: QuotaRoom = QuotaRoom(quotas.views(CoreV1.ResourceQuota.self, .namespace, namespace))
            let now: Duration = time.uptime
            guard let (owners, next) = lines.withLock({ $0[namespace]?.call(room, now: now) }) else { return .done }
            for owner in owners { owner.workers.add(owner.key) }
            return next.map { .requeue(after: $0 - now) } ?? .done
        }
    }

    private func wake(_ namespace: String) {
        guard let count = lines.withLock({ $0[namespace]?.groupCount }) else { return }
        namespaces.add(namespace, after: ControllerLoop.delay(objectCount: count))
    }
}

extension QuotaRoom {
    fileprivate init(_ quotas: [CoreV1.ResourceQuota]) {
        for quota in quotas {
            let used: [String: Quantity] = quota.status.used
            var left: [String: Quantity] = quota.status.hard
            for (resource, limit) in left { left[resource] = limit - (used[resource] ?? .zero) }
            amounts[quota.metadata.name] = left
        }
    }
}
