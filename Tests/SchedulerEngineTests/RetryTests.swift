import SchedulerEngine
import SeededRandomness
import Testing

@Suite struct UnschedulablePods {
    /// After each event, the timer that retries all pods leads to no binding, preemption or change of a nomination.
    @Test(arguments: Seeds.cases(1...4 as ClosedRange<UInt64>))
    func areRetriedWheneverThatDecidesSomething(batch: UInt64) {
        var preemptions = 0
        for seed in Seeds.of(batch * 100..<batch * 100 + 40) {
            var cluster = FullCluster(seed: seed)
            for step in 0..<60 {
                let event = cluster.change()
                preemptions += cluster.decide(after: .seconds(11)).count { $0.hasPrefix("preempt") }
                let late = cluster.decide(after: .seconds(301))
                #expect(late == [], "seed \(seed), step \(step): \(event)")
                if !late.isEmpty { return }
            }
        }
        if Seeds.areOwn { #expect(preemptions > Seeds.count(40)) }
    }

    @Test func preemptBeforeLessImportantOnesAreBound() {
        var cluster = FullCluster(seed: 1)
        cluster.add(node: "a", milliCPU: 4000)
        cluster.add("shy", priority: 2, milliCPU: 2000, app: "x", avoiding: "y")
        cluster.add("cheap", priority: 1, milliCPU: 2000, app: "x")
        #expect(cluster.decide(after: .seconds(11)) == ["bind shy", "bind cheap"])
        cluster.add("important", priority: 2, milliCPU: 3000, app: "y")
        cluster.add("small", priority: 1, milliCPU: 1000, app: "y")
        #expect(cluster.decide(after: .seconds(11)) == [])
        cluster.remove("shy")
        #expect(cluster.decide(after: .seconds(11)) == ["preempt for important"])
    }

    @Test(arguments: [false, true])
    func avoidOnlyTheNodesOfTheirOwnVetoes(isRecreated: Bool) throws {
        var engine = SchedulerEngine()
        func pod(_ name: String, uid: String, priority: Int32) -> PodDescription {
            PodDescription(
                name: PodName("default", name), uid: uid, priority: priority,
                requests: PodRequests(exact: ResourceAmounts(milliCPU: 1000)))
        }
        func preemption(at now: Duration) -> Preemption? {
            if case .reject(let rejection) = engine.next(now: now) { rejection.preemption } else { nil }
        }
        for (node, priority) in [("a", Int32(1)), ("b", 2)] {
            engine.upsert(NodeDescription(name: node, allocatable: ResourceAmounts(milliCPU: 1000, pods: 10)))
            var victim = pod(node, uid: node, priority: priority)
            victim.nodeName = node
            engine.upsert(victim, now: .zero)
        }
        engine.upsert(pod("important", uid: "first", priority: 3), now: .zero)
        let vetoed = try #require(preemption(at: .zero))
        #expect(vetoed.node == "a")
        if isRecreated {
            engine.remove(pod: PodName("default", "important"))
            engine.upsert(pod("important", uid: "second", priority: 3), now: .zero)
        }
        engine.failPreemption(vetoed, .vetoed, now: .zero)
        #expect(preemption(at: .seconds(11))?.node == (isRecreated ? "a" : "b"))
    }
}

/// A few small nodes with more pods than fit. Victims leave only by a later event.
private struct FullCluster: ~Copyable {
    private var engine: SchedulerEngine
    private var random: SeededRandom
    private var now = Duration.zero
    private var pods: [String: PodDescription] = [:]
    private var podsEver = 0

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        engine = SchedulerEngine(.init(seed: seed))
    }

    private mutating func number(below limit: Int) -> Int { Int(random.next() % UInt64(limit)) }

    mutating func change() -> String {
        switch number(below: 10) {
        case 0..<4: return create()
        case 4..<7:
            let names = pods.keys.sorted()
            let leaving = names.filter { pods[$0]?.isBeingDeleted == true }
            guard let name = (leaving.isEmpty || number(below: 3) == 0 ? names : leaving).randomElement(using: &random)
            else { return "nothing" }
            pods[name] = nil
            engine.remove(pod: PodName("default", name))
            return "\(name) leaves"
        default:
            let name = "node-\(number(below: 3))"
            guard number(below: 8) > 0 else {
                engine.remove(node: name)
                return "\(name) leaves"
            }
            let node = NodeDescription(
                name: name, labels: ["host": name, "zone": "\(number(below: 2))"],
                taints: number(below: 5) == 0 ? [Taint("own", "", .noSchedule)] : [],
                isUnschedulable: number(below: 5) == 0,
                allocatable: ResourceAmounts(milliCPU: SaturatingInt(2 + number(below: 2)) * 1000, pods: 10))
            engine.upsert(node)
            return "\(node)"
        }
    }

    private mutating func create() -> String {
        podsEver += 1
        let (name, app) = ("pod-\(podsEver)", "\(number(below: 2))")
        var pod = PodDescription(
            name: PodName("default", name), uid: name, labels: ["app": app], priority: Int32(number(below: 3)),
            mayPreempt: number(below: 8) > 0,
            requests: PodRequests(exact: ResourceAmounts(milliCPU: SaturatingInt(1 + number(below: 2)) * 1000)))
        if number(below: 4) == 0 { pod.demand.nodeSelector = ["zone": "0"] }
        if number(below: 5) == 0 {
            let term = PodAffinityTerm(
                topologyKey: number(below: 2) == 0 ? "host" : "zone", selector: LabelSelector(matching: ["app": app]),
                namespaces: ["default"])
            pod.interPodRules = InterPodRules(antiAffinity: [term])
        }
        publish(pod)
        return "\(name) arrives"
    }

    mutating func add(node name: String, milliCPU: SaturatingInt) {
        let allocatable = ResourceAmounts(milliCPU: milliCPU, pods: 10)
        engine.upsert(NodeDescription(name: name, labels: ["host": name], allocatable: allocatable))
    }

    mutating func add(
        _ name: String, priority: Int32, milliCPU: SaturatingInt, app: String, avoiding other: String? = nil
    ) {
        var pod = PodDescription(
            name: PodName("default", name), uid: name, labels: ["app": app], priority: priority,
            requests: PodRequests(exact: ResourceAmounts(milliCPU: milliCPU)))
        if let other {
            let selector = LabelSelector(matching: ["app": other])
            pod.interPodRules = InterPodRules(antiAffinity: [
                PodAffinityTerm(topologyKey: "host", selector: selector, namespaces: ["default"])
            ])
        }
        publish(pod)
    }

    mutating func remove(_ name: String) {
        pods[name] = nil
        engine.remove(pod: PodName("default", name))
    }

    private mutating func publish(_ pod: PodDescription) {
        pods[pod.name.name] = pod
        engine.upsert(pod, now: now)
    }

    /// Returns the decisions until the engine is idle.
    mutating func decide(after pause: Duration) -> [String] {
        now += pause
        var decisions: [String] = []
        for _ in 0..<1000 {
            switch engine.next(now: now) {
            case .idle, .group: return decisions
            case .bind(let placement):
                guard var pod = pods[placement.pod.name] else { continue }
                (pod.nodeName, pod.nominatedNode) = (placement.node, nil)
                publish(pod)
                decisions.append("bind \(pod.name.name)")
            case .reject(let rejection):
                guard let nominated = rejection.nominatedNode else { continue }
                decisions.append("\(nominated.isEmpty ? "withdraw" : "preempt for") \(rejection.pod.name)")
                for victim in rejection.preemption?.victims ?? [] {
                    guard var pod = pods[victim.name.name] else { continue }
                    (pod.isBeingDeleted, pod.isPreempted) = (true, true)
                    publish(pod)
                }
            }
        }
        Issue.record("the engine does not come to rest")
        return decisions
    }
}
