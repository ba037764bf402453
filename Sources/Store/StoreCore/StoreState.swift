/// Everything the store knows but the bytes: keys, segments, and where history begins.
///
/// It takes proposals one after the other and writes their outcome, not their wording, into a
/// batch for the log: a change in the log needs nothing else to be understood. So the state may run
/// ahead of what is durable, and replaying does not depend on what came before.
package struct StoreState: ~Copyable, Sendable {
    var keys = KeySpace()
    var segments = SegmentTable()
    /// Of the newest decided transaction.
    package internal(set) var revision = Revision.start
    /// The oldest revision that can be read.
    package internal(set) var compacted = Revision.none

    /// Of the newest transaction that is committed.
    package internal(set) var published = Revision.start

    /// Segments from here on hold entries that are not committed yet, or are not written to their
    /// end; all of them, until the caller knows better.
    package var neededFrom: UInt32 = 0

    /// Where the checkpoint on disk begins, if there is one. It may hold what was deleted since, and
    /// the deletes have to stay in the log.
    var checkpointSegment: UInt32?

    /// The newest decided compaction, which may not be durable yet.
    var compacting = Revision.none
    /// The segment whose live data is being searched for, before it is retired.
    var segmentToRetire: UInt32?
    /// Segments whose retirement is decided, and may not be durable yet.
    var retiring: Set<UInt32> = []
    /// What it came to lately.
    var sums = StateSums()
    #if FAULT_INJECTION
        /// See ``injectDifference(choosing:)``.
        var injectedDifference: InjectedDifference?
    #endif

    package init() {}

    /// Reads a value that lies in the log.
    package typealias ValueReader = (Place) throws(StoreError) -> [UInt8]

    package var keyCount: Int { keys.entryCount }
    /// Bytes of what can be read now, without its history.
    package var dataBytes: Int { keys.dataBytes }
    /// Bytes of superseded versions, which a compaction frees.
    package var historyBytes: Int {
        segments.uses.values.reduce(0) { $0 + $1.liveBytes } - keys.dataBytes
    }

    // MARK: Reading

    /// Checks that `revision` can be read, where `current` is the newest that may be.
    package func checkReadable(_ revision: Revision, current: Revision) throws(StoreError) {
        guard revision <= current else {
            throw .future(requested: revision, current: current)
        }
        guard revision >= compacted else {
            throw .compacted(requested: revision, oldest: compacted)
        }
    }

    /// Where the version of `key` that was current at `revision` lies; nil if there was none.
    package func place(of key: [UInt8], at revision: Revision) -> Place? {
        keys.place(of: key.raw, at: revision)
    }

    package func place(of key: RawSpan, at revision: Revision) -> Place? {
        keys.place(of: key, at: revision)
    }

    /// Where the newest version of `key` lies; nil if there is none, or if it is that of `revision`.
    package func place(of key: [UInt8], unlessAt revision: Revision) -> Place? {
        keys.newest(key.raw).flatMap { $0.modRevision == revision ? nil : $0.place }
    }

    /// Places found in a range so far.
    package struct Matches: Sendable {
        var matches = KeySpace.Matches()
        package init(hasHeads: Bool = false) { if hasHeads { matches.heads = EntryHeads() } }
        package var places: [Place] { matches.places }
        package var heads: EntryHeads? { matches.heads }
        /// Whether the range has keys beyond the limit.
        package var hasMore: Bool { matches.hasMore }
        package var keysExamined: Int { matches.keysExamined }
    }

    /// Adds up to `stepsMax` more keys of the range. Returns false when it is done.
    package func collect(
        _ range: KeyRange, at revision: Revision, limit: Int, stepsMax: Int,
        into matches: inout Matches
    ) -> Bool {
        keys.collect(range, at: revision, limit: limit, stepsMax: stepsMax, into: &matches.matches)
        return matches.matches.resume != nil
    }

    /// Where the entries lie that `query` asks for, before they are sorted, and how many keys its
    /// range has.
    package func find(_ query: RangeQuery, at revision: Revision) -> (places: [Place], count: Int) {
        var matches = KeySpace.Matches()
        keys.collect(query.range, at: revision, limit: query.collectedMax, stepsMax: .max, into: &matches)
        return (matches.places, keys.count(of: matches, in: query.range, at: revision))
    }

    /// Keys counted in a range so far.
    package struct Count: Sendable {
        var count = KeySpace.Count()
        package init() {}
        package var keys: Int { count.keys }
    }

    /// Counts on in the range, in at most `stepsMax` steps. Returns false when it is done.
    package func count(_ range: KeyRange, at revision: Revision, stepsMax: Int, into count: inout Count) -> Bool {
        keys.count(range, at: revision, stepsMax: stepsMax, into: &count.count)
        return count.count.resume != nil
    }

    // MARK: Transactions

    /// A proposal that has been found acceptable, and which way it goes.
    package struct Accepted: Sendable {
        package var succeeded: Bool
        var operations: [Transaction.Operation]
        var separatesRevisions: Bool
        /// At most so many bytes will be added to the log.
        package var logBytesMax: Int
    }

    /// Evaluates the compares, and refuses a transaction that cannot be executed. Changes nothing.
    package func accept(_ transaction: Transaction, value: ValueReader) throws(StoreError) -> Accepted {
        var succeeded = true
        for compare in transaction.compares where succeeded {
            succeeded = try holds(compare, value: value)
        }
        let operations = succeeded ? transaction.success : transaction.failure
        var bytes = Self.transactionHeaderBytes
        for operation in operations { bytes += try acceptedBytes(of: operation) }
        guard bytes <= StoreLimits.transactionBytesMax + Self.transactionHeaderBytes else {
            throw .tooLarge
        }
        return Accepted(
            succeeded: succeeded, operations: operations,
            separatesRevisions: succeeded && transaction.separatesRevisions, logBytesMax: bytes)
    }

    /// The most bytes that the transaction may add to the log, whichever way it goes.
    package func logBytesMax(of transaction: Transaction) -> Int {
        max(changeBytes(of: transaction.success), changeBytes(of: transaction.failure))
            + Self.transactionHeaderBytes
    }

    private func changeBytes(of operations: [Transaction.Operation]) -> Int {
        operations.reduce(0) { bytes, operation in
            switch operation {
            case .put(let key, let value, _):
                bytes + Change.stride(keyBytes: key.count, valueBytes: value.count)
            case .delete(let range, _): bytes + deleteBytes(of: range)
            case .range: bytes
            }
        }
    }

    /// Stops counting when it is more than a transaction may have.
    private func deleteBytes(of range: KeyRange) -> Int {
        // The transaction itself may put the key before.
        if let key = range.onlyKey { return Change.stride(keyBytes: key.count, valueBytes: 0) }
        var bytes = 0
        keys.forEachNewest(in: range) { key, _ in
            bytes += Change.stride(keyBytes: key.count, valueBytes: 0)
            return bytes <= StoreLimits.transactionBytesMax
        }
        return bytes
    }

    private func acceptedBytes(of operation: Transaction.Operation) throws(StoreError) -> Int {
        switch operation {
        case .put(let key, let value, _):
            return Change.stride(keyBytes: key.count, valueBytes: value.count)
        case .delete(let range, _): return deleteBytes(of: range)
        case .range(let query):
            if let asked = query.revision { try checkReadable(asked, current: revision) }
            return 0
        }
    }

    private func holds(_ compare: Compare, value: ValueReader) throws(StoreError) -> Bool {
        if let key = compare.range.onlyKey {
            return try holds(compare, keys.newest(key.raw), value: value)
        }
        var found: [KeySpace.State] = []
        keys.forEachNewest(in: compare.range) { _, state in
            found.append(state)
            return true
        }
        guard !found.isEmpty else { return try holds(compare, nil, value: value) }
        for state in found {
            guard try holds(compare, state, value: value) else { return false }
        }
        return true
    }

    private func holds(_ compare: Compare, _ state: KeySpace.State?, value: ValueReader) throws(StoreError) -> Bool {
        switch compare.subject {
        case .createRevision(let given):
            compare.relation.holds(state?.createRevision ?? .none, given)
        case .modRevision(let given):
            compare.relation.holds(state?.modRevision ?? .none, given)
        case .version(let given):
            compare.relation.holds(state?.version ?? 0, given)
        case .value(let given):
            if let state {
                compare.relation.holds(BytesInOrder(try value(state.place)), BytesInOrder(given))
            } else {
                false
            }
        }
    }

    /// Carries out what was accepted, with no other proposal in between.
    package mutating func execute(
        _ accepted: Accepted, into batch: inout LogBatch, changes: inout [AppliedChange]
    ) -> Decision {
        var step = TransactionStep(revision: revision.next)
        var outcomes: [Decision.Outcome] = []
        outcomes.reserveCapacity(accepted.operations.count)
        var revisions = accepted.separatesRevisions ? [revision] : []
        for operation in accepted.operations {
            outcomes.append(execute(operation, &step, &batch, &changes))
            guard accepted.separatesRevisions else { continue }
            if step.hasChanged { step.revision = step.revision.next }
            revisions.append(Revision(step.revision.number - 1))
        }
        finish(step, &batch)
        return Decision(
            revision: revision, succeeded: accepted.succeeded, outcomes: outcomes, revisions: revisions,
            isLogged: step.count > 0)
    }

    private mutating func execute(
        _ operation: Transaction.Operation, _ step: inout TransactionStep, _ batch: inout LogBatch,
        _ changes: inout [AppliedChange]
    ) -> Decision.Outcome {
        switch operation {
        case .put(let key, let value, let previous):
            let old = put(key, value, &step, &batch, &changes)
            return .put(previous: previous ? old : nil)
        case .delete(let range, let previous):
            var found: [([UInt8], KeySpace.State)] = []
            keys.forEachNewest(in: range) { key, state in
                found.append((key, state))
                return true
            }
            for (key, state) in found { delete(key, state, &step, &batch, &changes) }
            return .deleted(count: found.count, previous: previous ? found.map(\.1.place) : [])
        case .range(let query):
            let found = find(query, at: query.revision ?? step.revision)
            return .range(query, places: found.places, count: found.count)
        }
    }

    // MARK: One key

    /// Puts or refuses one key, the cheap way.
    package mutating func put(
        _ key: [UInt8], _ value: [UInt8], expected: Revision?, into batch: inout LogBatch,
        changes: inout [AppliedChange]
    ) throws(StoreError) -> Decision {
        try check(expected, key)
        var step = TransactionStep(revision: revision.next)
        let old = put(key, value, &step, &batch, &changes)
        finish(step, &batch)
        return Decision(revision: revision, outcomes: [.put(previous: old)], isLogged: true)
    }

    /// Deletes one key or refuses to. Deleting what is not there changes nothing.
    package mutating func delete(
        _ key: [UInt8], expected: Revision?, into batch: inout LogBatch,
        changes: inout [AppliedChange]
    ) throws(StoreError) -> Decision {
        try check(expected, key)
        var step = TransactionStep(revision: revision.next)
        guard let state = keys.newest(key.raw) else {
            return Decision(revision: revision, outcomes: [.deleted(count: 0, previous: [])])
        }
        delete(key, state, &step, &batch, &changes)
        finish(step, &batch)
        let outcome = Decision.Outcome.deleted(count: 1, previous: [state.place])
        return Decision(revision: revision, outcomes: [outcome], isLogged: true)
    }

    private func check(_ expected: Revision?, _ key: [UInt8]) throws(StoreError) {
        guard let expected else { return }
        let current = keys.newest(key.raw)?.modRevision ?? .none
        guard current == expected else { throw .conflict(current: current) }
    }

    /// A transaction on its way into the log.
    struct TransactionStep {
        let firstRevision: Revision
        /// Of the next change.
        var revision: Revision
        /// Of the last change.
        var lastRevision = Revision.none
        var count: UInt32 = 0
        /// Where its payload begins, in the batch's bytes.
        var payload = 0

        init(revision: Revision) { (firstRevision, self.revision) = (revision, revision) }

        /// Whether it has a record.
        var isOpen: Bool { payload > 0 }

        /// Whether there is a change of the current revision.
        var hasChanged: Bool { lastRevision == revision }
    }

    package static let transactionHeaderBytes = RecordHeader.byteCount + 16

    /// Begins its record, if that has not begun.
    func open(_ step: inout TransactionStep, _ batch: inout LogBatch) {
        guard !step.isOpen else { return }
        batch.begin(.transaction)
        step.payload = batch.withPayload { bytes in
            bytes.append(integer: step.revision.number)
            bytes.append(integer: 0 as Int64)
            return bytes.count - 16
        }
    }

    mutating func finish(_ step: TransactionStep, _ batch: inout LogBatch) {
        guard step.isOpen else { return }
        batch.withPayload { $0.store(step.count, at: step.payload + 8) }
        if step.lastRevision > step.firstRevision {
            let further = UInt32(step.lastRevision.number - step.firstRevision.number)
            batch.withPayload { $0.store(further, at: step.payload + 12) }
            batch.changeKind(to: .transactionSeries)
        }
        revision = step.lastRevision
        recordSum()
        let offset = batch.bytesOffset + step.payload - RecordHeader.byteCount
        segments.update(batch.position.segment) {
            $0.record(transactions: step.firstRevision...step.lastRevision, at: offset)
        }
    }

    private mutating func put(
        _ key: [UInt8], _ value: [UInt8], _ step: inout TransactionStep, _ batch: inout LogBatch,
        _ changes: inout [AppliedChange]
    ) -> Place? {
        let old = keys.newest(key.raw)
        let change = NewChange(
            isDelete: false, createRevision: old?.createRevision ?? step.revision,
            modRevision: step.revision, version: (old?.version ?? 0) + 1)
        add(change, key, value, previous: old?.place, &step, &batch, &changes)
        return old?.place
    }

    private mutating func delete(
        _ key: [UInt8], _ old: KeySpace.State, _ step: inout TransactionStep,
        _ batch: inout LogBatch, _ changes: inout [AppliedChange]
    ) {
        let change = NewChange(isDelete: true, createRevision: .none, modRevision: step.revision, version: 0)
        add(change, key, [], previous: old.place, &step, &batch, &changes)
    }

    mutating func add(
        _ change: NewChange, _ key: [UInt8], _ value: [UInt8], previous: Place?,
        _ step: inout TransactionStep, _ batch: inout LogBatch, _ changes: inout [AppliedChange]
    ) {
        open(&step, &batch)
        step.count += 1
        step.lastRevision = step.revision
        let place = Place(segment: batch.position.segment, offset: UInt32(batch.endOffset))
        let bytes = Change.stride(keyBytes: key.count, valueBytes: value.count)
        batch.withPayload { $0.append(change, key: key.raw, value: value.raw) }
        keys.add(key.raw, change, place: place, bytes: bytes)
        segments.update(place.segment) { use in
            use.liveBytes += bytes
            if !change.isDelete { use.record(put: change.modRevision) }
        }
        changes.append(AppliedChange(revision: step.revision, place: place, previous: previous))
    }
}

/// Bytes, to be compared as keys are.
private struct BytesInOrder: Comparable {
    let bytes: [UInt8]
    init(_ bytes: [UInt8]) { self.bytes = bytes }
    static func < (left: BytesInOrder, right: BytesInOrder) -> Bool {
        orderOfBytes(left.bytes.raw, right.bytes.raw) < 0
    }
}

extension Compare.Relation {
    fileprivate func holds<Value: Comparable>(_ found: Value, _ given: Value) -> Bool {
        switch self {
        case .equal: found == given
        case .notEqual: found != given
        case .greater: found > given
        case .less: found < given
        }
    }
}
