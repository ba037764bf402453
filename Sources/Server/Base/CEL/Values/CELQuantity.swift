internal import Wire

/// A quantity with the form in which Kubernetes holds it: whole digits and a power of ten.
///
/// The form decides whether it converts to an integer, and how a double is rounded: `700m` gives 0.7000000000000001.
///
/// - Source: k8s.io/apimachinery/pkg/api/resource, quantity.go and amount.go.
public struct CELQuantity: Sendable {
    let value: Quantity
    /// The power of ten of the last digit.
    private let exponent: Int
    /// Whether the digits are held in 64 bits, and not as a number of any length.
    private let isShort: Bool

    private init(_ value: Quantity, exponent: Int, isShort: Bool) {
        self.value = value
        self.exponent = exponent
        self.isShort = isShort
    }

    init(_ int: Int64) { self.init(Quantity(Int(int), format: .decimalExponent), exponent: 0, isShort: true) }

    init(parsing text: String) throws(QuantityError) {
        let parsed = try ParsedQuantity(text.utf8)
        let amount: Quantity.Amount = parsed.amount
        let isClamped: Bool =
            parsed.format == .binarySI && amount.exponent == 0 && amount.mantissa.magnitude == Int64.max
        // Other numbers are rounded to nanos.
        let keepsExponent: Bool = parsed.isShort || amount.isZero || isClamped
        self.init(try Quantity(parsing: text), exponent: keepsExponent ? amount.exponent : -9, isShort: parsed.isShort)
    }

    /// Nil unless it is held as an integer. `1.5Gi`, `2000m` and `1.0` are not, although they are whole.
    var integer: Int64? { isShort && exponent >= 0 ? Self.digits(of: value, exponent: 0) : nil }

    var approximation: Double {
        let amount: Quantity.Amount = value.amount
        // Like Go's math.Pow10, which combines two tables.
        let high: Double = Self.double(1, exponent: exponent / 32 * 32)
        let low: Double = Self.double(1, exponent: abs(exponent % 32))
        return Self.double(amount.mantissa, exponent: amount.exponent - exponent)
            * (exponent < 0 ? high / low : high * low)
    }

    /// Returns the sum or the difference.
    func combined(with other: CELQuantity, _ operation: (Quantity, Quantity) -> Quantity) -> CELQuantity {
        let result: Quantity = operation(value, other.value)
        let areShort: Bool = isShort && other.isShort
        if areShort, other.value.isZero { return self }
        if areShort, value.isZero { return CELQuantity(result, exponent: other.exponent, isShort: true) }
        let finest: Int = min(exponent, other.exponent)
        let fits: Bool = [value, other.value, result].allSatisfy { Self.digits(of: $0, exponent: finest) != nil }
        return CELQuantity(result, exponent: finest, isShort: areShort && fits)
    }

    /// Nil if they do not fit in 64 bits.
    private static func digits(of quantity: Quantity, exponent: Int) -> Int64? {
        let digits: Int64 = quantity.amount.scaled(toExponent: exponent)
        return Quantity.Amount(mantissa: Int128(digits), exponent: exponent) == quantity.amount ? digits : nil
    }

    /// The nearest double, which may be infinite.
    private static func double(_ digits: Int128, exponent: Int) -> Double { Double("\(digits)e\(exponent)") ?? .nan }
}
