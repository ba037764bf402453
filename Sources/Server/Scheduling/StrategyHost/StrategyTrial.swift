public import SchedulerEngine

/// Runs a strategy on a simulated cluster, without a server.
public struct StrategyTrial {
    /// What the strategy did.
    public struct Report: Sendable {
        public var pods = 0
        public var placed = 0
        public var nodes = 0
        public var nodesUsed = 0
        /// Time of the slowest decision, the engine's part included.
        public var slowest = Duration.zero
        public var total = Duration.zero
        /// Why the built-in strategy took over, if it did.
        public var failure: PluginRefusal?
        /// Whether a second run with the same input made the same decisions.
        public var isRepeatable = true
        /// The parts of the best node's score for one more pod; empty if the strategy does not explain itself.
        public var parts: [ScorePart] = []
    }

    private let strategy: any PluginStrategy
    private let clock: () -> Duration

    /// - Parameter clock: Time since any fixed moment.
    public init(_ strategy: any PluginStrategy, clock: @escaping () -> Duration) {
        (self.strategy, self.clock) = (strategy, clock)
    }

    /// Places the pods of 40 services on 100 nodes, twice.
    public func run() -> Report {
        var report = Report()
        let first = place(&report)
        var second = Report()
        report.isRepeatable = place(&second) == first
        report.failure = report.failure ?? second.failure
        return report
    }

    private func place(_ report: inout Report) -> [String: String] {
        let host = PluginHost(clock: clock, wallSeconds: { 0 })
        host.activate(strategy)
        var engine = SchedulerEngine(.init(seed: 1), strategy: host)
        report.nodes = 100
        for number in 0..<report.nodes { engine.upsert(Self.node(number)) }
        var places: [String: String] = [:]
        for number in 0..<1000 {
            engine.upsert(Self.pod(number), now: .zero)
            report.pods += 1
            let start = clock()
            if case .bind(let placement) = engine.next(now: .zero) { places["\(placement.pod)"] = placement.node }
            let duration = clock() - start
            report.total += duration
            report.slowest = max(report.slowest, duration)
        }
        (report.placed, report.nodesUsed, report.failure) = (places.count, engine.nodesInUse, host.failure)
        let another = Self.pod(1000)
        engine.upsert(another, now: .zero)
        report.parts = Self.parts(of: another.name, &engine, host)
        return places
    }

    private static func parts(
        of pod: PodName, _ engine: inout SchedulerEngine, _ host: PluginHost
    ) -> [ScorePart] {
        func sum(_ parts: [ScorePart]) -> Int { parts.reduce(0) { $0 + $1.weight * $1.normalized } }
        var all = engine.scores(of: pod)?.map(\.parts) ?? []
        if all.isEmpty {
            engine.input(about: pod) { input, names in
                all = names.indices.compactMap { names[$0] == nil ? nil : host.explain($0, input) }
            }
        }
        return all.max { sum($0) < sum($1) } ?? []
    }

    static func node(_ number: Int) -> NodeDescription {
        let size = Int64([4, 8, 16][number % 3])
        return NodeDescription(
            name: "node-\(number)",
            labels: [
                NodeDescription.hostnameLabel: "node-\(number)", NodeDescription.zoneLabel: "zone-\(number % 3)",
                "disk": number % 2 == 0 ? "ssd" : "hdd",
            ],
            taints: number % 10 == 0 ? [Taint("slow", "", .preferNoSchedule)] : [],
            allocatable: ResourceAmounts(milliCPU: size * 1000, memoryBytes: size << 32, pods: 110))
    }

    static func pod(_ number: Int) -> PodDescription {
        let service = number % 40
        var demand = NodeDemand()
        if service % 5 == 0 {
            demand.preferred = [
                PreferredTerm(weight: 50, NodeSelectorTerm([LabelRequirement("disk", .in, ["ssd"])]))
            ]
        }
        let amounts = ResourceAmounts(
            milliCPU: Int64(service % 8) * 100, memoryBytes: Int64(service % 6) << 27)
        return PodDescription(
            name: PodName("default", "service-\(service)-\(number)"), uid: "\(number)", labels: ["app": "\(service)"],
            demand: demand, requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: "\(service)",
            isReplica: true)
    }
}
