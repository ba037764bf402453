/// The indexes of a run that must not create an object again: a bitmap in which equal neighboring words are stored once.
struct RunRecord: Equatable, Sendable {
    /// Operations that are no creates, and rejected ones, leave gaps. Half a million consecutive indexes fit with any gaps.
    /// Beyond this limit, the record includes the smallest gaps, so that a repetition of their operations has an unknown
    /// outcome.
    static let segmentsMax: Int = 8_192

    /// Gives its bits to each word of 64 indexes, up to the start of the next segment.
    private struct Segment {
        let start: UInt64
        var bits: UInt64
    }

    private static let segmentBytes: Int = 16

    /// The segments in ascending order. The last one has no bits.
    private(set) var bytes: [UInt8] = []

    init() {}

    /// A value that is no record includes all indexes.
    init(_ bytes: [UInt8]) {
        let all: [Segment] = [Segment(start: 0, bits: .max), Segment(start: UInt64.max / 64 + 1, bits: 0)]
        self.bytes = bytes.count.isMultiple(of: Self.segmentBytes) ? bytes : Self.bytes(of: all)
    }

    var segmentCount: Int { bytes.count / Self.segmentBytes }

    /// - Complexity: O(log *n*) in segments.
    func contains(_ index: UInt64) -> Bool { bits(ofWord: index / 64) & (1 << (index % 64)) != 0 }

    mutating func add(_ indexes: [UInt64]) {
        var added: [UInt64: UInt64] = [:]
        for index in indexes { added[index / 64, default: 0] |= 1 << (index % 64) }
        var starts: Set<UInt64> = Set((0..<segmentCount).map { segment(at: $0).start })
        for word in added.keys { starts.formUnion([word, word + 1]) }
        var segments: [Segment] = []
        for start in starts.sorted() {
            let word: UInt64 = bits(ofWord: start) | (added[start] ?? 0)
            if word != segments.last?.bits ?? 0 { segments.append(Segment(start: start, bits: word)) }
        }
        bytes = Self.bytes(of: Self.limited(segments))
    }

    private func bits(ofWord word: UInt64) -> UInt64 {
        var low: Int = 0
        var high: Int = segmentCount
        while low < high {
            let middle: Int = (low + high) / 2
            if segment(at: middle).start <= word { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? 0 : segment(at: low - 1).bits
    }

    private func segment(at place: Int) -> Segment {
        func number(at start: Int) -> UInt64 { bytes[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) } }
        return Segment(start: number(at: place * Self.segmentBytes), bits: number(at: place * Self.segmentBytes + 8))
    }

    private static func bytes(of segments: [Segment]) -> [UInt8] {
        segments.flatMap { [$0.start, $0.bits] }.flatMap { (number: UInt64) in
            stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: number >> $0) }
        }
    }

    /// Joins the neighbors whose union adds the fewest indexes.
    private static func limited(_ segments: [Segment]) -> [Segment] {
        guard segments.count > segmentsMax else { return segments }
        func addedCount(to place: Int, by other: Int) -> Double {
            let words: Double = Double(segments[place + 1].start - segments[place].start)
            return words * Double((segments[other].bits & ~segments[place].bits).nonzeroBitCount)
        }
        // The newest gaps may be operations in flight, so they stay.
        let costs: [(count: Double, place: Int)] = (1..<segments.count - segmentsMax / 4).map { (place: Int) in
            (addedCount(to: place, by: place - 1) + addedCount(to: place - 1, by: place), place)
        }
        let joined: Set<Int> = Set(costs.sorted { $0 < $1 }.prefix(segments.count - segmentsMax).map(\.place))
        var kept: [Segment] = []
        for (place, segment) in segments.enumerated() {
            if joined.contains(place) { kept[kept.count - 1].bits |= segment.bits } else { kept.append(segment) }
        }
        return kept
    }
}
