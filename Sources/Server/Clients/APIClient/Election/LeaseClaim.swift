import Kubernetes
internal import Wire

/// Decides who holds a Lease that several programs want, as client-go does. So Martlet and Kubernetes' own programs never
/// act at the same time.
///
/// The clocks of machines may differ: a holder is given up when its Lease has not changed for the whole duration, by the
/// clock of the observer.
///
/// - Source: tryAcquireOrRenew in staging/src/k8s.io/client-go/tools/leaderelection/leaderelection.go.
struct LeaseClaim {
    static let duration = Duration.seconds(15)
    /// A holder that could not renew its Lease for as long stops, before others begin.
    static let renewalTimeout = Duration.seconds(10)
    static let retryInterval = Duration.seconds(2)
    /// An attempt that takes longer is abandoned, so that another one fits into ``renewalTimeout``.
    static let attemptTimeout = Duration.seconds(5)

    let namespace: String
    let name: String
    /// Different for each process.
    let identity: String
    /// The Lease as it was last seen to change.
    private var observed: (version: String, since: Duration)?
    private var renewedAt: Duration?

    init(namespace: String, name: String, identity: String) {
        (self.namespace, self.name, self.identity) = (namespace, name, identity)
    }

    /// Whether this process holds the Lease.
    func isHeld(uptime: Duration) -> Bool { renewedAt.map { uptime - $0 < Self.renewalTimeout } ?? false }

    /// Returns how long this process may wait, at most `wanted`, before it has to check ``isHeld(uptime:)`` again.
    func waitMax(_ wanted: Duration, uptime: Duration) -> Duration {
        guard let renewedAt, isHeld(uptime: uptime) else { return wanted }
        return min(wanted, renewedAt + Self.renewalTimeout - uptime)
    }

    /// Returns the Lease to write; nil while another program holds it.
    ///
    /// - Parameter found: Nil if there is no such Lease.
    mutating func next(after found: CoordinationV1.Lease?, uptime: Duration, now: Timestamp) -> CoordinationV1.Lease? {
        var lease =
            found
            ?? CoordinationV1.Lease {
                $0.metadata.namespace = namespace
                $0.metadata.name = name
            }
        let holder = lease.spec.holderIdentity ?? ""
        if observed?.version != lease.metadata.resourceVersion { observed = (lease.metadata.resourceVersion, uptime) }
        if holder != identity {
            renewedAt = nil
            let duration = Duration.seconds(lease.spec.leaseDurationSeconds ?? 0)
            if !holder.isEmpty, let since = observed?.since, uptime - since < duration { return nil }
            lease.spec.acquireTime = now
            lease.spec.leaseTransitions = found == nil ? 0 : (lease.spec.leaseTransitions ?? 0) + 1
        }
        lease.spec.holderIdentity = identity
        lease.spec.leaseDurationSeconds = Int(Self.duration.components.seconds)
        lease.spec.renewTime = now
        return lease
    }

    /// The Lease that ``next(after:uptime:now:)`` has returned is written.
    ///
    /// - Parameter uptime: When that was called.
    mutating func recordWritten(uptime: Duration) { renewedAt = uptime }

    /// Returns the Lease to write so that another program need not wait; nil if this one does not hold it.
    mutating func released(_ found: CoordinationV1.Lease, now: Timestamp) -> CoordinationV1.Lease? {
        renewedAt = nil
        guard found.spec.holderIdentity == identity else { return nil }
        var lease = found
        lease.spec.holderIdentity = ""
        lease.spec.leaseDurationSeconds = 1
        (lease.spec.acquireTime, lease.spec.renewTime) = (now, now)
        return lease
    }
}
