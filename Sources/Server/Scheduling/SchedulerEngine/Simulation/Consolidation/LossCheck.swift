/// Whether the pods of any one lost node, or zone, would fit on the other nodes.
public struct LossCheck: Equatable, Sendable {
    /// The node or zone whose loss leaves the most pods pending; nil if none leaves any.
    public var worst: String?
    public var pendingPods: [PodName] = []
    /// The result without the plan.
    public var survivesBefore = false
    public var countsEmptyNodes: Bool = false

    public var survives: Bool { pendingPods.isEmpty }
}

extension ConsolidationPlanner {
    var emptyNodes: [Int] { engine.table.nodes.indices.filter { engine.table.nodes[$0] != nil && !engine.isInUse($0) } }

    /// - Parameter spares: The empty nodes that do not count as removed.
    mutating func checkLosses(with spares: [Int]) -> (node: LossCheck, zone: LossCheck?) {
        let nodes: [Int] = nodesInUse
        let others: [Int] = nodes + spares
        var byNode: LossCheck = worst(of: Dictionary(grouping: nodes) { engine.nodeName(at: $0) ?? "" }, among: others)
        byNode.countsEmptyNodes = !spares.isEmpty
        guard engine.table.zoneCount > 1 else { return (byNode, nil) }
        let zones = Dictionary(grouping: others) { engine.table.nodes[$0]?.description.zone ?? "" }
        var byZone: LossCheck = worst(of: zones.filter { !$0.key.isEmpty }, among: others)
        byZone.countsEmptyNodes = !spares.isEmpty
        return (byNode, byZone)
    }

    /// The number of pods that the loss of their node would leave pending, if only the nodes in use and `spares` remain.
    mutating func podsAtRisk(with spares: [Int] = []) -> Int {
        let nodes: [Int] = nodesInUse
        let healthy: [Int] = emptiestFirst(nodes + spares)
        var count = 0
        for node in nodes { count += pendingPods(afterLosing: [node], others: healthy.filter { $0 != node }).count }
        return count
    }

    /// Whether the trial's moves leave as much room for the loss of a node as the options ask for.
    mutating func survivesNodeLoss() -> Bool {
        guard let podsAtRiskMax else { return true }
        return podsAtRisk() <= podsAtRiskMax
    }

    /// Keeps those of the nodes that were empty before the plan that the loss of a node needs, the cheapest first.
    mutating func keepSpareNodes() -> [Int] {
        guard limits.options.survivesNodeLoss else { return [] }
        let candidates: [Int] = emptyNodes.filter { !wasInUse[$0] }
        guard !candidates.isEmpty else { return [] }
        let atRiskMin: Int = podsAtRisk(with: candidates)
        var atRisk: Int = podsAtRisk()
        var spares: [Int] = []
        for node in candidates.sorted(by: { (prices[$0] ?? 0, $0) < (prices[$1] ?? 0, $1) }) where atRisk > atRiskMin {
            let remaining: Int = podsAtRisk(with: spares + [node])
            guard remaining < atRisk, let name = engine.nodeName(at: node) else { continue }
            atRisk = remaining
            spares.append(node)
            let reason: String = "it is empty, but without it, the loss of another node would leave pods pending"
            plan.keptNodes.append(KeptNode(name: name, cause: KeptNode.Cause(.nodeLoss, reason)))
        }
        return spares
    }

    /// Leaves out the nodes that are not healthy.
    private func emptiestFirst(_ nodes: [Int]) -> [Int] {
        nodes.filter { engine.table.nodes[$0]?.description.isHealthy == true }
            .map { (engine.table.freeShare(of: $0), $0) }.sorted { $0 > $1 }.map(\.1)
    }

    private mutating func worst(of domains: [String: [Int]], among nodes: [Int]) -> LossCheck {
        let healthy: [Int] = emptiestFirst(nodes)
        var result = LossCheck()
        for (name, lost) in domains.sorted(by: { $0.key < $1.key }) {
            let pending: [PodName] = pendingPods(afterLosing: lost, others: healthy.filter { !lost.contains($0) })
            if pending.count > result.pendingPods.count { result = LossCheck(worst: name, pendingPods: pending) }
        }
        return result
    }

    /// Places the replacements of the lost pods by first fit. Only the scheduler's filters apply.
    private mutating func pendingPods(afterLosing lost: [Int], others: [Int]) -> [PodName] {
        let start: Int = trial.steps.count
        defer { trial.undo(to: start, in: &engine) }
        let pods: [PodEntry] = largestFirst(
            lost.flatMap { tenants(of: $0) }.filter { $0.description.owner != nil }, on: lost[0])
        var simple: [PodEntry] = []
        var constrained: [PodEntry] = []
        for pod in pods { if needsOnlyResources(pod) { simple.append(pod) } else { constrained.append(pod) } }
        for pod in constrained { trial.lift(pod, in: &engine) }
        var pending: [PodEntry] = []
        for pod in constrained {
            let cache: ClassCache = engine.evaluate(pod.podClass)
            if cache.devices?.failure == nil, let node = others.first(where: { cache.feasible[$0] != 0 }) {
                trial.place(pod, on: node, in: &engine)
            } else {
                pending.append(pod)
            }
        }
        return (pending + withoutRoom(simple, on: others)).map(\.description.name)
    }

    private func needsOnlyResources(_ pod: PodEntry) -> Bool {
        let podClass: PodClass = pod.podClass
        return podClass.rules.excludeNothing && !podClass.sharesVolumes && podClass.key.hostPorts.isEmpty
            && !pod.description.needsDevices && engine.interPod.terms(against: podClass).isEmpty
    }

    /// Adds up requests, which is much faster than moving the pods in the engine.
    private func withoutRoom(_ pods: [PodEntry], on nodes: [Int]) -> [PodEntry] {
        let stride: Int = engine.table.stride
        var taken: [SaturatingInt] = Array(repeating: 0, count: engine.table.rowCount * stride)
        // A node that has rejected a pod rejects the next one of its class too.
        var resumed: (podClass: PodClass?, place: Int) = (nil, 0)
        return pods.filter { pod in
            if resumed.podClass !== pod.podClass { resumed = (pod.podClass, 0) }
            let requests: [(row: Int, amount: SaturatingInt)] = engine.table.rows(of: pod).filter { $0.amount > 0 }
            let place: Int? = nodes[resumed.place...].firstIndex { node in
                guard
                    requests.allSatisfy({ $0.amount <= engine.table.free($0.row, node) - taken[$0.row * stride + node] }
                    ),
                    let description = engine.table.nodes[node]?.description
                else { return false }
                return pod.podClass.key.demand.status(of: description, names: pod.podClass.nodeNames, engine.table)
                    == .feasible
            }
            resumed.place = place ?? nodes.count
            guard let place else { return true }
            for (row, amount) in requests { taken[row * stride + nodes[place]] += amount }
            return false
        }
    }
}
