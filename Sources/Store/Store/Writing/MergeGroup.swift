internal import StoreCore

/// Transactions with merges that are decided as one, so that each merged value is computed and written once.
///
/// Each changes one key, and depends on none that an earlier one changes. So deciding them together has the result of
/// their order.
struct MergeGroup {
    struct Member {
        let transaction: Transaction
        let completion: Completion
    }

    /// Far below the limits of a transaction.
    private static let membersMax: Int = 128
    private static let bytesMax: Int = 1 << 20

    private(set) var members: [Member] = []
    private var keys: Set<[UInt8]> = []
    private var bytes: Int = 0

    /// Returns false if the group is full or has the transaction's key, or if the transaction belongs in no group.
    mutating func add(_ member: Member) -> Bool {
        guard let (key, valueBytes) = member.transaction.onlyChange, members.count < Self.membersMax,
            bytes + valueBytes <= Self.bytesMax,
            !member.transaction.compares.contains(where: { $0.test != nil && keys.contains($0.range.start) }),
            keys.insert(key).inserted
        else { return false }
        bytes += valueBytes
        members.append(member)
        return true
    }

    /// Has the changes in the order of the members, each with a revision of its own.
    var transaction: Transaction {
        var all = Transaction(
            if: members.flatMap(\.transaction.compares), then: members.flatMap(\.transaction.success),
            merging: members.flatMap(\.transaction.merges))
        all.separatesRevisions = true
        return all
    }

    /// Gives each member its part of the result of ``transaction``, whose assumptions have held.
    var completion: Completion {
        { [completions = members.map(\.completion)] result in
            for (index, completion) in completions.enumerated() { completion(result.map { $0.part(index) }) }
        }
    }
}

extension Transaction {
    /// Nil unless it changes one key, and only tests others.
    fileprivate var onlyChange: (key: [UInt8], valueBytes: Int)? {
        guard success.count == 1, !separatesRevisions else { return nil }
        let change: (key: [UInt8], valueBytes: Int)
        switch success[0] {
        case .put(let key, let value, _): change = (key, value.count)
        case .delete(let range, _) where range.onlyKey != nil: change = (range.start, 0)
        case .delete, .range: return nil
        }
        return compares.allSatisfy { $0.test != nil || $0.range.onlyKey == change.key } ? change : nil
    }
}

extension DurableDecision {
    /// The decision about one operation of a transaction that separates revisions.
    fileprivate func part(_ index: Int) -> DurableDecision {
        var part: Decision = decision
        part.revision = decision.revisions[index + 1]
        part.outcomes = [decision.outcomes[index]]
        part.revisions = []
        return DurableDecision(decision: part, segments: segments)
    }
}
