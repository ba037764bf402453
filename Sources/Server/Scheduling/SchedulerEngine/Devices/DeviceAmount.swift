/// An amount of a device's capacity or of a counter, exact to a billionth as Kubernetes' quantities are.
///
/// An amount is limited to 96 bits when it is created, so that running totals are exact.
public struct DeviceAmount: Hashable, Comparable, Sendable {
    /// The units in which it was written.
    public enum Format: Sendable { case decimalSI, decimalExponent, binarySI }

    public private(set) var billionths: Int128
    public var format: Format

    public init(billionths: Int128, format: Format = .decimalSI) {
        self.billionths = min(max(billionths, -Self.billionthsMax), Self.billionthsMax)
        self.format = format
    }

    public init(_ units: Int64, format: Format = .decimalSI) {
        self.init(billionths: Int128(units) * Self.billion, format: format)
    }

    private static let billion: Int128 = 1_000_000_000
    private static let billionthsMax: Int128 = 1 << 96

    /// In whole units, rounded away from zero.
    var units: SaturatingInt {
        let (whole, rest) = billionths.quotientAndRemainder(dividingBy: Self.billion)
        return SaturatingInt(whole + rest.signum())
    }

    public static func == (one: Self, other: Self) -> Bool { one.billionths == other.billionths }
    public static func < (one: Self, other: Self) -> Bool { one.billionths < other.billionths }
    public func hash(into hasher: inout Hasher) { hasher.combine(billionths) }

    static func += (sum: inout Self, other: Self) { sum.billionths += other.billionths }
    static func -= (difference: inout Self, other: Self) { difference.billionths -= other.billionths }
}
