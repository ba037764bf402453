import SchedulerEngine
import StrategyHost
import Testing

@Suite struct AShippedStrategyWithSaturatedColumns {
    /// The pod requests no memory, so it fits on a node whose memory is overcommitted.
    @Test(
        arguments: [
            ("spread", #"{"byUsage":true}"#, "half"), ("affinity", "{}", "half"), ("bin-packing", "{}", "full"),
            ("bin-packing", #"{"byUsage":true}"#, "half"),
        ])
    func takesTheNodeForFull(id: String, config: String, expected: String) throws {
        var engine = SchedulerEngine(.init(seed: 1), strategy: host(try PluginDirectory(id).load(id, config: config)))
        func add(_ name: String, _ amounts: ResourceAmounts, on node: String?) {
            var pod = PodDescription(
                name: PodName("default", name), uid: name,
                requests: PodRequests(containers: [ContainerRequests(amounts)]))
            pod.nodeName = node
            engine.upsert(pod, now: .zero)
        }
        for name in ["full", "half"] {
            let allocatable = ResourceAmounts(milliCPU: 1000, memoryBytes: 1 << 30, pods: 10)
            engine.upsert(NodeDescription(name: name, allocatable: allocatable))
        }
        add("one", ResourceAmounts(milliCPU: 400, memoryBytes: 5 << 60), on: "full")
        add("two", ResourceAmounts(milliCPU: 400, memoryBytes: 5 << 60), on: "full")
        add("three", ResourceAmounts(milliCPU: 400, memoryBytes: 1 << 28), on: "half")
        add("new", ResourceAmounts(milliCPU: 100), on: nil)
        guard case .bind(let placement) = engine.next(now: .zero) else { return #expect(Bool(false)) }
        #expect(placement.node == expected)
    }
}
