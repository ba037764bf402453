/// Moves pods between the nodes of a simulation's engine, and can take the moves back.
struct TrialMoves {
    /// A pod that was taken from its node.
    struct Step {
        let pod: PodEntry
        let from: Int
        fileprivate let requests: PodRequests
        /// Its claims for devices as they were.
        fileprivate let claims: [(name: PodName, claim: DeviceClaimDescription)]
    }

    /// Since the last ``commit()``, oldest first.
    private(set) var steps: [Step] = []
    /// Returns the pod that replaces one with volumes.
    private let successor: (PodDescription) -> PodDescription
    private let facts: PlanFacts
    private let workloads: [UInt64: [Workload]]
    /// By node: the CPU and memory that its pods use beyond their requests.
    private(set) var excess: [SIMD2<Double>]
    let estimates: UsageEstimates
    let startUp: StartUpLoad
    /// By node: what it really uses, without terminating pods. Zero if nothing is measured.
    private(set) var used: [UsedAmounts]

    init(
        _ engine: borrowing SchedulerEngine, facts: PlanFacts, crowding: Crowding,
        successor: @escaping (PodDescription) -> PodDescription
    ) {
        self.facts = facts
        self.successor = successor
        workloads = Workload.all(in: engine, earlier: crowding)
        excess = Array(repeating: .zero, count: engine.table.slotCount)
        estimates = UsageEstimates(facts.usage, engine.table)
        startUp = StartUpLoad(engine.table, facts, estimates)
        used = excess
        guard !facts.usage.isEmpty else { return }
        for case (let node, let info?) in engine.table.nodes.enumerated() {
            used[node] = estimates.overhead(of: info.description)
            for pod in info.pods { countUsage(of: pod, on: node, info.description, 1) }
        }
    }

    func workloads(of pod: PodEntry) -> [Workload] { workloads[pod.number] ?? [] }

    /// The larger of a pod's request and its usage, for CPU and memory.
    func size(of pod: PodEntry) -> SIMD2<Double> {
        let requested: SIMD2<Double> = pod.description.requests.exact.cpuAndMemory
        return facts.usage.pods[pod.description.name].map { pointwiseMax(requested, $0) } ?? requested
    }

    /// The node from which a pod was last lifted; nil for a waiting pod.
    func origin(of pod: PodEntry) -> Int? { steps.last { $0.pod === pod }?.from }

    /// Does nothing for a pod without a node.
    private mutating func count(_ pod: PodEntry, _ sign: Int, _ table: borrowing NodeTable) {
        guard case .placed(let node) = pod.state else { return }
        for workload in workloads(of: pod) { workload.add(sign, on: node, table) }
        guard !facts.usage.isEmpty, let description = table.nodes[node]?.description else { return }
        countUsage(of: pod, on: node, description, Double(sign))
    }

    private mutating func countUsage(of pod: PodEntry, on node: Int, _ description: NodeDescription, _ sign: Double) {
        excess[node] += sign * (size(of: pod) - pod.description.requests.exact.cpuAndMemory)
        if !pod.description.isBeingDeleted { used[node] += sign * estimates.used(by: pod, on: description) }
    }

    /// Takes a pod from its node, and turns it into its replacement. It is in no queue afterwards.
    mutating func lift(_ pod: PodEntry, in engine: inout SchedulerEngine) {
        guard case .placed(let node) = pod.state else { preconditionFailure("a pod without a node is moved") }
        let old: PodDescription = pod.description
        count(pod, -1, engine.table)
        engine.detach(pod)
        pod.assumedNode = nil
        if old.nodeName != nil { pod.observe(old.successor) }
        if old.nodeName != nil, !old.volumes.claims.isEmpty {
            let volumes: NodeDemand = successor(old).demand
            engine.change(pod) { new in
                new.demand.volumes = volumes.volumes
                new.demand.obstacle = volumes.obstacle
            }
        }
        // A resize in place does not change the template.
        if let template = facts.owner(of: old)?.templateRequests {
            setRequests(of: pod, to: old.requests.raised(to: template), in: &engine)
        }
        let claims = old.needsDevices ? engine.releaseDevices(of: old, now: .zero) : []
        engine.reclassify(pod)
        steps.append(Step(pod: pod, from: node, requests: old.requests, claims: claims))
    }

    private func setRequests(of pod: PodEntry, to requests: PodRequests, in engine: inout SchedulerEngine) {
        if requests != pod.description.requests { engine.change(pod) { $0.requests = requests } }
    }

    /// Puts a pod that has no node on one where it fits.
    mutating func place(_ pod: PodEntry, on node: Int, in engine: inout SchedulerEngine) {
        engine.assume(pod, on: node)
        count(pod, 1, engine.table)
        guard !pod.placedClaims.isEmpty else { return }
        engine.settle(engine.placement(of: pod))
        pod.placedClaims = []
    }

    /// Puts pods back until only `count` steps are left.
    mutating func undo(to count: Int = 0, in engine: inout SchedulerEngine) {
        while steps.count > count, let step = steps.popLast() {
            self.count(step.pod, -1, engine.table)
            engine.detach(step.pod)
            setRequests(of: step.pod, to: step.requests, in: &engine)
            step.pod.assumedNode = engine.nodeName(at: step.from)
            if step.pod.description.needsDevices { _ = engine.releaseDevices(of: step.pod.description, now: .zero) }
            for old in step.claims { engine.update(deviceClaim: old.claim, named: old.name, now: .zero) }
            engine.add(step.pod, to: step.from)
            self.count(step.pod, 1, engine.table)
        }
    }

    /// Returns the steps, which cannot be taken back afterwards.
    mutating func commit() -> [Step] {
        defer { steps = [] }
        return steps
    }
}

extension PodRequests {
    fileprivate func raised(to other: PodRequests) -> PodRequests {
        var raised: PodRequests = self
        raised.exact.milliCPU = max(exact.milliCPU, other.exact.milliCPU)
        raised.exact.memoryBytes = max(exact.memoryBytes, other.exact.memoryBytes)
        raised.scoringMilliCPU = max(scoringMilliCPU, raised.exact.milliCPU)
        raised.scoringMemoryBytes = max(scoringMemoryBytes, raised.exact.memoryBytes)
        return raised
    }
}
