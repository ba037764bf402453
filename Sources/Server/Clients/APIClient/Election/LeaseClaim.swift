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
    let settings: LeaseSettings
    /// Different for each process.
    let identity: String
    /// The Lease as it was last seen to change.
    private var observed: (version: String, since: Duration)?
    private var renewedAt: Duration?

    init(_ settings: LeaseSettings, identity: String) {
        self.settings = settings
        self.identity = identity
    }

    /// Whether this process holds the Lease.
    func isHeld(uptime: Duration) -> Bool { renewedAt.map { uptime - $0 < settings.renewDeadline } ?? false }

    /// Returns how long this process may wait, at most `wanted`, before it has to check ``isHeld(uptime:)`` again.
    func waitMax(_ wanted: Duration, uptime: Duration) -> Duration {
        guard let renewedAt, isHeld(uptime: uptime) else { return wanted }
        return min(wanted, renewedAt + settings.renewDeadline - uptime)
    }

    /// Returns the Lease to write; nil while another program holds it.
    ///
    /// - Parameter found: Nil if there is no such Lease.
    mutating func next(after found: CoordinationV1.Lease?, uptime: Duration, now: Timestamp) -> CoordinationV1.Lease? {
        var lease =
            found
            ?? CoordinationV1.Lease {
                $0.metadata.namespace = settings.namespace
                $0.metadata.name = settings.name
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
        lease.spec.leaseDurationSeconds = Int((settings.duration / .seconds(1)).rounded(.up))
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
