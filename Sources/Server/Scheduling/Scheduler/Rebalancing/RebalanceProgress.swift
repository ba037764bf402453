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
    /// A new plan waits this long for a replacement that is not ready.
    static let startingWait = Duration.seconds(30)
    /// A move that takes longer has failed.
    static let moveDurationMax = Duration.seconds(300)
    /// How long the pods of a workload stay after a move has failed.
    static let spareDuration = Duration.seconds(3600)

    /// A move whose place is reserved.
    struct Running: Equatable, Sendable {
        var move: PodMove
        var owner: String
        var startedAt: Timestamp
        /// Its name, once it has a node.
        var replacement: String?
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
    private(set) var running: [Running] = []
    private(set) var ledger = EvictionLedger()
    private(set) var evictions = 0
    private(set) var freedNodes = 0
    /// Why nothing could begin, and since when.
    private(set) var obstacle: (message: String, since: Timestamp)?
    private var nextPlanAt = Timestamp.zero
    private var nextMoveAt = Timestamp.zero
    /// Nodes from which the plan has begun to move pods.
    private var begun: Set<String> = []
    /// Until when the pods of a controller stay, by its UID.
    private var spared: [String: Timestamp] = [:]

    /// Continues where another leader has stopped.
    ///
    /// - Parameter running: Those moves of the status whose places are reserved again.
    init(_ status: MartletSchedulingV1.RebalanceStatus? = nil, running: [Running] = []) {
        self.running = running
        ledger = EvictionLedger(status?.recentEvictions ?? [])
        evictions = min(max(status?.evictions ?? 0, 0), .max / 2)
        freedNodes = min(max(status?.freedNodes ?? 0, 0), .max / 2)
    }

    /// Takes the current request and time.
    mutating func follow(_ new: RebalanceRequest, now: Timestamp) {
        ledger.advance(to: now)
        spared = spared.filter { $0.value > now }
        guard new != request else { return }
        request = new
        plan = nil
        planned = []
        obstacle = nil
        nextPlanAt = now
        nextMoveAt = now
    }

    // MARK: Plans

    private var evictionsLeft: Int { max(0, request.evictionsPerHourMax - ledger.count) }

    /// Returns what a new plan is to be made with; nil if none is due.
    mutating func duePlan(changes: UInt64, now: Timestamp) -> Basis? {
        if request.mode == .apply, let plan, now - plan.madeAt > Self.planAgeMax, changes != plan.basis.changes {
            planned.removeAll { !begun.contains($0.from) }
        }
        var limits = ConsolidationLimits(evictionsMax: evictionsLeft, evictionsPerNodeMax: request.evictionsPerNodeMax)
        limits.sparedOwners = Set(spared.keys)
        let basis = Basis(changes: changes, limits: limits)
        let isSettled: Bool = running.allSatisfy { $0.replacement != nil && now - $0.startedAt > Self.startingWait }
        let isWanted: Bool = request.mode == .plan || request.mode == .apply && planned.isEmpty
        guard isWanted, !request.awaitsStrategy, isSettled, now >= nextPlanAt else { return nil }
        // A plan that was given up is made again, although it may be the same.
        let isCurrent: Bool = basis == plan?.basis && (request.mode == .plan || plan?.moves == 0)
        return isCurrent ? nil : basis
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
            plan = nil
            planned = []
            obstacle = ("no plan can be made: \(error.message)", now)
        case .success(let status):
            planned = status.moves.map(PodMove.init)
            obstacle = nil
            plan = Plan(
                madeAt: began, basis: basis, nodesInUse: status.summary.before.nodesInUse,
                nodesToFree: status.freedNodes.count, moves: planned.count,
                isLimited: basis.limits.evictionsMax < basis.limits.evictionsPerNodeMax
                    && status.keptNodes.contains { $0.reason == KeptNode.Reason.evictionLimit.rawValue })
        }
    }

    // MARK: Beginning moves

    /// The moves that may begin, in order.
    struct Candidates: Sendable {
        var moves: [PodMove]
        /// How many of them may begin.
        var countMax: Int
        /// UIDs of all pods that leave their nodes.
        var leaving: Set<String>
    }

    func candidates(now: Timestamp) -> Candidates? {
        let countMax: Int = min(Self.runningMax - running.count, evictionsLeft)
        guard request.mode == .apply, countMax > 0, !planned.isEmpty, now >= nextMoveAt else { return nil }
        var sources: Set<String> = []
        let moves: ArraySlice<PodMove> = planned.prefix { move in
            sources.insert(move.from)
            return sources.count <= Self.sourcesMax
        }
        return Candidates(
            moves: Array(moves), countMax: countMax, leaving: Set(moves.map(\.uid) + running.map(\.move.uid)))
    }

    /// Takes the engine's responses to candidates, and returns the moves whose pods are to be evicted.
    ///
    /// They count against the hourly limit from now on, so that the status can show them before the evictions.
    mutating func begin(_ responses: [(move: PodMove, result: ReservationResult)], now: Timestamp) -> [PodMove] {
        var moves: [PodMove] = []
        var blocker: String?
        for (move, result) in responses {
            switch result {
            case .reserved(let owner):
                moves.append(move)
                begun.insert(move.from)
                if let index = planned.firstIndex(of: move) { planned.remove(at: index) }
                running.append(Running(move: move, owner: owner, startedAt: now))
                ledger.add(at: now)
                evictions += 1
            case .outdated: planned = []
            case .blocked(let message): blocker = blocker ?? message
            case .workloadBusy: break
            }
        }
        if let blocker, running.isEmpty { block(blocker, now: now) }
        return moves
    }

    /// Records that the Eviction API has accepted an eviction.
    mutating func confirmEviction() { obstacle = nil }

    /// Takes back a move whose pod was not evicted. It is tried again later.
    mutating func cancel(_ move: PodMove, because message: String, now: Timestamp) {
        running.removeAll { $0.move == move }
        ledger.removeLast()
        evictions -= 1
        planned.insert(move, at: 0)
        nextMoveAt = now + .seconds(2)
        block(message, now: now)
    }

    /// Records that an eviction has failed.
    mutating func fail(_ move: PodMove, with error: APIError, now: Timestamp) -> [Outcome] {
        // Without a clear rejection the pod may be evicted, so that its replacement needs the reservation.
        guard (400..<500).contains(error.code), let owner = running.first(where: { $0.move == move })?.owner else {
            return []
        }
        let message = "pod \(move.pod) cannot be evicted: \(error.message)"
        cancel(move, because: message, now: now)
        if error.code == 429 { return [] }
        planned = []
        if error.isNotFound || error.isConflict { return [] }
        spared[owner] = now + Self.spareDuration
        nextPlanAt = now + Self.planAgeMax
        return [.failed(move, message)]
    }

    private mutating func block(_ message: String, now: Timestamp) {
        let since: Timestamp = obstacle?.since ?? now
        obstacle = (message, since)
        if now - since >= Self.blockedMax { planned = [] }
    }

    // MARK: Ending moves

    /// The reservations that are still needed.
    var reservations: (uids: Set<String>, rooms: Set<PodName>) {
        let first: [PodMove] = request.mode == .apply ? Array(planned.prefix { $0.makesRoomFor != nil }) : []
        return (Set(running.map(\.move.uid)), Set((running.map(\.move) + first).compactMap(\.makesRoomFor)))
    }

    /// Ends the moves that are complete or take too long.
    ///
    /// - Parameter states: By the UID of the evicted pod.
    mutating func observe(_ states: [String: MoveState], now: Timestamp) -> [Outcome] {
        var outcomes: [Outcome] = []
        for entry in running {
            guard let index = running.firstIndex(of: entry) else { continue }
            switch states[entry.move.uid] ?? .abandoned {
            case .complete(let replacement, let node, let isSourceFree):
                running.remove(at: index)
                outcomes += complete(entry, replacement: replacement, on: node, isSourceFree: isSourceFree, now: now)
            case .abandoned:
                running.remove(at: index)
                planned = []
            case .awaitsReplacement where now - entry.startedAt <= Self.moveDurationMax: break
            case .starting(let replacement) where now - entry.startedAt <= Self.moveDurationMax:
                running[index].replacement = replacement
            case .awaitsReplacement, .starting:
                running.remove(at: index)
                giveUp(entry, now: now)
                let minutes: Int64 = Self.moveDurationMax.components.seconds / 60
                outcomes.append(
                    .failed(entry.move, "pod \(entry.move.pod) has no ready replacement after \(minutes) minutes"))
            }
        }
        return outcomes
    }

    private mutating func complete(
        _ entry: Running, replacement: String, on node: String, isSourceFree: Bool, now: Timestamp
    ) -> [Outcome] {
        let move: PodMove = entry.move
        if begun.contains(move.from) { plan?.completedMoves += 1 }
        if node == move.from { giveUp(entry, now: now) }
        if node != move.to { planned = [] }
        let moved = Outcome.moved(move, replacement: replacement, node: node)
        guard isSourceFree, move.makesRoomFor == nil, !running.contains(where: { $0.move.from == move.from }) else {
            return [moved]
        }
        freedNodes += 1
        return [moved, .freed(node: move.from)]
    }

    private mutating func giveUp(_ entry: Running, now: Timestamp) {
        spared[entry.owner] = now + Self.spareDuration
        planned = []
    }
}
