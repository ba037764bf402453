import APIClient
import Kubernetes
import Synchronization
import Wire

/// The backoffs of the keys that a quota has rejected, in all controllers. A changed quota or LimitRange ends them.
///
/// Who gets the room that becomes free depends on these pauses, so they are Kubernetes' own on average. With shorter ones, a
/// waiting Job would take the room of a rollout. A finished Job does not need its room again, so the longest waiter then
/// tries at once, and the next ones for as long as they succeed.
final class QuotaBackoffs: Sendable {
    struct Pace: Sendable {
        var pauses: ClosedRange<Duration> = .milliseconds(5)...Duration.seconds(1000)
        /// How long the changes of an object's pods wait while a key of the namespace waits for a quota.
        var batchPeriod: (@Sendable (Message) -> Duration)?

        /// Without the batch period, a Job of many tasks would leave no moment in which another can take its room.
        static let job = Pace(pauses: .seconds(1)...Duration.seconds(60)) { object in
            let spec = BatchV1.Job(unchecked: object).spec
            return (spec.completions ?? 0) > (spec.parallelism ?? 1) ? .seconds(1) : .zero
        }
    }

    /// A key in the queue of one control loop.
    struct Owner: Hashable, Sendable {
        let key: ObjectKey
        let workers: Workers<ObjectKey>

        static func == (a: Owner, b: Owner) -> Bool { a.key == b.key && a.workers === b.workers }
        func hash(into hasher: inout Hasher) { hasher.combine(key) }
    }

    private struct Backoff {
        let since: Duration
        var pause: Duration
        var end: Duration
        /// When it was last told to try at once; nil if it has tried since.
        var offeredAt: Duration?
    }

    private let informers: InformerSet
    private let time: any TimeSource
    private let changedNamespaces: Workers<String>
    /// By namespace.
    private let backoffs: Mutex<[String: [Owner: Backoff]]> = Mutex([:])
    /// Nothing is watched before.
    private let isNeeded = Latch()

    init(_ informers: InformerSet, time: any TimeSource) {
        self.informers = informers
        self.time = time
        changedNamespaces = Workers(time: time)
    }

    var statistics: WorkQueueStatistics { changedNamespaces.statistics }

    func hasAny(in namespace: String) -> Bool { backoffs.withLock { $0[namespace] != nil } }

    /// Records a rejection, and returns the delay of the next attempt. An attempt during the pause does not extend it.
    ///
    /// - Parameters:
    ///   - start: Of the rejected attempt.
    ///   - spread: The factor that keeps keys from trying at the same moments.
    func delay(
        of owner: Owner, _ pace: Pace, since start: Duration, now: Duration, spread: Double = .random(in: 0.9...1.1)
    ) -> Duration {
        isNeeded.open()
        return backoffs.withLock { all in
            var backoff: Backoff = all[owner.key.namespace]?[owner] ?? Backoff(since: now, pause: .zero, end: now)
            if backoff.end <= now {
                backoff.pause = min(max(backoff.pause * 2, pace.pauses.lowerBound), pace.pauses.upperBound)
                backoff.end = now + backoff.pause * spread
            }
            if backoff.offeredAt ?? start <= start { backoff.offeredAt = nil }
            all[owner.key.namespace, default: [:]][owner] = backoff
            return backoff.end - now
        }
    }

    /// Records an attempt that no quota has rejected.
    ///
    /// - Parameter hasFailed: Then it keeps its backoff, unless it would hold up the other waiters.
    func forget(_ owner: Owner, hasFailed: Bool = false) {
        let namespace: String = owner.key.namespace
        let wasOffered: Bool = backoffs.withLock { all in
            guard let backoff = all[namespace]?[owner], !hasFailed || backoff.offeredAt != nil else { return false }
            all[namespace]?[owner] = nil
            if all[namespace]?.isEmpty == true { all[namespace] = nil }
            return backoff.offeredAt != nil
        }
        if wasOffered { offerRoom(in: namespace) }
    }

    /// Has the longest waiter try at once.
    func offerRoom(in namespace: String) {
        let first: Owner? = backoffs.withLock { all in
            guard let owner = all[namespace]?.min(by: { $0.value.since < $1.value.since })?.key else { return nil }
            all[namespace]?[owner]?.offeredAt = time.uptime
            return owner
        }
        if let first { first.workers.add(first.key) }
    }

    /// Runs until the task is cancelled.
    func run() async {
        await isNeeded.wait()
        guard !Task.isCancelled else { return }
        informers.informer(BatchV1.Job.messageType).onChange { [weak self] change in
            guard change.new.flatMap(BatchV1.Job.init)?.isFinished == true,
                change.old.flatMap(BatchV1.Job.init)?.isFinished == false
            else { return }
            self?.offerRoom(in: change.key.namespace)
        }
        informers.informer(CoreV1.LimitRange.messageType).onChange { [changedNamespaces] in
            changedNamespaces.add($0.key.namespace)
        }
        informers.informer(CoreV1.ResourceQuota.messageType).onChange { [changedNamespaces] change in
            // Admission enforces the limits of the status, which follow those of the spec.
            if let old = change.old.flatMap(CoreV1.ResourceQuota.init),
                let new = change.new.flatMap(CoreV1.ResourceQuota.init),
                old.tree.hasSame("spec", as: new.tree), old.status.hard == new.status.hard
            {
                return
            }
            changedNamespaces.add(change.key.namespace)
        }
        await changedNamespaces.run(count: 1) { [self] namespace in
            let ended = backoffs.withLock { $0.removeValue(forKey: namespace) } ?? [:]
            for (owner, _) in ended.sorted(by: { $0.value.since < $1.value.since }) { owner.workers.add(owner.key) }
            return .done
        }
    }
}
