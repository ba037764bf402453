import Kubernetes
import Wire

/// Which run decides about a pod. A run renews an annotation of the pod, and another one takes over only when it has seen
/// no renewal for some time. No clocks are compared.
struct Leases {
    static let renewalInterval: Duration = .seconds(2)
    /// For an extra pod, and for the taints of a command.
    static let duration: Duration = .seconds(10)
    /// For a pod that is about to be evicted. That request may take long, and its sender renews nothing meanwhile.
    private static let evictionDuration: Duration = .seconds(30)

    private struct Lease {
        var value: String
        var changedAt: Timestamp
        var isRenewed: Bool
    }

    private let holder: String
    /// By UID.
    private var leases: [String: Lease] = [:]

    init(holder: String = Self.newHolder()) { self.holder = holder }

    static func newHolder() -> String { String(UInt64.random(in: 1 << 60 ... .max), radix: 16) }

    /// The annotation's next value.
    func renewal(now: Timestamp) -> String { "\(holder) \(now.seconds)" }

    mutating func observe(_ pod: CoreV1.Pod, now: Timestamp) {
        let value: String = pod.metadata.annotation(DetachedPod.leaseAnnotation) ?? ""
        let known: Lease? = leases[pod.metadata.uid]
        if known?.value != value {
            leases[pod.metadata.uid] = Lease(value: value, changedAt: now, isRenewed: known != nil)
        }
    }

    func isOwn(_ pod: CoreV1.Pod) -> Bool {
        pod.metadata.annotation(DetachedPod.leaseAnnotation)?.hasPrefix("\(holder) ") == true
    }

    /// Whether another run may still be deciding about an observed pod.
    func isHeldByOther(_ pod: CoreV1.Pod, now: Timestamp) -> Bool {
        guard let lease = leases[pod.metadata.uid], !lease.value.isEmpty, !isOwn(pod) else { return false }
        let isExtra: Bool = pod.metadata.label(DetachedPod.label) != nil
        return now - lease.changedAt < (isExtra ? Self.duration : Self.evictionDuration)
    }

    /// Whether its lease has been seen to change.
    func isRenewed(_ pod: CoreV1.Pod) -> Bool { leases[pod.metadata.uid]?.isRenewed == true }

    /// Whether this run has to write the lease of a detached pod, to keep it or to take it over.
    func isDue(_ pod: CoreV1.Pod, now: Timestamp) -> Bool {
        guard isOwn(pod) else { return !isHeldByOther(pod, now: now) }
        return now - (leases[pod.metadata.uid]?.changedAt ?? now) >= Self.renewalInterval
    }
}
