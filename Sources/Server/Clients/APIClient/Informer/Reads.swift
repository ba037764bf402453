import Synchronization
package import Wire

/// What the work on one key has read from informers, absent objects included. A change of any of it wakes the key.
///
/// The informers keep the reads until a later ``recording(_:)`` does not repeat them.
package final class Reads: Sendable {
    /// How the keys of one queue are woken.
    package final class Rules: Sendable {
        /// Gets the old and the new state of an object, and returns whether the work would decide the same for both.
        package typealias IsAlike = @Sendable (Message, Message) -> Bool

        /// Kinds whose objects are not recorded when they are read under the key itself.
        let own: [MessageType]
        /// Kinds whose reads are not recorded.
        let ignored: [MessageType]
        let alike: [(type: MessageType, isAlike: IsAlike)]
        /// Gets the number of objects in the largest read.
        let wake: @Sendable (ObjectKey, ObjectChange, Int) -> Void

        package init(
            own: [MessageType], ignored: [MessageType], alike: [(type: MessageType, isAlike: IsAlike)],
            wake: @escaping @Sendable (ObjectKey, ObjectChange, _ objectCount: Int) -> Void
        ) {
            self.own = own
            self.ignored = ignored
            self.alike = alike
            self.wake = wake
        }

        fileprivate func isConcerned(by change: ObjectChange) -> Bool {
            guard let old = change.old, let new = change.new else { return true }
            return alike.first { $0.type === new.type }?.isAlike(old, new) != true
        }
    }

    /// A part of an informer's copy.
    enum Subject: Hashable, Sendable {
        case object(ObjectKey)
        /// The objects with a value in the index at this position.
        case indexed(Int, String)
        case all
    }

    private struct Read: Hashable {
        let informer: Informer
        let subject: Subject

        static func == (a: Read, b: Read) -> Bool { a.informer === b.informer && a.subject == b.subject }
        func hash(into hasher: inout Hasher) { hasher.combine(subject) }
    }

    private struct State {
        /// With the last round that has made each, and whether the informer has a selector for it.
        var reads: [Read: (round: Int, isSelective: Bool)] = [:]
        var round: Int = 0
        var expiry: Duration?
    }

    @TaskLocal package static var current: Reads?

    private let key: ObjectKey
    private let rules: Rules
    private let state: Mutex<State> = Mutex(State())
    private let objectCount: Atomic<Int> = Atomic(0)

    package init(of key: ObjectKey, _ rules: Rules) {
        self.key = key
        self.rules = rules
    }

    package var isEmpty: Bool { state.withLock { $0.reads.isEmpty } }

    /// The shortest time that the last work has passed to ``expire(after:)``.
    package var expiry: Duration? { state.withLock { $0.expiry } }

    /// Says that the work has read the clock, and will decide otherwise after `pause`.
    package func expire(after pause: Duration) { state.withLock { $0.expiry = min($0.expiry ?? pause, pause) } }

    /// Replaces the reads by those of `work`. Work that finds no object at all keeps none, since its key stands for nothing.
    package func recording<Result>(_ work: () async -> Result) async -> Result {
        objectCount.store(0, ordering: .relaxed)
        state.withLock { state in
            state.round += 1
            state.expiry = nil
        }
        let result: Result = await Self.$current.withValue(self, operation: work)
        forget(all: objectCount.load(ordering: .relaxed) == 0)
        return result
    }

    package func forget(all: Bool = true) {
        let outdated: [Read] = state.withLock { state in
            let outdated: [Read] = state.reads.compactMap { all || $0.value.round != state.round ? $0.key : nil }
            for read in outdated { state.reads[read] = nil }
            return outdated
        }
        for read in outdated { read.informer.remove(self, from: read.subject) }
    }

    /// What an informer has to do about a read.
    enum Subscription { case unchanged, toAll, toSelected }

    /// A selector replaces that of an earlier round. A subject that one round reads twice keeps no selector.
    func record(_ subject: Subject, of informer: Informer, objectCount count: Int, isSelective: Bool) -> Subscription {
        objectCount.max(count, ordering: .relaxed)
        if rules.ignored.contains(where: { $0 === informer.type }) { return .unchanged }
        if subject == .object(key), rules.own.contains(where: { $0 === informer.type }) { return .unchanged }
        let read = Read(informer: informer, subject: subject)
        return state.withLock { state in
            let isSelective = isSelective && state.reads[read]?.round != state.round
            let before = state.reads.updateValue((state.round, isSelective), forKey: read)
            if isSelective { return .toSelected }
            return before?.isSelective == false ? .unchanged : .toAll
        }
    }

    static func wake(_ readers: [Readers.Entry], for change: ObjectChange) {
        // The readers of one queue share a verdict.
        var verdicts: [(rules: Rules, isConcerned: Bool)] = []
        for (reader, selects) in readers {
            let known: Bool? = verdicts.first { $0.rules === reader.rules }?.isConcerned
            let isConcerned: Bool = known ?? reader.rules.isConcerned(by: change)
            if known == nil { verdicts.append((reader.rules, isConcerned)) }
            guard isConcerned, selects.map(change.touches) ?? true else { continue }
            reader.rules.wake(reader.key, change, reader.objectCount.load(ordering: .relaxed))
        }
    }
}

extension ObjectChange {
    fileprivate func touches(_ selects: (Message) -> Bool) -> Bool {
        new.map(selects) == true || old.map(selects) == true
    }
}

extension Reads: Hashable {
    package static func == (a: Reads, b: Reads) -> Bool { a === b }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
