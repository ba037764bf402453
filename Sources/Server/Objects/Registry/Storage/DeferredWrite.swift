package import APIErrors
import Store
package import StoreCore
import Synchronization
import Wire

/// The last write of an operation, which the operation leaves to its caller instead of waiting for the store.
///
/// The operation continues as if the write had succeeded at a provisional revision, and so frees its task and its decoded
/// objects for the next operation. The caller stores many such writes at once, each as a transaction of its own, and
/// reports no outcome before that.
package final class DeferredWrite: Sendable {
    package enum Result: Sendable {
        case written(Revision)
        /// Nothing was written. The operation has to be executed again, and wait for its write, to find its outcome.
        case refused
        case failed(APIError)
    }

    private enum State {
        case open, declined
        /// - Parameter place: Where the ``WatchHub`` has the written object.
        case taken(PreparedWrite, place: UInt64?)
        /// It is among ``PendingWrites``.
        case pending
    }

    private let state: Mutex<State> = Mutex(.open)

    package init() {}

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

    fileprivate var isOpen: Bool { state.withLock { if case .open = $0 { true } else { false } } }

    fileprivate var taken: (write: PreparedWrite, place: UInt64?)? {
        state.withLock { if case .taken(let write, let place) = $0 { (write, place) } else { nil } }
    }

    fileprivate func take(_ write: PreparedWrite, place: UInt64?) {
        state.withLock { $0 = .taken(write, place: place) }
    }

    fileprivate func markPending() { state.withLock { $0 = .pending } }
}

extension Registry {
    /// Leaves the last write of an operation to its caller, if that allows it.
    ///
    /// - Parameter object: The new version with the revision that it replaces; nil for a deletion.
    /// - Returns: The provisional revision; nil if the operation has to write by itself.
    func deferWrite(
        _ object: EncodedObject?, at key: [UInt8], expecting expected: Revision,
        with companions: ObjectStorage.Companions, for operation: Operation
    ) throws(StoreError) -> Revision? {
        // An etcd gets a call for each write anyway.
        guard let deferred = operation.deferred, deferred.isOpen, case .store(let store) = storage, !store.isCopy
        else { return nil }
        guard Budget.spend() else { throw .tooLarge }
        if let pending = PendingWrites.current {
            let write: Transaction = companions.transaction(key, object?.bytes, expecting: expected)
            try pending.add(write, of: key, isCached: hub.isCached(operation.type)) { () throws(StoreError) in
                guard let object else { return nil }
                return try hub.beginWriting(object, at: key)
            }
            deferred.markPending()
            return Revision(AtomicBatch.firstRevision)
        }
        let write = try store.prepare(companions.proposal(key, object?.bytes, expecting: expected))
        var place: UInt64?
        if let object { place = try hub.beginWriting(object, at: key) }
        deferred.take(write, place: place)
        return Revision(AtomicBatch.firstRevision)
    }

    /// Stores the writes that operations have left.
    ///
    /// - Parameter completion: Called once, on a thread of the store, which it must not hold up.
    /// - Precondition: There is a write, each ``DeferredWrite/isTaken``, and none is among ``PendingWrites``.
    package func store(_ deferred: [DeferredWrite], completion: @escaping @Sendable ([DeferredWrite.Result]) -> Void) {
        let taken = deferred.compactMap(\.taken)
        precondition(taken.count == deferred.count, "an operation has left no write")
        let places = taken.compactMap(\.place)
        hub.store.propose(all: taken.map(\.write)) { [hub] results in
            for place in places { hub.endWriting(at: place) }
            completion(results.map(DeferredWrite.Result.init))
        }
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
