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
            "progress notifications", "restores during a comparison",
        ]
        for name in outcomes + EtcdWorld.Fault.allCases.map({ "\($0)" }) { #expect(counts[name] != nil, "no \(name)") }
    }

    @Test("notice a restore behind a proxy")
    func proxy() {
        for seed in Seeds.of(0..<200, short: 0..<30) {
            #expect(EtcdWorld(seed: seed).restoreBehindProxy() == 0, "set MARTLET_SEEDS=\(seed)")
        }
    }

    @Test("show a planted defect", arguments: Seeds.cases(PlantedDefect.allCases))
    func detects(defect: PlantedDefect) {
        let isShown = (0..<1000).contains { (seed: UInt64) in
            let world = EtcdWorld(seed: seed, defect: defect)
            return PlantedDefect.ofAudits.contains(defect) ? world.restoreBehindProxy() > 0 : !world.run().isEmpty
        }
        #expect(isShown)
    }
}
