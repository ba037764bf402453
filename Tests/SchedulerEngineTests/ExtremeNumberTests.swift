import Testing

@testable import SchedulerEngine

@Suite("The engine with extreme numbers")
struct ExtremeNumberTests {
    private func node(_ name: String) -> NodeDescription {
        NodeDescription(
            name: name, labels: [NodeDescription.hostnameLabel: name],
            allocatable: ResourceAmounts(milliCPU: .max, memoryBytes: .max, pods: .max))
    }

    private func pod(_ name: String, _ requests: ResourceAmounts, on node: String? = nil) -> PodDescription {
        var pod = PodDescription(name: PodName("default", name), uid: name, requests: PodRequests(exact: requests))
        pod.nodeName = node
        return pod
    }

    private func placement(of pod: PodDescription, _ engine: inout SchedulerEngine) -> String? {
        engine.upsert(pod, now: .zero)
        guard case .bind(let placement) = engine.next(now: .zero) else { return nil }
        return placement.node
    }

    @Test("restores the totals of a node, also of resources that no node offers")
    func totals() {
        var engine = SchedulerEngine(.init(seed: 1))
        engine.upsert(node("a"))
        for (name, amount): (String, SaturatingInt) in [("small", 7), ("one", .max), ("two", .max - 1)] {
            let requests = ResourceAmounts(milliCPU: amount, extended: [ExtendedAmount("example.com/gpu", amount)])
            engine.upsert(pod(name, requests, on: "a"), now: .zero)
        }
        func totals(_ table: borrowing NodeTable) -> [Int64] {
            [
                table.requested[0].value, table.scoringRequested[0].value,
                -table.amounts(of: "example.com/gpu", 0).free.value,
            ]
        }
        let full: [Int64] = totals(engine.table)
        #expect(full == [.max, .max, .max])
        for name in ["one", "two"] { engine.remove(pod: PodName("default", name)) }
        let restored: [Int64] = totals(engine.table)
        #expect(restored == [7, 7, 7])
    }

    @Test("gives no portion of a device to a negative or a saturated request")
    func portions() {
        let capacity = DeviceCapacity(DeviceAmount(billionths: .max))
        #expect(capacity.portion(for: DeviceAmount(5)) == DeviceAmount(5))
        #expect(capacity.portion(for: DeviceAmount(-100)) == nil)
        #expect(capacity.portion(for: DeviceAmount(billionths: .max)) == nil)
    }

    @Test("scores an image of the largest size that all nodes have")
    func image() {
        var engine = SchedulerEngine(.init(seed: 1))
        var only: NodeDescription = node("a")
        only.images = [NodeImage("web:1", sizeBytes: .max)]
        engine.upsert(only)
        var web: PodDescription = pod("web", ResourceAmounts(milliCPU: 1))
        web.images = PodImages(["web:1", "web:1"], containerCount: 2)
        let chosen: String? = placement(of: web, &engine)
        #expect(chosen == "a")
    }

    @Test("keeps a running total of device amounts exact")
    func deviceAmounts() {
        let huge = DeviceAmount(billionths: .max)
        var sum = DeviceAmount(1)
        for _ in 0..<3 { sum += huge }
        #expect(sum > huge)
        for _ in 0..<3 { sum -= huge }
        #expect(sum == DeviceAmount(1))
    }
}
