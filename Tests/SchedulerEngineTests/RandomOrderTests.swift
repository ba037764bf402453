import SchedulerEngine
import SeededRandomness
import Testing

@Suite struct EveryPod {
    /// Events, answers to bindings, and nodes that go and come back, in 100 random orders.
    @Test func isBoundOrQueuedInTheEnd() {
        for seed in Seeds.of(1...100) {
            var cluster = RandomCluster(seed: seed)
            for _ in 0..<300 { cluster.step() }
            cluster.settle()
            let (queued, unbound) = (cluster.queuedCount, cluster.unboundCount)
            #expect(queued == unbound, "seed \(seed)")
            cluster.scheduleAll()
            let left = cluster.unboundCount
            #expect(left == 0, "seed \(seed)")
        }
    }
}

/// An API with pods, and an engine that hears of them late.
private struct RandomCluster: ~Copyable {
    private struct Pod {
        var uid: String
        var node: String?
        var generation = 0
    }

    private enum Event {
        case pod(PodDescription)
        case deletion(PodName)
    }

    private var engine: SchedulerEngine
    private var random: SeededRandom
    private var now = Duration.zero
    private var pods: [PodName: Pod] = [:]
    private var podsEver = 0
    /// What the engine has not heard yet, oldest first.
    private var events: [Event] = []
    /// Bindings that were not answered yet.
    private var bindings: [Placement] = []
    private var nodes: Set<String> = []
    private static let nodeNames = ["a", "b", "c"]

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        engine = SchedulerEngine(.init(seed: seed))
        for name in Self.nodeNames { add(node: name) }
    }

    var unboundCount: Int { pods.values.count { $0.node == nil } }

    var queuedCount: Int {
        let counts = engine.counts
        return counts.active + counts.backingOff + counts.unschedulable
    }

    private mutating func add(node name: String) {
        nodes.insert(name)
        engine.upsert(
            NodeDescription(
                name: name, allocatable: ResourceAmounts(milliCPU: 100_000, pods: 1000)))
    }

    mutating func step() {
        switch random.next() % 10 {
        case 0, 1: create()
        case 2: change()
        case 3: delete()
        case 4, 5: hear()
        case 6, 7: decide()
        case 8: answer(succeeds: random.next() % 2 == 0, isHeard: random.next() % 4 != 0)
        default: changeNode()
        }
        if random.next() % 8 == 0 { now += .milliseconds(Int64(random.next() % 3000)) }
    }

    // MARK: What clients do

    private mutating func create() {
        podsEver += 1
        // A few names only, so that some come back.
        let name = PodName("default", "pod-\(podsEver % 12)")
        guard pods[name] == nil else { return }
        pods[name] = Pod(uid: "\(podsEver)")
        publish(name)
    }

    private mutating func change() {
        let names = pods.keys.sorted { $0.name < $1.name }
        guard let name = names.randomElement(using: &random) else { return }
        // Every other change makes no difference to the scheduler.
        if random.next() % 2 == 0 { pods[name]?.generation += 1 }
        publish(name)
    }

    private mutating func delete() {
        let names = pods.keys.sorted { $0.name < $1.name }
        guard let name = names.randomElement(using: &random) else { return }
        pods[name] = nil
        events.append(.deletion(name))
    }

    private mutating func publish(_ name: PodName) {
        guard let pod = pods[name] else { return }
        events.append(
            .pod(
                PodDescription(
                    name: name, uid: pod.uid, labels: ["generation": "\(pod.generation)"],
                    nodeName: pod.node,
                    requests: PodRequests(exact: ResourceAmounts(milliCPU: 100)))))
    }

    private mutating func changeNode() {
        guard let name = Self.nodeNames.randomElement(using: &random) else { return }
        if nodes.remove(name) != nil {
            engine.remove(node: name)
        } else {
            add(node: name)
        }
    }

    // MARK: What the scheduler does

    private mutating func hear() {
        guard !events.isEmpty else { return }
        switch events.removeFirst() {
        case .pod(let pod): engine.upsert(pod, now: now)
        case .deletion(let name): engine.remove(pod: name)
        }
    }

    private mutating func decide() {
        if case .bind(let placement) = engine.next(now: now) { bindings.append(placement) }
    }

    /// - Parameter isHeard: false: the pod may be bound, but the scheduler is told of a failure.
    private mutating func answer(succeeds: Bool, isHeard: Bool = true) {
        guard !bindings.isEmpty else { return }
        let placement = bindings.remove(at: Int(random.next() % UInt64(bindings.count)))
        let pod = pods[placement.pod]
        let isBound = succeeds && pod?.uid == placement.uid && pod?.node == nil
        if isBound {
            pods[placement.pod]?.node = placement.node
            publish(placement.pod)
        }
        engine.finishBinding(of: placement, succeeded: isBound && isHeard, now: now)
    }

    /// Everything under way comes to its end.
    mutating func settle() {
        for name in Self.nodeNames where !nodes.contains(name) { add(node: name) }
        while !bindings.isEmpty { answer(succeeds: random.next() % 2 == 0) }
        while !events.isEmpty { hear() }
    }

    mutating func scheduleAll() {
        for _ in 0..<1000 where unboundCount > 0 {
            now += .seconds(1)
            decide()
            while !bindings.isEmpty { answer(succeeds: true) }
            while !events.isEmpty { hear() }
        }
    }
}
