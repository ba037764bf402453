/// Selects among the best nodes. The result is the same for the same seed and counter.
struct HostSelector {
    private let seed: UInt64
    private var decisions: UInt64 = 0

    init(seed: UInt64) { self.seed = seed }

    /// Returns the feasible node with the highest score; among equals, the counter decides.
    ///
    /// - Returns: nil if no node is feasible.
    mutating func selectHost(_ scores: Column<Int32>, _ feasible: Column<UInt8>, count: Int) -> Int? {
        precondition(count <= scores.count && count <= feasible.count)
        // The indices are within bounds, as checked above. The loops have no branches, so that they are vectorized.
        let (scores, feasible) = unsafe (scores.base, feasible.base)
        var highest: Int32 = .min
        for node in 0..<count {
            let score: Int32 = unsafe scores[node]
            highest = max(highest, unsafe feasible[node] == 0 ? .min : score)
        }
        func best(in nodes: Range<Int>) -> Int {
            var sum: Int32 = 0
            for node in nodes { sum &+= unsafe (feasible[node] == 0 ? 0 : 1) & (scores[node] == highest ? 1 : 0) }
            return Int(sum)
        }
        let equals: Int = best(in: 0..<count)
        guard equals > 0 else { return nil }
        var skip: Int = index(among: equals)
        var nodes: Range<Int> = 0..<count
        while nodes.count > 1 {
            let middle: Int = nodes.lowerBound + nodes.count / 2
            let before: Int = best(in: nodes.lowerBound..<middle)
            nodes = skip < before ? nodes.lowerBound..<middle : middle..<nodes.upperBound
            if skip >= before { skip -= before }
        }
        return nodes.lowerBound
    }

    /// Selects one of `count` equals.
    mutating func index(among count: Int) -> Int {
        decisions += 1
        return count <= 1 ? 0 : Int(Self.mix(seed &+ decisions) % UInt64(count))
    }

    /// Source: Steele, Lea, Flood, *Fast splittable pseudorandom number generators* (2014).
    private static func mix(_ number: UInt64) -> UInt64 {
        var bits = number &* 0x9E37_79B9_7F4A_7C15
        bits = (bits ^ (bits >> 30)) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
        return bits ^ (bits >> 31)
    }
}
