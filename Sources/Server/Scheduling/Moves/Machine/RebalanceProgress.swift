import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The moves in progress, and which to begin. ``MoveTerms`` has all that depends on who moves and why. Has no client, task
/// or clock.
struct RebalanceProgress {
    /// Largest number of moves in progress.
    static let runningMax = 64
    /// Shortest time between two plans for the same request.
    static let planInterval = Duration.seconds(5)
    /// An older plan begins with no further node if the cluster has changed.
    static let planAgeMax = Duration.seconds(60)
    /// How long the pods of a workload stay after a move was rejected.
    static let skipDuration = Duration.seconds(600)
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

    /// What a plan depends on besides the request.
    struct Basis: Equatable {
        /// Increases with each change of the cluster.
        var changes: UInt64
        var limits: ConsolidationLimits
    }

    /// What is reported in events and metrics.
    enum Outcome: Equatable {
        case moved(PodMove, replacement: String, node: String)
        /// The end of a move that has neither a target nor a surge.
        case evicted(PodMove)
        case failed(PodMove, String)
        case freed(node: String)
        /// A pod on a cordoned node cannot be moved.
        case stays(node: String, String)
    }

    private(set) var request = RebalanceRequest(nil)
    private(set) var running: [RunningMove] = []
    var consolidation: ConsolidationQueue
    var drain: DrainPlan = DrainPlan()
    var unplaced: UnplacedPods = UnplacedPods()
    private(set) var moved: [MovedPod] = []
    private(set) var failures: MoveFailures
    private(set) var evictions = 0
    private var nextMoveAt = Timestamp.zero
    private var owners: [String: OwnerDescription] = [:]
    /// nil for an invalid one.
    private var windows: [RebalanceWindow?] = []
    private var isWindowOpen = true
    /// By namespace: when it last had an extra pod that was going to return its quota.
    private var lastSurges: [String: Timestamp] = [:]

    /// Continues where another leader has stopped.
    ///
    /// - Parameter running: Those moves of the status whose places are reserved again.
    init(_ status: MartletSchedulingV1.SchedulingPolicyStatus? = nil, running: [RunningMove] = []) {
        self.running = running
        failures = MoveFailures(status)
        consolidation = ConsolidationQueue(status?.rebalance)
        evictions = min(max(status?.rebalance?.evictions ?? 0, 0), .max / 2)
    }

    /// Takes the current request, controllers and time.
    mutating func follow(_ new: RebalanceRequest, owners: [String: OwnerDescription]?, now: Timestamp) {
        self.owners = owners ?? [:]
        consolidation.advance(to: now, isApplying: new.mode == .apply)
        failures.advance(to: now, generation: new.generation, owners: owners)
        moved.removeAll { $0.until <= now || !new.watchesMovedPods }
        lastSurges = lastSurges.filter { now - $0.value < Self.quotaReleaseMax }
        if new != request {
            request = new
            windows = new.windows.map(RebalanceWindow.init)
            consolidation.restart(now: now)
            drain = DrainPlan()
            nextMoveAt = now
        }
        isWindowOpen = windows.isEmpty || windows.contains { $0?.isOpen(at: now) == true }
        if hold != nil { consolidation.drop() }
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
        return consolidation.sources(running: running(in: .consolidation))
    }

    func terms(of move: PodMove) -> MoveTerms { MoveTerms(of: move, request, isPaused: failures.pause != nil) }

    func running(in queue: MoveTerms.Queue) -> [PodMove] { running.map(\.move).filter { terms(of: $0).queue == queue } }

    /// Tells the move's queue.
    mutating func note(_ event: MoveEvent, of move: PodMove, now: Timestamp) {
        switch terms(of: move).queue {
        case .consolidation: consolidation.note(event, of: move, now: now)
        case .drain:
            drain.note(event, of: move)
            if terms(of: move).triesOtherWays { unplaced.note(event, of: move, now: now) }
        }
    }

    // MARK: Plans

    private var evictionsLeft: Int { max(0, request.evictionsPerHourMax - consolidation.ledger.count) }

    var limits: ConsolidationLimits {
        var limits = ConsolidationLimits(evictionsMax: evictionsLeft, evictionsPerNodeMax: request.evictionsPerNodeMax)
        limits.sparedOwners = failures.skippedOwners.union(unplaced.ownersWithoutTargets)
        limits.reservesTargets = request.mover == .policy
        limits.movablePods = request.movablePods
        limits.evictablePods = request.evictablePods
        limits.drainedNodes = request.drainedNodes ?? []
        limits.options = request.options
        return limits
    }

    /// Returns what a new plan is to be made with; nil if none is due.
    mutating func duePlan(changes: UInt64, now: Timestamp) -> Basis? {
        if request.renewsOldPlans { consolidation.expire(changes: changes, now: now) }
        let basis = Basis(changes: changes, limits: limits)
        let mayPlan: Bool = hold == nil && running(in: .consolidation).isEmpty
        return mayPlan && consolidation.isDue(basis, mode: request.mode, now: now) ? basis : nil
    }

    /// The same for the nodes that are leaving. Selectors, ages and limits apply only if the request names them.
    mutating func dueDrain(of nodes: Set<String>, changes: UInt64, now: Timestamp) -> Basis? {
        guard request.problem == nil, !nodes.isEmpty else {
            drain = DrainPlan()
            return nil
        }
        var limits = ConsolidationLimits()
        limits.drainedNodes = nodes
        limits.sparedOwners = failures.skippedOwners
        limits.options.permissions = request.options.permissions
        let basis = Basis(changes: changes, limits: request.drainedNodes == nil ? limits : self.limits)
        return drain.isDue(basis, now: now) ? basis : nil
    }
}

// MARK: - Beginning moves

extension RebalanceProgress {
    func candidates(now: Timestamp) -> MoveCandidates? {
        // The user of a command has seen the plan, and waits for its end.
        let concurrency = request.mover == .command ? Self.runningMax : consolidation.concurrency
        let countMax = min(concurrency - running(in: .consolidation).count, evictionsLeft)
        let moves = consolidation.next(concurrency: concurrency)
        guard request.mode == .apply, countMax > 0, !moves.isEmpty, now >= nextMoveAt else { return nil }
        return MoveCandidates(
            moves: moves, countMax: countMax,
            leaving: request.reviewedMoves == nil ? Set(moves.map(\.uid) + running.map(\.move.uid)) : nil,
            skippedOwners: failures.skippedOwners)
    }

    /// A cordon is an operator's request, so windows, pauses and the hourly limit do not apply.
    func drainCandidates(now: Timestamp) -> MoveCandidates? {
        let countMax: Int = Self.runningMax - running(in: .drain).count
        let moves: [PodMove] = unplaced.ordered(drain.moves).filter {
            terms(of: $0).isWanted && unplaced.refusals[$0.uid] == nil && unplaced.departures[$0.uid] == nil
        }
        guard countMax > 0, !moves.isEmpty, now >= nextMoveAt else { return nil }
        return MoveCandidates(moves: moves, countMax: countMax, skippedOwners: limits.sparedOwners)
    }

    /// The pods of a drain that neither move nor have a target in its plan, if they may be considered now.
    mutating func unplacedCandidates(now: Timestamp) -> [PodMove] {
        guard drain.isCurrent, now >= nextMoveAt else { return [] }
        let placed: Set<String> = Set((drain.moves + running.map(\.move)).map(\.uid))
        return unplaced.due(except: placed, now: now).filter { terms(of: $0).isWanted }
    }

    /// Whether a move without a target has to wait for others. Evictions go last, so that they take no room from surges.
    func holdsBack(_ move: PodMove, now: Timestamp) -> Bool {
        if running.count >= Self.runningMax { return true }
        return !move.surges && !request.isOverdue(move, now: now)
            && running.contains { $0.move.surges && $0.obstacle == nil }
    }

    /// Takes the engine's verdicts on candidates, and returns the possible moves.
    mutating func choose(_ verdicts: MoveCandidates.Verdicts, now: Timestamp) -> [PodMove] {
        var moves: [PodMove] = []
        var blocked: (move: PodMove, message: String)?
        for (move, verdict) in verdicts {
            switch verdict {
            case .possible: moves.append(move)
            case .outdated: note(.leftPlan, of: move, now: now)
            case .blocked(let message): blocked = blocked ?? (move, message)
            case .workloadBusy, .rejected: break
            }
        }
        if let blocked, verdicts.allSatisfy({ $0.verdict != .outdated }), moves.isEmpty {
            block(blocked.move, blocked.message, now: now)
        }
        // An outdated move may have taken others with it.
        return moves.filter { consolidation.planned.contains($0) || drain.moves.contains($0) }
    }

    /// The moves that need a dry run. No pod leaves a node that is to be freed unless all others could.
    func movesToTry(before moves: [PodMove]) -> [PodMove] {
        moves + consolidation.companions(of: moves.filter { terms(of: $0).queue == .consolidation })
    }

    /// Takes the results of reservations, and returns the moves that have begun.
    ///
    /// They count against the hourly limit from now on, so that the status can show them before the evictions.
    mutating func begin(_ verdicts: MoveCandidates.Verdicts, now: Timestamp) -> ([Outcome], begun: [PodMove]) {
        var outcomes: [Outcome] = []
        var moves: [PodMove] = []
        for (var move, verdict) in verdicts {
            if case .rejected(let owner, let message) = verdict {
                outcomes += reject(move, owner: owner, message, .tryNextMethod, now: now)
            }
            guard case .possible(let owner, let surges) = verdict else { continue }
            move.surges = surges
            assert(!running.contains { $0.move.uid == move.uid }, "a pod has one move at a time")
            assert(
                !running.contains { $0.owner == owner && $0.phase == .reserved }, "a workload begins one move at a time"
            )
            moves.append(move)
            running.append(RunningMove(move: move, owner: owner, startedAt: now))
            if !surges { evictions += 1 }
            if move.hasTarget { unplaced.noteComplete(owner) }
            note(.began, of: move, now: now)
        }
        return (outcomes, moves)
    }

    /// The generation that the controller of a running move's pod had before this step's checks.
    func ownerGeneration(of move: PodMove) -> Int? {
        running.first { $0.move == move }.flatMap { owners[$0.owner]?.generation }
    }

    /// nil if the move needs none.
    func turn(of move: PodMove, now: Timestamp) -> EvictionTurn? {
        guard terms(of: move).takesTurns, let owner = running.first(where: { $0.move == move })?.owner,
            let workload = owners[owner]
        else { return nil }
        return EvictionTurn(
            move: move, workload: workload, readyMin: workload.replicas - 1, request: request, now: now)
    }

    /// Records that the eviction of a move was sent, and not rejected. Without a target, there is nothing to follow.
    mutating func noteEviction(of move: PodMove, isCertain: Bool, now: Timestamp) -> [Outcome] {
        guard let index = running.firstIndex(where: { $0.move == move }) else { return [] }
        assert(!move.surges && running[index].phase == .reserved)
        running[index].phase = .evicted
        if isCertain { note(.tookEffect, of: move, now: now) }
        guard !move.hasTarget else { return [] }
        unplaced.noteEviction(of: move, owner: running.remove(at: index).owner, isCertain: isCertain, now: now)
        return isCertain ? [.evicted(move)] : []
    }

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
        note(.postponed(message), of: move, now: now)
        block(move, message, now: now)
    }

    /// Records that the Eviction API has rejected an eviction.
    mutating func fail(_ move: PodMove, with error: APIError, now: Timestamp) -> [Outcome] {
        let message = "pod \(move.pod) cannot be evicted: \(error.message)"
        guard terms(of: move).waits(after: error) || error.isNotFound || error.isConflict else {
            return abandon(move, message, .evictionDenied, now: now)
        }
        postpone(move, because: message, now: now)
        return []
    }

    /// Takes back a move whose first request was rejected, and gives it up.
    mutating func abandon(_ move: PodMove, _ message: String, _ moveFailure: MoveFailure, now: Timestamp) -> [Outcome] {
        let owner: String? = running.first { $0.move == move }?.owner
        postpone(move, because: message, now: now)
        return reject(move, owner: owner, message, moveFailure, now: now)
    }

    /// Gives up the plan because of a move that has done no harm, and skips its workload or rules out its way.
    ///
    /// - Parameter owner: nil if the pod is gone.
    mutating func reject(
        _ move: PodMove, owner: String?, _ message: String, _ moveFailure: MoveFailure, now: Timestamp
    ) -> [Outcome] {
        note(.leftPlan, of: move, now: now)
        guard let owner else { return [] }
        let terms: MoveTerms = terms(of: move)
        if terms.triesOtherWays { unplaced.note(moveFailure, of: move, owner: owner, message) }
        if case .passing(let duration) = moveFailure {
            failures.skip(owner, message, until: now + duration)
        } else if !terms.triesOtherWays {
            failures.skip(owner, message, until: now + terms.skipDuration)
        }
        return [.failed(move, message)]
    }

    private mutating func block(_ move: PodMove, _ message: String, now: Timestamp) {
        if running(in: terms(of: move).queue).isEmpty { note(.blocked(message), of: move, now: now) }
    }
}

// MARK: - Ending moves

extension RebalanceProgress {
    /// The reservations that are still needed.
    var reservations: (uids: Set<String>, rooms: Set<PodName>) {
        let first: [PodMove] =
            request.mode == .apply ? Array(consolidation.planned.prefix { $0.makesRoomFor != nil }) : []
        return (Set(running.map(\.move.uid)), Set((running.map(\.move) + first).compactMap(\.makesRoomFor)))
    }

    mutating func note(startFailure: String?, of move: PodMove) {
        if let index = running.firstIndex(where: { $0.move == move }) {
            running[index].note(startFailure: startFailure)
        }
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
    mutating func adopt(_ entry: RunningMove) {
        let isKnown: Bool = running.contains {
            $0.move.uid == entry.move.uid && (entry.surge == nil || $0.surge?.record == entry.surge?.record)
        }
        guard !isKnown else { return }
        running.append(entry)
        note(.adopted, of: entry.move, now: entry.startedAt)
    }

    /// Stores the new state of a surge, or the first one of a move that has begun.
    mutating func update(_ surge: Surge, now: Timestamp) {
        let record: SurgeRecord = surge.record
        guard let index = running.firstIndex(where: { $0.move == record.move && $0.surge?.record ?? record == record })
        else { return }
        if running[index].phase == .reserved { note(.tookEffect, of: record.move, now: now) }
        store(.surging(surge), at: index, now: now)
    }

    mutating func update(_ replicaSetSurge: ReplicaSetSurge, now: Timestamp) {
        guard let index = running.firstIndex(where: { $0.move == replicaSetSurge.record.move }) else { return }
        store(.detached(replicaSetSurge), at: index, now: now)
    }

    private mutating func store(_ phase: RunningMove.Phase, at index: Int, now: Timestamp) {
        assert(running[index].move.surges)
        running[index].phase = phase
        if let obstacle = running[index].obstacle, obstacle.moveFailure == nil { return }
        lastSurges[running[index].move.pod.namespace] = now
    }

    mutating func note(_ read: RunningMove.Read, of entry: RunningMove) {
        if let index = running.firstIndex(of: entry) { running[index].lastRead = read }
    }

    /// Ends the surge that is in this phase.
    mutating func end(_ phase: RunningMove.Phase, with step: RunningMove.Step, now: Timestamp) -> [Outcome] {
        guard let index = running.firstIndex(where: { $0.phase == phase }) else { return [] }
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
        consolidation.drop()
        return outcomes
    }

    private mutating func end(_ entry: RunningMove, with step: RunningMove.Step, now: Timestamp) -> [Outcome] {
        let move: PodMove = entry.move
        let terms: MoveTerms = terms(of: move)
        switch step {
        case .complete(let replacement, let node, let isSourceFree):
            let outcome = Outcome.moved(move, replacement: replacement, node: node)
            guard node == move.to || !terms.steersScheduler else {
                let message = "the replacement of pod \(move.pod) runs on \(node), not on \(move.to)"
                failures.fail(entry.owner, .wrongNode, message, now: now)
                consolidation.drop()
                return [outcome]
            }
            if node != move.to { note(.leftPlan, of: move, now: now) }
            note(.completed, of: move, now: now)
            if terms.watchesReplacement {
                let name = PodName(move.pod.namespace, replacement)
                moved.append(MovedPod(name: name, move: move, owner: entry.owner, until: now + Self.watchDuration))
            }
            guard terms.queue == .consolidation, isSourceFree, move.freesSource,
                !running.contains(where: { $0.move.from == move.from })
            else { return [outcome] }
            consolidation.noteFree(move.from, now: now)
            return [outcome, .freed(node: move.from)]
        case .giveUp(let message, let moveFailure):
            return reject(move, owner: entry.owner, message, moveFailure, now: now)
        case .fail(_, let message) where terms.triesOtherWays || move.surges && !terms.pausesAfterFailedSurge:
            return reject(move, owner: entry.owner, message, .replacementsFail, now: now)
        case .fail(let cause, let message):
            failures.fail(entry.owner, cause, message, now: now)
            consolidation.drop()
            return [.failed(move, message)]
        case .forget, .wait:
            note(.leftPlan, of: move, now: now)
            return []
        }
    }
}
