import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The plan that frees nodes, its moves that have not begun, and the limits on their pace.
struct ConsolidationQueue {
    typealias Basis = RebalanceProgress.Basis

    /// A plan is given up when none of its moves could begin for this long.
    private static let blockedMax: Duration = .seconds(10)
    /// How long a free node keeps its taint, so that an autoscaler can notice it and add its own.
    private static let handoverDuration: Duration = .seconds(30)

    /// What is known about the current plan.
    struct Plan {
        var madeAt: Timestamp
        var basis: Basis
        var nodesInUse = 0
        var nodesToFree = 0
        var moves = 0
        var completedMoves = 0
        /// Whether a higher hourly limit might free more nodes.
        var isLimited = false
        /// Whether none of its moves could run when it was made.
        var isEmpty: Bool
        var risks: [MartletSchedulingV1.PlanRisk] = []
        var nodeLoss: MartletSchedulingV1.LossCheck?
        var zoneLoss: MartletSchedulingV1.LossCheck?
        var keptNodes: [MartletSchedulingV1.KeptNode] = []
        var imbalances: [MartletSchedulingV1.Imbalance] = []
    }

    private(set) var plan: Plan?
    /// The moves of the plan that have not begun.
    private(set) var planned: [PodMove] = []
    private(set) var ledger: EvictionLedger
    private(set) var freedNodes: Int
    /// Why nothing could begin, and since when.
    private(set) var obstacle: (message: String, since: Timestamp)?
    /// How many moves of the policy may run at a time. It is one after a rest or a failure, and each success adds one.
    private(set) var concurrency: Int = 1
    private var nextPlanAt: Timestamp = .zero
    /// Nodes from which the plan has begun to move pods.
    private var begun: Set<String> = []
    /// Until when free nodes keep their taint.
    private var handovers: [String: Timestamp] = [:]

    init(_ status: MartletSchedulingV1.RebalanceStatus?) {
        ledger = EvictionLedger(status?.recentEvictions ?? [])
        freedNodes = min(max(status?.freedNodes ?? 0, 0), .max / 2)
    }

    mutating func advance(to now: Timestamp, isApplying: Bool) {
        ledger.advance(to: now)
        handovers = handovers.filter { $0.value > now && isApplying }
    }

    // MARK: Plans

    mutating func drop() {
        plan = nil
        planned = []
        obstacle = nil
        concurrency = 1
    }

    /// Drops the plan, and lets the next one be made at once.
    mutating func restart(now: Timestamp) {
        drop()
        nextPlanAt = now
    }

    /// Lets an old plan begin with no further node if the cluster has changed.
    mutating func expire(changes: UInt64, now: Timestamp) {
        guard let plan, now - plan.madeAt > RebalanceProgress.planAgeMax, changes != plan.basis.changes else { return }
        planned.removeAll { !begun.contains($0.from) }
    }

    func isDue(_ basis: Basis, mode: RebalanceRequest.Mode, now: Timestamp) -> Bool {
        guard mode == .plan || mode == .apply && planned.isEmpty, now >= nextPlanAt else { return false }
        // A plan that was given up is made again, although it may be the same.
        let isCurrent: Bool = basis == plan?.basis && (mode == .plan || plan?.isEmpty == true)
        // Ages and usage change by themselves.
        return !isCurrent || now - (plan?.madeAt ?? now) > RebalanceProgress.planAgeMax
    }

    /// - Parameter began: When planning began. It takes at most a tenth of the time.
    mutating func adopt(
        _ result: Result<MartletSchedulingV1.SchedulingSimulationStatus, APIError>, _ basis: Basis, began: Timestamp,
        now: Timestamp
    ) {
        nextPlanAt = now + max(RebalanceProgress.planInterval, (now - began) * 9)
        begun = []
        switch result {
        case .failure(let error):
            drop()
            obstacle = ("no plan can be made: \(error.message)", now)
        case .success(let status):
            planned = status.moves.map { PodMove($0) }
            if planned.isEmpty { concurrency = 1 }
            obstacle = nil
            plan = Plan(
                madeAt: began, basis: basis, nodesInUse: status.summary.before.nodesInUse,
                nodesToFree: status.freedNodes.count, moves: planned.count,
                isLimited: basis.limits.evictionsMax < basis.limits.evictionsPerNodeMax
                    && status.keptNodes.contains { $0.reason == KeptNode.Reason.evictionLimit.rawValue },
                isEmpty: planned.isEmpty, risks: status.risks, nodeLoss: status.nodeLoss, zoneLoss: status.zoneLoss,
                keptNodes: status.keptNodes, imbalances: status.imbalances)
        }
    }

    mutating func adopt(_ rest: ReviewedMoves, of count: Int, _ basis: Basis, now: Timestamp) {
        nextPlanAt = now + RebalanceProgress.planInterval
        begun = []
        planned = rest.possible
        if planned.isEmpty { concurrency = 1 }
        obstacle = planned.isEmpty ? rest.obstacle.map { ($0, now) } : nil
        plan = Plan(
            madeAt: now, basis: basis, moves: count, completedMoves: rest.done,
            isEmpty: planned.isEmpty)
    }

    // MARK: Moves

    /// The moves from the first nodes of the plan. A new plan may leave those half empty, so there are only few.
    func next(concurrency: Int) -> [PodMove] {
        let sourcesMax: Int = max(4, concurrency / 2)
        var sources: Set<String> = []
        return Array(
            planned.prefix { move in
                sources.insert(move.from)
                return sources.count <= sourcesMax
            })
    }

    /// The other moves from the nodes that these would be the first to leave.
    func companions(of moves: [PodMove]) -> [PodMove] {
        let sources: Set<String> = Set(moves.map(\.from)).subtracting(begun)
        return planned.filter { sources.contains($0.from) && !moves.contains($0) }
    }

    /// The nodes that are being emptied, or have just become free.
    func sources(running: [PodMove]) -> Set<String> {
        let moves: [PodMove] = running + planned.filter { begun.contains($0.from) }
        return Set(moves.filter(\.freesSource).map(\.from)).union(handovers.keys)
    }

    mutating func note(_ event: MoveEvent, of move: PodMove, now: Timestamp) {
        switch event {
        case .blocked(let message):
            let since: Timestamp = obstacle?.since ?? now
            obstacle = (message, since)
            if now - since >= Self.blockedMax { planned = [] }
        case .began:
            planned.removeAll { $0.uid == move.uid }
            begun.insert(move.from)
            ledger.add(at: now)
        case .adopted: planned.removeAll { $0.uid == move.uid }
        case .tookEffect: obstacle = nil
        case .postponed:
            ledger.removeLast()
            planned.insert(move, at: 0)
        case .leftPlan: planned = []
        case .completed:
            concurrency = min(concurrency + 1, RebalanceProgress.runningMax)
            if begun.contains(move.from) { plan?.completedMoves += 1 }
        }
    }

    mutating func noteFree(_ node: String, now: Timestamp) {
        freedNodes += 1
        handovers[node] = now + Self.handoverDuration
    }
}
