/// A 64-bit integer for numbers that users choose, such as amounts of resources and values of metrics. No operation or
/// conversion traps or wraps: a result that does not fit becomes ``min`` or ``max``.
///
/// A saturated sum has lost its terms, so subtracting one of them does not restore it. Keep a running total in a wider
/// type, or compute it again.
public struct SaturatingInt: Hashable, Sendable {
    public var value: Int64

    @inlinable public init(_ value: Int64) { self.value = value }

    @inlinable public init(_ value: Int) { self.value = Int64(value) }

    @inlinable public static var min: SaturatingInt { SaturatingInt(Int64.min) }
    @inlinable public static var max: SaturatingInt { SaturatingInt(Int64.max) }

    @inlinable static func limit(isNegative: Bool) -> SaturatingInt { isNegative ? .min : .max }
}

// MARK: Conversions

extension SaturatingInt {
    @inlinable public init(integerLiteral value: Int64) { self.value = value }

    @inlinable public init(_ source: some BinaryInteger) { value = Int64(clamping: source) }

    @inlinable public init(clamping source: some BinaryInteger) { value = Int64(clamping: source) }

    @inlinable public init(truncatingIfNeeded source: some BinaryInteger) { value = Int64(truncatingIfNeeded: source) }

    @inlinable public init?(exactly source: some BinaryInteger) {
        guard let value = Int64(exactly: source) else { return nil }
        self.value = value
    }

    /// Rounds toward zero. NaN becomes 0.
    @inlinable public init(_ source: some BinaryFloatingPoint) {
        if let whole = Int64(exactly: source.rounded(.towardZero)) {
            value = whole
        } else {
            self = source.isNaN ? 0 : .limit(isNegative: source < 0)
        }
    }

    @inlinable public init?(exactly source: some BinaryFloatingPoint) {
        guard let value = Int64(exactly: source) else { return nil }
        self.value = value
    }
}

extension Int64 {
    @inlinable public init(_ source: SaturatingInt) { self = source.value }
}

extension Int {
    @inlinable public init(_ source: SaturatingInt) { self.init(clamping: source.value) }
}

extension Double {
    @inlinable public init(_ source: SaturatingInt) { self.init(source.value) }
}

// MARK: Arithmetic

extension SaturatingInt: SignedInteger {
    @inlinable public static func == (a: Self, b: Self) -> Bool { a.value == b.value }

    @inlinable public static func < (a: Self, b: Self) -> Bool { a.value < b.value }

    @inlinable public func hash(into hasher: inout Hasher) { hasher.combine(value) }

    @inlinable public static func + (a: Self, b: Self) -> Self {
        let (sum, overflows) = a.value.addingReportingOverflow(b.value)
        return overflows ? limit(isNegative: b.value < 0) : Self(sum)
    }

    @inlinable public static func - (a: Self, b: Self) -> Self {
        let (difference, overflows) = a.value.subtractingReportingOverflow(b.value)
        return overflows ? limit(isNegative: b.value > 0) : Self(difference)
    }

    @inlinable public static func * (a: Self, b: Self) -> Self {
        let (product, overflows) = a.value.multipliedReportingOverflow(by: b.value)
        return overflows ? limit(isNegative: (a.value < 0) != (b.value < 0)) : Self(product)
    }

    /// Rounds toward zero. A division by zero gives the limit with the sign of `a`, or 0 if `a` is 0.
    @inlinable public static func / (a: Self, b: Self) -> Self {
        let (quotient, overflows) = a.value.dividedReportingOverflow(by: b.value)
        return overflows && a.value != 0 ? limit(isNegative: a.value < 0 && b.value == 0) : Self(quotient)
    }

    /// A division by zero leaves all of `a`.
    @inlinable public static func % (a: Self, b: Self) -> Self {
        Self(a.value.remainderReportingOverflow(dividingBy: b.value).partialValue)
    }

    @inlinable public static func += (a: inout Self, b: Self) { a = a + b }
    @inlinable public static func -= (a: inout Self, b: Self) { a = a - b }
    @inlinable public static func *= (a: inout Self, b: Self) { a = a * b }
    @inlinable public static func /= (a: inout Self, b: Self) { a = a / b }
    @inlinable public static func %= (a: inout Self, b: Self) { a = a % b }

    @inlinable public func distance(to other: Self) -> Int { Int(other - self) }
    @inlinable public func advanced(by distance: Int) -> Self { self + Self(distance) }

    @inlinable public var magnitude: UInt64 { value.magnitude }

    public var description: String { value.description }
}

// MARK: Bits

extension SaturatingInt {
    @inlinable public var words: Int64.Words { value.words }
    @inlinable public var bitWidth: Int { value.bitWidth }
    @inlinable public var trailingZeroBitCount: Int { value.trailingZeroBitCount }

    @inlinable public static prefix func ~ (a: Self) -> Self { Self(~a.value) }
    @inlinable public static func &= (a: inout Self, b: Self) { a.value &= b.value }
    @inlinable public static func |= (a: inout Self, b: Self) { a.value |= b.value }
    @inlinable public static func ^= (a: inout Self, b: Self) { a.value ^= b.value }

    @inlinable public static func <<= (a: inout Self, count: some BinaryInteger) {
        a = Self(Int128(a.value) << Swift.min(Int(clamping: count), Int64.bitWidth))
    }

    @inlinable public static func >>= (a: inout Self, count: some BinaryInteger) {
        a = Self(Int128(a.value) >> Swift.max(Int(clamping: count), -Int64.bitWidth))
    }
}
