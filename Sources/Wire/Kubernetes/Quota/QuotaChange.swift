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
        /// The quota's new bytes.
        case changed([UInt8])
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
}

/// The form in which a member sends the change to the leader: whether it is limited in one byte, then a quota's status.
extension QuotaChange {
    public var bytes: [UInt8] {
        [isLimited ? 1 : 0] + ObjectCodec.bytes(CoreV1.ResourceQuotaStatus { $0.used = amounts }.tree)
    }

    private static let statusNumber: Int = 3
    private static let hardNumber: Int = 1
    private static let usedNumber: Int = 2

    /// Applies the bytes of a change to those of a quota. Resources that the quota does not limit, or has not counted yet,
    /// don't change.
    ///
    /// All writes wait for this on the leader, so it reads only the quantities that change.
    public static func apply(_ change: [UInt8], to quota: [UInt8]) throws(ProtobufError) -> Result {
        let isLimited: Bool = change.first == 1
        let amounts = try EncodedQuantities(usedNumber, in: Array(change.dropFirst()))
        var status: [UInt8] = []
        for part in try ObjectCodec.parts(at: [statusNumber], of: quota) { status += quota[part] }
        let hard = try EncodedQuantities(hardNumber, in: status)
        let used = try EncodedQuantities(usedNumber, in: status)
        var sums: [Int: Quantity] = [:]
        var exceeded: [String] = []
        for index in amounts.indices {
            guard let limit = hard.index(ofKeyAt: index, in: amounts),
                let place = used.index(ofKeyAt: index, in: amounts)
            else { continue }
            let added = try amounts.value(at: index)
            let before = try used.value(at: place)
            let sum: Quantity.Amount = max(before.amount + added.amount, .zero)
            if isLimited, added.amount.sign > 0, try sum > hard.value(at: limit).amount {
                exceeded.append(amounts.key(at: index))
            }
            if sum != before.amount {
                sums[place] = Quantity(sum, format: before.amount.isZero ? added.format : before.format)
            }
        }
        guard exceeded.isEmpty else { return .exceeded(try refusal(of: exceeded, change, quota)) }
        guard !sums.isEmpty else { return .unchanged }
        return .changed(try ObjectCodec.replacing(statusNumber, in: quota, with: used.replacing(sums)))
    }

    private static func refusal(of names: [String], _ change: [UInt8], _ bytes: [UInt8]) throws(ProtobufError) -> String
    {
        let quota = CoreV1.ResourceQuota(
            unchecked: try ObjectCodec.message(bytes, as: CoreV1.ResourceQuota.messageType))
        let requested = CoreV1.ResourceQuotaStatus(
            unchecked: try ObjectCodec.message(Array(change.dropFirst()), as: CoreV1.ResourceQuotaStatus.messageType))
        func list(_ amounts: [String: Quantity]) -> String {
            names.map { "\($0)=\((amounts[$0] ?? .zero).text)" }.joined(separator: ",")
        }
        return "exceeded quota: \(quota.metadata.name), requested: \(list(requested.used)), "
            + "used: \(list(quota.status.used)), limited: \(list(quota.status.hard))"
    }
}
