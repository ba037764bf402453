/// A score that compares the feasible nodes: a number for each, and how it becomes one from 0 to 100.
struct ComparedScore {
    enum Scale {
        /// 100 for the largest number, others in proportion to it.
        case moreIsBetter
        /// 100 for 0, and 0 for the largest number.
        case lessIsBetter
        /// 100 for the smallest number, others relative to the largest.
        case leastIsBest
        /// 100 for the largest number and 0 for the smallest.
        case fullRange
    }

    /// The smallest and the largest number.
    struct Range {
        private(set) var least = Int32.max
        private(set) var most = Int32.min

        init(_ numbers: some Sequence<Int32> = []) {
            for number in numbers { include(number) }
        }

        @inline(__always)
        mutating func include(_ number: Int32) {
            least = min(least, number)
            most = max(most, number)
        }

        /// Returns the number as a score from 0 to 100.
        func scaled(_ number: Int32, _ scale: Scale) -> Int32 {
            let (number, least, most) = (Int64(number), Int64(least), Int64(most))
            switch scale {
            case .moreIsBetter: return most == 0 ? 0 : Int32(100 * number / most)
            case .lessIsBetter: return most == 0 ? 100 : Int32(100 - 100 * number / most)
            case .leastIsBest: return most == 0 ? 100 : Int32(100 * (most + least - number) / most)
            case .fullRange:
                return most == least ? 0 : Int32(100 * (Double(number - least) / Double(most - least)))
            }
        }
    }

    let rule: SoftRule
    let weight: Int32
    let scale: Scale
    /// Valid for feasible nodes. ``ignored`` for a node whose score is 0.
    let numbers: Column<Int32>
    private let range: Range

    static let ignored = Int32.min

    init(
        _ rule: SoftRule, _ weight: Int32, _ scale: Scale, _ numbers: Column<Int32>, _ feasible: Column<UInt8>,
        count: Int
    ) {
        (self.rule, self.weight, self.scale, self.numbers) = (rule, weight, scale, numbers)
        precondition(count <= numbers.count && count <= feasible.count)
        var range = Range()
        for node in 0..<count {
            // The indices are within bounds, as checked above.
            let (number, isFeasible) = unsafe (numbers.unchecked(node), feasible.unchecked(node) != 0)
            guard isFeasible, number != Self.ignored else { continue }
            range.include(number)
        }
        self.range = range
    }

    func normalized(_ number: Int32) -> Int32 { number == Self.ignored ? 0 : range.scaled(number, scale) }

    /// Adds the weighted score of each feasible node to `totals`.
    func add(to totals: Column<Int32>, _ feasible: Column<UInt8>, count: Int) {
        let (least, most) = (range.least, range.most)
        guard least <= most else { return }
        precondition(count <= numbers.count && count <= totals.count && count <= feasible.count)
        // Divisions are slow, and most nodes have one of a few numbers.
        let span = Int64(most) - Int64(least)
        let table = Column<Int32>(count: span < 1024 ? Int(span) + 1 : 0)
        for index in 0..<table.count { table[index] = weight * normalized(least + Int32(index)) }
        let isTabled = table.count > 0
        for node in 0..<count {
            // The indices are within bounds, as checked above; the number of a feasible node is in the table.
            guard unsafe feasible.unchecked(node) != 0 else { continue }
            let number = unsafe numbers.unchecked(node)
            guard number != Self.ignored else { continue }
            let score = isTabled ? unsafe table.unchecked(Int(number &- least)) : weight * normalized(number)
            totals[node] = unsafe totals.unchecked(node) &+ score
        }
    }
}
