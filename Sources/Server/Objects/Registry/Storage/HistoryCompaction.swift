public import Store
public import StoreCore

/// Compacts history regularly, so that the store does not keep every version of every object.
///
/// The history of the last interval is always available. History from before the last two intervals is not. Has no
/// clock: the caller reports when an interval has passed.
///
/// - Source: kube-apiserver's `--etcd-compaction-interval`.
public struct HistoryCompaction: Sendable {
    private let store: Store
    /// The newest revision at the end of the last interval.
    private var mark: Revision

    public init(of store: Store) {
        self.store = store
        mark = store.revision
    }

    /// Compacts at the revision of the previous call, unless that is already compacted.
    ///
    /// - Throws: ``StoreError``, but never `.compacted`: another member may already have compacted the revision.
    public mutating func intervalPassed() async throws(StoreError) {
        let old = mark
        mark = store.revision
        guard old > store.compactedRevision else { return }
        do throws(StoreError) { try await store.compact(at: old) } catch .compacted { return }
    }
}
