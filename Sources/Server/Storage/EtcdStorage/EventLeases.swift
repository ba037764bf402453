import Etcd
import Synchronization

/// The leases with which events end in etcd.
///
/// - Source: leaseManager in staging/src/k8s.io/apiserver/pkg/storage/etcd3/lease_manager.go.
final class EventLeases: Sendable {
    private struct Lease {
        var number: Int64
        var keyCount = 0
        let end: ContinuousClock.Instant
    }

    private static let reuseMax = Duration.seconds(60)
    private static let keysMax = 1000

    private let client: EtcdClient
    /// Nil if events do not end.
    private let lifetime: Duration?
    private let lease = Mutex<Lease?>(nil)

    init(_ client: EtcdClient, lifetime: Duration?) { (self.client, self.lifetime) = (client, lifetime) }

    /// Lets the next event have a new lease.
    func forget() { lease.withLock { $0 = nil } }

    /// Returns the lease for an event that is written now; 0 if events do not end.
    func current() async throws(EtcdError) -> Int64 {
        guard let lifetime else { return 0 }
        let now = ContinuousClock.now
        let known = lease.withLock { lease -> Int64? in
            guard let found = lease, found.end > now, found.keyCount < Self.keysMax else { return nil }
            lease?.keyCount += 1
            return found.number
        }
        if let known { return known }
        // As long as for the last event that gets it.
        let reuse = min(Self.reuseMax, lifetime / 20)
        let number = try await client.grantLease(seconds: Int((lifetime + reuse).components.seconds))
        lease.withLock { $0 = Lease(number: number, keyCount: 1, end: now + reuse) }
        return number
    }
}
