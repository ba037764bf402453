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
        var (highest, equals) = (Int32.min, 0)
        for node in 0..<count {
            // The indices are within bounds, as checked above.
            let (score, isFeasible) = unsafe (scores.unchecked(node), feasible.unchecked(node) != 0)
            guard isFeasible, score >= highest else { continue }
            equals = score == highest ? equals + 1 : 1
            highest = score
        }
        guard equals > 0 else { return nil }
        var skip = index(among: equals)
        for node in 0..<count where feasible[node] != 0 && scores[node] == highest {
            if skip == 0 { return node }
            skip -= 1
        }
        return nil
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
