// Revisions, ranges, transactions and errors are part of the store's interface.
@_exported public import StoreCore
internal import Raft
internal import Replica
internal import Synchronization

/// An ordered key-value store with history: what etcd is to Kubernetes, in the process.
///
/// Every write is one transaction, which is executed completely or not at all. Its changes get the next revision, or
/// one each (``Transaction/separatesRevisions``). A call that writes returns when a majority of the members has the
/// transaction on disk; proposals that arrive during one sync share the next. A read returns everything that was
/// acknowledged, and nothing that is not durable yet. It looks up the index under a lock, and reads values from the
/// log. See ARCHITECTURE.md.
///
/// All calls may come from any thread. They are the same for one member and for several.
public final class Store: Sendable {
    let shared: Shared
    let writer: LogWriter
    let watchDispatcher: WatchDispatcher
    let maintenance: BackgroundMaintenance
    private let scrubber: Scrubber
    let readBytes = Atomic<Int>(0)
    let examinedKeys = Atomic<Int>(0)
    private let directory: Directory
    /// Whether others write too: members, or whoever uses the store of which this is a copy.
    public let isClustered: Bool
    /// Decides all writes, if this is a copy.
    let upstream: (any UpstreamStore)?
    /// The numbers of this member, and of its cluster.
    let numbers: (member: UInt64, cluster: UInt64)
    let isOpen = Atomic<Bool>(true)
    let encryption: (any ValueEncryption)?
    private let started: Monitor<Result<Void, StoreError>?>

    /// Opens the store in `directory`, which is made with mode 0700 if need be, and recovers what a
    /// crash has left there.
    ///
    /// - Throws: ``StoreError/locked(directory:)`` if another process has it open;
    ///   ``StoreError/damaged(file:_:)`` if a file holds something else than was written to it,
    ///   which a torn tail is not, and there are not enough other members to get the log from;
    ///   ``StoreError/removed``;
    ///   ``StoreError/system(operation:file:code:)``.
    /// - Complexity: O(*n*) in the bytes of the log.
    public static func open(
        directory path: String, options: StoreOptions = StoreOptions()
    ) throws(StoreError) -> Store {
        try open(path, options) { _ in true }
    }

    /// The same, unless `check` throws. It is called before the member sends a message or starts an election.
    package static func open(
        directory path: String, options: StoreOptions, check: (RecordedMember) throws -> Void
    ) throws -> Store {
        var refusal: (any Error)?
        do {
            return try open(path, options) { member in
                do { try check(member) } catch { refusal = error }
                return refusal == nil
            }
        } catch { throw refusal ?? error }
    }

    private static func open(
        _ path: String, _ options: StoreOptions, accepts: (RecordedMember) -> Bool
    ) throws(StoreError) -> Store {
        do throws(StoreError) { return try opened(path, options, accepts) } catch {
            guard case .damaged(let file, let damage) = error, !damage.isOfAnotherVersion,
                try DamagedLog.abandon(path, file, damage, options)
            else { throw error }
        }
        return try opened(path, options, accepts)
    }

    private static func opened(_ path: String, _ options: StoreOptions, _ accepts: (RecordedMember) -> Bool)
        throws(StoreError) -> Store
    {
        let directory = try Directory(path)
        try SalvageFolders(directory: directory, disk: options.disk).finish()
        let files = IdentityFiles(directory: directory, disk: options.disk)
        var identity = try files.open(options)
        guard identity.log != .removed else { throw .removed }
        try DamagedLog(directory: directory, disk: options.disk).setAside(&identity)
        try SnapshotFiles(directory: directory, disk: options.disk).finishInstallation()
        let recovered = try Recovery(directory: directory, options: options, identity: identity).run()
        guard accepts(RecordedMember(identity.member, in: recovered.member.log.members)) else { throw .closed }
        try files.removeLogEnd(from: &identity)
        let hasToFound = identity.initialMembers.membership.voters.count > 1 && recovered.member.log.isFresh
        // No message was sent yet.
        if identity.log == .awaited, !hasToFound {
            // From now on, a log that is not there has been lost.
            identity.log = .begun
            try files.write(identity)
        } else if identity.log == .awaited, identity.incarnation == 0 {
            identity.incarnation = .random(in: 1 ... .max)
            try files.write(identity)
        }
        let store = Store(directory, recovered, identity, options)
        try store.begin()
        return store
    }

    private init(
        _ directory: Directory, _ recovered: consuming Recovered, _ identity: IdentityFile,
        _ options: StoreOptions
    ) {
        self.directory = directory
        upstream = options.upstream
        isClustered = options.cluster != nil || upstream != nil
        encryption = options.encryption
        let member = recovered.member
        numbers = member.numbers
        let (spare, bytesReplayed) = (recovered.spare, recovered.bytesReplayed)
        shared = Shared(recovered, options)
        maintenance = BackgroundMaintenance(
            shared, directory, options, next: spare, newest: member.segment.sequence,
            bytesReplayed: bytesReplayed)
        watchDispatcher = WatchDispatcher(shared)
        scrubber = Scrubber(shared, options.scrubbing)
        let started = Monitor<Result<Void, StoreError>?>(nil)
        self.started = started
        writer = LogWriter(shared, maintenance, watchDispatcher, directory, options, member, identity) { failure in
            started.change { result in
                result = failure.map { .failure($0) } ?? .success(())
                return ((), wake: true)
            }
        }
    }

    /// Returns when the log can be read and written.
    private func begin() throws(StoreError) {
        let writer = writer
        // If the queue is full, the next read of the damaged place, or the next clean check, reports again.
        let handlers = Shared.DamageHandlers(
            onDamage: { [weak writer] in _ = writer?.call(.damaged($0)) },
            onSound: { [weak writer] in _ = writer?.call(.sound) })
        shared.damageHandlers.withLock { $0 = handlers }
        maintenance.start { writer.propose($0, completion: $1) }
        do throws(StoreError) { try started.wait { $0 }.get() } catch {
            close()
            throw error
        }
        // Which segments may be given back is known only now.
        maintenance.reclaim()
        scrubber.start()
    }

    /// Finishes what was proposed, records where the log ends, ends watches and lets the directory go. Calls after it
    /// throw ``StoreError/closed``; a second `close` does nothing.
    public func close() {
        guard isOpen.exchange(false, ordering: .acquiringAndReleasing) else { return }
        scrubber.stop()
        writer.stop()
        maintenance.stop()
        watchDispatcher.stop()
        shared.damageHandlers.withLock { $0 = nil }
        directory.unlock()
    }

    deinit { close() }

    // MARK: Writing

    /// Carries out `transaction`, and returns once that is durable.
    ///
    /// A transaction that changes nothing does not raise the revision. Nothing is acknowledged that
    /// a crash could take back; if the call throws ``StoreError/closed``, it may or may not have
    /// happened.
    ///
    /// - Throws: ``StoreError``: `.duplicateKey`, `.unusableKey`, `.tooLarge`, `.compacted` or
    ///   `.future` (of a range in it), `.overloaded`, `.noSpace`, `.closed`.
    public func propose(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
        try await answer { self.propose(transaction, completion: $0) }
    }

    /// The same, calling `completion` on the store's own thread, which must not be held up.
    public func propose(
        _ transaction: Transaction,
        completion: @escaping @Sendable (Result<TransactionResult, StoreError>) -> Void
    ) {
        if let upstream {
            return complete(completion) { () throws(StoreError) in try await self.execute(transaction, by: upstream) }
        }
        answer(.transaction(transaction), completion)
    }

    /// Puts one key and returns its new revision: the cheap way for the most frequent write.
    ///
    /// - Parameter expected: The mod revision that the key must be at, `.none` if it must not be
    ///   there; nil to put it in any case.
    /// - Throws: ``StoreError/conflict(current:)`` if the key is at another revision; else as
    ///   ``propose(_:)``.
    public func put(
        _ key: [UInt8], _ value: [UInt8], expecting expected: Revision? = nil
    ) async throws(StoreError) -> Revision {
        try await answer { self.put(key, value, expecting: expected, completion: $0) }.revision
    }

    /// The same, calling `completion` on the store's own thread. Its result has the entry before.
    public func put(
        _ key: [UInt8], _ value: [UInt8], expecting expected: Revision?,
        completion: @escaping @Sendable (Result<TransactionResult, StoreError>) -> Void
    ) {
        if let upstream {
            return complete(completion) { () throws(StoreError) in
                try await self.execute(.put(key: key, value: value), on: key, expecting: expected, by: upstream)
            }
        }
        answer(.put(key: key, value: value, expected: expected), completion)
    }

    /// Deletes one key and returns the revision that did. If the key was not there (and needed not
    /// be), that is the store's revision, which stays as it is.
    ///
    /// - Throws: As ``put(_:_:expecting:)``.
    public func delete(_ key: [UInt8], expecting expected: Revision? = nil) async throws(StoreError) -> Revision {
        try await answer { self.delete(key, expecting: expected, completion: $0) }.revision
    }

    /// The same, calling `completion` on the store's own thread. Its result has the entry before.
    public func delete(
        _ key: [UInt8], expecting expected: Revision?,
        completion: @escaping @Sendable (Result<TransactionResult, StoreError>) -> Void
    ) {
        if let upstream {
            return complete(completion) { () throws(StoreError) in
                try await self.execute(.delete(.key(key)), on: key, expecting: expected, by: upstream)
            }
        }
        answer(.delete(key: key, expected: expected), completion)
    }

    /// Gives up history before `revision`: no read, and no watch, can begin before it any more.
    /// Returns when that is durable; memory and disk follow in the background.
    ///
    /// - Throws: ``StoreError/compacted(requested:oldest:)`` if that has been done;
    ///   ``StoreError/future(requested:current:)``.
    public func compact(at revision: Revision) async throws(StoreError) {
        _ = try await decision { self.writer.propose(.compact(revision), completion: $0) }
    }

    /// Takes over what another store has done, with its revisions, for a store that follows it and has no other writers.
    ///
    /// What is known already is left out, so that a call may be repeated.
    ///
    /// - Parameters:
    ///   - changes: In the order of their revisions. Their values are stored as they are, so the caller encrypts them.
    ///   - previous: The changes follow this revision. If an earlier call has failed and the store lacks it, this one
    ///     fails with ``StoreError/future(requested:current:)``, so that no gap arises.
    ///   - revision: There are no others up to this one.
    ///   - completion: Called on the store's own thread, in the order of the calls, when reads and watches have the
    ///     changes. Fails as ``propose(_:)``.
    public func receive(
        _ changes: [ReceivedChange], after previous: Revision = .none, through revision: Revision,
        completion: @escaping @Sendable (Result<Void, StoreError>) -> Void
    ) {
        let received = ReceivedChanges(changes, after: previous, through: revision)
        guard received.logBytes <= StoreLimits.receivedBytesMax else { return completion(.failure(.tooLarge)) }
        writer.propose(.receive(received)) { result in
            completion(
                result.flatMap { durable in
                    let gap = StoreError.future(requested: revision, current: durable.decision.revision)
                    return durable.decision.succeeded ? .success(()) : .failure(gap)
                })
        }
    }

    // MARK: Reading

    /// The newest durable revision.
    public var revision: Revision { shared.state.withLock { $0.durable } }

    /// The oldest revision that can be read; ``Revision/none`` before the first compaction.
    public var compactedRevision: Revision { shared.state.withLock { $0.core.compacted } }

    /// How many keys there are, those deleted and not compacted yet included.
    public var keyCount: Int { shared.state.withLock { $0.core.keyCount } }

    /// Bytes of the log's files in use.
    public var logBytes: Int { shared.state.withLock { $0.segments.totalBytes } }
}

/// What can be set when a store is opened.
public struct StoreOptions: Sendable {
    /// Called after a failed write or sync, on the writer's thread. Nothing more is acknowledged: the process should
    /// exit (status 74). Every waiting proposal fails with `.closed`.
    public var onFatalError: @Sendable (StoreError) -> Void = { _ in }
    /// Called for damage, once for each place, by the thread that finds it.
    public var onDamage: @Sendable (StoreDamage) -> Void = { _ in }
    /// Called when the store stops accepting what makes it larger, and when it accepts it again.
    public var onWritability: @Sendable (Writability) -> Void = { _ in }
    /// Called after a compaction for lack of disk space, with the number of them so far.
    public var onEarlyCompaction: @Sendable (Int) -> Void = { _ in }
    /// How many bytes of keys and values the store may hold, given what it holds when it is opened;
    /// nil for any number. See ``Writability/quotaExceeded``.
    public var quotaBytes: @Sendable (_ dataBytes: Int) -> Int? = { _ in nil }
    /// Executes the merges of transactions that this member decides, on the writer's thread: all changes, or none.
    public var merge: @Sendable (_ value: [UInt8], _ changes: [[UInt8]]) -> Merge.Result = { _, _ in .unchanged }
    /// Executes the tests of compares that this member decides, on the writer's thread.
    public var passes: @Sendable (_ value: [UInt8], _ test: [UInt8]) -> Bool = { _, _ in false }
    /// Nil stores values as they are.
    public var encryption: (any ValueEncryption)?
    public var disk: any Disk = PosixDisk()
    /// Proposals that may wait; more are refused with ``StoreError/overloaded``.
    public var waitingProposalsMax = 65_536
    /// Bytes of proposals that may wait.
    public var waitingBytesMax = 64 * 1024 * 1024
    /// Size of the first segments; they grow with the log.
    public var segmentBytesMin = 512 * 1024
    public var segmentBytesMax = 64 * 1024 * 1024
    /// How far the log grows before the index is written down, so that a start replays less; an
    /// eighth of it when the store closes.
    package var checkpointBytesMin = 256 * 1024 * 1024
    public var scrubbing = ScrubPlan()
    /// Nil for a store of one member.
    public var cluster: ClusterOptions?
    /// The store that this one is a copy of; nil for one that decides by itself. The copy has one member.
    public var upstream: (any UpstreamStore)?

    public init() {}
}

/// What became of a transaction.
public struct TransactionResult: Sendable {
    /// The transaction's own revision if it changed something, else the store's.
    public let revision: Revision
    /// Whether all compares were true, so that the `success` operations were executed.
    public let succeeded: Bool
    /// One for each executed operation.
    public let results: [OperationResult]
    /// The store's revision after each operation, if the transaction separates them; else empty.
    public let revisions: [Revision]
}

public enum OperationResult: Sendable {
    case put(previous: StoredEntry?)
    case deleted(count: Int, previous: [StoredEntry])
    case range(RangeResult)
}

/// What a range of keys holds.
public struct RangeResult: Sendable {
    public let entries: [StoredEntry]
    /// All keys in the range, those beyond the limit too.
    public let count: Int
    /// The revision at which it was read.
    public let revision: Revision

    /// Whether the limit left something out.
    public var hasMore: Bool { count > entries.count }
}
