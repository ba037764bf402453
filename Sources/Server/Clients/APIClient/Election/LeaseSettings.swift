/// The Lease of a leader election, and its timing. The defaults are those of Kubernetes' components.
public struct LeaseSettings: Equatable, Sendable {
    public var namespace: String = "kube-system"
    public var name: String
    /// Others take over a Lease that has not changed for this long.
    public var duration: Duration = .seconds(15)
    /// A holder that could not renew its Lease for this long stops, before others begin.
    public var renewDeadline: Duration = .seconds(10)
    public var retryPeriod: Duration = .seconds(2)

    public init(name: String) { self.name = name }

    /// Why two holders could act at the same time with this timing; nil if they cannot.
    public var problem: String? {
        if retryPeriod <= .zero || renewDeadline <= retryPeriod * 1.2 {
            return "the renew deadline must be more than 1.2 times the retry period, which must be positive"
        }
        return duration > renewDeadline ? nil : "the lease duration must be longer than the renew deadline"
    }

    /// An attempt that takes longer is abandoned, so that another one fits into ``renewDeadline``.
    var attemptTimeout: Duration { renewDeadline / 2 }
}
