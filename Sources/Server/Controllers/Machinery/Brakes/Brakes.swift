import APIClient
import Kubernetes
import PKI
import Synchronization
import Wire

/// Slows down the keys of one control loop that make no progress, and reports each with an event.
final class Brakes: Sendable {
    /// What is remembered of a key's recent work.
    struct Record: Sendable {
        var creations: CreationBrake = CreationBrake()
        var repetitions: RepetitionBrake = RepetitionBrake()
        /// Changes with real progress. It is read only for keys that create more than once.
        fileprivate var position: Int?
        fileprivate var usedAt: Duration = .zero
    }

    /// What the loop knows of its keys.
    struct Subjects: Sendable {
        let object: @Sendable (ObjectKey) -> Message?
        let progress: (@Sendable (ObjectKey) -> Int)?
    }

    private struct State {
        var records: [ObjectKey: Record] = [:]
        var prunedAt: Duration = .zero
    }

    private static let memory: Duration = .seconds(30)
    /// A key that has polled for the same thing for this time is slowed down.
    private static let patience: Duration = .seconds(60)

    private let informers: InformerSet
    private let events: EventRecorder
    private let clock: ListeningClock
    /// The engaged creation brakes.
    private let engaged: TimerTable
    private let polls: TimerTable
    private let state: Mutex<State> = Mutex(State())

    init(_ context: ControllerContext, queue: String) {
        informers = context.informers
        events = context.loopEvents
        clock = context.timers.clock
        engaged = context.timers.table("\(queue).brakes")
        polls = context.timers.table("\(queue).polls")
    }

    /// Engages the brakes of the last leader. Returns the keys that have timers here.
    func restore() -> [ObjectKey] {
        let now: Duration = clock.now
        for (key, starts) in engaged.all {
            let brake: CreationBrake = CreationBrake(
                engagedAt: starts["engaged"] ?? now, pausedUntil: starts["next"] ?? now)
            state.withLock { $0.records[key] = Record(creations: brake, usedAt: now) }
        }
        return Array(engaged.all.keys) + polls.all.keys
    }

    /// Returns the key's record, and how long the key must not be reconciled.
    func begin(_ key: ObjectKey, _ subjects: Subjects) -> (record: Record?, hold: Duration?) {
        var record: Record? = state.withLock { $0.records[key] }
        guard record?.creations.engagedAt != nil, var engaged = record.take() else { return (record, nil) }
        let now: Duration = clock.now
        review(&engaged, of: key, subjects, taken: [], now: now)
        store(engaged, of: key, now: now)
        return (engaged, engaged.creations.hold(now: now))
    }

    /// Returns when the key must be reconciled again because of a brake.
    func end(_ results: Attempt.Results, of key: ObjectKey, _ subjects: Subjects) -> Duration? {
        let hasCreated: Bool = results.createdCount > 0 || !results.taken.isEmpty
        let isEngaged: Bool = results.record?.creations.engagedAt != nil
        guard hasCreated || isEngaged || !results.updates.isEmpty else { return results.repetitionHold }
        var record: Record = results.record ?? Record()
        let now: Duration = clock.now
        if !isEngaged, now - record.usedAt >= Self.memory { record.creations = CreationBrake() }
        if hasCreated, !record.creations.witnesses.isEmpty {
            review(&record, of: key, subjects, taken: results.taken, now: now)
        }
        record.creations.record(
            results.witnesses, count: results.createdCount, hasPostponed: results.hasPostponed, now: now)
        store(record, of: key, now: now)
        if let object = results.repeated {
            let name: String = "\(object.type.kind) \(ObjectKey(of: object))"
            report(
                key, subjects, or: object,
                "each update of \(name) is undone at once: check mutating admission, and other writers of that object")
        }
        guard record.creations.engagedAt != nil else { return results.repetitionHold }
        return record.creations.hold(now: now) ?? CreationBrake.youth
    }

    /// Returns whether a key has polled for the same thing for so long that it must slow down.
    ///
    /// - Parameter awaited: Nil if it does not poll.
    func slowsPolling(of key: ObjectKey, for awaited: String?, _ subjects: Subjects) -> Bool {
        let names: [String] = awaited.map { [SHA256.hexDigest(Array($0.utf8))] } ?? []
        guard let start = polls.keep(names, of: key).values.first, let awaited, clock.now - start >= Self.patience
        else { return false }
        report(key, subjects, "nothing changes. \(awaited)")
        return true
    }

    func addStalls(to statistics: inout WorkQueueStatistics) {
        let now: Duration = clock.now
        let loops: [(ObjectKey, Duration)] = state.withLock { state in
            state.records.compactMap { key, record in
                (record.creations.engagedAt ?? record.repetitions.engagedAt(now: now)).map { (key, now - $0) }
            }
        }
        statistics.addStall(.looping, loops)
        let waits: [(ObjectKey, Duration)] = polls.all.map { ($0.key, now - ($0.value.values.first ?? now)) }
        statistics.addStall(.waiting, waits.filter { $0.1 >= Self.patience })
    }

    private func store(_ record: Record, of key: ObjectKey, now: Duration) {
        var record: Record = record
        record.usedAt = now
        state.withLock { [record] state in
            state.records[key] = record
            guard now - state.prunedAt >= Self.memory / 2 else { return }
            state.prunedAt = now
            state.records = state.records.filter {
                now - $0.value.usedAt < Self.memory || $0.value.creations.engagedAt != nil
            }
        }
        let brake: CreationBrake = record.creations
        engaged[key] = brake.engagedAt.map { ["engaged": $0, "next": max(brake.pausedUntil, brake.verdictAt)] } ?? [:]
    }

    private func review(
        _ record: inout Record, of key: ObjectKey, _ subjects: Subjects, taken: [ObjectKey], now: Duration
    ) {
        var position: Hasher = Hasher()
        let metadata: MetaV1.ObjectMeta? = subjects.object(key)?.objectMeta
        position.combine(metadata?.uid)
        position.combine(metadata?.generation)
        position.combine(subjects.progress?(key))
        let before: Int? = exchange(&record.position, with: position.finalize())
        guard before == nil || before == record.position else { return record.creations = CreationBrake() }
        let found = record.creations.review(now: now, taken: taken, loss: loss)
        guard let (witness, loss) = found else { return }
        report(key, subjects, "each \(witness.type.kind) that it creates \(Self.text(of: loss))")
    }

    private func loss(of witness: CreationBrake.Witness) -> CreationBrake.Loss? {
        guard let object = informers.existing(witness.type)?.object(witness.key),
            case let metadata = object.objectMeta, metadata.uid == witness.uid, !metadata.isBeingDeleted
        else { return .deleted }
        if metadata.controllerReference?.uid != witness.owner { return .released }
        return CoreV1.Pod(object)?.hasEnded == true ? .failed : nil
    }

    private static func text(of loss: CreationBrake.Loss) -> String {
        switch loss {
        case .deleted: "is deleted at once: check the namespace's events for failures and evictions, and the audit log"
        case .failed: "ends at once: check the status of those that have failed"
        case .released: "loses its owner or the selected labels: check mutating admission"
        case .unrecognized: "is stored with another template: check mutating admission"
        }
    }

    private func report(_ key: ObjectKey, _ subjects: Subjects, or other: Message? = nil, _ cause: String) {
        guard let object = subjects.object(key) ?? other else { return }
        let message: String =
            "The controller slows down on \(object.type.kind) \(ObjectKey(of: object)), because \(cause)"
        var note: EventNote = EventNote(.warning, about: CoreV1.ObjectReference(to: object), "NoProgress", message)
        note.hasOwnLimit = true
        events.record(note)
    }
}
