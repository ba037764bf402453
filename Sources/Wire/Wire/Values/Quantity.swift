@_exported public import Saturating

/// An amount of a resource, such as `250m` or `1Gi`, in Kubernetes' canonical form.
///
/// Two are equal if their texts are equal; compare ``amount`` to compare their values.
public struct Quantity: Hashable, Sendable {
    /// The units of a quantity, which sums keep.
    public enum Format: Sendable {
        /// `n u m k M G T P E`: powers of 1000.
        case decimalSI
        /// `e3`, `e-6`: powers of ten.
        case decimalExponent
        /// `Ki Mi Gi Ti Pi Ei`: powers of 1024.
        case binarySI
    }

    /// In canonical form.
    public let text: String

    /// `text` must be canonical, as in every tree.
    init(canonical text: String) { self.text = text }

    /// Reads a quantity as Kubernetes does.
    ///
    /// Rounds to nine decimals, away from zero. Limits binary units to 2^63-1.
    ///
    /// - Complexity: O(*n*); no allocation if the text has up to 15 bytes.
    /// - Source: k8s.io/apimachinery, `resource.ParseQuantity`.
    public init(parsing text: some StringProtocol) throws(QuantityError) {
        try self.init(utf8: text.utf8)
    }

    /// Reads a quantity from its UTF-8 bytes; as ``init(parsing:)``.
    public init(utf8 bytes: some Collection<UInt8>) throws(QuantityError) {
        let parsed = try ParsedQuantity(bytes)
        if parsed.keepsText {
            text = String(decoding: bytes, as: UTF8.self)
        } else {
            text = parsed.amount.canonicalText(parsed.format)
        }
    }

    /// The quantity of an amount, in `format` if that represents it exactly.
    public init(_ amount: Amount, format: Format = .decimalSI) {
        text = amount.canonicalText(format)
    }

    /// A whole number of units.
    public init(_ units: Int, format: Format = .decimalSI) {
        self.init(Amount(mantissa: Int128(units), exponent: 0), format: format)
    }

    /// A number of thousandths.
    public init(milli: Int, format: Format = .decimalSI) {
        self.init(Amount(mantissa: Int128(milli), exponent: -3), format: format)
    }
}

extension Quantity {
    private var parsed: ParsedQuantity {
        // Parsers reject an invalid text. A value that was created without one counts as zero.
        text.withBytes { (try? ParsedQuantity($0)) ?? ParsedQuantity() }
    }

    /// Its numeric value. O(length of ``text``).
    public var amount: Amount { parsed.amount }

    public var format: Format { parsed.format }

    /// In whole units, rounded away from zero and clamped to 64 bits.
    public var units: SaturatingInt { SaturatingInt(amount.scaled(toExponent: 0)) }

    /// In thousandths, rounded away from zero and clamped to 64 bits.
    public var milliunits: SaturatingInt { SaturatingInt(amount.scaled(toExponent: -3)) }

    public var isZero: Bool { amount.isZero }

    /// -1, 0 or 1.
    public var sign: Int { amount.sign }

    /// -1, 0 or 1 if this is less than, equal to or greater than the other.
    public func compare(_ other: Quantity) -> Int {
        let (a, b) = (amount, other.amount)
        return a < b ? -1 : b < a ? 1 : 0
    }

    /// The sum, in the format of `a`, or of `b` if `a` is zero.
    public static func + (a: Quantity, b: Quantity) -> Quantity { a.combined(with: b, +) }

    /// The difference, in the format of `a`, or of `b` if `a` is zero.
    public static func - (a: Quantity, b: Quantity) -> Quantity { a.combined(with: b, -) }

    public static func += (a: inout Quantity, b: Quantity) { a = a + b }

    public static func -= (a: inout Quantity, b: Quantity) { a = a - b }

    private func combined(
        with other: Quantity, _ operation: (Amount, Amount) -> Amount
    ) -> Quantity {
        let (a, b) = (parsed, other.parsed)
        let format = a.amount.isZero ? b.format : a.format
        return Quantity(operation(a.amount, b.amount), format: format)
    }
}

/// Why a text is not a valid quantity, in Kubernetes' words.
public enum QuantityError: Error, Equatable, CustomStringConvertible {
    /// The text does not have the form of a quantity.
    case format
    /// The suffix is unknown.
    case suffix

    public var description: String {
        switch self {
        case .format:
            "quantities must match the regular expression "
                + "'^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
        case .suffix: "unable to parse quantity's suffix"
        }
    }
}

extension Quantity: FieldValue {
    public init?(_ value: Value) {
        guard case .string(let text) = value else { return nil }
        self.text = text
    }
    public var value: Value { .string(text) }
    public static var zero: Quantity { Quantity(canonical: "0") }
}
