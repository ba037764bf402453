import Store
import StoreCore

// Two members can allocate the same address to two services at the same time, before either receives the other's write.
// The transaction that writes a service therefore also writes a claim key for each allocated address and port. It fails
// if a claim was written after the member's view of allocations. A claim is deleted with its service, or when the
// service gives its value back.

extension ObjectStorage.Companions {
    /// Returns the write of an object, or its deletion if `value` is nil, together with these.
    func transaction(_ key: [UInt8], _ value: [UInt8]?, expecting expected: Revision) -> Transaction {
        var write = Transaction(
            if: [Compare(key, .equal, .modRevision(expected))] + containers.map(\.compare),
            then: [value.map { .put(key: key, value: $0) } ?? .delete(.key(key))], merging: usage)
        for claim in claims {
            write.compares.append(Compare(claim, .less, .modRevision(claimsSeen.next)))
            write.success.append(.put(key: claim, value: []))
        }
        addFollowing(to: &write)
        return write
    }

    /// The same in its cheapest form, for a caller that needs no reason for a refusal.
    func proposal(_ key: [UInt8], _ value: [UInt8]?, expecting expected: Revision) -> StoreCore.Proposal {
        guard isEmpty else { return .transaction(transaction(key, value, expecting: expected)) }
        return value.map { .put(key: key, value: $0, expected: expected) } ?? .delete(key: key, expected: expected)
    }
}

extension Store {
    /// ``ObjectStorage/put(_:_:expecting:with:)``, as one transaction.
    func put(
        _ key: [UInt8], _ value: [UInt8], expecting expected: Revision, with companions: ObjectStorage.Companions
    ) async throws(StoreError) -> ObjectStorage.WriteResult {
        let usage = companions.usage
        var write = companions.transaction(key, value, expecting: expected)
        write.failure = ([key] + usage.map(\.key)).map { .range(RangeQuery(.key($0))) }
        let result = try await propose(write)
        if result.succeeded { return .written(result.revision) }
        let found = result.results.map { result in
            guard case .range(let found) = result else { preconditionFailure("a failed write only reads") }
            return found.entries.first
        }
        // As in Kubernetes, quotas are checked before the object's revision.
        let quotas = found.dropFirst().map { $0?.value }
        if let refusal = Registry.refusal(of: usage, by: quotas) { return .exceedsQuota(refusal) }
        let current = found.first??.modRevision ?? .none
        guard current == expected else { throw .conflict(current: current) }
        return .isOvertaken
    }

    /// ``ObjectStorage/delete(_:expecting:with:)``, as one transaction.
    func delete(
        _ key: [UInt8], expecting expected: Revision, with companions: ObjectStorage.Companions
    ) async throws(StoreError) -> Revision {
        var deletion = companions.transaction(key, nil, expecting: expected)
        deletion.failure = [.range(RangeQuery(.key(key)))]
        let result = try await propose(deletion)
        guard !result.succeeded, case .range(let found) = result.results.first else { return result.revision }
        throw .conflict(current: found.entries.first?.modRevision ?? .none)
    }
}
