import Store
import StoreCore

// Two members can allocate the same address to two services at the same time, before either receives the other's write.
// The transaction that writes a service therefore also writes a claim key for each allocated address and port. It fails
// if a claim was written after the member's view of allocations. A claim is deleted with its service, or when the
// service gives its value back.

extension Store {
    /// ``ObjectStorage/put(_:_:expecting:with:)``, as one transaction.
    func put(
        _ key: [UInt8], _ value: [UInt8], expecting expected: Revision, with companions: ObjectStorage.Companions
    ) async throws(StoreError) -> ObjectStorage.WriteResult {
        let usage = companions.usage
        var write = Transaction(
            if: [Compare(key, .equal, .modRevision(expected))], then: [.put(key: key, value: value)], merging: usage,
            else: ([key] + usage.map(\.key)).map { .range(RangeQuery(.key($0))) })
        for container in companions.containers { write.compares.append(container.compare) }
        for claim in companions.claims {
            write.compares.append(Compare(claim, .less, .modRevision(companions.claimsSeen.next)))
            write.success.append(.put(key: claim, value: []))
        }
        companions.addFollowing(to: &write)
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
        var deletion = Transaction(
            if: [Compare(key, .equal, .modRevision(expected))], then: [.delete(.key(key))],
            merging: companions.usage, else: [.range(RangeQuery(.key(key)))])
        companions.addFollowing(to: &deletion)
        let result = try await propose(deletion)
        guard !result.succeeded, case .range(let found) = result.results.first else { return result.revision }
        throw .conflict(current: found.entries.first?.modRevision ?? .none)
    }
}
