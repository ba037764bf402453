import APIClient
import Kubernetes
import Synchronization
import Wire

/// Keeps the ``ReconcileHistory`` of each key of one control loop, and counts the keys that make no progress.
final class NoProgressLimiter: Sendable {
    private let informers: InformerSet
    private let polls: TimerTable
    private let state: Mutex<(histories: [ObjectKey: ReconcileHistory], prunedAt: Duration)> = Mutex(([:], .zero))
    private let sharedPauseEnd: Mutex<Duration> = Mutex(.zero)

    init(_ informers: InformerSet, polls: TimerTable) {
        self.informers = informers
        self.polls = polls
    }

    func history(of key: ObjectKey) -> ReconcileHistory {
        var history: ReconcileHistory = state.withLock { $0.histories[key] } ?? ReconcileHistory()
        history.polls = polls[key]
        return history
    }

    func store(_ history: ReconcileHistory, of key: ObjectKey, now: Duration) {
        polls[key] = history.polls
        state.withLock { state in
            state.histories[key] = history.writtenAt == nil ? nil : history
            guard now - state.prunedAt >= ReconcileHistory.memory / 2 else { return }
            state.prunedAt = now
            state.histories = state.histories.filter { !$0.value.isOutdated(now: now) }
        }
    }

    /// Adds the time of a looping key's writes to the pause that all looping keys share, and returns its end.
    func extendSharedPause(by time: Duration, from start: Duration) -> Duration {
        sharedPauseEnd.withLock { end in
            end = max(end, start) + time
            return end
        }
    }

    /// - Parameter taken: The objects that could not be created, because they exist.
    func fate(of sample: CreationLoopDetector.Sample, taken: [ObjectKey]) -> CreationLoopDetector.Fate {
        if taken.contains(sample.key) { return .unrecognized }
        guard let object = informers.existing(sample.type)?.object(sample.key),
            case let metadata = object.objectMeta, metadata.uid == sample.uid, !metadata.isBeingDeleted
        else { return .deleted }
        if metadata.controllerReference?.uid != sample.owner { return .released }
        return CoreV1.Pod(object).map { $0.hasEnded ? .ended : $0.isReady ? .ready : .exists } ?? .exists
    }

    func addStalls(to statistics: inout WorkQueueStatistics) {
        let now: Duration = polls.clock.now
        let loops: [(ObjectKey, Duration)] = state.withLock { state in
            state.histories.compactMap { key, history in
                (history.creations.since ?? history.updates.since(now: now)).map { (key, now - $0) }
            }
        }
        statistics.addStall(.looping, loops)
        let waits: [(ObjectKey, Duration)] = polls.all.map { ($0.key, now - ($0.value.values.first ?? now)) }
        statistics.addStall(.waiting, waits.filter { $0.1 >= ReconcileHistory.pollingMax })
    }
}
