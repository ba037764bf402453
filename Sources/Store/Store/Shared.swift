internal import Raft
internal import Replica
internal import StoreCore
internal import Synchronization

/// The state that the store's threads and its readers share, protected by one lock.
final class Shared: Sendable {
    struct State: ~Copyable, Sendable {
        /// May be ahead of what is durable; readers pass `durable`.
        var core: StoreState
        /// The newest revision that is committed.
        var durable: Revision
        /// How far the log has been written.
        var writtenEnd: LogPosition
        /// Where a replay finds all that `core` may lack, or has too early.
        var replayPosition: LogPosition
        var segments: SegmentSet
        /// The newest entry that is published.
        var publishedIndex = LogIndex.zero
        var status: StatusSnapshot?
        /// Whether ``durable`` is the newest revision of the cluster: this member decides alone, and has published an
        /// entry of its own term. Others can commit nothing before it is false.
        var isNewest = false
    }

    let state: Mutex<State>
    let writability: WritabilityWatch
    /// Places at which the log is not what was written to it.
    let damageFound = Atomic<Int>(0)
    /// How often members were found to hold different things.
    let differencesFound = Atomic<Int>(0)
    /// Bytes that have been read through in search of damage.
    let scrubbedBytes = Atomic<Int>(0)
    let damageHandlers = Mutex<DamageHandlers?>(nil)

    struct DamageHandlers {
        /// Called when damage is found, by any thread.
        let onDamage: @Sendable (StoreError) -> Void
        /// Called when the whole log was read without damage.
        let onSound: @Sendable () -> Void
    }

    /// Reports an error if it is damage.
    func reportDamage(_ error: StoreError) {
        guard case .damaged = error else { return }
        damageHandlers.withLock { $0 }?.onDamage(error)
    }

    func reportSound() { damageHandlers.withLock { $0 }?.onSound() }

    init(_ recovered: consuming Recovered, _ options: StoreOptions) {
        let (log, segments) = (recovered.member.log, recovered.segments)
        let core = recovered.core
        writability = WritabilityWatch(quotaBytes: options.quotaBytes(core.dataBytes), onChange: options.onWritability)
        let durable = core.published
        state = Mutex(
            State(
                core: core, durable: durable, writtenEnd: log.position,
                // Entries that are not known to be committed yet are not in the state.
                replayPosition: log.replayPosition, segments: segments))
    }

    /// Puts a state in place that was built up again.
    func put(_ core: consuming StoreState) {
        var core: StoreState? = core
        state.withLock { state in
            guard var rebuilt = core.take() else { return }
            rebuilt.recordCheckpoint(at: state.core.checkpointBegin)
            state.core = rebuilt
        }
    }
}
