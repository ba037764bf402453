package import StoreCore
internal import Synchronization

extension Store {
    /// Returns the present size of a range. Writes during the call may or may not be counted.
    ///
    /// - Complexity: O(*n*) in the keys of the range. Reads no values.
    package func size(of range: KeyRange) -> RangeSize {
        var size = RangeSize()
        var rest: KeyRange? = range
        while let next = rest { rest = shared.state.withLock { $0.core.measureLeaf(of: next, into: &size) } }
        return size
    }

    /// Bytes of earlier versions, which a compaction frees.
    package var historyBytes: Int { max(0, shared.state.withLock { $0.core.historyBytes }) }

    /// Nil if the file system reports no size.
    package var diskSpace: DiskSpace? { maintenance.diskSpace }

    /// How often this member has compacted history for lack of disk space.
    package var earlyCompactions: Int { maintenance.earlyCompactions.load(ordering: .relaxed) }
}
