import Wire
import Store
import StoreCore

/// Where a registry has its objects. Everything that an operation reads or writes goes through it.
///
/// An engine guarantees:
///
/// - **Revisions.** Each change of an object has a revision of its own, above all earlier ones. The revision names the
///   state of all objects at that moment, which can be read until it is compacted. On etcd, the changes of an atomic
///   batch share one revision.
/// - **Compare-and-set.** A write names the revision of the version that it replaces, and fails if there is another one.
/// - **Transactions.** What is written with an object is written at the same revision, or nothing is.
/// - **Consistent reads.** A read returns what is durable, and never an older state than the read before. After
///   ``confirmNewest()`` it has every write that was acknowledged before that call, by any member.
///
/// What feeds watches, and so the caches, gets the changes from the store itself: ``WatchHub``.
package enum ObjectStorage: Sendable {
    /// Martlet's own log.
    case store(Store)
    /// An atomic batch that is being executed: its writes, over the objects that were there before.
    case batch(AtomicBatch)
    /// The store for an operation's last write, which the operation's caller makes later.
    case deferred(Store, DeferredWrite)

    /// One version of an object. Its bytes stay where they are until they are asked for.
    package enum Entry {
        case stored(StoredEntry)
        /// Written by a batch. Its revision is valid in the batch only.
        case pending([UInt8], Revision)

        var value: [UInt8] {
            switch self {
            case .stored(let entry): entry.value
            case .pending(let value, _): value
            }
        }

        /// Lends the value's bytes.
        func withValue<Result, Failure>(_ body: (RawSpan) throws(Failure) -> Result) throws(Failure) -> Result {
            switch self {
            case .stored(let entry): try entry.withValue(body)
            case .pending(let value, _): try value.withRawSpan(body)
            }
        }

        /// Whether its revision identifies it outside of a batch too.
        var isStored: Bool { if case .stored = self { true } else { false } }

        package var valueBytes: Int {
            switch self {
            case .stored(let entry): entry.valueBytes
            case .pending(let value, _): value.count
            }
        }

        var revision: Revision {
            switch self {
            case .stored(let entry): entry.modRevision
            case .pending(_, let revision): revision
            }
        }
    }

    /// Receives the key, the value and the revision of an object. Returns false to end the page with this object.
    typealias Visitor = (_ key: RawSpan, _ value: RawSpan, _ revision: Revision) throws(StoreError) -> Bool
}

// MARK: Reading

extension ObjectStorage {
    /// Returns the object at a key as it is; nil if there is none.
    package func get(_ key: [UInt8]) throws(StoreError) -> Entry? {
        try PendingWrites.check(reading: key)
        return switch self {
        case .store(let store), .deferred(let store, _): try store.get(key).map { .stored($0) }
        case .batch(let batch): try batch.get(key)
        }
    }

    /// Copies the result of ``get(_:)``.
    ///
    /// - Parameter known: From before the entry was read.
    func object(_ entry: Entry, as type: MessageType, _ known: Readability) -> EncodedObject {
        var object = EncodedObject(type: type, bytes: entry.value, revision: entry.revision)
        if entry.isStored {
            object.isCanonical = object.bytes.withRawSpan {
                known.isCanonical($0, as: type, entry.revision, readAt: nil)
            }
        }
        return object
    }

    /// Passes the objects of a range to `visit`, in the order of their keys, without copying them. Writers do not wait.
    ///
    /// - Parameters:
    ///   - revision: Nil for the objects as they are.
    ///   - limit: The most objects to pass.
    /// - Returns: Whether the range has more objects.
    /// - Throws: ``StoreError/compacted(requested:oldest:)``, ``StoreError/future(requested:current:)``.
    @discardableResult
    func page(
        of range: KeyRange, at revision: Revision? = nil, limit: Int = .max, _ visit: Visitor
    ) throws(StoreError) -> Bool {
        try PendingWrites.check(reading: range)
        return switch self {
        case .store(let store), .deferred(let store, _):
            try store.withPage(of: range, at: revision, limit: limit) { (key, value, version) throws(StoreError) in
                try visit(key, value, version.modRevision)
            }.hasMore
        case .batch(let batch): try batch.page(of: range, at: revision, limit: limit, visit)
        }
    }

    /// Returns the number of objects in a range.
    ///
    /// - Throws: As ``page(of:at:limit:_:)``.
    func count(_ range: KeyRange, at revision: Revision) throws(StoreError) -> Int {
        try PendingWrites.check(reading: range)
        return switch self {
        case .store(let store), .deferred(let store, _): try store.count(range, at: revision)
        case .batch(let batch): try batch.count(range, at: revision)
        }
    }

    /// Whether the object at a key is encrypted otherwise than a new one would be, so that it has to be written again
    /// although nothing has changed.
    func isOutdated(_ key: [UInt8]) throws(StoreError) -> Bool {
        switch self {
        case .store(let store), .deferred(let store, _): try store.isOutdated(key)
        case .batch(let batch): try batch.base.isOutdated(key)
        }
    }
}

// MARK: Revisions

extension ObjectStorage {
    /// The newest revision that can be read.
    package var revision: Revision {
        switch self {
        case .store(let store), .deferred(let store, _): store.revision
        case .batch(let batch): batch.base.revision
        }
    }

    /// The oldest revision that can be read; ``Revision/none`` before the first compaction.
    var compactedRevision: Revision {
        switch self {
        case .store(let store), .deferred(let store, _): store.compactedRevision
        case .batch(let batch): batch.base.compactedRevision
        }
    }

    /// Whether reads can be older than the newest write, since others write too. A batch begins with the newest state.
    var mayBeBehind: Bool {
        switch self {
        case .store(let store), .deferred(let store, _): store.isClustered
        case .batch: false
        }
    }

    /// Whether this member decides about writes, as far as it knows. Its reads are then most likely the newest.
    var isDeciding: Bool {
        switch self {
        case .store(let store), .deferred(let store, _): store.isDeciding
        case .batch(let batch): batch.base.isDeciding
        }
    }

    /// Returns when reads have everything that was written anywhere before the call.
    ///
    /// - Throws: ``StoreError/noLeader``, ``StoreError/overloaded``, ``StoreError/closed``.
    func confirmNewest() async throws(StoreError) {
        switch self {
        case .store(let store), .deferred(let store, _): try await store.confirmNewest()
        case .batch(let batch): try await batch.base.confirmNewest()
        }
    }
}

// MARK: Writing

extension ObjectStorage {
    /// What is written together with an object, or not at all.
    struct Companions {
        /// Keys for values that no two objects may have, such as an address of a service.
        var claims: [[UInt8]] = []
        /// The write fails if another member has written one of `claims` after this revision.
        var claimsSeen = Revision.none
        /// Claims that the object gives back.
        var released: [[UInt8]] = []
        /// The IPAddresses of these claims, with nil for those to delete.
        var addresses: [(key: [UInt8], value: [UInt8]?)] = []
        /// Changes of quotas, which are made to their newest versions: ``Registry/merged(_:_:)``.
        var usage: [Merge] = []
        /// Conditions of a create.
        var containers: [Container] = []
        var mark: RequestMark?

        var isEmpty: Bool { claims.isEmpty && released.isEmpty && usage.isEmpty && containers.isEmpty && mark == nil }

        /// Adds the writes that follow that of the object.
        func addFollowing(to transaction: inout Transaction) {
            for claim in released { transaction.success.append(.delete(.key(claim))) }
            for (key, value) in addresses {
                transaction.success.append(value.map { .put(key: key, value: $0) } ?? .delete(.key(key)))
            }
            mark?.add(to: &transaction)
        }
    }

    /// The outcome of a write that depends on more than the object's revision.
    enum WriteResult {
        case written(Revision)
        /// Another member has claimed one of the values, or a container or the mark has changed. The caller reads them again.
        case isOvertaken
        /// A quota refuses the object, with Kubernetes' message.
        case exceedsQuota(String)
    }

    /// Writes an object.
    ///
    /// - Parameter expected: The revision of the version to replace; ``Revision/none`` for a new object.
    /// - Throws: ``StoreError/conflict(current:)`` if there is another version; ``StoreError/outcomeUnknown`` if the
    ///   object may have been written.
    func put(
        _ key: [UInt8], _ value: [UInt8], expecting expected: Revision, with companions: Companions = Companions()
    ) async throws(StoreError) -> WriteResult {
        // The object or its quota usage may be incomplete. The client gets the reason from the budget.
        guard Budget.spend() else { throw .tooLarge }
        switch self {
        case .store(let store):
            try PendingWrites.checkIsInTurn()
            guard !companions.isEmpty else { return .written(try await store.put(key, value, expecting: expected)) }
            return try await store.put(key, value, expecting: expected, with: companions)
        case .batch(let batch): return try batch.write(key, value, expecting: expected, with: companions)
        case .deferred(let store, let write):
            return .written(try write.take(key, value, expecting: expected, with: companions, for: store))
        }
    }

    /// Deletes an object.
    ///
    /// - Parameter companions: Has no claims.
    /// - Returns: The revision of the deletion.
    /// - Throws: As ``put(_:_:expecting:with:)``.
    func delete(
        _ key: [UInt8], expecting expected: Revision, with companions: Companions = Companions()
    ) async throws(StoreError) -> Revision {
        guard Budget.spend() else { throw .tooLarge }
        switch self {
        case .store(let store):
            try PendingWrites.checkIsInTurn()
            guard !companions.isEmpty else { return try await store.delete(key, expecting: expected) }
            return try await store.delete(key, expecting: expected, with: companions)
        case .batch(let batch):
            // A deletion uses no more of any quota.
            guard case .written(let revision) = try batch.write(key, nil, expecting: expected, with: companions)
            else { throw .conflict(current: expected) }
            return revision
        case .deferred(let store, let write):
            return try write.take(key, nil, expecting: expected, with: companions, for: store)
        }
    }

    /// Executes the writes of a batch together, or none of them.
    ///
    /// - Returns: The revisions of the operations, or one for all; nil if an object or a claim is not as it was assumed.
    func commit(_ transaction: Transaction) async throws(StoreError) -> [Revision]? {
        switch self {
        case .store(let store):
            let result = try await store.propose(transaction)
            guard result.succeeded else { return nil }
            return result.revisions.isEmpty ? [result.revision] : result.revisions
        case .batch, .deferred: preconditionFailure("only the store takes several writes")
        }
    }

    /// Whether objects may not grow, as there is too much data.
    var isOverQuota: Bool {
        switch self {
        case .store(let store), .deferred(let store, _): store.writability == .quotaExceeded
        case .batch(let batch): batch.base.isOverQuota
        }
    }

    /// As ``AtomicBatch/savepoint()``. Nil for the store.
    func savepoint() -> (() -> Void)? {
        guard case .batch(let batch) = self else { return nil }
        return batch.savepoint()
    }

    /// Whether a dry run writes here. The later operations of a batch that is a dry run as a whole see what the earlier ones
    /// would have written, and the batch is discarded at its end.
    var takesDryRuns: Bool {
        switch self {
        case .store, .deferred: false
        case .batch(let batch): batch.isDryRun
        }
    }

    /// Calls `body` when the writes so far are stored or given up: now, at the end of a batch, or after a deferred write.
    func whenSettled(_ body: @escaping @Sendable () -> Void) {
        switch self {
        case .store: body()
        case .batch(let batch): batch.atEnd(body)
        case .deferred(_, let write): write.whenSettled(body)
        }
    }
}
