/// The indexes of a run that must not create an object again.
struct RunRecord: Equatable, Sendable {
    /// Operations that are no creates, and rejected ones, leave gaps. Beyond this limit, the record includes the smallest
    /// gaps, so that a repetition of their operations has an unknown outcome.
    static let rangesMax: Int = 1_024

    /// Ascending, with gaps between them.
    private(set) var ranges: [ClosedRange<UInt64>] = []

    init() {}

    /// A value that is no record includes all indexes.
    init(_ bytes: [UInt8]) {
        func number(at start: Int) -> UInt64 { bytes[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) } }
        for start in stride(from: 0, to: bytes.count, by: 16) {
            guard start + 16 <= bytes.count, number(at: start) <= number(at: start + 8) else {
                ranges = [0...UInt64.max]
                return
            }
            ranges.append(number(at: start)...number(at: start + 8))
        }
    }

    var bytes: [UInt8] {
        ranges.flatMap { [$0.lowerBound, $0.upperBound] }.flatMap { number in
            stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: number >> $0) }
        }
    }

    func contains(_ index: UInt64) -> Bool { ranges.contains { $0.contains(index) } }

    mutating func add(_ indexes: [UInt64]) {
        let all: [ClosedRange<UInt64>] = (ranges + indexes.map { $0...$0 }).sorted { $0.lowerBound < $1.lowerBound }
        ranges = Self.joined(all) { _ in false }
        guard ranges.count > Self.rangesMax else { return }
        // The newest gaps may be operations in flight, so they stay.
        let gaps: [(width: UInt64, place: Int)] = (1..<ranges.count - Self.rangesMax / 4).map {
            (ranges[$0].lowerBound - ranges[$0 - 1].upperBound, $0)
        }
        let closed: Set<Int> = Set(gaps.sorted { $0 < $1 }.prefix(ranges.count - Self.rangesMax).map(\.place))
        ranges = Self.joined(ranges, closingGapBefore: closed.contains)
    }

    private static func joined(_ sorted: [ClosedRange<UInt64>], closingGapBefore isClosed: (Int) -> Bool)
        -> [ClosedRange<UInt64>]
    {
        var joined: [ClosedRange<UInt64>] = []
        for (place, range) in sorted.enumerated() {
            if let last = joined.last,
                range.lowerBound <= last.upperBound || range.lowerBound - 1 == last.upperBound || isClosed(place)
            {
                joined[joined.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                joined.append(range)
            }
        }
        return joined
    }
}
