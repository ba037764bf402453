/// Kubernetes' formulas for the resources of one node. All results are integers from 0 to 100.
extension StrategyInput {
    /// The average percentage of cpu and memory that would be free.
    @inline(__always)
    public func leastAllocated(_ node: Int) -> Int64 {
        average(node) { capacity, total in
            total > capacity ? 0 : Self.percent(capacity - total, of: capacity)
        }
    }

    /// Scores how the pod changes the balance between cpu and memory on the node: 75 if it is unchanged, up to
    /// 100 if it improves, down to 50 if it gets worse. 0 for a pod without cpu and memory requests, which
    /// changes the balance of no node.
    @inline(__always)
    public func balancedAllocation(_ node: Int) -> Int64 {
        guard asksForResources else { return 0 }
        let with = balance(node, cpu: request(.cpu), memory: request(.memory))
        let without = balance(node, cpu: 0, memory: 0)
        return 50 + (50 + with - without) / 2
    }

    @inline(__always)
    public var asksForResources: Bool { request(.cpu) != 0 || request(.memory) != 0 }

    @inline(__always)
    private func average(_ node: Int, _ score: (_ capacity: Int64, _ total: Int64) -> Int64)
        -> Int64
    {
        let (cpus, memory) = (allocatable(.cpu, node), allocatable(.memory, node))
        switch (cpus > 0, memory > 0) {
        case (true, true):
            return
                (score(cpus, scoringTotal(.cpu, node))
                + score(memory, scoringTotal(.memory, node))) / 2
        case (true, false): return score(cpus, scoringTotal(.cpu, node))
        case (false, true): return score(memory, scoringTotal(.memory, node))
        case (false, false): return 0
        }
    }

    @inline(__always)
    private static func percent(_ part: Int64, of whole: Int64) -> Int64 {
        let (scaled, overflow) = part.multipliedReportingOverflow(by: 100)
        // Above 92 PB the last digits are irrelevant.
        return overflow ? part / (whole / 100) : scaled / whole
    }

    /// 100 if the free cpu and memory have the same proportion as the node's totals, 0 if all of one and
    /// nothing of the other is free.
    @inline(__always)
    public func proportion(_ node: Int) -> Int64 {
        let (cpu, memory) = (left(.cpu, node), left(.memory, node))
        return Int64((1 - (cpu > memory ? cpu - memory : memory - cpu)) * 100)
    }

    /// The fraction of a resource that would be free, from 0 to 1.
    @inline(__always)
    private func left(_ resource: Resource, _ node: Int) -> Double {
        let capacity = allocatable(resource, node)
        guard capacity > 0 else { return 0 }
        return max(0, 1 - Double(scoringTotal(resource, node)) / Double(capacity))
    }

    @inline(__always)
    private func balance(_ node: Int, cpu: Int64, memory: Int64) -> Int64 {
        let (cpus, bytes) = (allocatable(.cpu, node), allocatable(.memory, node))
        guard cpus > 0, bytes > 0 else { return 100 }
        let first = min((Double(requested(.cpu, node)) + Double(cpu)) / Double(cpus), 1)
        let second = min((Double(requested(.memory, node)) + Double(memory)) / Double(bytes), 1)
        let difference = first > second ? first - second : second - first
        return Int64((1 - difference / 2) * 100)
    }
}

/// Scores the number of matching pods in the domains of a node; fewer is better.
///
/// Reads the spread constraints once. Most pods have two, for hosts and for zones.
public struct TopologySpread {
    private let first: StrategyInput.Spread?
    private let second: StrategyInput.Spread?
    private let input: StrategyInput

    @inline(__always)
    public init(_ input: StrategyInput) {
        self.input = input
        first = input.spreadCount > 0 ? input.spread(0) : nil
        second = input.spreadCount > 1 ? input.spread(1) : nil
    }

    /// - Returns: At most ten million.
    @inline(__always)
    public func around(_ node: Int) -> Int32 {
        var sum = 0.0
        if let first { sum += Self.weigh(first, node) }
        if let second { sum += Self.weigh(second, node) }
        var index = 2
        while index < input.spreadCount {
            sum += Self.weigh(input.spread(index), node)
            index += 1
        }
        return Self.rounded(sum)
    }

    @inline(__always)
    private static func weigh(_ spread: StrategyInput.Spread, _ node: Int) -> Double {
        guard let pods = spread.pods(around: node) else { return 0 }
        return Double(pods) * spread.podWeight + Double(spread.skewMax &- 1)
    }

    /// Rounds half up, for non-negative numbers. Does not need the math library.
    @inline(__always)
    private static func rounded(_ number: Double) -> Int32 {
        guard number < 1e7 else { return 10_000_000 }
        let whole = Int32(number)
        return number - Double(whole) >= 0.5 ? whole &+ 1 : whole
    }
}

/// The range of the raw scores of the feasible nodes.
public struct ScoreRange {
    public private(set) var least = Int64.max
    public private(set) var most: Int64 = 0

    public init() {}

    @inline(__always)
    public mutating func include(_ raw: Int64) {
        if raw < least { least = raw }
        if raw > most { most = raw }
    }

    /// 100 for the largest score, others in proportion; 0 if all are 0.
    @inline(__always)
    public func moreIsBetter(_ raw: Int64) -> Int64 { most == 0 ? 0 : 100 * raw / most }

    /// 100 for a score of 0, 0 for the largest.
    @inline(__always)
    public func lessIsBetter(_ raw: Int64) -> Int64 { most == 0 ? 100 : 100 - 100 * raw / most }

    /// Normalizes like Kubernetes' PodTopologySpread: 100 for the smallest score, others relative to the
    /// largest.
    ///
    /// - Parameter raw: At most ten million, like all included scores.
    @inline(__always)
    public func leastIsBest(_ raw: Int32) -> Int64 {
        if most == 0 { return 100 }
        // 32 bits are sufficient, and the division is several times faster than with 64.
        let span = UInt32(truncatingIfNeeded: 100 &* (most &+ least &- Int64(raw)))
        return Int64(span / UInt32(truncatingIfNeeded: most))
    }
}
