import APIErrors
import StoreCore

extension APIError {
    /// The error for a client when the store fails: the one that kube-apiserver returns for etcd's error.
    ///
    /// Only the error of a busy store has a retry time. With one, clients would retry for a minute before they report
    /// the error.
    init(store error: StoreError) {
        func failure(_ text: String, _ trigger: Trigger) -> APIError { APIError.failure(text).triggered(by: trigger) }
        switch error {
        case .compacted: self = .expiredList
        case .future(let requested, let current):
            self = .futureResourceVersion(requested.number, current: current.number)
        case .overloaded:
            self = APIError.tooManyRequests("the store is busy, please try again later").triggered(
                by: .storeUnavailable)
        case .notEncrypted(let reason), .upstream(let reason): self = .failure(reason)
        case .upstreamUnavailable(let reason): self = failure(reason, .storeUnavailable)
        case .tooLarge:
            self = APIError(code: 413, reason: .requestEntityTooLarge, message: "etcdserver: request is too large")
                .triggered(by: .storeLimit)
        case .unusableKey:
            self = APIError(
                code: 413, reason: .requestEntityTooLarge,
                message: "the name is too long for a storage key of \(StoreLimits.keyBytesMax) bytes: use a shorter one"
            )
        case .noSpace: self = failure("etcdserver: mvcc: database space exceeded", .storeFull)
        case .noLeader: self = failure("etcdserver: no leader", .storeUnavailable)
        case .outcomeUnknown: self = failure("etcdserver: request timed out", .storeOutcomeUnknown)
        // A store that closes also fails the proposals that it has sent to other members.
        case .closed: self = failure("etcdserver: server stopped", .storeOutcomeUnknown)
        case .unsupported:
            self = .serviceUnavailable(
                "a member of the cluster has an earlier version, which cannot store atomic batches: upgrade it first")
        case .conflict, .duplicateKey, .locked, .damaged, .differs, .removed, .system:
            self = .internalError("the store cannot do this: \(error)")
        }
    }
}
