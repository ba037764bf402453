package import StoreCore

// Members that are restored separately must begin with the same revision, so their clocks cannot choose it. Their logs
// have a mark instead, and the first leader skips revisions before any member serves.
extension Store {
    static let restoredMark: [UInt8] = Array("/restored".utf8)
    private static let stepsAtOnceMax: Int64 = 4096

    /// Whether the store was restored for several members, and no leader has called ``skipRevisions(_:)`` yet.
    package var awaitsFirstRevision: Bool {
        get throws(StoreError) { try get(Self.restoredMark) != nil }
    }

    /// Skips revisions, compacts, and removes the mark. Only the leader can do this, and can repeat it.
    ///
    /// - Complexity: One write for each 2^31 revisions; thousands of them share a sync.
    package func skipRevisions(_ count: Int64) async throws(StoreError) {
        let target = revision.number + min(count, (.max - revision.number) / 2)
        var reached = revision.number
        while reached < target {
            reached = try await skip(from: reached, toward: target)
        }
        try await compact(at: Revision(target))
        _ = try await delete(Self.restoredMark)
    }

    /// Proposes a group of steps, and returns the revision after the last. If one fails, so do all later ones.
    private func skip(from start: Int64, toward target: Int64) async throws(StoreError) -> Int64 {
        let step = StoreLimits.receivedRevisionsMax
        let end = start + min(target - start, Self.stepsAtOnceMax * step)
        try await withCheckedContinuation { continuation in
            var previous = start
            while end - previous > step {
                receive([], after: Revision(previous), through: Revision(previous + step)) { _ in }
                previous += step
            }
            receive([], after: Revision(previous), through: Revision(end)) { continuation.resume(returning: $0) }
        }.get()
        return end
    }
}
