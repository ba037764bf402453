import APIClient
import Kubernetes
import Synchronization
import Wire

/// The backoffs of the keys that a quota has rejected, in all controllers. A changed quota or LimitRange ends them.
///
/// Who gets the room that becomes free depends on these pauses, so they are Kubernetes' own on average. With shorter ones, a
/// waiting Job would take the room of a rollout. A finished or deleted Job does not need its room again, so the longest
/// waiter that fits then tries at once, and the next ones for as long as they succeed.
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
        /// What its rejected object needs.
        var demand: QuotaAmounts = QuotaAmounts()
        /// Nil unless it was told to try at once, and has not tried since.
        var offer: Offer?
    }

    /// The room of one finished or deleted Job, which passes from waiter to waiter.
    private struct Offer {
        /// When the waiter got it.
        var time: Duration = .zero
        /// The demands of the waiters that were rejected with it.
        var rejected: [QuotaAmounts] = []
    }

    /// The most rejections that one offer causes.
    static let rejectionsMax: Int = 4

    private let informers: InformerSet
    private let time: any TimeSource
    /// Returns those of a namespace.
    private let quotas: @Sendable (String) -> [CoreV1.ResourceQuota]
    private let changedNamespaces: Workers<String>
    /// By namespace.
    private let backoffs: Mutex<[String: [Owner: Backoff]]> = Mutex([:])
    /// Nothing is watched before.
    private let isNeeded = Latch()

    convenience init(_ informers: InformerSet, time: any TimeSource) {
        self.init(informers, time: time) { (namespace: String) in
            informers.informer(CoreV1.ResourceQuota.messageType, .namespace).objects(.namespace, namespace)
                .compactMap(CoreV1.ResourceQuota.init)
        }
    }

    init(
        _ informers: InformerSet, time: any TimeSource, quotas: @escaping @Sendable (String) -> [CoreV1.ResourceQuota]
    ) {
        self.informers = informers
        self.time = time
        self.quotas = quotas
        changedNamespaces = Workers(time: time)
    }

    var statistics: WorkQueueStatistics { changedNamespaces.statistics }

    func hasAny(in namespace: String) -> Bool { backoffs.withLock { $0[namespace] != nil } }

    /// Records a rejection, and returns the delay of the next attempt. An attempt during the pause does not extend it.
    ///
    /// - Parameters:
    ///   - object: What it has tried to create.
    ///   - start: Of the rejected attempt.
    ///   - spread: The factor that keeps keys from trying at the same moments.
    func delay(
        of owner: Owner, _ pace: Pace, creating object: Message? = nil, since start: Duration, now: Duration,
        spread: Double = .random(in: 0.9...1.1)
    ) -> Duration {
        isNeeded.open()
        let namespace: String = owner.key.namespace
        let demand: QuotaAmounts =
            object.map { QuotaAmounts(of: $0, in: quotas(namespace), now: time.now) } ?? QuotaAmounts()
        var unused: Offer?
        let end: Duration = backoffs.withLock { all in
            var backoff: Backoff = all[namespace]?[owner] ?? Backoff(since: now, pause: .zero, end: now)
            if backoff.end <= now {
                backoff.pause = min(max(backoff.pause * 2, pace.pauses.lowerBound), pace.pauses.upperBound)
                backoff.end = now + backoff.pause * spread
            }
            backoff.demand = demand
            if let offer = backoff.offer, offer.time <= start { unused = backoff.offer.take() }
            all[namespace, default: [:]][owner] = backoff
            return backoff.end
        }
        if let unused { pass(Offer(rejected: unused.rejected + [demand]), in: namespace) }
        return end - now
    }

    /// Records an attempt that no quota has rejected.
    ///
    /// - Parameter hasFailed: Then it keeps its backoff, unless it would hold up the other waiters.
    func forget(_ owner: Owner, hasFailed: Bool = false) {
        let namespace: String = owner.key.namespace
        let offer: Offer? = backoffs.withLock { all in
            guard let backoff = all[namespace]?[owner], !hasFailed || backoff.offer != nil else { return nil }
            all[namespace]?[owner] = nil
            if all[namespace]?.isEmpty == true { all[namespace] = nil }
            return backoff.offer
        }
        if let offer { pass(offer, in: namespace) }
    }

    /// Has one more waiter try at once.
    func offerRoom(in namespace: String) { pass(Offer(), in: namespace) }

    private func pass(_ offer: Offer, in namespace: String) {
        guard offer.rejected.count < Self.rejectionsMax, hasAny(in: namespace) else { return }
        let free: QuotaAmounts = QuotaAmounts(freeIn: quotas(namespace))
        let next: Owner? = backoffs.withLock { all in
            guard let owner = Self.receiver(of: offer, among: all[namespace] ?? [:], free: free) else { return nil }
            all[namespace]?[owner]?.offer = Offer(time: time.uptime, rejected: offer.rejected)
            return owner
        }
        if let next { next.workers.add(next.key) }
    }

    /// The amounts only decide who tries: the informer may be behind, and admission may enlarge a pod.
    private static func receiver(of offer: Offer, among waiters: [Owner: Backoff], free: QuotaAmounts) -> Owner? {
        func longest(where isEligible: (Backoff) -> Bool) -> Owner? {
            var best: (owner: Owner, since: Duration)?
            for (owner, backoff) in waiters {
                if let best, best.since <= backoff.since { continue }
                if isEligible(backoff) { best = (owner, backoff.since) }
            }
            return best?.owner
        }
        func fits(_ backoff: Backoff) -> Bool { backoff.offer == nil && backoff.demand.fits(into: free) }
        if let owner = longest(where: { fits($0) && !offer.rejected.contains($0.demand) }) { return owner }
        // Otherwise a few waiters that are larger than they seem would get all offers.
        guard offer.rejected.isEmpty else { return waiters.filter { fits($0.value) }.randomElement()?.key }
        return longest(where: { $0.offer == nil }) ?? longest(where: { _ in true })
    }

    /// Runs until the task is cancelled.
    func run() async {
        await isNeeded.wait()
        guard !Task.isCancelled else { return }
        let jobs: Informer = informers.informer(BatchV1.Job.messageType)
        let pods: Informer = informers.informer(CoreV1.Pod.messageType, .controller)
        jobs.onChange { [weak self] change in
            guard let self, hasAny(in: change.key.namespace), change.leavesRoomOfJob(pods: pods) else { return }
            offerRoom(in: change.key.namespace)
        }
        pods.onChange { [weak self] change in
            guard let self, hasAny(in: change.key.namespace), change.leavesRoomOfPod(jobs: jobs, now: time.now) else {
                return
            }
            offerRoom(in: change.key.namespace)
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
