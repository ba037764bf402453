import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

/// The plan that rebalancing follows, its moves in progress, and which to begin. Has no client, task or clock.
struct RebalanceProgress {
    /// Largest number of moves in progress.
    static let runningMax = 8
    /// Largest number of nodes that are being emptied at a time. A new plan may leave these half empty.
    static let sourcesMax = 4
    /// Shortest time between two plans for the same request.
    static let planInterval = Duration.seconds(5)
    /// An older plan begins with no further node if the cluster has changed.
    static let planAgeMax = Duration.seconds(60)
    /// A plan is given up when none of its moves could begin for this long.
    static let blockedMax = Duration.seconds(10)
    /// How long the pods of a workload stay after a move was rejected.
    static let skipDuration = Duration.seconds(600)
    /// How long a free node keeps its taint, so that an autoscaler can notice it and add its own.
    static let handoverDuration = Duration.seconds(30)
    /// Time that a ReplicaSet controller has to announce that it can surge, before pods are moved without a surge.
    static let announcementWait = Duration.seconds(12)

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
    }

    /// What a plan depends on besides the request.
    struct Basis: Equatable {
        /// Increases with each change of the cluster.
        var changes: UInt64
        var limits: ConsolidationLimits
    }

    /// What is reported in events and metrics.
    enum Outcome: Equatable {
        case moved(PodMove, replacement: String, node: String)
        case failed(PodMove, String)
        case freed(node: String)
    }

    private(set) var request = RebalanceRequest(nil)
    private(set) var plan: Plan?
    /// The moves of the plan that have not begun.
    private(set) var planned: [PodMove] = []
    private(set) var running: [RunningMove] = []
    private(set) var failures: MoveFailures
    private(set) var ledger = EvictionLedger()
    private(set) var evictions = 0
    private(set) var freedNodes = 0
    /// Why nothing could begin, and since when.
    private(set) var obstacle: (message: String, since: Timestamp)?
    private var nextPlanAt = Timestamp.zero
    private var nextMoveAt = Timestamp.zero
    /// Nodes from which the plan has begun to move pods.
    private var begun: Set<String> = []
    /// Until when free nodes keep their taint.
    private var handovers: [String: Timestamp] = [:]
    /// How many moves may run at a time. Each plan begins with one, and each success adds one.
    private var concurrency = 1
    private var owners: [String: OwnerDescription] = [:]
    /// nil for an invalid one.
    private var windows: [RebalanceWindow?] = []
    private var isWindowOpen = true
    private var cannotSurgeSince: Timestamp?

    /// Continues where another leader has stopped.
    ///
    /// - Parameter running: Those moves of the status whose places are reserved again.
    init(_ status: MartletSchedulingV1.SchedulingPolicyStatus? = nil, running: [RunningMove] = []) {
        self.running = running
        failures = MoveFailures(status)
        ledger = EvictionLedger(status?.rebalance?.recentEvictions ?? [])
        evictions = min(max(status?.rebalance?.evictions ?? 0, 0), .max / 2)
        freedNodes = min(max(status?.rebalance?.freedNodes ?? 0, 0), .max / 2)
    }

    /// Takes the current request, controllers and time.
    mutating func follow(_ new: RebalanceRequest, owners: [String: OwnerDescription]?, now: Timestamp) {
        self.owners = owners ?? [:]
        ledger.advance(to: now)
        failures.advance(to: now, generation: new.generation, owners: owners)
        handovers = handovers.filter { $0.value > now && new.mode == .apply }
        cannotSurgeSince = new.canSurge ? nil : cannotSurgeSince ?? now
        if new != request {
            request = new
            windows = new.windows.map(RebalanceWindow.init)
            dropPlan()
            nextPlanAt = now
            nextMoveAt = now
        }
        isWindowOpen = windows.isEmpty || windows.contains { $0?.isOpen(at: now) == true }
        if hold != nil { dropPlan() }
    }

    /// Whether there may be something to do.
    var isActive: Bool { request.mode != .off || request.surgesOnCordon || !running.isEmpty || failures.pause != nil }

    /// Why no plan is made or continued.
    var hold: String? {
        if let message = failures.pause?.message ?? request.problem { return message }
        if let index = windows.firstIndex(of: nil) {
            return "spec.rebalance.windows[\(index)] needs a cron schedule, a positive duration and a known time zone"
        }
        if request.awaitsStrategy { return "the strategy of the policy is not active" }
        return request.mode == .apply && !isWindowOpen ? "no window of spec.rebalance.windows is open" : nil
    }

    /// The nodes that are being emptied, or have just become free.
    var nodesToTaint: Set<String> {
        guard request.mode == .apply, failures.pause == nil else { return [] }
        let moves: [PodMove] = running.map(\.move) + planned.filter { begun.contains($0.from) }
        return Set(moves.filter { $0.makesRoomFor == nil && !$0.isDrain }.map(\.from)).union(handovers.keys)
    }

    // MARK: Plans

    private var evictionsLeft: Int { max(0, request.evictionsPerHourMax - ledger.count) }

    private mutating func dropPlan() {
        plan = nil
        planned = []
        obstacle = nil
    }

    /// Returns what a new plan is to be made with; nil if none is due.
    mutating func duePlan(changes: UInt64, now: Timestamp) -> Basis? {
        if request.mode == .apply, let plan, now - plan.madeAt > Self.planAgeMax, changes != plan.basis.changes {
            planned.removeAll { !begun.contains($0.from) }
        }
        var limits = ConsolidationLimits(evictionsMax: evictionsLeft, evictionsPerNodeMax: request.evictionsPerNodeMax)
        limits.sparedOwners = failures.skippedOwners
        limits.options = request.options
        let basis = Basis(changes: changes, limits: limits)
        let isWanted: Bool = request.mode == .plan || request.mode == .apply && planned.isEmpty
        guard isWanted, hold == nil, running.allSatisfy(\.move.isDrain), now >= nextPlanAt else { return nil }
        // A plan that was given up is made again, although it may be the same.
        let isCurrent: Bool = basis == plan?.basis && (request.mode == .plan || plan?.isEmpty == true)
        // Ages and usage change by themselves.
        return isCurrent && now - (plan?.madeAt ?? now) <= Self.planAgeMax ? nil : basis
    }

    /// - Parameter began: When planning began. It takes at most a tenth of the time.
    mutating func adopt(
        _ result: Result<MartletSchedulingV1.SchedulingSimulationStatus, APIError>, _ basis: Basis, began: Timestamp,
        now: Timestamp
    ) {
        nextPlanAt = now + max(Self.planInterval, (now - began) * 9)
        begun = []
        concurrency = 1
        switch result {
        case .failure(let error):
            dropPlan()
            obstacle = ("no plan can be made: \(error.message)", now)
        case .success(let status):
            planned = status.moves.map(PodMove.init)
            obstacle = nil
            plan = Plan(
                madeAt: began, basis: basis, nodesInUse: status.summary.before.nodesInUse,
                nodesToFree: status.freedNodes.count, moves: planned.count,
                isLimited: basis.limits.evictionsMax < basis.limits.evictionsPerNodeMax
                    && status.keptNodes.contains { $0.reason == KeptNode.Reason.evictionLimit.rawValue },
                isEmpty: planned.isEmpty, risks: status.risks, nodeLoss: status.nodeLoss, zoneLoss: status.zoneLoss)
        }
    }

    mutating func adopt(_ rest: ReviewedMoves, _ basis: Basis, now: Timestamp) {
        nextPlanAt = now + Self.planInterval
        begun = []
        concurrency = 1
        planned = rest.possible
        obstacle = planned.isEmpty ? rest.obstacle.map { ($0, now) } : nil
        plan = Plan(
            madeAt: now, basis: basis, moves: request.reviewedMoves?.count ?? 0, completedMoves: rest.done,
            isEmpty: planned.isEmpty)
    }
}

// MARK: - Beginning moves

extension RebalanceProgress {
    func candidates(now: Timestamp) -> MoveCandidates? {
        let countMax: Int = min(concurrency - running.count { !$0.move.isDrain }, evictionsLeft)
        guard request.mode == .apply, countMax > 0, !planned.isEmpty, now >= nextMoveAt else { return nil }
        if let since = cannotSurgeSince, now - since < Self.announcementWait { return nil }
        var sources: Set<String> = []
        let moves: ArraySlice<PodMove> = planned.prefix { move in
            sources.insert(move.from)
            return sources.count <= Self.sourcesMax
        }
        return MoveCandidates(
            moves: Array(moves), countMax: countMax,
            leaving: request.reviewedMoves == nil ? Set(moves.map(\.uid) + running.map(\.move.uid)) : nil,
            skippedOwners: failures.skippedOwners)
    }

    /// A cordon is an operator's request, so windows, pauses and the hourly limit do not apply.
    func candidates(draining moves: [PodMove], now: Timestamp) -> MoveCandidates? {
        let countMax: Int = Self.runningMax - running.count(where: \.move.isDrain)
        guard countMax > 0, !moves.isEmpty, request.problem == nil, now >= nextMoveAt else { return nil }
        return MoveCandidates(moves: moves, countMax: countMax, skippedOwners: failures.skippedOwners)
    }

    /// Takes the engine's verdicts on candidates, and returns the possible moves.
    mutating func choose(_ verdicts: MoveCandidates.Verdicts, now: Timestamp) -> [PodMove] {
        var moves: [PodMove] = []
        var blocker: String?
        for (move, verdict) in verdicts {
            switch verdict {
            case .possible: moves.append(move)
            case .outdated where !move.isDrain:
                planned = []
                return []
            case .blocked(let message) where !move.isDrain: blocker = blocker ?? message
            default: break
            }
        }
        if let blocker, moves.isEmpty, running.allSatisfy(\.move.isDrain) { block(blocker, now: now) }
        return moves
    }

    /// The moves that need a dry run. No pod leaves a node unless all others could.
    func movesToTry(before moves: [PodMove]) -> [PodMove] {
        let sources: Set<String> = Set(moves.filter { !$0.isDrain }.map(\.from)).subtracting(begun)
        return moves + planned.filter { sources.contains($0.from) && !moves.contains($0) }
    }

    /// Takes the results of reservations, and returns the moves that have begun.
    ///
    /// They count against the hourly limit from now on, so that the status can show them before the evictions.
    mutating func begin(_ verdicts: MoveCandidates.Verdicts, now: Timestamp) -> ([Outcome], begun: [PodMove]) {
        var outcomes: [Outcome] = []
        var moves: [PodMove] = []
        for (var move, verdict) in verdicts {
            if case .rejected(let owner, let message) = verdict {
                outcomes += reject(move, owner: owner, message, now: now)
            }
            guard case .possible(let owner, let surges) = verdict else { continue }
            move.surges = surges
            moves.append(move)
            running.append(RunningMove(move: move, owner: owner, startedAt: now))
            if !surges { evictions += 1 }
            if move.isDrain { continue }
            planned.removeAll { $0.uid == move.uid }
            begun.insert(move.from)
            ledger.add(at: now)
        }
        return (outcomes, moves)
    }

    /// The generation that the controller of a running move's pod had before this step's checks.
    func ownerGeneration(of move: PodMove) -> Int? {
        running.first { $0.move == move }.flatMap { owners[$0.owner]?.generation }
    }

    /// Records that the Eviction API has accepted an eviction.
    mutating func confirmEviction() { obstacle = nil }

    /// Takes back the last step of a move, whose pod was not evicted. It is tried again later.
    mutating func postpone(_ move: PodMove, because message: String, now: Timestamp) {
        guard let index = running.firstIndex(where: { $0.move == move }) else { return }
        nextMoveAt = now + .seconds(2)
        if move.surges {
            // The status may have been written, so the surge goes on.
            if running[index].evictedAt.take() != nil { evictions -= 1 }
            return
        }
        running.remove(at: index)
        ledger.removeLast()
        evictions -= 1
        planned.insert(move, at: 0)
        block(message, now: now)
    }

    /// Records that the Eviction API has rejected an eviction.
    mutating func fail(_ move: PodMove, with error: APIError, now: Timestamp) -> [Outcome] {
        let owner: String? = running.first { $0.move == move }?.owner
        let message = "pod \(move.pod) cannot be evicted: \(error.message)"
        postpone(move, because: message, now: now)
        if error.isOfDisruptionBudget || error.isNotFound || error.isConflict { return [] }
        running.removeAll { $0.move == move }
        return reject(move, owner: owner, message, now: now)
    }

    /// Gives up the plan because of a move that has done no harm, and skips its workload.
    ///
    /// - Parameter owner: nil if the pod is gone.
    mutating func reject(
        _ move: PodMove, owner: String?, _ message: String, for duration: Duration = skipDuration, now: Timestamp
    ) -> [Outcome] {
        planned = []
        guard let owner else { return [] }
        failures.skip(owner, message, until: now + duration)
        return [.failed(move, message)]
    }

    private mutating func block(_ message: String, now: Timestamp) {
        let since: Timestamp = obstacle?.since ?? now
        obstacle = (message, since)
        if now - since >= Self.blockedMax { planned = [] }
    }
}

// MARK: - Ending moves

extension RebalanceProgress {
    /// The reservations that are still needed.
    var reservations: (uids: Set<String>, rooms: Set<PodName>) {
        let first: [PodMove] = request.mode == .apply ? Array(planned.prefix { $0.makesRoomFor != nil }) : []
        return (Set(running.map(\.move.uid)), Set((running.map(\.move) + first).compactMap(\.makesRoomFor)))
    }

    mutating func note(startFailure: String?, of move: PodMove) {
        if let index = running.firstIndex(where: { $0.move == move }) { running[index].startFailure = startFailure }
    }

    /// Ends the moves that are complete or cannot go on.
    ///
    /// - Parameter states: By the UID of the old pod.
    /// - Returns: Also the surges whose old pods are to be evicted.
    mutating func observe(_ states: [String: MoveState], now: Timestamp) -> ([Outcome], retired: [PodMove]) {
        var outcomes: [Outcome] = []
        var retired: [PodMove] = []
        for var entry in running {
            guard let index = running.firstIndex(of: entry) else { continue }
            let step: RunningMove.Step = entry.step(
                states[entry.move.uid] ?? .abandoned, isWanted: isWanted(entry.move),
                minReadySeconds: owners[entry.owner]?.minReadySeconds ?? 0, now: now)
            if running[index].evictedAt != nil, entry.evictedAt == nil { evictions -= 1 }
            running[index] = entry
            if step == .evict, now >= nextMoveAt {
                running[index].evictedAt = now
                evictions += 1
                retired.append(entry.move)
            } else if step != .evict, step != .wait {
                running.remove(at: index)
                outcomes += end(entry, with: step, now: now)
            }
        }
        return (outcomes, retired)
    }

    private func isWanted(_ move: PodMove) -> Bool {
        if move.isDrain { return request.surgesOnCordon }
        return request.mode == .apply && request.reviewedMoves?.contains { $0.uid == move.uid } != false
    }

    private mutating func end(_ entry: RunningMove, with step: RunningMove.Step, now: Timestamp) -> [Outcome] {
        let move: PodMove = entry.move
        switch step {
        case .complete(let replacement, let node, let isSourceFree):
            let moved = Outcome.moved(move, replacement: replacement, node: node)
            if move.isDrain { return [moved] }
            if node == move.to { return [moved] + complete(move, isSourceFree: isSourceFree, now: now) }
            let message = "the replacement of pod \(move.pod) runs on \(node), not on \(move.to)"
            failures.fail(entry.owner, .wrongNode, message, now: now)
            dropPlan()
            return [moved]
        case .giveUp(let message, let duration):
            return reject(move, owner: entry.owner, message, for: duration, now: now)
        case .fail(let cause, let message):
            if move.isDrain { return reject(move, owner: entry.owner, message, now: now) }
            failures.fail(entry.owner, cause, message, now: now)
            dropPlan()
            return [.failed(move, message)]
        case .forget, .wait, .evict:
            planned = []
            return []
        }
    }

    private mutating func complete(_ move: PodMove, isSourceFree: Bool, now: Timestamp) -> [Outcome] {
        concurrency = min(concurrency + 1, Self.runningMax)
        if begun.contains(move.from) { plan?.completedMoves += 1 }
        guard isSourceFree, move.makesRoomFor == nil, !running.contains(where: { $0.move.from == move.from }) else {
            return []
        }
        freedNodes += 1
        handovers[move.from] = now + Self.handoverDuration
        return [.freed(node: move.from)]
    }
}
