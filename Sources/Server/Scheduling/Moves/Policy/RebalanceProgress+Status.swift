import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

extension RebalanceProgress {
    /// Largest number of moves, skipped workloads, risks and kept nodes in the status.
    private static let listedMax = 100

    var report: RebalanceReport { RebalanceReport(status: status, pause: failures.pause) }

    var status: MartletSchedulingV1.RebalanceStatus {
        var status = MartletSchedulingV1.RebalanceStatus()
        let plan: ConsolidationQueue.Plan? = consolidation.plan
        let state: (phase: String, message: String) = state
        status.phase = state.phase
        status.message = state.message
        status.planTime = plan?.madeAt.wholeSeconds
        status.nodesInUse = plan?.nodesInUse ?? 0
        status.nodesToFree = plan?.nodesToFree ?? 0
        status.plannedMoves = plan?.moves ?? 0
        status.completedMoves = plan?.completedMoves ?? 0
        status.moves =
            running.map(\.message)
            + consolidation.planned.prefix(Self.listedMax - min(running.count, Self.listedMax)).map { move in
                var message = MartletSchedulingV1.PodMove(move)
                message.phase = "Planned"
                return message
            }
        status.evictions = evictions
        status.freedNodes = consolidation.freedNodes
        status.evictionsLastHour = consolidation.ledger.count
        status.recentEvictions = consolidation.ledger.counts
        status.skipped = failures.skipped.suffix(Self.listedMax)
        status.risks = Array((plan?.risks ?? []).prefix(Self.listedMax))
        status.keptNodes = Array((drain.kept + (plan?.keptNodes ?? [])).prefix(Self.listedMax))
        status.imbalances = Array((plan?.imbalances ?? []).prefix(Self.listedMax))
        status.nodeLoss = plan?.nodeLoss
        status.zoneLoss = plan?.zoneLoss
        return status
    }

    private var state: (phase: String, message: String) {
        if let pause = failures.pause { return ("Paused", pause.message) }
        let drains: Int = running(in: .drain).count
        if drains > 0 { return ("Moving", "\(drains.counting("move")) from cordoned nodes") }
        if request.mode == .off { return ("Off", drain.kept.first.map { "on \($0.name), \($0.message)" } ?? "") }
        if let message = hold ?? consolidation.obstacle?.message, running.isEmpty { return ("Waiting", message) }
        guard let plan = consolidation.plan else {
            return (running.isEmpty ? "Waiting" : "Moving", "a plan is being made")
        }
        let isReviewed: Bool = request.reviewedMoves != nil
        if !plan.isEmpty {
            var effect: String = isReviewed ? "of the reviewed plan" : "to make room for pending pods"
            if !plan.imbalances.isEmpty { effect = "to balance the cluster" }
            if plan.nodesToFree > 0 { effect = "to free \(plan.nodesToFree) of \(plan.nodesInUse.counting("node"))" }
            return (request.mode == .plan ? "Planned" : "Moving", "\(plan.moves.counting("move")) \(effect)")
        }
        if plan.isLimited {
            let left: String = plan.basis.limits.evictionsMax.counting("move")
            return ("Waiting", "maxEvictionsPerHour leaves \(left), which is too few to free a node")
        }
        if let skipped = failures.skipped.last { return ("Waiting", skipped.message) }
        if let left = plan.imbalances.first {
            return ("Waiting", "\(left.subject): \(left.message), but \(left.obstacle)")
        }
        let rest: String = request.options.balances ? "no pod needs to move" : "no node can be freed"
        guard isReviewed else { return ("Balanced", rest) }
        let left: Int = plan.moves - plan.completedMoves
        let exception: String =
            left > 0 ? ", except for \(left.counting("move")) that the cluster no longer allows" : ""
        return ("Completed", "the reviewed plan has run\(exception)")
    }
}
