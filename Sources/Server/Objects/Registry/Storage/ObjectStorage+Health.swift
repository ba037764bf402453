import PKI
import Store

extension ObjectStorage {
    /// Why nothing can be read or written; nil if it can.
    package var problem: String? {
        switch self {
        case .store(let store), .deferred(let store, _): store.writability == .closed ? "the store is closed" : nil
        case .batch(let batch): batch.base.problem
        }
    }

    /// Why no more objects are accepted; nil if they are.
    /// Whether a service has keys for encryption.
    package var hasKeyService: Bool { keyServiceState != .notNeeded }

    /// Why such a service cannot be used; nil if it can, or there is none.
    package var keyServiceProblem: String? {
        if case .failing(let reason) = keyServiceState { reason } else { nil }
    }

    private var keyServiceState: KeyServiceState {
        switch self {
        case .store(let store), .deferred(let store, _): store.keyServiceState
        case .batch(let batch): batch.base.keyServiceState
        }
    }

    package var spaceProblem: String? {
        switch self {
        case .store(let store), .deferred(let store, _):
            store.isUpstreamFull ? "etcd is full: only reads and deletes go on" : store.writability.spaceProblem
        case .batch(let batch): batch.base.spaceProblem
        }
    }
}

extension Writability {
    fileprivate var spaceProblem: String? {
        switch self {
        case .writable, .closed: nil
        case .diskFull: "the disk is full: only reads and deletes go on"
        case .quotaExceeded:
            "the store is larger than --quota-backend-bytes: only reads, deletes and updates that do not "
                + "grow an object go on"
        }
    }
}
