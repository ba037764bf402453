public import SchedulerEngine

/// Runs a strategy on generated clusters, without a server.
public struct StrategyTrial {
    /// How good the placements are.
    public struct Quality: Equatable, Sendable {
        /// After 333 workloads of three replicas have been placed on 100 nodes.
        public var nodesInUse = 0
        /// The cores that these nodes have.
        public var coresInUse = 0
        public var workloadsOnOneNode = 0
        public var servicePodsPending = 0
        /// The percentage of GPUs that are allocated when pods have requested 130 % of them.
        public var gpusAllocated = 0.0
        /// The same for pods that share GPUs.
        public var sharedGPUsAllocated = 0.0
        /// The CPU usage of the busiest of 20 nodes, divided by their mean.
        public var busiestNode: Double = 0
    }

    /// What the strategy did.
    public struct Report: Sendable {
        public var quality = Quality()
        public var decisions = 0
        /// Time of the slowest decision, the engine's part included.
        public var slowest = Duration.zero
        public var total = Duration.zero
        /// Why a call has failed, if one has.
        public var failure: PluginRefusal?
        /// The node of each pod; nil for a pod without one.
        public var nodes: [String?] = []
        /// The best node for one more pod, with the parts of its score.
        public var example: PlacementExplanation.Node?

        /// Whether every pod stays pending. The built-in strategy places most of them.
        public var placesNothing: Bool { nodes.allSatisfy { $0 == nil } }
    }

    /// Number of pods that arrive together, so that the strategy can order them.
    private static let burst = 4

    private let strategy: (any PluginStrategy)?
    private let clock: () -> Duration

    /// - Parameters:
    ///   - strategy: nil for the built-in one.
    ///   - clock: Time since any fixed moment.
    public init(_ strategy: (any PluginStrategy)?, clock: @escaping () -> Duration) {
        self.strategy = strategy
        self.clock = clock
    }

    /// Runs all scenarios, or those up to the first failure.
    public func run() -> Report {
        var report = Report()
        for kind in TrialScenario.Kind.allCases where report.failure == nil {
            let scenario = TrialScenario(kind)
            let nodes = place(scenario, explains: kind == .services, &report)
            report.nodes += nodes
            let gpus = zip(scenario.arrivals, nodes).reduce(0) { $1.1 == nil ? $0 : $0 + $1.0.gpus }
            switch kind {
            case .services:
                let workloads = Dictionary(grouping: zip(scenario.arrivals, nodes), by: \.0.pod.owner)
                let spans = workloads.values.map { Set($0.compactMap(\.1)).count }
                let names = Set(nodes)
                let inUse = scenario.nodes.filter { names.contains($0.name) }
                report.quality.nodesInUse = inUse.count
                report.quality.coresInUse = inUse.reduce(0) { $0 + Int($1.allocatable.milliCPU / 1000) }
                report.quality.workloadsOnOneNode = spans.count { $0 == 1 }
                report.quality.servicePodsPending = nodes.count { $0 == nil }
            case .usage:
                var loads: [String: Double] = [:]
                for case (let arrival, let node?) in zip(scenario.arrivals, nodes) {
                    loads[node, default: 0] += arrival.usage?.x ?? 0
                }
                let mean: Double = loads.values.reduce(0, +) / Double(scenario.nodes.count)
                report.quality.busiestNode = loads.values.max().map { $0 / mean } ?? 0
            case .gpus: report.quality.gpusAllocated = 100 * gpus / Double(scenario.gpuCount)
            case .sharedGPUs: report.quality.sharedGPUsAllocated = 100 * gpus / Double(scenario.gpuCount)
            }
        }
        return report
    }

    /// Returns why a call fails if nodes and pods have the labels and annotations that the strategy reads.
    public func failureWithLabels() -> PluginRefusal? {
        guard let keys = strategy?.labelKeys, keys != LabelKeys() else { return nil }
        var scenario = TrialScenario(.services)
        scenario.add(keys)
        var report = Report()
        _ = place(scenario, explains: false, &report)
        return report.failure
    }

    /// Schedules a sample of a real cluster's pods on its nodes, and returns how many get a node.
    public func run(on cluster: ClusterContents) -> Int {
        var simulation = PlacementSimulation(of: cluster.withSampleWaiting(), strategy: host())
        return simulation.run().count { $0.node != nil }
    }

    private func host() -> PluginHost {
        let host = PluginHost(recovers: false, clock: clock, wallSeconds: { 0 })
        host.activate(strategy)
        return host
    }

    /// Returns the node of each pod.
    private func place(_ scenario: TrialScenario, explains: Bool, _ report: inout Report) -> [String?] {
        let host = host()
        var engine = SchedulerEngine(.init(seed: 1), strategy: host)
        for node in scenario.nodes { engine.upsert(node) }
        for slice in scenario.slices { engine.update(slice: slice, named: slice.pool) }
        engine.update(deviceClass: DeviceClassDescription(), named: TrialScenario.deviceClass, now: .zero)
        var nodes: [PodName: String] = [:]
        var sample = UsageSample()
        for (number, arrival) in scenario.arrivals.enumerated() {
            if number % TrialScenario.wave == 0, !sample.isEmpty { engine.record(sample, now: .seconds(number)) }
            sample.pods[arrival.pod.name] = arrival.usage
            if let claim = arrival.claim { engine.update(deviceClaim: claim, named: arrival.pod.name, now: .zero) }
            engine.upsert(arrival.pod, now: .zero)
            guard (number + 1) % Self.burst == 0 || number + 1 == scenario.arrivals.count else { continue }
            decide(&engine, &nodes, &report)
        }
        if explains {
            let another = TrialScenario.pod(scenario.arrivals.count)
            engine.upsert(another, now: .zero)
            report.example = engine.explain(another.name)?.nodes.first { $0.isFeasible }
        }
        report.failure = host.failure
        return scenario.arrivals.map { nodes[$0.pod.name] }
    }

    /// Decides about all waiting pods. Those that fit nowhere are removed.
    private func decide(_ engine: inout SchedulerEngine, _ nodes: inout [PodName: String], _ report: inout Report) {
        while true {
            let start = clock()
            let step = engine.next(now: .zero)
            let duration = clock() - start
            switch step {
            case .bind(let placement):
                nodes[placement.pod] = placement.node
                engine.applyAllocation(of: placement, now: .zero)
            case .reject(let rejection): engine.remove(pod: rejection.pod)
            case .idle, .group: return
            }
            report.decisions += 1
            report.total += duration
            report.slowest = max(report.slowest, duration)
        }
    }
}
