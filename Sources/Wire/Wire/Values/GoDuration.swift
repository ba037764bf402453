/// A duration as Kubernetes writes it: `1h2m3s`, `1.5s`, `100ms`.
public struct GoDuration: Hashable, Sendable {
    public let nanoseconds: Int64

    public init(nanoseconds: Int64) { self.nanoseconds = nanoseconds }

    public var duration: Duration { .nanoseconds(nanoseconds) }

    /// Reads `-1h2m3.5s`: numbers, each with one of the units `ns us µs ms s m h`.
    ///
    /// - Throws: ``GoDurationError`` in the words of Go's package time.
    public init(parsing text: String) throws(GoDurationError) {
        nanoseconds = try text.withBytes { bytes in
            Result { () throws(GoDurationError) in try DurationParser(text: bytes).nanoseconds() }
        }.get()
    }

    /// The text that Go writes. Less than a second has one unit, `1.5ms`; longer durations have hours, minutes and
    /// seconds.
    public var text: String {
        if nanoseconds == 0 { return "0s" }
        let sign = nanoseconds < 0 ? "-" : ""
        let magnitude = nanoseconds.magnitude
        switch magnitude {
        case ..<1_000: return "\(sign)\(magnitude)ns"
        case ..<1_000_000: return "\(sign)\(fraction(magnitude, of: 1_000))µs"
        case ..<1_000_000_000: return "\(sign)\(fraction(magnitude, of: 1_000_000))ms"
        default: break
        }
        let minutes = magnitude / 60_000_000_000
        let seconds = "\(fraction(magnitude % 60_000_000_000, of: 1_000_000_000))s"
        if minutes == 0 { return sign + seconds }
        if minutes < 60 { return "\(sign)\(minutes)m\(seconds)" }
        return "\(sign)\(minutes / 60)h\(minutes % 60)m\(seconds)"
    }

    /// `number / unit` as a decimal without trailing zeros.
    private func fraction(_ number: UInt64, of unit: UInt64) -> String {
        let (whole, rest) = number.quotientAndRemainder(dividingBy: unit)
        if rest == 0 { return "\(whole)" }
        var digits = "\(unit + rest)".dropFirst()  // keeps the zeros in front
        while digits.last == "0" { digits.removeLast() }
        return "\(whole).\(digits)"
    }
}

/// Why a text is not a valid duration, in the words of Go's package time.
public struct GoDurationError: Error, Equatable, CustomStringConvertible {
    public let description: String

    public init(description: String) { self.description = description }
}

private struct DurationParser {
    let text: TextBytes
    /// The magnitude of the most negative duration.
    private let magnitudeMax: UInt64 = 1 << 63

    init(text: TextBytes) { self.text = text }

    func nanoseconds() throws(GoDurationError) -> Int64 {
        var rest = text
        let isNegative = rest.first == UInt8(ascii: "-")
        if isNegative || rest.first == UInt8(ascii: "+") { rest = rest.dropFirst() }
        if rest.elementsEqual("0".utf8) { return 0 }
        guard !rest.isEmpty else { throw invalid() }
        var total: UInt64 = 0
        while !rest.isEmpty {
            let (sum, overflows) = total.addingReportingOverflow(try scanTerm(&rest))
            guard !overflows, sum <= magnitudeMax else { throw invalid() }
            total = sum
        }
        if isNegative { return Int64(truncatingIfNeeded: 0 &- total) }
        guard total < magnitudeMax else { throw invalid() }
        return Int64(total)
    }

    /// A number and its unit, in nanoseconds.
    private func scanTerm(_ rest: inout TextBytes) throws(GoDurationError) -> UInt64 {
        let whole = rest.prefix(while: isDigit)
        rest = rest.dropFirst(whole.count)
        var fraction = rest.prefix(0)
        if rest.first == UInt8(ascii: ".") {
            rest = rest.dropFirst()
            fraction = rest.prefix(while: isDigit)
            rest = rest.dropFirst(fraction.count)
        }
        guard !whole.isEmpty || !fraction.isEmpty else { throw invalid() }
        let unit = try scanUnit(&rest)
        var number: UInt64 = 0
        for digit in whole {
            let (tens, tooLarge) = number.multipliedReportingOverflow(by: 10)
            let (sum, overflows) = tens.addingReportingOverflow(UInt64(digit - UInt8(ascii: "0")))
            guard !tooLarge, !overflows, sum <= magnitudeMax else { throw invalid() }
            number = sum
        }
        let (product, overflows) = number.multipliedReportingOverflow(by: unit)
        guard !overflows, product <= magnitudeMax else { throw invalid() }
        return product + part(fraction, of: unit)
    }

    /// The fraction of a unit, computed with doubles as in Go; at most the unit.
    private func part(_ digits: TextBytes, of unit: UInt64) -> UInt64 {
        var number: UInt64 = 0
        var scale: Double = 1
        for digit in digits {
            guard number <= magnitudeMax / 10 else { break }
            let next: UInt64 = number * 10 + UInt64(digit - UInt8(ascii: "0"))
            guard next <= magnitudeMax else { break }
            number = next
            scale *= 10
        }
        return UInt64(Double(number) * (Double(unit) / scale))
    }

    private func scanUnit(_ rest: inout TextBytes) throws(GoDurationError) -> UInt64 {
        let unit = rest.prefix { $0 != UInt8(ascii: ".") && !isDigit($0) }
        rest = rest.dropFirst(unit.count)
        switch unit.cursor.repairedString(unit.indices) {
        case "":
            throw GoDurationError(
                description: "time: missing unit in duration \(goQuoted(text))")
        case "ns": return 1
        case "us", "\u{B5}s", "\u{3BC}s": return 1_000
        case "ms": return 1_000_000
        case "s": return 1_000_000_000
        case "m": return 60_000_000_000
        case "h": return 3_600_000_000_000
        default:
            throw GoDurationError(
                description: "time: unknown unit \(goQuoted(unit)) in duration \(goQuoted(text))")
        }
    }

    private func isDigit(_ byte: UInt8) -> Bool {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
    }

    private func invalid() -> GoDurationError {
        GoDurationError(description: "time: invalid duration \(goQuoted(text))")
    }
}
