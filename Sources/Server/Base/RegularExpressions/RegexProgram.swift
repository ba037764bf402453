import Wire

/// A regular expression, compiled to instructions for ``RegexMatcher``.
struct RegexProgram: Sendable {
    enum Instruction: Sendable {
        /// Continues if the next scalar is in the range.
        case range(low: UInt32, high: UInt32)
        /// Continues if the next scalar is in the set with this index.
        case set(Int32)
        case assertion(RegexAssertion)
        /// Continues at both instructions; the first is preferred.
        case split(Int32, Int32)
        case jump(Int32)
        case match
    }

    /// Maximum number of instructions. It limits the cost for each byte of the text.
    private static let countMax = 50_000
    /// Empty groups have no instructions, but can be repeated too.
    private static let visitsMax: Int = 1_000_000
    private var visits: Int = 0

    private(set) var instructions: [Instruction] = []
    private(set) var sets: [ScalarSet] = []
    /// Whether matches can start only at the beginning of the text.
    let isAnchored: Bool

    init(_ pattern: String) throws(RegularExpressionError) {
        let node = try RegexParser.parse(pattern)
        isAnchored = Self.isAnchored(node)
        defer { _ = Budget.spend(steps: pattern.utf8.count + max(instructions.count, visits / 4)) }
        try add(node, pattern, repeats: 1)
        instructions.append(.match)
    }

    private static func isAnchored(_ node: RegexNode) -> Bool {
        switch node {
        case .assertion(.textStart): true
        case .concatenation(let parts): parts.first.map(isAnchored) ?? false
        case .alternation(let branches): branches.allSatisfy(isAnchored)
        default: false
        }
    }

    /// - Parameter repeats: How often the enclosing repetitions duplicate the node.
    private mutating func add(_ node: RegexNode, _ pattern: String, repeats: Int)
        throws(RegularExpressionError)
    {
        visits += 1
        guard instructions.count < Self.countMax, visits < Self.visitsMax else {
            throw RegularExpressionError(.tooLarge, pattern)
        }
        switch node {
        case .empty: break
        case .scalar(let set): add(set)
        case .assertion(let assertion): instructions.append(.assertion(assertion))
        case .concatenation(let parts):
            for part in parts { try add(part, pattern, repeats: repeats) }
        case .alternation(let branches):
            var ends: [Int] = []
            for branch in branches.dropLast() {
                let split = reserve()
                try add(branch, pattern, repeats: repeats)
                ends.append(reserve())
                instructions[split] = .split(Int32(split + 1), here)
            }
            if let last = branches.last { try add(last, pattern, repeats: repeats) }
            for end in ends { instructions[end] = .jump(here) }
        case .repetition(let body, let least, let most, let isGreedy):
            let total = repeats * max(1, least, most ?? 1)
            guard total <= RegexParser.countMax else {
                throw RegularExpressionError(.invalidRepeatSize, pattern)
            }
            for _ in 0..<least { try add(body, pattern, repeats: total) }
            guard let most else { return try addLoop(body, pattern, repeats: total, isGreedy) }
            var splits: [Int] = []
            for _ in least..<most {
                splits.append(reserve())
                try add(body, pattern, repeats: total)
            }
            for split in splits { instructions[split] = fork(into: split + 1, or: here, isGreedy) }
        }
    }

    private mutating func addLoop(
        _ body: RegexNode, _ pattern: String, repeats: Int, _ isGreedy: Bool
    ) throws(RegularExpressionError) {
        let split = reserve()
        try add(body, pattern, repeats: repeats)
        instructions.append(.jump(Int32(split)))
        instructions[split] = fork(into: split + 1, or: here, isGreedy)
    }

    private mutating func add(_ set: ScalarSet) {
        if set.ranges.count == 1, set.categories == 0, !set.isNegated, !set.ignoresCase {
            instructions.append(.range(low: set.ranges[0].lowerBound, high: set.ranges[0].upperBound))
        } else {
            instructions.append(.set(Int32(sets.count)))
            sets.append(set)
        }
    }

    private var here: Int32 { Int32(instructions.count) }

    private mutating func reserve() -> Int {
        instructions.append(.match)  // until it is known where to
        return instructions.count - 1
    }

    private func fork(into body: Int, or rest: Int32, _ isGreedy: Bool) -> Instruction {
        isGreedy ? .split(Int32(body), rest) : .split(rest, Int32(body))
    }
}
