import Kubernetes
import Wire

/// Which run of a command decides about an extra pod. The run renews an annotation of the pod, and another run takes
/// over only when it has seen no renewal for some time. No clocks are compared.
struct SurgeLease: Equatable, Sendable {
    static let annotation: String = "scheduling.martlet.dev/renewed"
    private static let renewalInterval: Duration = .seconds(3)
    private static let duration: Duration = .seconds(10)

    private let holder: String = String(UInt64.random(in: 1 << 60 ... .max), radix: 16)
    private var value: String = ""
    private var changedAt: Timestamp?
    private var isRenewedByOther: Bool = false

    private var isOwn: Bool { value.hasPrefix(holder) }

    /// The annotation's next value.
    func renewal(now: Timestamp) -> String { "\(holder) \(now.seconds)" }

    mutating func observe(_ pod: CoreV1.Pod, now: Timestamp) {
        let current: String = pod.metadata.annotation(Self.annotation) ?? ""
        guard changedAt == nil || current != value else { return }
        value = current
        isRenewedByOther = changedAt != nil && !isOwn
        changedAt = now
    }

    /// Whether another run may still be deciding.
    func isHeldByOther(now: Timestamp) -> Bool { !isOwn && now - (changedAt ?? now) < Self.duration }

    /// Whether another run has been seen to renew it.
    func isInUseByOther(now: Timestamp) -> Bool { isRenewedByOther && isHeldByOther(now: now) }

    func isDue(now: Timestamp) -> Bool { now - (changedAt ?? now) >= Self.renewalInterval }
}
