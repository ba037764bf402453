import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

extension PolicyRun {
    /// Largest number of moves, skipped workloads, risks and kept nodes in the status.
    private static let listedMax = 100

    var report: RebalanceReport { RebalanceReport(status: status, pause: progress.failures.pause) }

    /// The moves in progress, then the next ones.
    var moves: [MartletSchedulingV1.PodMove] {
        var planned: [MartletSchedulingV1.PodMove] = rebalancing?.planned.map { .init($0.planned) } ?? []
        if progress.request.mode == .plan { planned = progress.plan?.result.moves ?? [] }
        for index in planned.indices { planned[index].phase = "Planned" }
        let running: [Move] = (rebalancing?.loop.running ?? []) + cordoned.loop.running
        return (inherited?.moves ?? []) + running.map(\.message) + planned
    }

    private var status: MartletSchedulingV1.RebalanceStatus {
        var status = MartletSchedulingV1.RebalanceStatus()
        let plan: RebalanceProgress.Plan? = progress.plan
        let result: MartletSchedulingV1.SchedulingSimulationStatus = plan?.result ?? .init()
        let state: (phase: String, message: String) = state
        status.phase = state.phase
        status.message = state.message
        status.planTime = plan?.madeAt.wholeSeconds
        status.nodesInUse = result.summary.before.nodesInUse
        status.nodesToFree = result.freedNodes.count
        status.plannedMoves = plan?.moves ?? 0
        status.completedMoves = plan?.completedMoves ?? 0
        status.moves = Array(moves.prefix(Self.listedMax))
        status.evictions = progress.evictions
        status.freedNodes = progress.freedNodes
        status.evictionsLastHour = progress.ledger.count
        status.recentEvictions = progress.ledger.counts
        status.skipped = progress.failures.skipped.suffix(Self.listedMax)
        status.risks = Array(result.risks.prefix(Self.listedMax))
        status.keptNodes = Array((cordoned.kept + result.keptNodes).prefix(Self.listedMax))
        status.imbalances = Array(result.imbalances.prefix(Self.listedMax))
        status.nodeLoss = result.nodeLoss
        status.zoneLoss = result.zoneLoss
        return status
    }

    private var state: (phase: String, message: String) {
        let request: RebalanceRequest = progress.request
        if let pause = progress.failures.pause { return ("Paused", pause.message) }
        let drains: Int = cordoned.loop.moves.count
        if drains > 0 { return ("Moving", "\(drains.counting("move")) from cordoned nodes") }
        if request.mode == .off { return ("Off", cordoned.kept.first.map { "on \($0.name), \($0.message)" } ?? "") }
        let isMoving: Bool = rebalancing?.loop.moves.isEmpty == false
        if let message = progress.hold ?? progress.obstacle, !isMoving { return ("Waiting", message) }
        guard let plan = progress.plan else {
            return (isMoving ? "Moving" : "Waiting", progress.failures.skipped.last?.message ?? "a plan is being made")
        }
        guard !plan.result.moves.isEmpty else { return state(atRestWith: plan) }
        var effect: String = request.reviewedMoves == nil ? "to balance the cluster" : "of the reviewed plan"
        if !plan.result.freedNodes.isEmpty {
            effect =
                "to free \(plan.result.freedNodes.count) of \(plan.result.summary.before.nodesInUse.counting("node"))"
        }
        return (request.mode == .plan ? "Planned" : "Moving", "\(plan.moves.counting("move")) \(effect)")
    }

    private func state(atRestWith plan: RebalanceProgress.Plan) -> (phase: String, message: String) {
        let limits: ConsolidationLimits = plan.basis.limits
        if limits.evictionsMax < limits.evictionsPerNodeMax,
            plan.result.keptNodes.contains(where: { $0.reason == KeptNode.Reason.evictionLimit.rawValue })
        {
            let left: String = limits.evictionsMax.counting("move")
            return ("Waiting", "maxEvictionsPerHour leaves \(left), which is too few to free a node")
        }
        if let skipped = progress.failures.skipped.last { return ("Waiting", skipped.message) }
        if let left = plan.result.imbalances.first {
            return ("Waiting", "\(left.subject): \(left.message), but \(left.obstacle)")
        }
        guard progress.request.reviewedMoves != nil else {
            return ("Balanced", limits.options.balances ? "no pod needs to move" : "no node can be freed")
        }
        let left: Int = plan.moves - plan.completedMoves
        let exception: String =
            left > 0 ? ", except for \(left.counting("move")) that the cluster no longer allows" : ""
        return ("Completed", "the reviewed plan has run\(exception)")
    }
}

extension Move {
    fileprivate var message: MartletSchedulingV1.PodMove {
        var message = MartletSchedulingV1.PodMove(planned)
        if planned.surges {
            message.phase = "Surging"
        } else {
            message.phase = replacement == nil ? EvictionFirst.phase : "Starting"
            message.controllerUID = owner ?? ""
        }
        message.startTime = startedAt.wholeSeconds
        message.replacement = replacement ?? ""
        return message
    }
}
