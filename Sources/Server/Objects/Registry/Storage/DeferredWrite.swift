package import APIErrors
import Store
package import StoreCore
import Synchronization
import Wire

/// The last write of an operation, which the operation leaves to its caller instead of waiting for the store.
///
/// The operation writes to ``ObjectStorage/deferred(_:_:)``, and continues as if the write had succeeded at a provisional
/// revision. That frees its task and its decoded objects for the next operation. The caller stores many such writes at
/// once, each as a transaction of its own, and reports no outcome before that.
package final class DeferredWrite: Sendable {
    package enum Result: Sendable {
        case written(Revision)
        /// Nothing was written. The operation has to be executed again, and wait for its write, to find its outcome.
        case refused
        case failed(APIError)
    }

    private enum State {
        case open, declined
        case taken(PreparedWrite)
        /// It is among ``PendingWrites``.
        case pending
    }

    /// As it is executed again if the store refuses the write.
    package let operation: Operation
    private let state: Mutex<State> = Mutex(.open)
    private let endings: Mutex<[@Sendable () -> Void]> = Mutex([])

    package init(of operation: Operation) { self.operation = operation }

    /// Whether the operation has left a write.
    package var isTaken: Bool {
        state.withLock { state in
            switch state {
            case .open, .declined: false
            case .taken, .pending: true
            }
        }
    }

    /// Has the operation wait for its write after all, since it has done something that must not be repeated.
    func decline() { state.withLock { if case .open = $0 { $0 = .declined } } }

    /// Returns the provisional revision.
    ///
    /// - Parameter value: Nil for a deletion.
    func take(
        _ key: [UInt8], _ value: [UInt8]?, expecting expected: Revision, with companions: ObjectStorage.Companions,
        for store: Store
    ) throws(StoreError) -> Revision {
        if let pending = PendingWrites.current {
            try pending.add(self, as: companions.transaction(key, value, expecting: expected), of: key)
            state.withLock { $0 = .pending }
        } else {
            let write: PreparedWrite = try store.prepare(companions.proposal(key, value, expecting: expected))
            state.withLock { $0 = .taken(write) }
        }
        return Revision(AtomicBatch.firstRevision)
    }

    /// Calls `body` when the store has decided about the write, or at once if there is none.
    func whenSettled(_ body: @escaping @Sendable () -> Void) {
        if isTaken { endings.withLock { $0.append(body) } } else { body() }
    }

    func settle() { for ending in endings.withLock({ exchange(&$0, with: []) }) { ending() } }

    fileprivate var isOpen: Bool { state.withLock { if case .open = $0 { true } else { false } } }

    fileprivate var prepared: PreparedWrite? {
        state.withLock { if case .taken(let write) = $0 { write } else { nil } }
    }
}

extension Registry {
    /// Returns where the last write of an operation goes.
    func storage(forLastWriteOf operation: Operation) -> ObjectStorage {
        // An etcd gets a call for each write anyway.
        guard let write = operation.deferred, write.isOpen, case .store(let store) = storage, !store.isCopy
        else { return storage }
        if hub.isCached(operation.type) { PendingWrites.current?.markFull() }
        return .deferred(store, write)
    }

    /// Stores the writes that operations have left.
    ///
    /// - Parameter completion: Called once, on a thread of the store, which it must not hold up.
    /// - Precondition: There is a write, each ``DeferredWrite/isTaken``, and none is among ``PendingWrites``.
    package func store(_ writes: [DeferredWrite], completion: @escaping @Sendable ([DeferredWrite.Result]) -> Void) {
        let prepared: [PreparedWrite] = writes.compactMap(\.prepared)
        precondition(prepared.count == writes.count, "an operation has left no write")
        hub.store.propose(all: prepared) { results in
            for write in writes { write.settle() }
            completion(results.map(DeferredWrite.Result.init))
        }
    }
}

extension Operation {
    /// Tells the receipt about a write. That of a deferred write gets the real revision when it is stored.
    func noteWrite(at revision: Revision) {
        if let receipt, deferred?.isTaken != true { receipt.add(revision) }
    }
}

extension DeferredWrite.Result {
    fileprivate init(_ result: Store.WriteResult) {
        switch result {
        case .success(let revision?): self = .written(revision)
        // An object that is too large may still fit without its managed fields.
        case .success(nil), .failure(.conflict), .failure(.tooLarge): self = .refused
        case .failure(let error): self = .failed(APIError(store: error))
        }
    }
}
