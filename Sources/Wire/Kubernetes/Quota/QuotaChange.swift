public import Wire

/// A change of what is used of a quota. It commutes with others, so that the store's leader can apply it to the newest
/// state of the quota.
public struct QuotaChange: Sendable, Equatable {
    /// What is added; negative if less is used.
    public let amounts: [String: Quantity]
    /// Whether it is refused above the limit.
    public let isLimited: Bool

    public enum Result: Equatable {
        case unchanged
        case changed(CoreV1.ResourceQuota)
        /// Why it is refused, with Kubernetes' message.
        case exceeded(String)
    }

    public init(_ amounts: [String: Quantity], isLimited: Bool) {
        (self.amounts, self.isLimited) = (amounts.filter { !$0.value.isZero }, isLimited)
    }

    /// The change from one state of an object to the next.
    public init(from old: [String: Quantity], to new: [String: Quantity], isLimited: Bool) {
        self.init(new.merging(old.mapValues { .zero - $0 }, uniquingKeysWith: +), isLimited: isLimited)
    }

    /// Resources that the quota does not limit, or has not counted yet, don't change.
    public func applied(to quota: CoreV1.ResourceQuota) -> Result {
        let (hard, old) = (quota.status.hard, quota.status.used)
        var used = old
        var exceeded: [String] = []
        for (name, amount) in amounts {
            guard let limit = hard[name], let before = old[name] else { continue }
            let sum = before + amount
            if isLimited, amount.sign > 0, sum.compare(limit) > 0 { exceeded.append(name) }
            used[name] = sum.sign < 0 ? .zero : sum
        }
        if !exceeded.isEmpty {
            func list(_ amounts: [String: Quantity]) -> String {
                exceeded.sorted { $0.precedes($1) }.map { "\($0)=\((amounts[$0] ?? .zero).text)" }
                    .joined(separator: ",")
            }
            return .exceeded(
                "exceeded quota: \(quota.metadata.name), requested: \(list(amounts)), used: \(list(old)), "
                    + "limited: \(list(hard))")
        }
        guard used != old else { return .unchanged }
        var changed = quota
        changed.status.used = used
        return .changed(changed)
    }
}

/// The form in which a member sends the change to the leader: whether it is limited in one byte, then a quota's status.
extension QuotaChange {
    public var bytes: [UInt8] {
        [isLimited ? 1 : 0] + ObjectCodec.bytes(CoreV1.ResourceQuotaStatus { $0.used = amounts }.tree)
    }

    public init(_ bytes: [UInt8]) throws(ProtobufError) {
        let tree = try ObjectCodec.message(
            Array(bytes.dropFirst()), as: CoreV1.ResourceQuotaStatus.messageType)
        self.init(CoreV1.ResourceQuotaStatus(unchecked: tree).used, isLimited: bytes.first == 1)
    }
}
