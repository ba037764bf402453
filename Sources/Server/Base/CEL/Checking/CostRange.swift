/// The minimum and maximum of a size or cost. Sums and products saturate.
public struct CostRange: Hashable, Sendable {
    public let min: UInt64
    public let max: UInt64

    init(_ min: UInt64, _ max: UInt64) { (self.min, self.max) = (min, max) }
    init(_ both: UInt64) { self.init(both, both) }

    static let unknown = CostRange(0, .max)
    static let zero = CostRange(0)
    static let one = CostRange(1)

    static func + (a: CostRange, b: CostRange) -> CostRange {
        func add(_ a: UInt64, _ b: UInt64) -> UInt64 { a.addingReportingOverflow(b).overflow ? .max : a + b }
        return CostRange(add(a.min, b.min), add(a.max, b.max))
    }

    static func * (a: CostRange, b: CostRange) -> CostRange {
        CostRange(multiply(a.min, b.min), multiply(a.max, b.max))
    }

    static func multiply(_ a: UInt64, _ b: UInt64) -> UInt64 {
        a.multipliedReportingOverflow(by: b).overflow ? .max : a * b
    }

    /// Returns the range multiplied by a factor, rounded up.
    func scaled(_ factor: Double) -> CostRange {
        func scale(_ number: UInt64) -> UInt64 {
            let product = (Double(number) * factor).rounded(.up)
            return product >= 0x1p64 ? .max : UInt64(product)
        }
        return CostRange(scale(min), scale(max))
    }

    func union(_ other: CostRange) -> CostRange {
        CostRange(Swift.min(min, other.min), Swift.max(max, other.max))
    }
}
