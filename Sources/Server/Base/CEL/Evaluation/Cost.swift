/// The cost of an evaluation or of a part of it, in cel-go's units of about 50 ns.
///
/// A cost is never negative, and saturates at 32 bits, which is far above every limit. So an `Int` holds the sum of the
/// costs of many evaluations.
struct Cost: ExpressibleByIntegerLiteral {
    private let units: UInt32

    init(integerLiteral units: UInt32) { self.units = units }
    init(_ units: some BinaryInteger) { self.units = UInt32(clamping: units) }

    var value: Int { Int(units) }

    static func + (a: Cost, b: Cost) -> Cost { Cost(UInt64(a.units) + UInt64(b.units)) }
    static func * (a: Cost, b: Cost) -> Cost { Cost(UInt64(a.units) * UInt64(b.units)) }

    /// Returns a fraction of the cost, rounded up.
    ///
    /// - Parameter factor: Between 0 and 1.
    func scaled(_ factor: Double) -> Cost { Cost(Int((Double(units) * factor).rounded(.up))) }
}
