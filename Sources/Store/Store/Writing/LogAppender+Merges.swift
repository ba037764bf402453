internal import Replica
internal import StoreCore
internal import Synchronization

extension LogAppender {
    /// Decides a transaction with merges, or keeps it for ``decideMergeGroup()``.
    mutating func decide(merging transaction: Transaction, _ completion: @escaping Completion) throws(StoreError) {
        let member = MergeGroup.Member(transaction: transaction, completion: completion)
        if mergeGroup.add(member) { return }
        try decideMergeGroup()
        if !mergeGroup.add(member) { try decideAlone(member) }
    }

    /// Decides the transactions that were kept: together if all succeed, and otherwise one by one.
    mutating func decideMergeGroup() throws(StoreError) {
        guard !mergeGroup.members.isEmpty else { return }
        let group: MergeGroup = exchange(&mergeGroup, with: MergeGroup())
        var rest: ArraySlice<MergeGroup.Member> = group.members[...]
        // If the disk fails, the others must still get an answer.
        defer { for member in rest { answer(member.completion, .failure(.closed)) } }
        if rest.count > 1, let merged = try succeeding(group.transaction) {
            rest = []
            return try decide(.transaction(merged), group.completion)
        }
        while let member = rest.popFirst() { try decideAlone(member) }
    }

    /// Returns a transaction without merges; nil if it would not succeed now.
    private func succeeding(_ transaction: Transaction) throws(StoreError) -> Transaction? {
        // A member of an earlier version may not know its kind of record.
        guard replica.refusal(of: .transaction(transaction)) == nil else { return nil }
        do throws(StoreError) {
            guard var merged = try executingMerges(of: transaction) else { return nil }
            try removePassedTests(from: &merged)
            let holds: Bool = try shared.state.withLock { [merged] state throws(StoreError) in
                try replica.succeeds(merged, state.core, files)
            }
            merged.compares = []
            return holds ? merged : nil
        } catch {
            // Each member gets its own error.
            if case .system = error { throw error }
            return nil
        }
    }

    /// Nothing else is decided between the merges and the rest.
    private mutating func decideAlone(_ member: MergeGroup.Member) throws(StoreError) {
        let (transaction, completion) = (member.transaction, member.completion)
        let merged: Transaction
        do throws(StoreError) {
            merged =
                try executingMerges(of: transaction)
                ?? Transaction(if: [.impossible], then: [], else: transaction.failure)
        } catch {
            if case .system = error { throw error }
            return answer(completion, .failure(error))
        }
        let added = merged.success.count - transaction.success.count
        try decide(.transaction(merged)) { result in
            completion(result.map { $0.succeeded ? $0.withoutLast(added) : $0 })
        }
    }

    /// Returns the transaction with the merged values as ordinary puts, one for each key; nil if a merge is refused.
    private func executingMerges(of transaction: Transaction) throws(StoreError) -> Transaction? {
        var plain = transaction
        plain.merges = []
        // There are few keys.
        var byKey: [(key: [UInt8], changes: [[UInt8]])] = []
        for merge in transaction.merges {
            if let index = byKey.lastIndex(where: { $0.key == merge.key }) {
                byKey[index].changes.append(merge.change)
            } else {
                byKey.append((merge.key, [merge.change]))
            }
        }
        for (key, changes) in byKey {
            let written: [UInt8]?? = transaction.valueBeforeMerges(of: key)
            let found: [UInt8]? = if let written { written } else { try storedValue(of: key) }
            guard let stored = found else { continue }
            switch options.merge(options.decrypted(stored, of: key), changes) {
            case .unchanged: continue
            case .put(let value): plain.success.append(.put(key: key, value: try options.encrypted(value, of: key)))
            case .refused: return nil
            }
        }
        return plain
    }

    private func storedValue(of key: [UInt8]) throws(StoreError) -> [UInt8]? {
        let place = shared.state.withLock { $0.core.place(of: key, at: $0.core.revision) }
        guard let place else { return nil }
        return try replica.value(at: place, files)
    }
}

extension Transaction {
    /// What `success` leaves in a key that merges change afterwards: nil if it does not change it, and no value if it
    /// deletes it.
    fileprivate func valueBeforeMerges(of merged: [UInt8]) -> [UInt8]?? {
        guard separatesRevisions else { return nil }
        for operation in success.reversed() {
            switch operation {
            case .put(merged, let value, _): return value
            case .delete(let range, _) where range.contains(merged): return .some(nil)
            case .put, .delete, .range: continue
            }
        }
        return nil
    }
}

extension DurableDecision {
    fileprivate var succeeded: Bool { decision.succeeded }

    /// The decision without the outcomes of the last operations.
    fileprivate func withoutLast(_ count: Int) -> DurableDecision {
        var decision = decision
        decision.outcomes.removeLast(count)
        if !decision.revisions.isEmpty { decision.revisions.removeLast(count) }
        return DurableDecision(decision: decision, segments: segments)
    }
}
