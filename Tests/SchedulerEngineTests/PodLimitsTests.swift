import SchedulerEngine
import Testing

@Suite("Pods with long lists")
struct PodLimitsTests {
    func pod(_ name: String, on node: String? = nil, ports: [HostPort] = []) -> PodDescription {
        PodDescription(
            name: PodName("default", name), uid: name, nodeName: node,
            requests: PodRequests(exact: ResourceAmounts(milliCPU: 1)), hostPorts: ports)
    }

    @Test("a bound pod past a limit keeps what it occupies", arguments: [1000, 1001])
    func bound(count: Int) {
        var pod = pod("a", on: "n", ports: [HostPort(port: 1)])
        pod.demand.tolerations = Array(repeating: Toleration(key: "a"), count: count)
        pod.enforceLimits()
        #expect(pod.requests.exact.milliCPU == 1 && pod.hostPorts.count == 1)
        #expect((pod.demand.obstacle?.contains("1000 tolerations") == true) == (count > 1000))
        #expect((pod.mobility.anchor == .pinned) == (count > 1000))
    }

    @Test("many host ports conflict as few do", arguments: ["", "192.0.2.1"], ["", "192.0.2.1", "192.0.2.2"])
    func ports(taken: String, wanted: String) {
        var engine = SchedulerEngine()
        engine.upsert(NodeDescription(name: "n", allocatable: ResourceAmounts(milliCPU: 10, pods: 10)))
        engine.upsert(pod("a", on: "n", ports: [HostPort(address: taken, port: 7)]), now: .zero)
        engine.upsert(pod("b", ports: (1...40).map { HostPort(address: wanted, port: $0) }), now: .zero)
        let nodes = engine.feasibleNodes(for: PodName("default", "b"))
        #expect(nodes.isEmpty == (taken.isEmpty || wanted.isEmpty || taken == wanted))
    }

    @Test("each of many labels is found")
    func labels() {
        let labels = Labels((0..<100).map { (key: "k\($0)", value: "\($0)") })
        for number in 0..<100 { #expect(labels["k\(number)"] == "\(number)") }
        for key in ["a", "k100", "z"] { #expect(labels[key] == nil) }
    }
}
