import SchedulerEngine
import SeededRandomness
import StrategyHost

/// A scheduling engine with nodes in three zones. Each node has 32 cores, 128 GiB and a maximum of 110 pods.
struct Cluster: ~Copyable {
    private var engine: SchedulerEngine
    private let cores: SaturatingInt = 32
    private let gibibytes: SaturatingInt = 128

    init(nodes: Int, host: PluginHost) {
        engine = SchedulerEngine(strategy: host)
        for number in 0..<nodes {
            engine.upsert(
                NodeDescription(
                    name: "node-\(number)",
                    labels: [
                        NodeDescription.hostnameLabel: "node-\(number)",
                        NodeDescription.zoneLabel: "zone-\(number % 3)",
                    ],
                    allocatable: ResourceAmounts(
                        milliCPU: cores * 1000, memoryBytes: gibibytes << 30,
                        pods: 110)))
        }
    }

    /// Gives every node pods of 600 Deployments.
    mutating func fill(_ pods: Int, nodes: Int, _ workload: Workload) {
        for number in 0..<pods {
            engine.upsert(.replica("old-\(number % 600)", number, on: "node-\(number % nodes)"), now: .zero)
        }
        guard workload == .preemption else { return }
        for number in 0..<nodes {
            engine.upsert(.replica("filler", number, milliCPU: 30_000, on: "node-\(number)"), now: .zero)
        }
    }

    mutating func add(_ pod: PodDescription) { engine.upsert(pod, now: .zero) }

    mutating func next() -> SchedulingStep { engine.next(now: .zero) }

    mutating func explain(_ pod: PodName) -> PlacementExplanation? { engine.explain(pod) }

    /// Returns decisions for each second of processor time, without the time to add the pods.
    ///
    /// - Parameter most: Stops after this time.
    mutating func rate(_ workload: Workload, count: Int, most: Duration) -> Int {
        for number in 0..<count { add(workload.pod(number)) }
        let start = processorTime()
        var (decisions, duration) = (0, Duration.zero)
        while duration < most {
            for _ in 0..<16 {
                let step = engine.next(now: .zero)
                if case .reject(let rejection) = step {
                    for victim in rejection.preemption?.victims ?? [] { engine.remove(pod: victim.name) }
                }
                guard case .idle = step else {
                    decisions += 1
                    continue
                }
                precondition(decisions >= count, "a pod was forgotten")
                return Int(Double(decisions) / ((processorTime() - start) / .seconds(1)))
            }
            duration = processorTime() - start
        }
        return Int(Double(decisions) / (duration / .seconds(1)))
    }

    /// Places services of mixed sizes, then replaces a tenth of them ten times.
    ///
    /// - Returns: The number of used nodes, and the minimum number according to the sum of requests, before and after
    ///   the replacements.
    mutating func packing(
        seed: UInt64
    ) -> (used: Int, bound: Double, churned: (used: Int, bound: Double)) {
        var random = SeededRandom(seed: seed)
        var services: [Service] = []
        for number in 0..<120 { services.append(Service(number, &random)) }
        for service in services { place(service) }
        let first = (usedNodes(), bound(services))
        for round in 0..<10 {
            for index in services.indices where index % 10 == round {
                for replica in 0..<services[index].replicas {
                    engine.remove(pod: services[index].pod(replica).name)
                }
                services[index] = Service(1000 * (round + 1) + index, &random)
                place(services[index])
            }
        }
        return (first.0, first.1, (usedNodes(), bound(services)))
    }

    private mutating func place(_ service: Service) {
        for replica in 0..<service.replicas {
            engine.upsert(service.pod(replica), now: .zero)
            guard case .bind = engine.next(now: .zero) else { fatalError("a pod found no place") }
        }
    }

    private func usedNodes() -> Int { engine.nodesInUse }

    private func bound(_ services: [Service]) -> Double {
        let cpu = services.reduce(0) { $0 + $1.milliCPU * SaturatingInt($1.replicas) }
        let memory = services.reduce(0) { $0 + $1.memoryBytes * SaturatingInt($1.replicas) }
        return max(Double(cpu) / Double(cores * 1000), Double(memory) / Double(gibibytes << 30))
    }
}

/// A service of up to 20 replicas, each with 0.25 to 8 cores and 1 to 8 GiB for each core.
struct Service {
    let number: Int
    let replicas: Int
    let milliCPU: SaturatingInt
    let memoryBytes: SaturatingInt

    init(_ number: Int, _ random: inout SeededRandom) {
        self.number = number
        replicas = 1 + Int(random.next() % 20)
        let cores = [250, 500, 1000, 1500, 2000, 4000, 8000] as [SaturatingInt]
        milliCPU = cores[Int(random.next() % 7)]
        memoryBytes = milliCPU * SaturatingInt(1 + random.next() % 8) * (1 << 30) / 1000
    }

    func pod(_ replica: Int) -> PodDescription {
        let amounts = ResourceAmounts(milliCPU: milliCPU, memoryBytes: memoryBytes)
        return PodDescription(
            name: PodName("default", "service-\(number)-\(replica)"), uid: "\(number)-\(replica)",
            labels: ["app": "\(number)"],
            requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: "\(number)",
            isReplica: true)
    }
}
