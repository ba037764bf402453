import Foundation
import SchedulerScript
import StrategyHost
import Testing

@Suite struct TheQualityOfStrategies {
    @Test func binPackingStrandsFewGPUsAndKeepsReplicasApart() throws {
        let report = StrategyTrial(try PluginDirectory("bin-packing").load("bin-packing")) { .zero }.run()
        let packed = report.quality
        #expect(report.failure == nil)
        #expect(packed.gpusAllocated >= 99.5)
        #expect(packed.sharedGPUsAllocated >= 95.4)
        #expect(packed.workloadsOnOneNode == 0 && packed.servicePodsPending == 0)
    }

    @Test func aStrategyThatIsTooSlowForAServerFailsItsTrial() {
        let trial = StrategyTrial(SlowStrategy()) { .zero }
        #expect(trial.run().failure?.reason.contains("takes longer than") == true)
    }

    /// With many pods, the engine reuses the scores of the first replica for the others.
    @Test func theThirdReplicaTakesNoThirdNode() throws {
        let nodes = ["a", "b", "c"].map { "node \($0) cpu=8 memory=16Gi" }
        let running = (0..<100).map { "pod default/p\($0) cpu=10m memory=10Mi node=a" }
        let replicas = (0..<3).map { "pod default/r\($0) cpu=1 memory=1Gi owner=rs replica" }
        let host = host(try PluginDirectory("bin-packing").load("bin-packing"))
        let bindings = try Script.play(nodes + running + replicas + ["run"], host: host).filter { $0.hasPrefix("bind") }
        #expect(bindings.count == 3)
        #expect(Set(bindings.map(\.last)).count == 2)
    }

    /// 96 and 64 cores would leave 32, which no pod of this cluster can use.
    @Test func aLargeClusterAvoidsRemaindersThatNoPodFits() throws {
        var lines: [String] = (0..<402).map { "node n\($0) cpu=192 memory=1024Gi gpu=2" }
        lines += (0..<600).map { "pod default/third\($0) cpu=64 memory=320Gi node=n\($0 / 3)" }
        lines += (400...800).map { "pod default/half\($0) cpu=96 memory=480Gi node=n\($0 / 2)" }
        lines += ["pod default/third cpu=64 memory=320Gi", "pod default/half cpu=96 memory=480Gi", "run"]
        let answers = try Script.play(lines, host: host(try PluginDirectory("bin-packing").load("bin-packing")))
        #expect(answers.filter { $0.hasPrefix("bind") } == ["bind default/third n401", "bind default/half n400"])
    }

    /// The node of each pod of ten shops with 11 services of three replicas, by shop and service.
    private func shops(_ id: String, nodes: Int, cores: Int, config: String? = nil, _ words: (Int) -> String) throws
        -> [[[Substring]]]
    {
        var lines = (0..<nodes).map { "node n\($0) cpu=\(cores) memory=64Gi zone=z\($0 % 3)" }
        for pod in 0..<330 {
            let requests = "cpu=\(100 + pod / 3 % 4 * 100)m memory=256Mi"
            lines.append("pod default/p\(pod) \(requests) owner=o\(pod / 3) replica \(words(pod / 33))")
        }
        let answers = try Script.play(lines + ["run"], host: host(try PluginDirectory(id).load(id, config: config)))
        let nodes = answers.filter { $0.hasPrefix("bind") }.map { $0.split(separator: " ")[2] }
        try #require(nodes.count == 330)
        return (0..<10).map { shop in (0..<11).map { Array(nodes[(33 * shop + 3 * $0)...].prefix(3)) } }
    }

    @Test func keepingReplicasApartTakesFewNodes() throws {
        let apart = try shops("bin-packing", nodes: 100, cores: 1) { _ in "" }.joined()
        let together = try shops("bin-packing", nodes: 100, cores: 1, config: #"{"replicas": 0}"#) { _ in "" }.joined()
        #expect(apart.allSatisfy { Set($0).count > 1 })
        #expect(Double(Set(apart.joined()).count) <= 1.02 * Double(Set(together.joined()).count))
    }

    @Test(arguments: ["label=app.kubernetes.io/part-of:SHOP", "label=shop:SHOP prefers-pods=100*host/shop:In:SHOP"])
    func affinityKeepsMostCallsOnTheirNode(words: String) throws {
        let shops = try shops("affinity", nodes: 30, cores: 8) {
            words.replacingOccurrences(of: "SHOP", with: "s\($0)")
        }
        #expect(shops.joined().allSatisfy { Set($0).count > 1 })
        // Each replica of a service calls each replica of the next one.
        let calls = shops.flatMap { zip($0, $0.dropFirst()) }.flatMap { callers, callees in
            callers.flatMap { caller in callees.map { $0 != caller } }
        }
        #expect(Double(calls.count { $0 }) <= 0.45 * Double(calls.count))
    }
}
