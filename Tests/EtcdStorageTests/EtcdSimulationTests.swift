import Foundation
import SeededRandomness
import Testing

@Suite("Simulated servers on an etcd")
struct EtcdSimulationTests {
    private static func setting(_ name: String) throws -> UInt64? {
        try ProcessInfo.processInfo.environment[name].map { try #require(UInt64($0), "\(name) is a number") }
    }

    @Test("keep the store's guarantees, and recover")
    func guarantees() throws {
        if let seed = try Self.setting("ETCD_TRACE_SEED") {
            let world = EtcdWorld(seed: seed)
            world.trace = { print($0) }
            #expect(world.run() == [])
            return
        }
        var counts: [String: Int] = [:]
        let count = try Self.setting("ETCD_SEEDS")
        for seed in count.map({ Array(0..<$0) }) ?? Seeds.of(0..<300) {
            let world = EtcdWorld(seed: seed)
            try #require(world.run() == [], "to replay it, set ETCD_TRACE_SEED=\(seed)")
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        guard Seeds.areAll || count != nil else { return }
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
