import Kubernetes
import SchedulerEngine
import Wire

extension RebalanceProgress {
    /// Largest number of moves in the status.
    private static let listedMax = 100

    var status: MartletSchedulingV1.RebalanceStatus {
        var status = MartletSchedulingV1.RebalanceStatus()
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
            + planned.prefix(Self.listedMax - min(running.count, Self.listedMax)).map { move in
                var message = MartletSchedulingV1.PodMove(move)
                message.phase = "Planned"
                return message
            }
        status.evictions = evictions
        status.freedNodes = freedNodes
        status.evictionsLastHour = ledger.count
        status.recentEvictions = ledger.counts
        return status
    }

    private var state: (phase: String, message: String) {
        if request.mode == .off { return ("Off", "") }
        if request.awaitsStrategy { return ("Waiting", "the strategy of the policy is not active") }
        if let obstacle, running.isEmpty { return ("Waiting", obstacle.message) }
        guard let plan else { return (running.isEmpty ? "Waiting" : "Moving", "a plan is being made") }
        if plan.moves > 0 {
            let effect: String =
                plan.nodesToFree > 0
                ? "to free \(plan.nodesToFree) of \(plan.nodesInUse.counting("node"))" : "to make room for pending pods"
            return (request.mode == .plan ? "Planned" : "Moving", "\(plan.moves.counting("move")) \(effect)")
        }
        guard plan.isLimited else { return ("Balanced", "no node can be freed") }
        let left: String = plan.basis.limits.evictionsMax.counting("eviction")
        return ("Waiting", "maxEvictionsPerHour leaves \(left), which is too few to free a node")
    }
}

extension RebalanceProgress.Running {
    /// Returns nil for a move that has not begun.
    init?(_ message: MartletSchedulingV1.PodMove) {
        guard let startedAt = message.startTime, !message.controllerUID.isEmpty else { return nil }
        self.init(
            move: PodMove(message), owner: message.controllerUID, startedAt: startedAt,
            replacement: message.replacement.isEmpty ? nil : message.replacement)
    }

    fileprivate var message: MartletSchedulingV1.PodMove {
        var message = MartletSchedulingV1.PodMove(move)
        message.phase = replacement == nil ? "Evicting" : "Starting"
        message.startTime = startedAt.wholeSeconds
        message.controllerUID = owner
        message.replacement = replacement ?? ""
        return message
    }
}
