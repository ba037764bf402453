internal import Raft
package import StoreCore
internal import Synchronization

/// A put, a deletion or a transaction that is checked and encrypted.
package struct PreparedWrite: Sendable {
    let proposal: Proposal
}

extension Store {
    /// The revision of a write; nil for a transaction whose conditions do not hold.
    package typealias WriteResult = Result<Revision?, StoreError>

    /// Does the part of a write that needs no log.
    ///
    /// - Precondition: The proposal is a put, a deletion or a transaction.
    /// - Throws: `.duplicateKey`, `.unusableKey`, `.tooLarge`, or the error of the encryption.
    package func prepare(_ proposal: Proposal) throws(StoreError) -> PreparedWrite {
        switch proposal {
        case .transaction(var transaction):
            if let encryption { transaction = try transaction.encrypted(by: encryption) }
            try transaction.check()
            return PreparedWrite(proposal: .transaction(transaction))
        case .put(let key, var value, let expected):
            try Transaction.checkKey(key)
            if let encryption { value = try encryption.encrypted(value, of: key) }
            guard value.count <= StoreLimits.transactionBytesMax else { throw .tooLarge }
            return PreparedWrite(proposal: .put(key: key, value: value, expected: expected))
        case .delete(let key, _):
            try Transaction.checkKey(key)
            return PreparedWrite(proposal: proposal)
        case .compact, .receive, .survivors, .retire, .barrier: preconditionFailure("only writes are prepared")
        }
    }

    /// Proposes independent writes together, so that they share a sync.
    ///
    /// - Parameter completion: Called once, on the store's own thread, when each write is durable or has failed.
    /// - Precondition: There is a write, and the store is no copy.
    package func propose(all writes: [PreparedWrite], completion: @escaping @Sendable ([WriteResult]) -> Void) {
        precondition(!writes.isEmpty && upstream == nil, "a store that decides by itself gets writes")
        let gathered = GatheredResults(count: writes.count)
        let term = fence
        writer.propose(
            all: writes.enumerated().map { index, write in
                ProposalQueue.Waiting(write.proposal, in: term) { [shared] decided in
                    if case .failure(let error) = decided { shared.reportDamage(error) }
                    let result: WriteResult = decided.map { $0.decision.succeeded ? $0.decision.revision : nil }
                    if let all = gathered.add(result, at: index) { completion(all) }
                }
            })
    }
}

private final class GatheredResults: Sendable {
    private let state: Mutex<(results: [Store.WriteResult], missingCount: Int)>

    init(count: Int) { state = Mutex((Array(repeating: .failure(.closed), count: count), count)) }

    /// Returns all results after the last one.
    func add(_ result: Store.WriteResult, at index: Int) -> [Store.WriteResult]? {
        state.withLock { state in
            state.results[index] = result
            state.missingCount -= 1
            return state.missingCount == 0 ? state.results : nil
        }
    }
}
