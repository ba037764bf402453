import SeededRandomness
import Testing

@Suite("Simulated servers on an etcd")
struct EtcdSimulationTests {
    /// A run with one selected seed prints its trace.
    @Test("keep the store's guarantees, and recover")
    func guarantees() throws {
        var counts: [String: Int] = [:]
        let seeds: [UInt64] = Seeds.of(0..<600, short: 0..<30)
        for seed in seeds {
            let world = EtcdWorld(seed: seed)
            if seeds.count == 1 { world.trace = { print($0) } }
            try #require(world.run() == [], "for its trace, set MARTLET_SEEDS=\(seed)")
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        guard Seeds.areAll else { return }
        let outcomes = [
            "reads", "writes", "conflicts", "unknown outcomes", "repeated writes", "rebuilds", "catch-ups",
            "progress notifications",
        ]
        for name in outcomes + EtcdWorld.Fault.allCases.map({ "\($0)" }) { #expect(counts[name] != nil, "no \(name)") }
    }

    @Test("show a planted defect", arguments: Seeds.cases(PlantedDefect.allCases))
    func detects(defect: PlantedDefect) {
        #expect((0..<1000).contains { !EtcdWorld(seed: $0, defect: defect).run().isEmpty })
    }
}
