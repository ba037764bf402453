import Logging
import Store
import StoreCore

/// Completes a restore for several members, so that its revisions are above those of every earlier cluster and restore.
package enum FirstRevision {
    private static let pause: Duration = .milliseconds(50)
    /// A leader of an earlier version never skips. Time without quorum does not count, nor does time in which it skips.
    private static let attemptsMax: Int = 600

    /// Returns when the leader has skipped revisions; at once for any other store.
    package static func settle(in store: Store) async throws {
        let logger = Logger(label: "store")
        guard try store.awaitsFirstRevision else { return }
        logger.notice("waiting for a majority of the restored members")
        var attempts = 0
        var problem = "the leader has not done so"
        while try store.awaitsFirstRevision {
            guard attempts < attemptsMax else {
                return logger.warning("no revisions were skipped (\(problem)): restart clients of any earlier restore")
            }
            do throws(StoreError) {
                let before = store.revision
                try await store.confirmNewest()
                if store.revision == before { attempts += 1 }
                if store.isDeciding, try store.awaitsFirstRevision {
                    try await store.skipRevisions(Restoration.revisionsSkipped(after: store.revision))
                }
            } catch { problem = "\(error)" }
            try await Task.sleep(for: pause)
        }
    }
}
