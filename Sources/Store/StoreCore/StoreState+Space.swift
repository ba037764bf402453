/// The number and size of the keys in a range, without their history.
package struct RangeSize: Equatable, Sendable {
    package var keys: Int = 0
    /// Counted as in ``StoreState/dataBytes``.
    package var bytes: Int = 0

    package init() {}
}

extension StoreState {
    /// Adds the keys of `range` in one leaf to `size`, so that the caller can release the state between leaves.
    ///
    /// - Returns: The rest of the range; nil at its end.
    package func measureLeaf(of range: KeyRange, into size: inout RangeSize) -> KeyRange? {
        let leaf = keys.leafIndex(for: range.start.raw)
        let count = keys.leaves[leaf].count
        let isInside = count == 0 || keys.leaves[leaf].isBeforeEnd(count - 1, of: range)
        for position in keys.leaves[leaf].search(range.start.raw).entry..<count {
            guard isInside || keys.leaves[leaf].isBeforeEnd(position, of: range) else { break }
            let entry = keys.leaves[leaf][position]
            if !entry.isDelete { size.keys += 1 }
            size.bytes += entry.dataBytes
        }
        guard leaf + 1 < keys.leaves.count, keys.leaves[leaf + 1].isBeforeEnd(0, of: range) else { return nil }
        return KeyRange(from: keys.leaves[leaf + 1].key(of: 0), to: range.end)
    }

    /// Returns the revision at which to compact so that history does not fill the disk; nil if there is no need.
    ///
    /// History may take half as much as is free. The newest segments keep theirs, up to half of that limit, so that
    /// most watches can resume.
    package func earlyCompaction(freeBytes: Int) -> Revision? {
        let bytesMax = freeBytes / 2
        guard historyBytes > max(bytesMax, Self.earlyCompactionBytesMin) else { return nil }
        var newerBytes = 0
        for (_, use) in segments.uses.sorted(by: { $0.key > $1.key }) where use.isSealed {
            newerBytes += use.fileBytes
            guard newerBytes > bytesMax / 2, let last = use.revisions?.upperBound else { continue }
            let revision = min(last.next, published)
            return revision > compacted ? revision : nil
        }
        return nil
    }

    /// Less history than this is not the reason for a full disk.
    private static let earlyCompactionBytesMin: Int = 1024 * 1024
}
