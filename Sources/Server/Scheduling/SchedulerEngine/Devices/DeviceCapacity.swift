/// How much of something a device has, and in which portions claims get it.
public struct DeviceCapacity: Hashable, Sendable {
    public struct Policy: Hashable, Sendable {
        /// What a claim gets that asks for no amount.
        public var `default`: DeviceAmount?
        /// In ascending order; empty if any amount in the range is valid.
        public var values: [DeviceAmount]
        public var range: Range?

        public init(default: DeviceAmount? = nil, values: [DeviceAmount] = [], range: Range? = nil) {
            (self.default, self.values, self.range) = (`default`, values, range)
        }
    }

    public struct Range: Hashable, Sendable {
        public var min: DeviceAmount
        public var max: DeviceAmount?
        /// Amounts are the least one and a multiple of this.
        public var step: DeviceAmount?

        public init(min: DeviceAmount, max: DeviceAmount? = nil, step: DeviceAmount? = nil) {
            (self.min, self.max, self.step) = (min, max, step)
        }
    }

    public var amount: DeviceAmount
    public var policy: Policy?

    public init(_ amount: DeviceAmount, policy: Policy? = nil) { (self.amount, self.policy) = (amount, policy) }

    /// Returns what a claim gets that asks for an amount, or for none; nil if the policy has no such portion, or if
    /// the amount is negative or saturated.
    func portion(for requested: DeviceAmount?) -> DeviceAmount? {
        if let requested, requested.billionths < 0 || requested.units == .max { return nil }
        guard let policy else { return requested ?? max(amount, DeviceAmount(0)) }
        let portion = requested.map(policy.rounded) ?? policy.default ?? amount
        if portion == policy.default { return portion }
        if let range = policy.range { return range.contains(portion) ? portion : nil }
        return policy.values.isEmpty || policy.values.contains(portion) ? portion : nil
    }
}

extension DeviceCapacity.Policy {
    fileprivate func rounded(_ amount: DeviceAmount) -> DeviceAmount {
        range?.rounded(amount) ?? values.first { amount <= $0 } ?? amount
    }
}

extension DeviceCapacity.Range {
    fileprivate func rounded(_ amount: DeviceAmount) -> DeviceAmount {
        if amount < min { return min }
        guard let step = step?.units, step > 0 else { return amount }
        let excess: SaturatingInt = amount.units - min.units
        let steps: SaturatingInt = excess / step + (excess % step == 0 ? 0 : 1)
        let units: Int128 = Int128(min.units.value) + Int128(steps.value) * Int128(step.value)
        return DeviceAmount(billionths: units * 1_000_000_000, format: .binarySI)
    }

    fileprivate func contains(_ amount: DeviceAmount) -> Bool {
        if let max, amount > max { return false }
        guard let step = step?.units, step > 0 else { return true }
        return (amount.units - min.units) % step == 0
    }
}
