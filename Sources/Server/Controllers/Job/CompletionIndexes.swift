/// Completion indexes of a Job, in the format of its status: `1,3-5,7`.
struct CompletionIndexes: Hashable, Sendable {
    /// In ascending order, with gaps between them.
    private(set) var ranges: [ClosedRange<Int>] = []

    init() {}

    init(_ indexes: some Sequence<Int>) { self.init(merging: indexes.map { $0...$0 }) }

    /// Parses the indexes of a status or a rule. Ignores invalid parts and indexes from `completions` on.
    init(_ text: String, below completions: Int) {
        let parts = text.split(separator: ",").compactMap { part -> ClosedRange<Int>? in
            let limits = part.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) }
            guard let first = limits[0], first >= 0, first < completions, limits.count <= 2 else {
                return nil
            }
            guard limits.count == 2 else { return first...first }
            guard let last = limits[1], last >= first else { return nil }
            return first...min(last, completions - 1)
        }
        self.init(merging: parts)
    }

    private init(merging parts: [ClosedRange<Int>]) {
        for part in parts.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = ranges.last, part.lowerBound <= last.upperBound + 1 {
                ranges[ranges.count - 1] = last.lowerBound...max(last.upperBound, part.upperBound)
            } else {
                ranges.append(part)
            }
        }
    }

    var isEmpty: Bool { ranges.isEmpty }
    var count: Int { ranges.reduce(0) { $0 + $1.count } }

    var text: String {
        ranges.map { range in
            switch range.count {
            case 1: "\(range.lowerBound)"
            case 2: "\(range.lowerBound),\(range.upperBound)"
            default: "\(range.lowerBound)-\(range.upperBound)"
            }
        }.joined(separator: ",")
    }

    func union(_ other: CompletionIndexes) -> CompletionIndexes {
        CompletionIndexes(merging: ranges + other.ranges)
    }

    /// - Complexity: O(log *n*) in ranges.
    func contains(_ index: Int) -> Bool {
        var (low, high) = (0, ranges.count)
        while low < high {
            let middle = (low + high) / 2
            if ranges[middle].upperBound < index { low = middle + 1 } else { high = middle }
        }
        return low < ranges.count && ranges[low].contains(index)
    }

    /// Returns how many indexes both sets contain.
    func countCommon(with other: CompletionIndexes) -> Int {
        var (mine, others, count) = (0, 0, 0)
        while mine < ranges.count, others < other.ranges.count {
            let (a, b) = (ranges[mine], other.ranges[others])
            let overlap = min(a.upperBound, b.upperBound) - max(a.lowerBound, b.lowerBound) + 1
            count += max(0, overlap)
            if a.upperBound < b.upperBound { mine += 1 } else { others += 1 }
        }
        return count
    }

    /// Returns the first `count` indexes below `end` that the set does not contain.
    func missing(_ count: Int, below end: Int) -> [Int] {
        var missing: [Int] = []
        var next = 0
        for range in ranges + [end...end] {
            while next < min(range.lowerBound, end), missing.count < count {
                missing.append(next)
                next += 1
            }
            next = max(next, range.upperBound + 1)
        }
        return missing
    }
}
