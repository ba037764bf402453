package import APIErrors
import Store
import StoreCore
import Synchronization

/// The ``DeferredWrite``s of operations that have run one after the other, without waiting for the store.
///
/// They are stored as one transaction, so none takes effect without the earlier ones. An operation may run ahead of them
/// as long as it cannot tell that they are missing. It is executed again after them if it reads one of their keys, calls a
/// webhook, or writes by itself.
package final class PendingWrites: Sendable {
    private struct State {
        var transaction: Transaction = Transaction(then: [])
        /// Each with the index of its object in the transaction.
        var writes: [(index: Int, write: DeferredWrite)] = []
        var keys: Set<[UInt8]> = []
        var valueBytes: Int = 0
        var isFull: Bool = false
        var isRunningAhead: Bool = false
        /// Whether the operation that runs ahead needs the writes.
        var areNeeded: Bool = false
    }

    private static let valueBytesMax: Int = 1 << 20

    /// Those that precede the operation of the current task.
    @TaskLocal package static var current: PendingWrites?

    private let state: Mutex<State> = Mutex(State())
    /// Stores the writes with ``Registry/store(_:)``, and returns when their operations are finished.
    package let flush: @Sendable (PendingWrites) async -> Void

    package init(flush: @escaping @Sendable (PendingWrites) async -> Void) { self.flush = flush }

    package var isEmpty: Bool { state.withLock { $0.writes.isEmpty } }

    package var allowsAnother: Bool { state.withLock { !$0.isFull && $0.valueBytes < Self.valueBytesMax } }

    /// Lets no operation follow the current one, which changes a cache. Reads from a cache are not noticed.
    func markFull() { state.withLock { $0.isFull = true } }

    /// Executes an operation with the result that it has after the writes. They are stored first only if it needs them.
    package func execute(_ operation: Operation, _ work: () async throws(APIError) -> Outcome) async throws(APIError)
        -> Outcome
    {
        if operation.deferred != nil, let outcome = try await runAhead(work) { return outcome }
        await flush(self)
        return try await work()
    }

    /// Returns nil if the operation needs the writes. It has had no effect then.
    private func runAhead(_ work: () async throws(APIError) -> Outcome) async throws(APIError) -> Outcome? {
        state.withLock { $0.isRunningAhead = true }
        let result: Result<Outcome, APIError>
        do throws(APIError) { result = .success(try await work()) } catch { result = .failure(error) }
        let areNeeded: Bool = state.withLock { state in
            state.isRunningAhead = false
            return exchange(&state.areNeeded, with: false)
        }
        return areNeeded ? nil : try result.get()
    }

    /// Has to be called before an operation reads a key. It and the next two throw an error that ``runAhead(_:)`` discards.
    static func check(reading key: [UInt8]) throws(StoreError) { try current?.stop { $0.keys.contains(key) } }

    static func check(reading range: KeyRange) throws(StoreError) {
        try current?.stop { $0.keys.contains { range.contains($0) } }
    }

    /// Has to be called before an operation does what others can see.
    static func checkIsInTurn() throws(StoreError) { try current?.stop { _ in true } }

    private func stop(if needsWrites: (State) -> Bool) throws(StoreError) {
        let areNeeded: Bool = state.withLock { state in
            if state.isRunningAhead, needsWrites(state) { state.areNeeded = true }
            return state.areNeeded
        }
        if areNeeded { throw .overloaded }
    }

    /// Adds the last write of an operation.
    ///
    /// - Parameter key: Of the object that the write changes.
    func add(_ deferred: DeferredWrite, as write: Transaction, of key: [UInt8]) throws(StoreError) {
        // All conditions of a transaction are checked before its first change.
        try stop { state in write.compares.contains { $0.range.onlyKey.map(state.keys.contains) ?? true } }
        state.withLock { state in
            state.isRunningAhead = false
            let own: Int = write.success.firstIndex { $0.changedKey == key } ?? 0
            state.writes.append((state.transaction.success.count + own, deferred))
            state.transaction.compares += write.compares
            state.transaction.success += write.success
            state.transaction.merges += write.merges
            state.transaction.separatesRevisions = state.writes.count > 1
            state.keys.formUnion(write.success.compactMap(\.changedKey))
            for case .put(_, let value, _) in write.success { state.valueBytes += value.count }
        }
    }

    fileprivate func take() -> (Transaction, writes: [(index: Int, write: DeferredWrite)]) {
        let taken: State = state.withLock { exchange(&$0, with: State()) }
        return (taken.transaction, taken.writes)
    }
}

extension Registry {
    /// Stores all pending writes or none, and returns the result of each.
    package func store(_ pending: PendingWrites) async -> [DeferredWrite.Result] {
        let (transaction, writes) = pending.take()
        guard !writes.isEmpty else { return [] }
        defer { for (_, write) in writes { write.settle() } }
        do throws(StoreError) {
            guard let revisions = try await storage.commit(transaction) else { return writes.map { _ in .refused } }
            return writes.map { .written(revisions[min($0.index, revisions.count - 1)]) }
        } catch {
            // Another error may concern only some of the writes.
            let failure: APIError = APIError(store: error)
            return writes.map { _ in failure.isStoreInterruption ? .failed(failure) : .refused }
        }
    }
}

extension Transaction.Operation {
    fileprivate var changedKey: [UInt8]? {
        switch self {
        case .put(let key, _, _): key
        case .delete(let range, _): range.onlyKey
        case .range: nil
        }
    }
}
