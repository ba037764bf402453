import Kubernetes
import SchedulerEngine
import Wire

// Converts the results of simulations to objects of the API.

extension MartletSchedulingV1.SchedulingSimulationStatus {
    /// - Parameter prices: By the name of the node.
    init(
        _ outcomes: [PlacementSimulation.Outcome], plan: ConsolidationPlan, before: ClusterUse, after: ClusterUse,
        prices: [String: Double]
    ) {
        self.init()
        pods = outcomes.map(MartletSchedulingV1.SimulatedPlacement.init)
        moves = plan.moves.map(MartletSchedulingV1.PodMove.init)
        freedNodes = plan.freedNodes
        keptNodes = plan.keptNodes.map(MartletSchedulingV1.KeptNode.init)
        openedNodes = plan.openedNodes
        risks = plan.risks.map(MartletSchedulingV1.PlanRisk.init)
        nodeLoss = plan.nodeLoss.map { MartletSchedulingV1.LossCheck($0, of: "node") }
        zoneLoss = plan.zoneLoss.map { MartletSchedulingV1.LossCheck($0, of: "zone") }
        obstacles = plan.obstacles.map { MartletSchedulingV1.PlanObstacle($0, prices: prices) }
        imbalances = plan.imbalances.map(MartletSchedulingV1.Imbalance.init)
        lostRedundancy = after.redundancyLost(since: before).map(MartletSchedulingV1.ConcentratedWorkload.init)
        summary = MartletSchedulingV1.SimulationSummary {
            $0.placed = outcomes.count { $0.node != nil }
            $0.moved = outcomes.count { $0.node != nil && $0.from != nil && $0.node != $0.from } + plan.moves.count
            $0.unschedulable = outcomes.count { $0.node == nil }
            $0.minNodes = after.nodesMin
            $0.before = MartletSchedulingV1.ClusterUse(before, prices: prices)
            $0.after = MartletSchedulingV1.ClusterUse(after, prices: prices)
        }
    }
}

extension MartletSchedulingV1.SimulatedPlacement {
    fileprivate init(_ outcome: PlacementSimulation.Outcome) {
        self.init()
        namespace = outcome.pod.namespace
        name = outcome.pod.name
        node = outcome.node ?? ""
        from = outcome.from ?? ""
        message = outcome.message
    }
}

extension MartletSchedulingV1.PodMove {
    package init(_ move: PodMove) {
        self.init()
        namespace = move.pod.namespace
        name = move.pod.name
        uid = move.uid
        from = move.from
        to = move.to
        surge = move.surges
        opensNode = move.opensNode
        balances = move.balances?.rawValue ?? ""
    }
}

extension PodMove {
    package init(_ move: MartletSchedulingV1.PodMove) {
        self.init(pod: PodName(move.namespace, move.name), uid: move.uid, from: move.from, to: move.to)
        surges = move.surge
        opensNode = move.opensNode
        balances = Imbalance.Reason(rawValue: move.balances)
    }
}

extension MartletSchedulingV1.Imbalance {
    fileprivate init(_ imbalance: Imbalance) {
        self.init()
        reason = imbalance.reason.rawValue
        subject = imbalance.subject
        message = imbalance.message
        obstacle = imbalance.obstacle ?? ""
    }
}

extension MartletSchedulingV1.KeptNode {
    init(_ node: KeptNode) {
        self.init()
        name = node.name
        reason = node.cause.reason.rawValue
        message = node.cause.message
        pod = node.cause.pod?.description ?? ""
    }
}

extension MartletSchedulingV1.ConcentratedWorkload {
    fileprivate init(_ workload: WorkloadSpread) {
        self.init()
        namespace = workload.name.namespace
        kind = workload.kind
        name = workload.name.name
        replicas = workload.replicas
        topology = workload.onlyNode == nil ? "Zone" : "Node"
        domain = workload.onlyNode ?? workload.onlyZone ?? ""
    }
}

extension MartletSchedulingV1.ClusterUse {
    fileprivate init(_ use: ClusterUse, prices: [String: Double]) {
        self.init()
        nodes = use.nodes
        nodesInUse = use.nodesInUse.count
        cpuUtilization = use.cpuPercent
        memoryUtilization = use.memoryPercent
        gpus = Int(use.gpus.all)
        gpusOfNodesInUse = Int(use.gpus.ofNodesInUse)
        gpusRequested = Int(use.gpus.requested)
        workloadsOnOneNode = use.workloads.values.count { $0.onlyNode != nil }
        workloadsInOneZone = use.workloads.values.count { $0.onlyZone != nil }
        maxNodeSharePercent = use.workloads.values.map(\.nodePercent).max() ?? 0
        maxZoneSharePercent = use.workloads.values.map(\.zonePercent).max() ?? 0
        if !prices.isEmpty { cost = NodePricing.text(use.nodesInUse.reduce(0) { $0 + (prices[$1] ?? 0) }) }
    }
}

extension MartletSchedulingV1.PlanRisk {
    fileprivate init(_ risk: PlanRisk) {
        self.init()
        reason = risk.reason.rawValue
        workload = risk.workload
        message = risk.message
    }
}

extension MartletSchedulingV1.LossCheck {
    fileprivate init(_ check: LossCheck, of domain: String) {
        self.init()
        survives = check.survives
        survivesBefore = check.survivesBefore
        worst = check.worst ?? ""
        pendingPods = check.pendingPods.count
        let loss = "the loss of \(domain) \(worst) would leave \(pendingPods.counting("pod")) pending"
        message =
            check.pendingPods.first.map { "\(loss), such as \($0)" }
            ?? "the pods of any one \(domain) would fit on the other nodes\(check.countsEmptyNodes ? "" : " in use")"
    }
}

extension MartletSchedulingV1.PlanObstacle {
    fileprivate init(_ obstacle: PlanObstacle, prices: [String: Double]) {
        self.init()
        workload = obstacle.workload
        reason = obstacle.cause.reason.rawValue
        message = "a pod \(obstacle.cause.predicate)"
        remedy = obstacle.cause.remedy ?? ""
        allow = obstacle.cause.permission?.rawValue ?? ""
        nodes = obstacle.nodes
        soleNodes = obstacle.soleNodes.count
        if !prices.isEmpty { cost = NodePricing.text(obstacle.soleNodes.reduce(0) { $0 + (prices[$1] ?? 0) }) }
    }
}
