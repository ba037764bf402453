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
    /// For how long after its move a pod that fails pauses rebalancing.
    static let watchDuration = Duration.seconds(600)
    /// For how long after a surge its old pod is assumed to hold quota.
    private static let quotaReleaseMax = Duration.seconds(120)

    /// The replacement of a move that is complete.
    struct MovedPod: Equatable, Sendable {
        var name: PodName
        var move: PodMove
        var owner: String
        var until: Timestamp
        /// Set when it is first seen in good health. A later pod may have the same name.
        var uid: String?
    }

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
        /// A pod on a cordoned node cannot be moved.
        case stays(node: String, String)
    }

    private(set) var request = RebalanceRequest(nil)
    private(set) var plan: Plan?
    /// The moves of the plan that have not begun.
    private(set) var planned: [PodMove] = []
    private(set) var running: [RunningMove] = []
    var drain = DrainPlan()
    private(set) var moved: [MovedPod] = []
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
    /// How many moves may run at a time. It is one after a rest or a failure, and each success adds one.
    private var concurrency = 1
    private var owners: [String: OwnerDescription] = [:]
    /// nil for an invalid one.
    private var windows: [RebalanceWindow?] = []
    private var isWindowOpen = true
    /// By namespace: when it last had an extra pod.
    private var lastSurges: [String: Timestamp] = [:]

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
        moved.removeAll { $0.until <= now || new.mode != .apply && new.mover == .policy }
        lastSurges = lastSurges.filter { now - $0.value < Self.quotaReleaseMax }
        if new != request {
            request = new
            windows = new.windows.map(RebalanceWindow.init)
            dropPlan()
            drain = DrainPlan()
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
        concurrency = 1
    }

    var limits: ConsolidationLimits {
        var limits = ConsolidationLimits(evictionsMax: evictionsLeft, evictionsPerNodeMax: request.evictionsPerNodeMax)
        limits.sparedOwners = failures.skippedOwners
        limits.movablePods = request.movablePods
        limits.evictablePods = request.evictablePods
        limits.drainedNodes = request.drainedNodes ?? []
        limits.options = request.options
        return limits
    }

    /// Returns what a new plan is to be made with; nil if none is due.
    mutating func duePlan(changes: UInt64, now: Timestamp) -> Basis? {
        if request.mode == .apply, request.mover == .policy, let plan, now - plan.madeAt > Self.planAgeMax,
            changes != plan.basis.changes
        {
            planned.removeAll { !begun.contains($0.from) }
        }
        let basis = Basis(changes: changes, limits: limits)
        let isWanted: Bool = request.mode == .plan || request.mode == .apply && planned.isEmpty
        guard isWanted, hold == nil, running.allSatisfy(\.move.isDrain), now >= nextPlanAt else { return nil }
        // A plan that was given up is made again, although it may be the same.
        let isCurrent: Bool = basis == plan?.basis && (request.mode == .plan || plan?.isEmpty == true)
        // Ages and usage change by themselves.
        return isCurrent && now - (plan?.madeAt ?? now) <= Self.planAgeMax ? nil : basis
    }

    /// The same for the nodes that are leaving. Selectors, ages and limits do not apply to the policy's drains.
    mutating func dueDrain(of nodes: Set<String>, changes: UInt64, now: Timestamp) -> Basis? {
        guard request.problem == nil, !nodes.isEmpty else {
            drain = DrainPlan()
            return nil
        }
        var limits = ConsolidationLimits()
        limits.drainedNodes = nodes
        limits.sparedOwners = failures.skippedOwners
        limits.options.permissions = request.options.permissions
        let basis = Basis(changes: changes, limits: request.mover == .command ? self.limits : limits)
        return drain.isDue(basis, now: now) ? basis : nil
    }

    /// - Parameter began: When planning began. It takes at most a tenth of the time.
    mutating func adopt(
        _ result: Result<MartletSchedulingV1.SchedulingSimulationStatus, APIError>, _ basis: Basis, began: Timestamp,
        now: Timestamp
    ) {
        nextPlanAt = now + max(Self.planInterval, (now - began) * 9)
        begun = []
        switch result {
        case .failure(let error):
            dropPlan()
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
                keptNodes: status.keptNodes)
        }
    }

    mutating func adopt(_ rest: ReviewedMoves, _ basis: Basis, now: Timestamp) {
        nextPlanAt = now + Self.planInterval
        begun = []
        planned = rest.possible
        if planned.isEmpty { concurrency = 1 }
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
    func drainCandidates(now: Timestamp) -> MoveCandidates? {
        let countMax: Int = Self.runningMax - running.count(where: \.move.isDrain)
        let moves: [PodMove] = drain.moves.filter(isWanted)
        guard countMax > 0, !moves.isEmpty, now >= nextMoveAt else { return nil }
        return MoveCandidates(moves: moves, countMax: countMax, skippedOwners: failures.skippedOwners)
    }

    /// Takes the engine's verdicts on candidates, and returns the possible moves.
    mutating func choose(_ verdicts: MoveCandidates.Verdicts, now: Timestamp) -> [PodMove] {
        var moves: [PodMove] = []
        var blocker: String?
        for (move, verdict) in verdicts {
            switch verdict {
            case .possible: moves.append(move)
            case .outdated where move.isDrain: drain.drop(move)
            case .outdated:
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
            drain.moves.removeAll { $0.uid == move.uid }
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

    /// nil for the policy, which knows all its moves.
    func turn(of move: PodMove, now: Timestamp) -> EvictionTurn? {
        guard request.mover == .command, let owner = running.first(where: { $0.move == move })?.owner,
            let replicas = owners[owner]?.replicas
        else { return nil }
        return EvictionTurn(move: move, replicas: replicas, probation: request.probation, now: now)
    }

    /// Records that the Eviction API has accepted an eviction.
    mutating func confirmEviction() { obstacle = nil }

    /// Lets some time pass before the next moves begin.
    mutating func delay(now: Timestamp) { nextMoveAt = now + .seconds(2) }

    /// Whether a quota has rejected an extra pod, and other surges will return their part of it.
    func awaitsQuota(_ move: PodMove, after error: APIError, now: Timestamp) -> Bool {
        error.isOfQuota && lastSurges[move.pod.namespace] != nil
    }

    /// Takes back a move that has had no effect. It is tried again later.
    mutating func postpone(_ move: PodMove, because message: String, now: Timestamp) {
        guard let index = running.firstIndex(where: { $0.move == move }) else { return }
        delay(now: now)
        running.remove(at: index)
        if !move.surges { evictions -= 1 }
        guard !move.isDrain else { return drain.moves.insert(move, at: 0) }
        ledger.removeLast()
        planned.insert(move, at: 0)
        if running.allSatisfy(\.move.isDrain) { block(message, now: now) }
    }

    /// Records that the Eviction API has rejected an eviction.
    mutating func fail(_ move: PodMove, with error: APIError, now: Timestamp) -> [Outcome] {
        let message = "pod \(move.pod) cannot be evicted: \(error.message)"
        guard error.isOfDisruptionBudget || error.isNotFound || error.isConflict else {
            return abandon(move, message, now: now)
        }
        postpone(move, because: message, now: now)
        return []
    }

    /// Takes back a move whose first request was rejected, and skips its workload.
    mutating func abandon(_ move: PodMove, _ message: String, now: Timestamp) -> [Outcome] {
        let owner: String? = running.first { $0.move == move }?.owner
        postpone(move, because: message, now: now)
        return reject(move, owner: owner, message, now: now)
    }

    /// Gives up the plan because of a move that has done no harm, and skips its workload.
    ///
    /// - Parameter owner: nil if the pod is gone.
    mutating func reject(
        _ move: PodMove, owner: String?, _ message: String, for duration: Duration = skipDuration, now: Timestamp
    ) -> [Outcome] {
        if move.isDrain { drain.drop(move) } else { planned = [] }
        guard let owner else { return [] }
        // A command tries again only after a passing change, so that it ends.
        let isFinal: Bool = request.mover == .command && duration >= Self.skipDuration
        failures.skip(owner, message, until: now + (isFinal ? .seconds(365 * 24 * 3600) : duration))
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

    /// Ends the moves that began with an eviction, if they are complete or cannot go on.
    ///
    /// - Parameter states: By the UID of the old pod.
    mutating func observe(_ states: [String: MoveState], now: Timestamp) -> [Outcome] {
        var outcomes: [Outcome] = []
        for var entry in running where !entry.move.surges {
            guard let index = running.firstIndex(of: entry) else { continue }
            let step: RunningMove.Step = entry.step(
                states[entry.move.uid] ?? .abandoned, owners[entry.owner], probation: request.probation, now: now)
            running[index] = entry
            if step != .wait { outcomes += end(running.remove(at: index), with: step, now: now) }
        }
        return outcomes
    }

    /// Follows a surge that another process has begun.
    mutating func adopt(_ surge: Surge) {
        let record: SurgeRecord = surge.record
        guard !running.contains(where: { $0.surge?.record == record }) else { return }
        running.append(
            RunningMove(
                move: record.move, owner: record.setUID, startedAt: surge.startedAt, replacement: record.replacement,
                surge: surge))
    }

    /// Stores the new state of a surge, or the first one of a move that has begun.
    mutating func update(_ surge: Surge, now: Timestamp) {
        let record: SurgeRecord = surge.record
        guard let index = running.firstIndex(where: { $0.move == record.move && $0.surge?.record ?? record == record })
        else { return }
        if running[index].surge == nil { obstacle = nil }
        running[index].surge = surge
        running[index].replacement = record.replacement
        lastSurges[record.move.pod.namespace] = now
    }

    mutating func end(_ surge: Surge, with step: RunningMove.Step, now: Timestamp) -> [Outcome] {
        guard let index = running.firstIndex(where: { $0.surge == surge }) else { return [] }
        if case .complete = step { evictions += 1 }
        return end(running.remove(at: index), with: step, now: now)
    }

    /// Pauses rebalancing if a pod has failed after its move.
    ///
    /// - Parameter health: For each element of ``moved``.
    mutating func observeMovedPods(_ health: [(uid: String, isGood: Bool)?], now: Timestamp) -> [Outcome] {
        var outcomes: [Outcome] = []
        for (index, pod) in moved.enumerated() {
            guard let (uid, isGood) = health[index] else { continue }
            if isGood, pod.uid == nil { moved[index].uid = uid }
            guard !isGood, pod.uid == uid else { continue }
            let message = "pod \(pod.name), the replacement of \(pod.move.pod.name), has failed after its probation"
            failures.fail(pod.owner, .failedLater, message, now: now)
            outcomes.append(.failed(pod.move, message))
        }
        guard !outcomes.isEmpty else { return [] }
        moved = []
        dropPlan()
        return outcomes
    }

    /// Whether a surge should go on. After a failure, the others may have the same cause.
    func isWanted(_ move: PodMove) -> Bool {
        if request.mover == .command { return !request.isStopping && failures.pause == nil }
        if move.isDrain { return request.surgesOnCordon }
        return request.mode == .apply && failures.pause == nil
            && request.reviewedMoves?.contains { $0.uid == move.uid } != false
    }

    private mutating func end(_ entry: RunningMove, with step: RunningMove.Step, now: Timestamp) -> [Outcome] {
        let move: PodMove = entry.move
        switch step {
        case .complete(let replacement, let node, let isSourceFree):
            let outcome = Outcome.moved(move, replacement: replacement, node: node)
            if move.isDrain, request.mover == .policy { return [outcome] }
            guard node == move.to || request.mover == .command else {
                let message = "the replacement of pod \(move.pod) runs on \(node), not on \(move.to)"
                failures.fail(entry.owner, .wrongNode, message, now: now)
                dropPlan()
                return [outcome]
            }
            // The cluster's scheduler has chosen another node, which the rest of the plan does not expect.
            if node != move.to { planned = [] }
            let name = PodName(move.pod.namespace, replacement)
            moved.append(MovedPod(name: name, move: move, owner: entry.owner, until: now + Self.watchDuration))
            return [outcome] + complete(move, isSourceFree: isSourceFree, now: now)
        case .giveUp(let message, let duration):
            return reject(move, owner: entry.owner, message, for: duration, now: now)
        case .fail(let cause, let message):
            // The old pod of a failed surge still runs, and the other pods have to leave in any case.
            if move.isDrain, move.surges { return reject(move, owner: entry.owner, message, now: now) }
            failures.fail(entry.owner, cause, message, now: now)
            dropPlan()
            return [.failed(move, message)]
        case .forget, .wait:
            if !move.isDrain { planned = [] }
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
