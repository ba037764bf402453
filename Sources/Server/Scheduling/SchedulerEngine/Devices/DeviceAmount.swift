/// An amount of a device's capacity or of a counter, exact to a billionth as Kubernetes' quantities are.
public struct DeviceAmount: Hashable, Comparable, Sendable {
    /// The units in which it was written.
    public enum Format: Sendable { case decimalSI, decimalExponent, binarySI }

    public var billionths: Int128
    public var format: Format

    public init(billionths: Int128, format: Format = .decimalSI) {
        (self.billionths, self.format) = (billionths, format)
    }

    public init(_ units: Int64, format: Format = .decimalSI) {
        self.init(billionths: Int128(units) * Self.billion, format: format)
    }

    private static let billion: Int128 = 1_000_000_000

    /// In whole units, rounded away from zero.
    var units: Int64 {
        let (whole, rest) = billionths.quotientAndRemainder(dividingBy: Self.billion)
        return Int64(clamping: whole + rest.signum())
    }

    public static func == (one: Self, other: Self) -> Bool { one.billionths == other.billionths }
    public static func < (one: Self, other: Self) -> Bool { one.billionths < other.billionths }
    public func hash(into hasher: inout Hasher) { hasher.combine(billionths) }

    static func += (sum: inout Self, other: Self) { sum.billionths &+= other.billionths }
    static func -= (difference: inout Self, other: Self) { difference.billionths &-= other.billionths }
}
