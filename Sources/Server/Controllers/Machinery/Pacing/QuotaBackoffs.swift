import APIClient
import Kubernetes
import Synchronization
import Wire

/// The backoffs of the keys that a quota has rejected, in all controllers. A changed quota or LimitRange ends them.
///
/// Who gets the room that becomes free depends on these pauses, so they are Kubernetes' own. With shorter ones, a
/// waiting Job would take the room of a rollout.
final class QuotaBackoffs: Sendable {
    struct Pace: Sendable {
        var pauses: ClosedRange<Duration> = .milliseconds(5)...Duration.seconds(1000)
        /// How long the changes of a key's pods wait while a key of the namespace waits for a quota.
        var batchPeriod: Duration = .zero

        /// Without the batch period, a Job of many tasks would leave no moment in which another can take its room.
        static let job = Pace(pauses: .seconds(1)...Duration.seconds(60), batchPeriod: .seconds(1))
    }

    /// A key in the queue of one control loop.
    struct Owner: Hashable, Sendable {
        let key: ObjectKey
        let workers: Workers<ObjectKey>

        static func == (a: Owner, b: Owner) -> Bool { a.key == b.key && a.workers === b.workers }
        func hash(into hasher: inout Hasher) { hasher.combine(key) }
    }

    private let informers: InformerSet
    private let changedNamespaces: Workers<String>
    /// By namespace.
    private let backoffs: Mutex<[String: [Owner: (pause: Duration, end: Duration)]]> = Mutex([:])
    /// Nothing is watched before.
    private let isNeeded = Latch()

    init(_ informers: InformerSet, time: any TimeSource) {
        self.informers = informers
        changedNamespaces = Workers(time: time)
    }

    var statistics: WorkQueueStatistics { changedNamespaces.statistics }

    func hasAny(in namespace: String) -> Bool { backoffs.withLock { $0[namespace] != nil } }

    /// Records a rejection, and returns the delay of the next attempt. An attempt during the pause does not extend it.
    func delay(of owner: Owner, _ pace: Pace, now: Duration) -> Duration {
        isNeeded.open()
        return backoffs.withLock { all in
            let last = all[owner.key.namespace]?[owner]
            if let last, now < last.end { return last.end - now }
            let pause = last.map { min($0.pause * 2, pace.pauses.upperBound) } ?? pace.pauses.lowerBound
            all[owner.key.namespace, default: [:]][owner] = (pause, now + pause)
            return pause
        }
    }

    func forget(_ owner: Owner) {
        backoffs.withLock { all in
            guard all[owner.key.namespace]?.removeValue(forKey: owner) != nil else { return }
            if all[owner.key.namespace]?.isEmpty == true { all[owner.key.namespace] = nil }
        }
    }

    /// Runs until the task is cancelled.
    func run() async {
        await isNeeded.wait()
        guard !Task.isCancelled else { return }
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
            for owner in ended.keys { owner.workers.add(owner.key) }
            return .done
        }
    }
}
