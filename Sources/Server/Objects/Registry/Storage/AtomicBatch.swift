import APIErrors
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// What the operations of an atomic batch have written. The store gets it as one transaction when all have succeeded.
///
/// The operations run one after the other, on a registry of their own: ``Registry/over(_:)``. It reads what earlier
/// operations have written, so that admission, validation and quotas count as if it were stored.
package final class AtomicBatch: Sendable {
    /// An object as the batch leaves it.
    private struct Written {
        /// Nil if it is deleted.
        var value: [UInt8]?
        /// ``Revision/none`` if it is deleted.
        var revision: Revision
    }

    private struct State {
        var transaction = Transaction(then: [])
        /// The objects that the batch has written, and the quotas with what it uses of them.
        var entries: [[UInt8]: Written] = [:]
        /// The keys of written objects, by the prefix that all keys of their kind have.
        var written: [[UInt8]: Set<[UInt8]>] = [:]
        /// The stored revisions that the transaction compares: of the objects that operations have written or named.
        var expected: [[UInt8]: Revision] = [:]
        /// The keys of the containers that it tests.
        var containers: Set<[UInt8]> = []
        /// The UIDs of the containers that it need not test, because it compares their revisions.
        var comparedContainers: [[UInt8]: String] = [:]
        /// The index of the request that is being executed.
        var request: Int = 0
        /// The requests that have named or written each object.
        var readers: [[UInt8]: [Int]] = [:]
        /// The requests that have written, or whose object the batch had changed. They cannot be repeated alone.
        var dependentRequests: Set<Int> = []
        /// Where the transaction has the first compare of each expected revision.
        var compareIndexes: [[UInt8]: Int] = [:]
        var writeCount = 0
        /// Of all versions that it has written.
        var valueBytes: Int = 0
        /// For each write, the stored revision of the object that it changes; ``Revision/none`` for a new object.
        var earlier: [Int64: Revision] = [:]
        var endings: [@Sendable () -> Void] = []
        var owners: BatchOwners = BatchOwners()
        var lastMark: RequestMark?

        /// Two different revisions for one key make the transaction fail.
        mutating func expect(_ key: [UInt8], at revision: Revision) {
            guard expected.updateValue(revision, forKey: key) != revision else { return }
            if compareIndexes[key] == nil { compareIndexes[key] = transaction.compares.count }
            transaction.compares.append(Compare(key, .equal, .modRevision(revision)))
        }

        func assertConsistency() {
            assert(compareIndexes.count == expected.count && earlier.count == writeCount)
            assert(compareIndexes.allSatisfy { transaction.compares[$0.value].range == .key($0.key) })
            assert(expected.values.allSatisfy { !AtomicBatch.isPending($0) }, "only a stored revision can be compared")
            assert(written.values.joined().allSatisfy { expected[$0] != nil && entries[$0] != nil })
            assert(comparedContainers.keys.allSatisfy { expected[$0] != nil })
            assert(entries.values.allSatisfy { ($0.value == nil) == ($0.revision == Revision.none) })
            assert(dependentRequests.isSubset(of: readers.values.joined()))
        }
    }

    /// What was there before the batch.
    let base: ObjectStorage
    /// Whether nothing will be stored.
    let isDryRun: Bool
    /// Lists of an older state have nothing of the batch.
    private let start: Revision
    private let layout: KeyLayout
    private let state = Mutex(State())

    /// Revisions are not known before the batch is stored. Until then, each write has one that no object can have.
    static let firstRevision: Int64 = 1 << 62

    /// Whether a revision is that of a batch's write.
    static func isPending(_ revision: Revision) -> Bool { revision.number >= firstRevision }

    /// - Parameter base: Not a batch.
    package init(over base: ObjectStorage, _ layout: KeyLayout, isDryRun: Bool = false) {
        self.isDryRun = isDryRun
        (self.base, self.layout, start) = (base, layout, base.revision)
    }

    /// All writes, with the assumptions that they depend on.
    private var transaction: Transaction {
        state.withLock { state in
            state.assertConsistency()
            var transaction = state.transaction
            if state.writeCount > 0 { state.lastMark?.add(to: &transaction) }
            transaction.separatesRevisions = state.writeCount > 1
            return transaction
        }
    }

    var owners: BatchOwners { state.withLock { $0.owners } }

    /// Lets the owner references of later operations name an object without its uid.
    package func offerAsOwner(_ object: EncodedObject) throws(APIError) {
        let header: ObjectHeader
        do throws(ProtobufError) { header = try ObjectHeader(object.bytes) } catch {
            throw .damaged(object.type, error)
        }
        state.withLock { $0.owners.add(header, of: object.type) }
    }

    /// Has the transaction end with a mark, unless it changes nothing.
    func writeLast(_ mark: RequestMark?) { state.withLock { $0.lastMark = mark } }

    /// Calls `body` when the batch ends.
    func atEnd(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.endings.append(body) } }

    /// Returns a function that discards what is written from now on.
    func savepoint() -> () -> Void {
        let saved: State = state.withLock { $0 }
        return { [self] in
            state.withLock { state in
                let endings = state.endings
                state = saved
                state.endings = endings
            }
        }
    }

    /// Has to be called when the batch is stored or given up.
    package func end() {
        let endings = state.withLock { state in
            defer { state.endings = [] }
            return state.endings
        }
        for ending in endings { ending() }
    }
}

// MARK: Reading

extension AtomicBatch {
    func get(_ key: [UInt8]) throws(StoreError) -> ObjectStorage.Entry? {
        guard let written = state.withLock({ $0.entries[key] }) else { return try base.get(key) }
        return written.value.map { .pending($0, written.revision) }
    }

    /// Whether an object that was there before the batch is gone.
    func hasDeletedStored(_ key: [UInt8]) -> Bool {
        state.withLock { $0.entries[key]?.revision == Revision.none && $0.expected[key] != Revision.none }
    }

    /// Runs an operation that names an object. The batch depends on that object even if it does not change it.
    func relying(on key: [UInt8], _ operation: () async throws(APIError) -> Outcome) async throws(APIError) -> Outcome {
        let revision: Revision
        do throws(StoreError) { revision = try get(key)?.revision ?? .none } catch { throw APIError(store: error) }
        let outcome: Outcome = try await operation()
        state.withLock { state in
            if state.expected[key] == nil { state.expect(key, at: revision) }
            state.readers[key, default: []].append(state.request)
            if state.entries[key] != nil { state.dependentRequests.insert(state.request) }
        }
        return outcome
    }

    func count(_ range: KeyRange, at revision: Revision) throws(StoreError) -> Int {
        var count = try base.count(range, at: revision)
        for (key, written) in changes(in: range, at: revision) {
            let (was, isThere) = (try base.get(key) != nil, written.value != nil)
            if was != isThere { count += isThere ? 1 : -1 }
        }
        return count
    }

    func page(
        of range: KeyRange, at revision: Revision?, limit: Int, _ visit: ObjectStorage.Visitor
    ) throws(StoreError) -> Bool {
        var changes = changes(in: range, at: revision)[...]
        guard !changes.isEmpty else { return try base.page(of: range, at: revision, limit: limit, visit) }
        var (count, isFull, hasMore) = (0, limit == 0, false)
        /// Returns false for the first object after the page.
        func add(_ key: RawSpan, _ value: RawSpan, _ revision: Revision) throws(StoreError) -> Bool {
            guard !isFull else {
                hasMore = true
                return false
            }
            count += 1
            isFull = try !visit(key, value, revision) || count == limit
            return true
        }
        /// Adds the objects of the batch up to a key; all if it is nil.
        func addChanges(upTo end: [UInt8]?) throws(StoreError) -> Bool {
            while let (key, written) = changes.first, end.map({ !$0.lexicographicallyPrecedes(key) }) ?? true {
                changes.removeFirst()
                guard let value = written.value else { continue }
                // Both arrays outlive their spans, which end with this statement.
                guard try unsafe add(key.span.bytes, value.span.bytes, written.revision) else { return false }
            }
            return true
        }
        let changed = Set(changes.map(\.key))
        try base.page(of: range, at: revision) { (key, value, revision) throws(StoreError) in
            let bytes = key.array
            guard try addChanges(upTo: bytes) else { return false }
            guard !changed.contains(bytes) else { return true }
            return try add(key, value, revision)
        }
        if !hasMore { _ = try addChanges(upTo: nil) }
        return hasMore
    }

    /// The objects of a range that the batch has changed, by key.
    private func changes(in range: KeyRange, at revision: Revision?) -> [(key: [UInt8], value: Written)] {
        if let revision, revision < start { return [] }
        return state.withLock { $0.entries }.filter { range.contains($0.key) }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// Returns the objects of a kind as they are after the writes of the batch.
    ///
    /// - Parameter namespace: Nil for objects of all namespaces.
    func applied<Kind: MessageView>(to objects: [Kind], in namespace: String?) -> [Kind] {
        guard let resource = Kind.messageType.resource else { return objects }
        let kind = layout.collection(Kind.messageType, resource, namespace: nil)
        let collection = layout.collection(Kind.messageType, resource, namespace: namespace)
        let written = state.withLock { state in
            (state.written[kind] ?? []).filter { $0.starts(with: collection) }.map { ($0, state.entries[$0]?.value) }
        }
        guard !written.isEmpty else { return objects }
        let keys = Set(written.map(\.0))
        let others = objects.filter { object in
            let metadata = object.tree.metadata
            return !keys.contains(
                layout.key(
                    Kind.messageType, resource, namespace: resource.isNamespaced ? metadata.namespace : nil,
                    name: metadata.name))
        }
        // The batch has encoded them itself.
        return others
            + written.compactMap { _, value in
                value.flatMap { try? ObjectCodec.message($0, as: Kind.messageType) }.flatMap { Kind($0) }
            }
    }
}

// MARK: Writing

extension AtomicBatch {
    /// Adds the write of an object, or its deletion if `value` is nil.
    ///
    /// - Throws: ``StoreError/conflict(current:)`` if the object has another revision.
    func write(
        _ key: [UInt8], _ value: [UInt8]?, expecting expected: Revision, with companions: ObjectStorage.Companions
    ) throws(StoreError) -> ObjectStorage.WriteResult {
        let current = try get(key)?.revision ?? .none
        guard current == expected else { throw .conflict(current: current) }
        var quotas: [[UInt8]: Written] = [:]
        for change in companions.usage {
            let known =
                if let used = quotas[change.key] { used } else {
                    try get(change.key).map { Written(value: $0.value, revision: $0.revision) }
                }
            guard var quota = known, let value = quota.value else { continue }
            switch Registry.merged(value, [change.change]) {
            case .unchanged: break
            case .put(let used): quota.value = used
            case .refused: return .exceedsQuota(Registry.refusal(of: [change], by: [value]) ?? "exceeded quota")
            }
            quotas[change.key] = quota
        }
        return state.withLock { state in
            state.writeCount += 1
            state.readers[key, default: []].append(state.request)
            state.dependentRequests.insert(state.request)
            state.valueBytes += value?.count ?? 0
            // Before the object: whoever has seen the object has seen its claims.
            for claim in companions.claims {
                state.transaction.compares.append(Compare(claim, .less, .modRevision(companions.claimsSeen.next)))
                state.transaction.success.append(.put(key: claim, value: []))
            }
            let revision = Revision(Self.firstRevision + Int64(state.transaction.success.count))
            state.earlier[revision.number] = state.earlier[expected.number] ?? expected
            state.transaction.success.append(value.map { .put(key: key, value: $0) } ?? .delete(.key(key)))
            companions.addFollowing(to: &state.transaction)
            if state.written[layout.kindPrefix(of: key), default: []].insert(key).inserted {
                state.expect(key, at: expected)
            }
            for container in companions.containers {
                if state.expected[container.key] != nil {
                    let first: String? = state.comparedContainers[container.key]
                    state.comparedContainers[container.key] = first ?? container.uid
                } else if state.containers.insert(container.key).inserted {
                    state.transaction.compares.append(container.compare)
                }
            }
            // A quota that is written includes what the batch has used of it before.
            if state.entries[key] != nil { state.transaction.merges.removeAll { $0.key == key } }
            state.transaction.merges += companions.usage
            state.entries[key] = Written(value: value, revision: value == nil ? .none : revision)
            state.entries.merge(quotas) { $1 }
            if let mark = companions.mark { state.entries[mark.key] = Written(value: mark.value, revision: revision) }
            return .written(revision)
        }
    }

    /// The revisions that the writes of a batch got in the store.
    package struct StoredRevisions: Sendable {
        /// The store's revision after each operation of the transaction; one for all if it does not separate them.
        fileprivate var revisions: [Revision]

        /// Returns the stored revision for that of a write. Other revisions stay as they are.
        package subscript(revision: Revision) -> Revision {
            guard revision.number >= firstRevision else { return revision }
            let index = Int(revision.number - firstRevision)
            return revisions.indices.contains(index) ? revisions[index] : revisions.last ?? .none
        }
    }

    /// - Throws: 413 as soon as the store would reject the batch.
    package func checkSize() throws(APIError) {
        guard state.withLock({ $0.valueBytes }) <= StoreLimits.transactionBytesMax else { throw .batchTooLarge }
    }

    /// Stores what the batch has written, unless it is a dry run.
    ///
    /// - Returns: Nil if an object, a container, a quota or an address has changed in the meantime, so that the operations have to
    ///   run again.
    package func commit() async throws(APIError) -> StoredRevisions? {
        let transaction = transaction
        do throws(StoreError) {
            if !isDryRun, !transaction.compares.isEmpty {
                return try await store(transaction).map { StoredRevisions(revisions: $0) }
            }
            try transaction.check()
            // As after any dry run, an object keeps its revision, and a new one has none.
            let earlier: [Int64: Revision] = state.withLock { $0.earlier }
            return StoredRevisions(
                revisions: transaction.success.indices.map { earlier[Self.firstRevision + Int64($0)] ?? Revision.none })
        } catch { throw error == .tooLarge ? .batchTooLarge : APIError(store: error) }
    }

    private func store(_ transaction: Transaction) async throws(StoreError) -> [Revision]? {
        do throws(StoreError) { return try await base.commit(transaction) } catch {
            guard error == .noSpace else { throw error }
        }
        // A full disk takes only deletions, so a deleted pod is not stored with its deletion timestamp first.
        var deletions: Transaction = transaction
        for case (let index, .put(let key, _, _)) in transaction.success.enumerated() {
            guard hasDeletedStored(key) else { throw .noSpace }
            deletions.success[index] = .delete(.key(key))
        }
        return try await base.commit(deletions)
    }
}

// MARK: Objects that are busy, but that the batch does not change

extension AtomicBatch {
    /// Has to be called before each request.
    package func begin(request index: Int) { state.withLock { $0.request = index } }

    /// Returns the requests whose objects others have changed, in order. Empty unless all can be repeated alone.
    package func outdatedRequests() throws(APIError) -> [Int] {
        let known: State = state.withLock { $0 }
        var outdated: Set<Int> = []
        for (key, revision) in known.expected {
            let current: Revision = try stored(key)?.revision ?? Revision.none
            if current != revision { outdated.formUnion(known.readers[key] ?? []) }
        }
        return outdated.isDisjoint(with: known.dependentRequests) ? outdated.sorted() : []
    }

    /// Expects the revisions at which the outdated requests have succeeded in another batch.
    ///
    /// - Returns: False if the whole batch has to run again.
    package func adoptRevisions(of repetition: AtomicBatch) throws(APIError) -> Bool {
        let repeated: State = repetition.state.withLock { $0 }
        var known: State = state.withLock { $0 }
        guard repeated.writeCount == 0 else { return false }
        for (key, revision) in repeated.expected {
            guard let index = known.compareIndexes[key], known.readers[key] == repeated.readers[key] else {
                return false
            }
            // If this reads a later revision, the compare fails.
            if let uid = known.comparedContainers[key] {
                guard let entry = try stored(key), Registry.isOpenContainer(entry.value, Array(uid.utf8)) else {
                    return false
                }
            }
            assert(known.transaction.compares[index].range == .key(key))
            known.expected[key] = revision
            known.transaction.compares[index] = Compare(key, .equal, .modRevision(revision))
        }
        let adopted: State = known
        state.withLock { $0 = adopted }
        return true
    }

    private func stored(_ key: [UInt8]) throws(APIError) -> ObjectStorage.Entry? {
        do throws(StoreError) { return try base.get(key) } catch { throw APIError(store: error) }
    }
}

extension APIError {
    fileprivate static let batchTooLarge: APIError = APIError(
        code: 413, reason: .requestEntityTooLarge,
        message: "the atomic batch is larger than a transaction of the store can be "
            + "(\(StoreLimits.transactionBytesMax >> 20) MiB and \(StoreLimits.transactionOperationsMax) conditions "
            + "and changes, or etcd's --max-request-bytes and --max-txn-ops): divide it")
}

extension KeyLayout {
    /// Returns the part of an object's key that all objects of its kind have.
    fileprivate func kindPrefix(of key: [UInt8]) -> [UInt8] {
        prefix + (collectionName(of: key) ?? []) + [UInt8(ascii: "/")]
    }
}
