extension NodeLoads {
    /// Writes ``NodeTable/resourceScore(_:_:_:)`` for all nodes, in a loop without branches that the compiler vectorizes.
    ///
    /// - Returns: false, without writing, unless cpu and memory are scored equally, by what is free or what is used.
    func writeScores(
        _ requests: PodRequests, _ weights: ScoreWeights, to scores: Column<Int32>, _ table: borrowing NodeTable
    ) -> Bool {
        let amounts: [SaturatingInt] = [
            requests.exact.milliCPU, requests.exact.memoryBytes, requests.scoringMilliCPU, requests.scoringMemoryBytes,
        ]
        let strategy: ResourceScoring.Strategy = weights.resources.strategy
        guard strategy == .leastAllocated || strategy == .mostAllocated,
            weights.resources.resources == Self.usualResources, amounts.allSatisfy({ $0 < Self.scoredMax })
        else { return false }
        let pass = Pass(
            cpu: Resource(cpu, request: amounts[0], scoringRequest: amounts[2]),
            memory: Resource(memory, request: amounts[1], scoringRequest: amounts[3]),
            countsFree: strategy == .leastAllocated, fitWeight: weights.leastAllocated,
            balanceWeight: amounts[0] == 0 && amounts[1] == 0 ? 0 : weights.balancedAllocation)
        precondition(table.slotCount <= scores.count && table.slotCount <= balance.count)
        // All columns have the table's stride, as checked above.
        unsafe pass.write(balance.base, to: scores.mutableBase, count: table.slotCount)
        for node in exceptions { scores[node] = table.resourceScore(node, requests, weights) }
        return true
    }

    private static let usualResources: [ResourceScoring.Resource] = ResourceScoring().resources
}

@safe private struct Resource {
    let capacity: UnsafePointer<Double>
    let requested: UnsafePointer<Double>
    let scoringRequested: UnsafePointer<Double>
    let request: Double
    let scoringRequest: Double

    init(_ columns: NodeLoads.Columns, request: SaturatingInt, scoringRequest: SaturatingInt) {
        unsafe capacity = columns.capacity.base
        unsafe requested = columns.requested.base
        unsafe scoringRequested = columns.scoringRequested.base
        self.request = Double(request)
        self.scoringRequest = Double(scoringRequest)
    }

    @inline(__always)
    func percent(_ node: Int, isFree: Bool) -> Int32 {
        let whole: Double = unsafe capacity[node]
        let used: Double = unsafe min(scoringRequested[node] + scoringRequest, whole)
        return roundedDown(100 * (isFree ? whole - used : used) / whole)
    }

    @inline(__always)
    func fraction(_ node: Int) -> Double { unsafe min((requested[node] + request) / capacity[node], 1) }
}

private struct Pass {
    let cpu: Resource
    let memory: Resource
    let countsFree: Bool
    let fitWeight: Int32
    let balanceWeight: Int32

    /// Writes any number for an exception.
    @inline(never)
    func write(_ balance: UnsafePointer<Int32>, to scores: UnsafeMutablePointer<Int32>, count: Int) {
        let (cpu, memory, countsFree) = (cpu, memory, countsFree)
        let (fitWeight, balanceWeight) = (fitWeight, balanceWeight)
        for node in 0..<count {
            let fit: Int32 = (cpu.percent(node, isFree: countsFree) &+ memory.percent(node, isFree: countsFree)) &>> 1
            let with: Int32 = roundedDown((1 - abs(cpu.fraction(node) - memory.fraction(node)) / 2) * 100)
            let balanced: Int32 = unsafe 50 &+ (50 &+ with &- balance[node]) &>> 1
            unsafe scores[node] = fitWeight &* fit &+ balanceWeight &* balanced
        }
    }
}

/// Like `Int32(number)` for a number from 0 to 100, but without the checks that prevent vectorization.
@inline(__always)
private func roundedDown(_ number: Double) -> Int32 {
    // From 2^52 on, a Double has no fraction, so the sum has the nearest integer in its lowest bits.
    let shifted: Double = number + 0x1p52
    return Int32(truncatingIfNeeded: shifted.bitPattern &- (shifted - 0x1p52 > number ? 1 : 0))
}
