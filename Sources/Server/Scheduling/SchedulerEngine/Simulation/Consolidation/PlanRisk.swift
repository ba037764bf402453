/// An effect of a plan on a workload that an operator should know before the plan runs.
public struct PlanRisk: Hashable, Sendable {
    /// The most serious first.
    public enum Reason: String, CaseIterable, Sendable {
        case downtime = "Downtime"
        case jobRestart = "JobRestart"
        case dataLoss = "DataLoss"
        case criticalPod = "CriticalPod"
        case softRule = "SoftRule"
        case unknownUsage = "UnknownUsage"
        case concentration = "Concentration"
        case reducedCapacity = "ReducedCapacity"
    }

    public var reason: Reason
    /// `Deployment shop/web`
    public var workload: String
    public var message: String

    public init(_ reason: Reason, workload: String, _ message: String) {
        self.reason = reason
        self.workload = workload
        self.message = message
    }
}

extension ConsolidationPlanner {
    mutating func risks() -> [PlanRisk] {
        var found: Set<PlanRisk> = []
        for move in plan.moves {
            if let pod = engine.pods[move.pod] { found.formUnion(risks(ofMoving: pod, surges: move.surges)) }
        }
        for node in engine.table.nodes.indices
        where limits.drainedNodes.isEmpty && !isMeasured(node) && acceptsMoves(node) {
            let message: String = "its usage is not checked, because it has no valid metrics, so it gets no pods"
            found.insert(PlanRisk(.unknownUsage, workload: "Node \(engine.nodeName(at: node) ?? "")", message))
        }
        return PlanRisk.Reason.allCases.flatMap { reason in
            found.filter { $0.reason == reason }.sorted { ($0.workload, $0.message) < ($1.workload, $1.message) }
        }
    }

    private mutating func risks(ofMoving entry: PodEntry, surges: Bool) -> [PlanRisk] {
        let pod: PodDescription = entry.description
        var risks: [PlanRisk] = []
        func add(_ reason: PlanRisk.Reason, _ message: String) {
            risks.append(PlanRisk(reason, workload: pod.workloadTitle, message))
        }
        if !pod.isLongRunning {
            add(.jobRestart, "a moved pod starts from the beginning, and may count as failed")
        } else if !surges, anchors.isSingle(pod) {
            add(.downtime, "its only pod is down until the replacement is ready")
        } else if !surges {
            add(.reducedCapacity, "it has one pod fewer during each move")
        }
        let emptyDirs: [String] = pod.ownEmptyDirs(facts.owner(of: pod))
        if !emptyDirs.isEmpty { add(.dataLoss, "the data in emptyDir \(emptyDirs.joined(separator: ",")) is lost") }
        if pod.isCritical { add(.criticalPod, "a system-critical pod moves") }
        if limits.options.allows(.softRules),
            !engine.softRuleScores(entry.podClass, engine.evaluate(entry.podClass)).isEmpty
        {
            add(.softRule, "its new nodes may be worse for its soft rules")
        }
        if pod.requests.exact.memoryBytes == 0, facts.usage.pods[pod.name] == nil {
            add(.unknownUsage, "it requests no memory and has no metrics, so its target may run out of memory")
        }
        guard let node = entry.replicaNode else { return risks }
        for workload in trial.workloads(of: entry) {
            let places: [(name: String, pods: Int, before: Int)] = [
                ("node", workload.onNode[node] ?? 0, workload.mostOnNodeBefore),
                ("zone", workload.inZone[engine.table.zoneOfNode[node]] ?? 0, workload.mostInZoneBefore),
            ]
            for (name, pods, before) in places where pods > before && 2 * pods > workload.count {
                add(.concentration, "one \(name) gets \(pods) of \(workload.count) pods, up from \(before)")
            }
        }
        return risks
    }
}
