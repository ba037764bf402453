import SchedulerEngine
import SeededRandomness
import Testing

/// One node with room for one pod, and pods that wait for it.
private struct Queue: ~Copyable {
    var engine = SchedulerEngine()
    var now = Duration.zero
    var running: [PodName] = []

    init() {
        let room = ResourceAmounts(milliCPU: 4000, memoryBytes: 4000, pods: 100)
        engine.upsert(NodeDescription(name: "a", labels: ["host": "a"], allocatable: room))
    }

    mutating func add(
        _ name: String, in namespace: String = "default", _ change: (inout PodDescription) -> Void = { _ in }
    ) {
        var pod = PodDescription(
            name: PodName(namespace, name), uid: name, requests: PodRequests(exact: ResourceAmounts(milliCPU: 3000)))
        change(&pod)
        engine.upsert(pod, now: now)
    }

    /// Ends the running pods, and returns the rejections until the engine is idle.
    @discardableResult
    mutating func turnOver(after pause: Duration = .milliseconds(100)) -> [Rejection] {
        now += pause
        for name in running { engine.remove(pod: name) }
        running = []
        var rejections: [Rejection] = []
        while true {
            switch engine.next(now: now) {
            case .bind(let placement): running.append(placement.pod)
            case .reject(let rejection): rejections.append(rejection)
            case .idle, .group: return rejections
            }
        }
    }
}

@Suite struct ABacklog {
    enum Variety: CaseIterable { case alike, sizes, owners, antiAffinity }

    @Test(arguments: Variety.allCases)
    func drainsInOrderWithOneAttemptForEachPod(variety: Variety) {
        var queue = Queue()
        var random = SeededRandom(seed: Seeds.one(1))
        let term = PodAffinityTerm(
            topologyKey: "host", selector: LabelSelector(matching: ["app": "x"]), namespaces: ["default"])
        for number in 0..<300 {
            queue.add("p\(number)") { pod in
                switch variety {
                case .alike: break
                case .sizes:
                    let (cpu, memory) = (SaturatingInt(2001 + random.below(1999)), SaturatingInt(random.below(4000)))
                    pod.requests = PodRequests(exact: ResourceAmounts(milliCPU: cpu, memoryBytes: memory))
                case .owners: pod.owner = "job-\(number)"
                case .antiAffinity:
                    pod.requests = PodRequests(exact: ResourceAmounts(milliCPU: 1))
                    pod.labels = ["app": "x"]
                    pod.interPodRules = InterPodRules(antiAffinity: [term])
                }
            }
        }
        #expect(queue.turnOver().count == 299)
        for number in 1..<300 {
            let rejections = queue.turnOver()
            #expect(rejections.isEmpty && queue.running.map(\.name) == ["p\(number)"])
        }
    }

    @Test func fillsALargeGapWithFewRejections() {
        var queue = Queue()
        queue.add("large") { $0.requests = PodRequests(exact: ResourceAmounts(milliCPU: 4000)) }
        for number in 0..<500 {
            queue.add("p\(number)") { $0.requests = PodRequests(exact: ResourceAmounts(milliCPU: 100)) }
        }
        queue.turnOver()
        let rejections = queue.turnOver()
        #expect(rejections.count < 40 && queue.running.map(\.name) == (0..<40).map { "p\($0)" })
        queue.turnOver()
        #expect(Set(queue.running.map(\.name)) == Set((40..<80).map { "p\($0)" }), "rejected pods keep their places")
    }

    @Test func servesPrioritiesFirstAndNamespacesInTurns() {
        var queue = Queue()
        for number in 0..<5 { queue.add("p\(number)", in: "early") }
        queue.turnOver()
        let first = queue.running
        queue.running = []
        for number in 0..<2 { queue.add("q\(number)", in: "late") }
        queue.add("urgent", in: "other") { ($0.priority, $0.mayPreempt) = (1, false) }
        queue.turnOver()
        queue.running = first
        var order: [String] = []
        for _ in 0..<6 {
            queue.turnOver()
            order += queue.running.map(\.name)
        }
        #expect(order == ["urgent", "p1", "q0", "p2", "q1", "p3"])
    }

    @Test func reportsARejectionAgainOnlyIfItChangesOrItsEventWouldExpire() {
        var queue = Queue()
        queue.add("huge") { $0.requests = PodRequests(exact: ResourceAmounts(milliCPU: 5000)) }
        #expect(queue.turnOver().map(\.isRepeated) == [false])
        #expect(queue.turnOver(after: .seconds(301)).map(\.isRepeated) == [true])
        queue.engine.upsert(NodeDescription(name: "b", allocatable: ResourceAmounts(milliCPU: 1000, pods: 1)))
        #expect(queue.turnOver(after: .seconds(301)).map(\.isRepeated) == [false])
        #expect(queue.turnOver(after: .seconds(1801)).map(\.isRepeated) == [false])
    }
}
