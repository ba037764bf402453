import Joining
import Synchronization

/// Notices that members of some cluster take this address for that of a peer.
///
/// The first member of a grown cluster has no flag that names the others. If it has lost its disk, only their attempts to
/// connect show that it must not found a cluster.
final class PeerContacts: Sendable {
    private let wasContacted: Atomic<Bool> = Atomic(false)

    /// Members try to reach a missing one at least every two seconds.
    private static let wait: Duration = .milliseconds(2500)

    func record() { wasContacted.store(true, ordering: .relaxed) }

    /// Waits for such attempts. Call this after the peer port is open, and before a store is created.
    ///
    /// - Throws: ``StartRefusal`` if there was one.
    func checkIsUnknown(_ plan: ClusterPlan) async throws {
        guard plan.listenPort != 0 else { return }
        try await Task.sleep(for: Self.wait)
        guard wasContacted.load(ordering: .relaxed) else { return }
        throw StartRefusal.flag(
            "--data-dir has no store, but members of a running cluster connect to --peer-listen: "
                + StartRefusal.joinRemedy(member: plan.name))
    }
}
