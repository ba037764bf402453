public import StoreCore

/// Another store, of which this one is a copy. It decides all writes, and what it has done comes with
/// ``Store/receive(_:through:)``.
///
/// Reads and watches are served by the copy. See `StoreOptions.upstream`.
public protocol UpstreamStore: Sendable {
    /// Executes a transaction, and returns once the copy has what it has changed, or why it was not executed.
    ///
    /// - Returns: Whether the compares were true and no merge was refused. The failure operations are executed on the
    ///   copy, which has the reason.
    func execute(_ transaction: Transaction) async throws(StoreError) -> (revision: Revision, succeeded: Bool)

    /// Returns once the copy has everything that was acknowledged before the call, by whoever writes there.
    func confirmNewest() async throws(StoreError)

    /// Why nothing can be written, and what is read may be old; nil if the store answers.
    var problem: String? { get }

    /// Whether it has reached its quota, and accepts only deletions.
    var isFull: Bool { get }

    /// The copy lacks some of the changes up to this revision. It is raised before the copy gets the others.
    var incompleteThrough: Revision { get }
}

extension Store {
    /// Whether this store is a copy of another one.
    public var isCopy: Bool { upstream != nil }

    /// Whether this store is a copy of one that has reached its quota.
    package var isUpstreamFull: Bool { upstream?.isFull ?? false }

    /// See ``UpstreamStore/incompleteThrough``.
    package var incompleteThrough: Revision { upstream?.incompleteThrough ?? .none }

    /// Returns whether another process has the store in `directory` open.
    package static func isInUse(directory: String) throws(StoreError) -> Bool {
        do throws(StoreError) { try Directory(directory).unlock() } catch .locked { return true }
        return false
    }

    /// Has the other store execute a transaction.
    func execute(
        _ transaction: Transaction, by upstream: any UpstreamStore
    ) async throws(StoreError) -> TransactionResult {
        try transaction.check()
        let outcome = try await upstream.execute(transaction)
        var results: [OperationResult] = []
        if !outcome.succeeded {
            for operation in transaction.failure {
                guard case .range(let query) = operation else {
                    preconditionFailure("a transaction of a copy only reads if it fails")
                }
                results.append(.range(try range(query)))
            }
        }
        return TransactionResult(
            revision: outcome.revision, succeeded: outcome.succeeded, results: results, revisions: [])
    }

    /// Has the other store write one key.
    ///
    /// - Parameter expected: As in ``put(_:_:expecting:)``.
    func execute(
        _ operation: Transaction.Operation, on key: [UInt8], expecting expected: Revision?,
        by upstream: any UpstreamStore
    ) async throws(StoreError) -> TransactionResult {
        let result = try await execute(
            Transaction(
                if: expected.map { [Compare(key, .equal, .modRevision($0))] } ?? [], then: [operation],
                else: [.range(RangeQuery(.key(key)))]), by: upstream)
        guard !result.succeeded, case .range(let found)? = result.results.first else { return result }
        throw .conflict(current: found.entries.first?.modRevision ?? .none)
    }

    /// Calls `completion` with the result of `body`.
    func complete(
        _ completion: @escaping @Sendable (Result<TransactionResult, StoreError>) -> Void,
        _ body: @escaping @Sendable () async throws(StoreError) -> TransactionResult
    ) {
        Task {
            let result: Result<TransactionResult, StoreError>
            do throws(StoreError) { result = .success(try await body()) } catch { result = .failure(error) }
            completion(result)
        }
    }
}
