/// A set of the numbers of one message's fields, which are less than 64. Its sequence is ascending.
public struct FieldNumbers: Sendable, Sequence, IteratorProtocol {
    @usableFromInline var bits: UInt64 = 0

    public init() {}

    init(bits: UInt64) { self.bits = bits }

    @inlinable public var count: Int { bits.nonzeroBitCount }

    @inlinable public func contains(_ number: Int) -> Bool { bits >> number & 1 == 1 }

    @inlinable public mutating func insert(_ number: Int) { bits |= 1 << number }

    @inlinable
    public func union(_ other: FieldNumbers) -> FieldNumbers {
        var both = self
        both.bits |= other.bits
        return both
    }

    @inlinable public func isDisjoint(with other: FieldNumbers) -> Bool { bits & other.bits == 0 }

    @inlinable
    public mutating func next() -> Int? {
        guard bits != 0 else { return nil }
        defer { bits &= bits - 1 }
        return bits.trailingZeroBitCount
    }
}
