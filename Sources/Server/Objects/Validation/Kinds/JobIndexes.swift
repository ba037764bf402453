import APIErrors
internal import Wire

/// Indexes of a job's pods as text: `1,3-5,7`.
struct JobIndexes {
    private(set) var ranges: [ClosedRange<Int>] = []

    var count: Int { ranges.reduce(0) { $0 + $1.count } }

    struct Problem: Error {
        let text: String
    }

    /// - Throws: ``Problem`` with Kubernetes' words.
    init(_ text: String, completions: Int) throws(Problem) {
        if text.isEmpty { return }
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let range = try Self.range(part, completions)
            if let last = ranges.last?.upperBound, last >= range.lowerBound {
                throw Problem(text: "non-increasing order, previous: \(last), current: \(range.lowerBound)")
            }
            ranges.append(range)
        }
    }

    private static func range(_ text: Substring, _ completions: Int) throws(Problem) -> ClosedRange<Int> {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false)
        guard ends.count <= 2 else {
            throw Problem(
                text: "the fragment \(String(text).goQuoted) violates the requirement that an index "
                    + "interval can have at most two parts separated by '-'")
        }
        let first = try index(ends[0], completions)
        guard ends.count == 2 else { return first...first }
        let last = try index(ends[1], completions)
        guard first < last else {
            throw Problem(text: "non-increasing order, previous: \(first), current: \(last)")
        }
        return first...last
    }

    private static func index(_ text: Substring, _ completions: Int) throws(Problem) -> Int {
        guard let index = Int(text) else {
            throw Problem(text: "cannot convert string to integer for index: \(String(text).goQuoted)")
        }
        if index >= completions { throw Problem(text: "too large index: \(String(text).goQuoted)") }
        return index
    }

    /// The first index that both have.
    func firstCommon(with other: JobIndexes) -> Int? {
        var (mine, others) = (ranges[...], other.ranges[...])
        while let one = mine.first, let two = others.first {
            if one.overlaps(two) { return max(one.lowerBound, two.lowerBound) }
            if one.lowerBound <= two.lowerBound { mine.removeFirst() } else { others.removeFirst() }
        }
        return nil
    }
}
