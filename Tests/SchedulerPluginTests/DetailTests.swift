import CSchedulerABI
import SchedulerEngine
import StrategyHost
import Testing

@Suite struct LimitsAnnotationsAndCountsOfAllNamespaces {
    private static func pod(_ namespace: String, _ name: String, limit: SaturatingInt, on node: String? = nil)
        -> PodDescription
    {
        var pod = PodDescription(
            name: PodName(namespace, name), uid: name, labels: ["class": "heavy"], nodeName: node,
            requests: PodRequests(exact: ResourceAmounts()))
        pod.details = PodDetails(
            limits: ResourceAmounts(memoryBytes: limit), annotations: ["note": name, "other": "x"])
        return pod
    }

    /// What a strategy that reads all of them sees of the pod and the first node.
    private static func summary(of input: StrategyInput) -> String {
        let nodes = unsafe input.nodes.pointee
        let pod = unsafe input.pod.pointee
        guard let annotation = unsafe nodes.annotations[0]?.pointee, let label = unsafe pod.cluster_labels[0]?.pointee,
            let note = unsafe pod.annotations[0]
        else { return "incomplete" }
        let limit: Int64 = unsafe pod.limits[1]
        let sum: Int64 = unsafe nodes.limits[Int(nodes.node_stride)]
        let text: String = unsafe String(cString: note)
        let rank: Double = unsafe annotation.numbers[Int(annotation.value_of_node[0])]
        let count: Int32 = unsafe label.pods_on_node[0]
        return "\(text): limit \(limit), sum \(sum), rank \(rank), count \(count)"
    }

    @Test(arguments: [false, true])
    func followTheClusterForTheStrategyThatAsks(isShadow: Bool) {
        let library = FakeStrategy.Library()
        library.reads = MARTLET_READS_LIMITS
        library.labelKeys.ofPodsInCluster = ["class"]
        library.labelKeys.annotationsOfNodes = ["rank"]
        library.labelKeys.annotationsOfPods = ["note"]
        var seen: [String] = []
        library.inspect = { seen.append(Self.summary(of: $0)) }
        let other = FakeStrategy.Library()
        other.labelKeys = LabelKeys { _ in ["other"] }
        let host = host()
        var engine = SchedulerEngine(strategy: host)
        var node = NodeDescription(name: "a", allocatable: ResourceAmounts(pods: 10))
        node.annotations = ["rank": "1"]
        engine.upsert(node)
        engine.upsert(Self.pod("red", "old", limit: 100, on: "a"), now: .zero)
        engine.upsert(Self.pod("blue", "one", limit: 20), now: .zero)
        host.activate(FakeStrategy(isShadow ? other : library))
        host.setShadow(FakeStrategy(isShadow ? library : other))
        _ = engine.next(now: .zero)

        node.annotations = ["rank": "2"]
        engine.upsert(node)
        engine.upsert(Self.pod("red", "old", limit: 300, on: "a"), now: .zero)
        engine.upsert(Self.pod("blue", "two", limit: .max), now: .zero)
        _ = engine.next(now: .zero)

        engine.remove(pod: PodName("blue", "two"))
        engine.remove(pod: PodName("red", "old"))
        engine.upsert(Self.pod("green", "three", limit: 0), now: .zero)
        _ = engine.next(now: .zero)
        let expected: [String] = [
            "one: limit 20, sum 100, rank 1.0, count 1", "two: limit 1152921504606846976, sum 320, rank 2.0, count 2",
            "three: limit 0, sum 20, rank 2.0, count 1",
        ]
        #expect(seen == expected)
    }

    @Test func doNotTellPodsApartForOtherStrategies() {
        let library = FakeStrategy.Library()
        let host = host(FakeStrategy(library))
        var engine = SchedulerEngine(strategy: host)
        engine.upsert(NodeDescription(name: "a", allocatable: ResourceAmounts(pods: 10)))
        engine.upsert(Self.pod("red", "one", limit: 1), now: .zero)
        engine.upsert(Self.pod("red", "two", limit: 2), now: .zero)
        for _ in 0..<2 { _ = engine.next(now: .zero) }
        #expect(library.calls == ["score", "rescore"])
        #expect(!host.readsDetails)
    }
}
