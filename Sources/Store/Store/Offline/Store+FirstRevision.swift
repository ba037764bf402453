package import StoreCore

// Members that are restored separately must begin with the same revision, so their clocks cannot choose it. Their logs
// have a mark instead, and the first leader skips revisions before any member serves.
extension Store {
    static let restoredMark: [UInt8] = Array("/restored".utf8)

    /// Whether the store was restored for several members, and no leader has called ``skipRevisions(_:)`` yet.
    package var awaitsFirstRevision: Bool {
        get throws(StoreError) { try get(Self.restoredMark) != nil }
    }

    /// Skips revisions, compacts, and removes the mark. Only the leader can do this, and can repeat it.
    ///
    /// - Complexity: One write for each 2^31 revisions.
    package func skipRevisions(_ count: Int64) async throws(StoreError) {
        let target = revision.number + min(count, (.max - revision.number) / 2)
        var reached = revision.number
        while reached < target {
            reached += min(target - reached, StoreLimits.receivedRevisionsMax)
            try await withCheckedContinuation { continuation in
                receive([], through: Revision(reached)) { continuation.resume(returning: $0) }
            }.get()
        }
        try await compact(at: Revision(target))
        _ = try await delete(Self.restoredMark)
    }
}
