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

    /// Applies the bytes of a change to those of a quota.
    public static func apply(_ change: [UInt8], to quota: [UInt8]) throws(ProtobufError) -> Result {
        try apply(all: [change], to: quota)
    }

    /// Applies changes one after the other, or none. Resources that the quota does not limit, or has not counted yet, don't
    /// change.
    ///
    /// All writes wait for this on the leader, so it reads only the quantities that change, and each of them once.
    public static func apply(all changes: [[UInt8]], to quota: [UInt8]) throws(ProtobufError) -> Result {
        var status: [UInt8] = []
        for part in try ObjectCodec.parts(at: [statusNumber], of: quota) { status += quota[part] }
        var usage: Usage = try Usage(status)
        for change in changes {
            let exceeded: [String] = try usage.add(change)
            guard exceeded.isEmpty else { return .exceeded(try refusal(of: exceeded, change, quota)) }
        }
        guard let changed = usage.changedStatus else { return .unchanged }
        return .changed(try ObjectCodec.replacing(statusNumber, in: quota, with: changed))
    }

    /// The status of a quota, while changes are added to it.
    private struct Usage {
        private struct Entry {
            let first: Quantity.Amount
            var amount: Quantity.Amount
            var format: Quantity.Format
            /// Nil if the quota does not limit the resource.
            let limit: Quantity.Amount?
        }

        private let hard: EncodedQuantities
        private let used: EncodedQuantities
        /// By the index in ``used``; nil until a change names the resource.
        private var entries: [Entry?]

        init(_ status: [UInt8]) throws(ProtobufError) {
            hard = try EncodedQuantities(hardNumber, in: status)
            used = try EncodedQuantities(usedNumber, in: status)
            entries = Array(repeating: nil, count: used.indices.count)
        }

        /// Returns the resources that the change takes above their limits.
        mutating func add(_ change: [UInt8]) throws(ProtobufError) -> [String] {
            let isLimited: Bool = change.first == 1
            let amounts = try EncodedQuantities(usedNumber, in: Array(change.dropFirst()))
            var exceeded: [String] = []
            for index in amounts.indices {
                guard let place = used.index(ofKeyAt: index, in: amounts) else { continue }
                if entries[place] == nil { entries[place] = try entry(at: place) }
                guard var entry = entries[place], let limit = entry.limit else { continue }
                let added = try amounts.value(at: index)
                if entry.amount.isZero { entry.format = added.format }
                entry.amount = max(entry.amount + added.amount, .zero)
                entries[place] = entry
                if isLimited, added.amount.sign > 0, entry.amount > limit { exceeded.append(amounts.key(at: index)) }
            }
            return exceeded
        }

        private func entry(at place: Int) throws(ProtobufError) -> Entry {
            let value = try used.value(at: place)
            var limit: Quantity.Amount?
            if let index = hard.index(ofKeyAt: place, in: used) { limit = try hard.value(at: index).amount }
            return Entry(first: value.amount, amount: value.amount, format: value.format, limit: limit)
        }

        /// Nil if all amounts are as they were.
        var changedStatus: [UInt8]? {
            var sums: [Int: Quantity] = [:]
            for case (let place, let entry?) in entries.enumerated() where entry.amount != entry.first {
                sums[place] = Quantity(entry.amount, format: entry.format)
            }
            return sums.isEmpty ? nil : used.replacing(sums)
        }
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
