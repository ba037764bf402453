import SeededRandomness
import Testing

@testable import SchedulerEngine

@Suite("A pass over all nodes")
struct ResourcePassTests {
    /// Round amounts, whose percentages are whole numbers, their neighbors, and amounts that are out of range.
    private func amount(_ unit: Int64, _ random: inout SeededRandom) -> SaturatingInt {
        SaturatingInt(number(unit, &random))
    }

    private func number(_ unit: Int64, _ random: inout SeededRandom) -> Int64 {
        switch Int.random(in: 0..<40, using: &random) {
        case 0: 0
        case 1: NodeLoads.scoredMax.value - .random(in: 0...1, using: &random)
        case 2: .max / .random(in: 1...8, using: &random)
        case 3..<20: unit * .random(in: 1...25, using: &random)
        default: unit * .random(in: 1...25, using: &random) + .random(in: -1...1, using: &random)
        }
    }

    private func amounts(times factor: Int64, _ random: inout SeededRandom) -> ResourceAmounts {
        var amounts = ResourceAmounts(
            milliCPU: amount(100 * factor, &random), memoryBytes: amount(factor << 28, &random),
            ephemeralStorageBytes: amount(factor << 30, &random),
            pods: factor == 1 ? 0 : SaturatingInt(Int64.random(in: 1...4, using: &random)))
        if Bool.random(using: &random) { amounts["example.com/gpu"] = amount(factor, &random) }
        return amounts
    }

    @Test("has the results of the filters and scores for single nodes", arguments: Seeds.of(1...12))
    func equalsSingleNodes(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var engine = SchedulerEngine(.init(seed: seed))
        for number in 0..<150 {
            engine.upsert(NodeDescription(name: "n\(number)", labels: [:], allocatable: amounts(times: 4, &random)))
        }
        engine.remove(node: "n7")
        var weights = ScoreWeights()
        weights.resources.strategy = seed % 2 == 0 ? .leastAllocated : .mostAllocated
        weights.balancedAllocation = 3
        var feasibleCount = 0
        for number in 0..<120 {
            var pod = PodDescription(
                name: PodName("default", "p\(number)"), uid: "\(number)",
                requests: PodRequests(containers: [ContainerRequests(amounts(times: 1, &random))]))
            engine.upsert(pod, now: .zero)
            let podClass = try #require(engine.pods[pod.name]?.podClass)
            let cache = engine.caches.shared(by: podClass, weights, engine.table).requests
            let scores = cache.scores(engine.table)
            for node in engine.table.indexByName.values {
                let status = engine.table.status(NodeTrial(node), for: podClass)
                let shortage = RequestCache.Shortage(engine.table.shortages(NodeTrial(node), for: podClass))
                try #require(
                    status == .feasible ? cache.codes[node] == 0 : cache.shortage(cache.codes[node]) == shortage)
                let expected = engine.table.resourceScore(node, pod.requests, weights)
                try #require(scores[node] == expected)
                if status == .feasible { feasibleCount += 1 }
            }
            #expect(cache.codes[7] == FilterStatus.absent.rawValue)
            pod.nodeName = "n\(Int.random(in: 8..<150, using: &random))"
            engine.upsert(pod, now: .zero)
        }
        #expect(feasibleCount > 1000)
    }

    @Test("and rankings both find a best node in a large cluster")
    func largeCluster() throws {
        var random = SeededRandom(seed: Seeds.one(1))
        var engine = SchedulerEngine(.init(seed: 1))
        for number in 0..<600 {
            let size = SaturatingInt(Int64.random(in: 2...9, using: &random))
            let amounts = ResourceAmounts(milliCPU: 1000 * size, memoryBytes: (11 - size) << 31, pods: 110)
            engine.upsert(NodeDescription(name: "n\(number)", labels: [:], allocatable: amounts))
        }
        for number in 0..<120 {
            // Runs of equal pods alternate with varied ones.
            let size = SaturatingInt(number / 15 % 2 == 0 ? 5 : number)
            let pod = PodDescription(
                name: PodName("default", "p\(number)"), uid: "\(number)",
                requests: PodRequests(containers: [ContainerRequests(.init(milliCPU: 20 * size, memoryBytes: 1 << 30))]
                ),
                owner: "job-\(number)")
            engine.upsert(pod, now: .zero)
            let totals = Dictionary(
                uniqueKeysWithValues: (engine.scores(of: pod.name) ?? []).map { node, parts in
                    (node, parts.reduce(0) { $0 + $1.weight * $1.normalized })
                })
            guard case .bind(let placement) = engine.next(now: .zero) else { throw NotPlaced() }
            #expect(totals[placement.node] == totals.values.max())
        }
    }

    private struct NotPlaced: Error {}
}
