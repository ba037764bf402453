import APIClient
import Kubernetes
import Synchronization
import Wire

/// Wakes the keys that a quota has refused, in all controllers, when the quota has room for them.
final class QuotaWaitQueues: Sendable {
    /// A key in the queue of one control loop.
    struct Owner: Hashable, Sendable {
        let key: ObjectKey
        let workers: Workers<ObjectKey>

        static func == (a: Owner, b: Owner) -> Bool { a.key == b.key && a.workers === b.workers }
        func hash(into hasher: inout Hasher) { hasher.combine(key) }
    }

    private typealias Queue = QuotaWaitQueue<Owner>

    private let informers: InformerSet
    private let time: any TimeSource
    private let namespaces: Workers<String>
    /// By namespace.
    private let queues: Mutex<[String: Queue]> = Mutex([:])
    /// Nothing is watched before.
    private let isNeeded: Latch = Latch()

    init(_ informers: InformerSet, time: any TimeSource) {
        self.informers = informers
        self.time = time
        namespaces = Workers(time: time)
    }

    var statistics: WorkQueueStatistics { namespaces.statistics }
    private var quotas: Informer { informers.informer(CoreV1.ResourceQuota.messageType, .namespace) }

    /// Returns how many owners wait in the namespace.
    func refuse(_ owner: Owner, _ need: QuotaShortage, object: Message?, after results: Attempt.Results) -> Int {
        let workload: WorkloadKey = WorkloadKey(object?.type, owner.key, informers)
        let created: Timestamp = (workload.object(informers) ?? object)?.objectMeta.creationTimestamp ?? time.now
        let hadTurn: Bool = !results.created.isEmpty
        let waiter: Queue.Waiter = Queue.Waiter(
            need: need, workload: workload, rank: (hadTurn ? time.now : created, results.start), since: time.uptime)
        queues.withLock {
            $0[owner.key.namespace, default: Queue()].refuse(owner, waiter, hadTurn: hadTurn, now: time.uptime)
        }
        isNeeded.open()
        return change(owner.key.namespace) { _ in true }
    }

    func leave(_ owner: Owner) { change(owner.key.namespace) { $0.leave(owner) } }

    /// Reserves the room of a pod that its node has not ended in time. Kubernetes frees it up to `delay` later.
    func reserve(overdue pod: Message, delay: Duration) {
        change(pod.objectMeta.namespace) { queue in
            queue.reservations.free(usage(of: pod), of: WorkloadKey(of: pod, informers), at: time.uptime + delay)
            return true
        }
    }

    /// Returns nil unless the owner waits.
    func limit(for owner: Owner) -> CreationAllowance.Quota? {
        let queue: Queue? = queues.withLock { $0[owner.key.namespace] }
        guard let queue, let waiter = queue.waiters[owner] else { return nil }
        return (waiter.need, queue.limit(for: waiter, in: room(in: owner.key.namespace), now: time.uptime), usage)
    }

    /// Runs until the task is cancelled.
    func run() async {
        await isNeeded.wait()
        guard !Task.isCancelled else { return }
        let pods: Informer = informers.informer(CoreV1.Pod.messageType)
        pods.onChange { [weak self, unowned pods] in self?.note($0, in: pods) }
        quotas.onChange { [weak self] in self?.change($0.key.namespace) { _ in true } }
        informers.informer(CoreV1.LimitRange.messageType).onChange { [weak self] range in
            // It can change what each owner needs. The delay lets the admission of every member see it.
            let queue: Queue? = self?.queues.withLock { $0[range.key.namespace] }
            for owner in (queue?.waiters ?? [:]).keys { owner.workers.add(owner.key, after: .seconds(1)) }
        }
        await quotas.waitUntilSynced()
        await namespaces.run(count: 1) { [self] namespace in
            let room: QuotaRoom = room(in: namespace)
            let turn: (owners: [Owner], delay: Duration?)? = queues.withLock { queues in
                guard var queue = queues.removeValue(forKey: namespace) else { return nil }
                defer { if !queue.waiters.isEmpty || !queue.reservations.isEmpty { queues[namespace] = queue } }
                queue.reservations.expire(room, now: time.uptime) { $0.demand(informers) }
                return queue.call(room, now: time.uptime)
            }
            for owner in turn?.owners ?? [] { owner.workers.add(owner.key) }
            return turn?.delay.map { .requeue(after: $0) } ?? .done
        }
    }

    /// Reserves the room of a pod that has ended or is gone, and counts a new pod as a replacement.
    private func note(_ event: ObjectChange, in pods: Informer) {
        change(event.key.namespace) { queue in
            queue.podsRevision = max(queue.podsRevision, pods.revision)
            let live: [Message] = [event.old, event.new].compactMap { $0 }
                .filter { CoreV1.Pod($0)?.hasEnded == false && $0.objectMeta.deletionGracePeriodSeconds != 0 }
            guard live.count == 1, let pod = live.first else { return queue.podsLagSince != nil }
            let workload: WorkloadKey = WorkloadKey(of: pod, informers)
            if event.old == nil, queue.reservations.has(workload) {
                let revision: ResourceVersion = ResourceVersion(pod.objectMeta.resourceVersion) ?? pods.revision
                queue.reservations.replace(usage(of: pod), in: workload, at: revision)
            } else if event.old != nil, !queue.waiters.isEmpty, keepsRoom(workload, of: event.new, in: queue) {
                queue.reservations.free(usage(of: pod), of: workload, at: time.uptime)
            }
            return true
        }
    }

    /// A sequential Job keeps the room of a task that has succeeded. Others keep it only from Jobs that have pods.
    private func keepsRoom(_ workload: WorkloadKey, of ended: Message?, in queue: Queue) -> Bool {
        let pod: CoreV1.Pod? = ended.flatMap(CoreV1.Pod.init)
        if let pod, pod.metadata.controllerReference == nil, !pod.metadata.isBeingDeleted { return false }
        guard pod?.status.phase == "Succeeded", pod?.spec.restartPolicy != "Always" else { return true }
        if let job = workload.job(informers)?.spec, job.parallelism == 1, job.completions ?? 0 > 1 { return true }
        return queue.waiters.values.allSatisfy { $0.workload.job(informers)?.status.active ?? 0 > 0 }
    }

    /// Changes a queue that exists. If `body` returns true, reviews it soon, and returns its length.
    @discardableResult
    private func change(_ namespace: String, _ body: (inout Queue) -> Bool) -> Int {
        let count: Int? = queues.withLock { all in
            all.index(forKey: namespace).flatMap { body(&all.values[$0]) ? all.values[$0].waiters.count : nil }
        }
        if let count { namespaces.add(namespace, after: ControllerLoop.delay(objectCount: count / 4)) }
        return count ?? 0
    }

    private func usage(of pod: Message) -> [QuotaResource: Quantity] {
        let used: [String: Quantity] = QuotaUsage.of(pod, now: pod.objectMeta.deletionTimestamp ?? time.now)
        let all: [CoreV1.ResourceQuota] = quotas.views(CoreV1.ResourceQuota.self, .namespace, pod.objectMeta.namespace)
        return all.filter { $0.includes(pod) }.reduce(into: [:]) { usage, quota in
            for (name, amount) in used { usage[QuotaResource(quota: quota.metadata.name, name: name)] = amount }
        }
    }

    private func room(in namespace: String) -> QuotaRoom {
        var room: QuotaRoom = QuotaRoom()
        for quota in quotas.views(CoreV1.ResourceQuota.self, .namespace, namespace) {
            let used: [String: Quantity] = quota.status.used
            for (name, limit) in quota.status.hard {
                room.amounts[QuotaResource(quota: quota.metadata.name, name: name)] = limit - (used[name] ?? .zero)
            }
            room.revision = max(room.revision, ResourceVersion(quota.metadata.resourceVersion) ?? room.revision)
        }
        return room
    }
}
