import SchedulerEngine
import SeededRandomness
import StrategyHost
import Testing

@Suite struct AStrategyThatReadsUsage {
    /// Twenty equal nodes, and pods that all request 500m.
    private struct Cluster: ~Copyable {
        var engine: SchedulerEngine
        private(set) var loads = [Double](repeating: 0, count: 20)
        private var sample = UsageSample()
        private var now = Duration.zero

        init(_ id: String, _ config: String?, seed: UInt64 = 1) throws {
            engine = SchedulerEngine(
                .init(seed: seed), strategy: host(try PluginDirectory(id).load(id, config: config)))
            for number in loads.indices {
                engine.upsert(
                    NodeDescription(
                        name: "\(number)", labels: [NodeDescription.hostnameLabel: "\(number)"],
                        allocatable: ResourceAmounts(milliCPU: 16_000, memoryBytes: 64 << 30, pods: 110)))
            }
        }

        var busiest: Double { (loads.max() ?? 0) * Double(loads.count) / loads.reduce(0, +) }

        /// Returns the pod's node; nil if it has none.
        @discardableResult
        mutating func add(of workload: String, using milliCPU: Double, requesting: SaturatingInt = 500) -> Int? {
            let name = PodName("default", "\(workload)-\(sample.pods.count)")
            let amounts = ResourceAmounts(milliCPU: requesting, memoryBytes: 1 << 30)
            engine.upsert(
                PodDescription(
                    name: name, uid: name.name, labels: ["app": workload],
                    requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: workload, isReplica: true),
                now: now)
            guard case .bind(let placement) = engine.next(now: now), let node = Int(placement.node) else { return nil }
            sample.pods[name] = UsedAmounts(milliCPU, 1e8)
            loads[node] += milliCPU
            return node
        }

        mutating func measure() {
            now += .seconds(15)
            engine.record(sample, now: now)
        }
    }

    private static let byUsage = #"{"byUsage": true}"#

    @Test func keepsTheBusiestNodeNearTheMean() throws {
        func busiest(_ config: String?) throws -> Double {
            StrategyTrial(try PluginDirectory("spread").load("spread", config: config)) { .zero }.run().quality
                .busiestNode
        }
        #expect(try busiest(Self.byUsage) <= 1.2)
        #expect(try busiest(nil) > 1.5)
    }

    /// Thirty workloads of random sizes arrive in random order, and each pod differs from its workload by up to 30 %.
    @Test func evensOutRandomLoads() throws {
        var sums = [0.0, 0.0]
        let seeds = Seeds.of(1...20)
        for seed in seeds {
            for (index, config) in [Self.byUsage, nil].enumerated() {
                var random = SeededRandom(seed: seed)
                var cluster = try Cluster("spread", config, seed: seed)
                let sizes = (0..<30).map { _ in random.pick([50.0, 100, 100, 200, 400, 800, 2000]) }
                for number in 1...200 {
                    let workload = random.below(sizes.count)
                    cluster.add(of: "w\(workload)", using: sizes[workload] * Double(70 + random.below(61)) / 100)
                    if number % 20 == 0 { cluster.measure() }
                }
                sums[index] += cluster.busiest / Double(seeds.count)
            }
        }
        #expect(sums[0] < sums[1] && (!Seeds.areAll || sums[0] < 1.3), "\(sums)")
    }

    @Test func doesNotPutABurstOnOneIdleNode() throws {
        var cluster = try Cluster("spread", Self.byUsage)
        for _ in 0..<19 { cluster.add(of: "web", using: 1000) }
        cluster.measure()
        // Each has an owner of its own, so that only the estimate keeps them apart.
        let nodes = (0..<21).map { cluster.add(of: "burst\($0)", using: 1000) }
        #expect(Set(nodes).count == 20)
    }

    @Test func packsUpToItsTargetAndThenTakesTheLeastLoadedNode() throws {
        var cluster = try Cluster("bin-packing", #"{"byUsage": true, "targetUtilization": 50, "replicas": 0}"#)
        for count in 1...100 {
            cluster.add(of: "web", using: 2000)
            cluster.measure()
            if count == 40 { #expect(cluster.loads.sorted() == [0, 8000].flatMap { repeatElement($0, count: 10) }) }
        }
        #expect(Set(cluster.loads) == [10_000])
    }

    @Test(arguments: ["spread", "bin-packing"]) func letsRequestsDecideWhatFits(id: String) throws {
        var cluster = try Cluster(id, Self.byUsage)
        for _ in 0..<20 { #expect(cluster.add(of: "idle", using: 1, requesting: 9000) != nil) }
        cluster.measure()
        #expect(cluster.add(of: "idle", using: 1, requesting: 9000) == nil)
        var hot = try Cluster(id, Self.byUsage)
        for _ in 0..<20 { hot.add(of: "hot", using: 1e15) }
        hot.measure()
        #expect(hot.add(of: "hot", using: 1) != nil)
    }

    @Test func isTheOnlyOneThatMakesTheSchedulerReadIt() throws {
        for id in ["spread", "bin-packing", "affinity"] {
            let reads = try Cluster(id, nil).engine.readsUsage
            #expect(!reads)
        }
        let reads = try Cluster("spread", Self.byUsage).engine.readsUsage
        #expect(reads)
    }
}
