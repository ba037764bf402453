import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// When the policy plans, how fast it moves, and what its status counts. Has no client, task or clock.
struct RebalanceProgress {
    /// Shortest time between two plans for the same request.
    static let planInterval: Duration = .seconds(5)
    /// A plan is made again after this time even if no object has changed, since ages and usage change by themselves.
    static let planAgeMax: Duration = .seconds(60)

    /// What a plan depends on besides the request.
    struct Basis: Equatable {
        /// Increases with each change of the cluster.
        var changes: UInt64
        var limits: ConsolidationLimits
    }

    struct Plan {
        var madeAt: Timestamp
        var basis: Basis
        /// For a reviewed plan, it has only the moves that can run.
        var result = MartletSchedulingV1.SchedulingSimulationStatus()
        var moves: Int
        var completedMoves: Int = 0
    }

    private(set) var request = RebalanceRequest(nil)
    private(set) var plan: Plan?
    private(set) var failures: MoveFailures
    private(set) var ledger: EvictionLedger
    private(set) var evictions: Int
    private(set) var freedNodes: Int
    /// Why no move begins, besides ``hold``.
    var obstacle: String?
    /// How many moves may run at a time. It is one after a rest or a failure, and each success adds one.
    private var concurrency: Int = 1
    private var nextPlanAt: Timestamp = .zero
    /// nil for an invalid one.
    private var windows: [RebalanceWindow?] = []
    private var isWindowOpen: Bool = true

    /// Continues where another leader has stopped.
    init(_ status: MartletSchedulingV1.SchedulingPolicyStatus?) {
        failures = MoveFailures(status)
        ledger = EvictionLedger(status?.rebalance?.recentEvictions ?? [])
        evictions = min(max(status?.rebalance?.evictions ?? 0, 0), .max / 2)
        freedNodes = min(max(status?.rebalance?.freedNodes ?? 0, 0), .max / 2)
    }

    /// Takes the current request, controllers and time. Returns whether the request has changed.
    ///
    /// - Parameter owners: nil if they are not known.
    mutating func follow(_ new: RebalanceRequest, owners: [String: OwnerDescription]?, now: Timestamp) -> Bool {
        ledger.advance(to: now)
        failures.advance(to: now, generation: new.generation, owners: owners)
        let hasChanged: Bool = new != request
        if hasChanged {
            request = new
            windows = new.windows.map(RebalanceWindow.init)
            nextPlanAt = now
        }
        isWindowOpen = windows.isEmpty || windows.contains { $0?.isOpen(at: now) == true }
        if hasChanged || hold != nil {
            plan = nil
            obstacle = nil
            concurrency = 1
        }
        return hasChanged
    }

    /// Why no plan is made or continued.
    var hold: String? {
        if let message = failures.pause?.message ?? request.problem { return message }
        if let index = windows.firstIndex(of: nil) {
            return "spec.rebalance.windows[\(index)] needs a cron schedule, a positive duration and a known time zone"
        }
        if request.awaitsStrategy { return "the strategy of the policy is not active" }
        return request.mode == .apply && !isWindowOpen ? "no window of spec.rebalance.windows is open" : nil
    }

    private var evictionsLeft: Int { max(0, request.evictionsPerHourMax - ledger.count) }

    /// Returns what a new plan is to be made with; nil if none is due.
    func duePlan(changes: UInt64, now: Timestamp) -> Basis? {
        guard request.mode != .off, hold == nil, now >= nextPlanAt else { return nil }
        var limits = ConsolidationLimits(evictionsMax: evictionsLeft, evictionsPerNodeMax: request.evictionsPerNodeMax)
        limits.sparedOwners = failures.skippedOwners
        limits.options = request.options
        let basis = Basis(changes: changes, limits: limits)
        guard let plan, plan.basis == basis, request.mode == .plan || plan.result.moves.isEmpty else { return basis }
        return now - plan.madeAt > Self.planAgeMax ? basis : nil
    }

    /// Planning takes at most a tenth of the time.
    ///
    /// - Parameter new: nil if none could be made.
    mutating func adopt(_ new: Plan?, began: Timestamp, now: Timestamp) {
        plan = new
        nextPlanAt = now + max(Self.planInterval, (now - began) * 9)
        if new?.result.moves.isEmpty != false { concurrency = 1 }
    }

    /// How many further moves may begin.
    func room(besides running: Int) -> Int { min(concurrency - running, evictionsLeft) }

    mutating func noteBeginning(of count: Int, now: Timestamp) {
        for _ in 0..<count { ledger.add(at: now) }
    }

    /// - Parameter isOfPlan: False for a move from a cordoned node, which has no effect on the plan.
    mutating func note(_ event: MoveEvent, isOfPlan: Bool, now: Timestamp) {
        switch event {
        case .detached: break
        case .evicted: evictions += 1
        case .freed: freedNodes += 1
        case .replaced:
            guard isOfPlan else { return }
            concurrency = min(concurrency + 1, Rebalancing.runningMax)
            plan?.completedMoves += 1
        case .gaveUp(let move, let setback):
            if let owner = move.owner { failures.note(setback, of: owner, mayPause: isOfPlan, now: now) }
        }
    }
}
