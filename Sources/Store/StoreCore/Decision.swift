/// Something that is to go through the log.
package enum Proposal: Sendable {
    case transaction(Transaction)
    /// Puts `key` if it is at `expected` (`.none`: absent), or whatever it is at if that is nil.
    case put(key: [UInt8], value: [UInt8], expected: Revision?)
    /// Deletes `key` if it is at `expected`, or whatever it is at if that is nil.
    case delete(key: [UInt8], expected: Revision?)
    case compact(Revision)
    /// What another store has done, with its revisions.
    case receive(ReceivedChanges)
    /// Copies what is still needed of a stretch of a segment to be retired.
    case survivors(Survivors)
    /// Nothing in the segment is needed any more.
    case retire(segment: UInt32)
    /// Nothing; answered when all that the state has seen by now is committed.
    case barrier

    /// Whether it concerns this member's files alone, and not the other members.
    package var isLocal: Bool {
        switch self {
        case .survivors, .retire, .barrier: true
        case .transaction, .put, .delete, .compact, .receive: false
        }
    }

    /// Whether it is accepted when the disk is full: it needs little space, or frees some.
    package var mayUseReserve: Bool {
        switch self {
        case .put, .receive: false
        case .transaction(let transaction): !transaction.hasPut
        case .delete, .compact, .survivors, .retire, .barrier: true
        }
    }
}

extension Proposal {
    /// The newest kind of record that it can result in. All members have to know it.
    package var kindNeeded: RecordKind {
        switch self {
        case .transaction(let transaction) where transaction.separatesRevisions: .transactionSeries
        case .receive: .transactionSeries
        default: .noop
        }
    }
}

extension Transaction {
    fileprivate var hasPut: Bool {
        func isPut(_ operation: Operation) -> Bool { if case .put = operation { true } else { false } }
        return success.contains(where: isPut) || failure.contains(where: isPut)
    }
}

/// The outcome of a proposal. Places are valid once the batch is written.
package struct Decision: Sendable {
    package enum Outcome: Sendable {
        case put(previous: Place?)
        case deleted(count: Int, previous: [Place])
        case range(RangeQuery, places: [Place], count: Int)
    }

    /// The store's revision after it.
    package var revision: Revision
    package var succeeded = true
    package var outcomes: [Outcome] = []
    /// If the transaction separates revisions, the store's before its first operation, and after each; else empty.
    package var revisions: [Revision] = []
    /// Where the copies of survivors went: old place, new place.
    package var moves: [Move] = []
    /// Whether anything was added to the log.
    package var isLogged = false

    package init(
        revision: Revision, succeeded: Bool = true, outcomes: [Outcome] = [], revisions: [Revision] = [],
        isLogged: Bool = false
    ) {
        (self.revision, self.succeeded) = (revision, succeeded)
        (self.outcomes, self.revisions, self.isLogged) = (outcomes, revisions, isLogged)
    }

    package struct Move: Sendable {
        package var old: Place
        package var new: Place
    }
}

/// A change of one key, for those who watch.
package struct AppliedChange: Sendable {
    package var revision: Revision
    package var place: Place
    package var previous: Place?
}
