import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The cluster of a SchedulingPolicy.
protocol PolicyCluster: MovedCluster {
    var policy: MartletSchedulingV1.SchedulingPolicy? { get }
    /// Increases with each change of the objects that a plan depends on.
    var changes: UInt64 { get }
    /// Whether ``MovedCluster/owners`` have been listed.
    var hasOwners: Bool { get }
    /// May list pods even if nobody has granted the permissions of moves.
    var reader: any APIClient { get }

    /// Writes the policy's status.
    ///
    /// - Parameter request: What the policy must still ask for; nil to write in any case.
    /// - Returns: false if it asks for something else.
    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) async throws(APIError) -> Bool

    func report(_ event: MoveEvent)
    /// Reports why a pod stays on a cordoned node.
    func report(_ kept: MartletSchedulingV1.KeptNode)
}

/// Plans and moves as the SchedulingPolicy asks.
///
/// A move is in the policy's status before it has any effect, so another leader knows all evictions of the last hour.
/// That leader gives the detached pods back, and plans again.
struct PolicyRun {
    private let cluster: any PolicyCluster
    private(set) var progress: RebalanceProgress
    private(set) var rebalancing: Rebalancing?
    private(set) var cordoned: CordonedNodes
    private var closed = ClosedNodes(by: .policy)
    private var commandTaints = AbandonedTaints(after: .seconds(30))
    private var moved = MovedPods()
    /// nil once an earlier leader's moves have ended.
    private var leftovers: Leftovers? = Leftovers(of: .policy)
    private(set) var inherited: InheritedEvictions?
    /// Whether the last write of the status has failed.
    private var isUnpublished: Bool = false

    init(_ cluster: any PolicyCluster) {
        self.cluster = cluster
        progress = RebalanceProgress(cluster.policy?.status)
        cordoned = CordonedNodes(cluster)
        inherited = InheritedEvictions(cluster.policy?.status.rebalance, now: cluster.now)
    }

    private var now: Timestamp { cluster.now }

    /// Whether there may be something to do.
    var isActive: Bool {
        progress.request.mode != .off || progress.request.surgesOnCordon || progress.failures.pause != nil
            || rebalancing != nil || !cordoned.loop.moves.isEmpty
    }

    /// The time until the next step, if nothing happens.
    var interval: Duration? {
        if isActive || leftovers != nil || !closed.nodes.isEmpty { return .seconds(1) }
        if isUnpublished || !cluster.markedNodes.taintedByCommand.isEmpty { return .seconds(10) }
        return progress.ledger.count > 0 || !progress.failures.skipped.isEmpty ? .seconds(60) : nil
    }

    mutating func step() async {
        let owners: [String: OwnerDescription]? = cluster.hasOwners ? cluster.owners : nil
        let hasChanged: Bool = progress.follow(RebalanceRequest(cluster.policy), owners: owners, now: now)
        if hasChanged || progress.failures.pause != nil { rebalancing?.cancel() }
        if progress.hold != nil { rebalancing?.beginNoMore() }
        if progress.request.mode != .apply {
            moved = MovedPods()
            inherited = nil
        }
        await noting { run throws(APIError) in try await run.endLeftovers() }
        await noting { run throws(APIError) in _ = try await run.commandTaints.step(in: run.cluster) }
        if owners != nil, leftovers == nil {
            await noting { run throws(APIError) in try await run.advance() }
            await noting { run throws(APIError) in try await run.planIfDue() }
        }
        await noting { run throws(APIError) in try await run.closeAndBegin() }
        isUnpublished = false
        guard !Task.isCancelled, let policy = cluster.policy, report.differs(from: policy) else { return }
        do throws(APIError) { _ = try await cluster.publish(report, onlyIf: nil) } catch {
            isUnpublished = true
            cluster.warn("the status of rebalancing could not be written: \(error.message)")
        }
    }

    /// Puts the error of one part of a step in the status. The next step tries again.
    private mutating func noting(_ part: (inout PolicyRun) async throws(APIError) -> Void) async {
        do throws(APIError) { try await part(&self) } catch {
            let remedy: String =
                error.code == 403 ? "; if a permission is missing, apply the manifest rebalancing.yaml" : ""
            let message: String = "a request has failed: \(error.message)\(remedy)"
            if message != progress.obstacle { cluster.warn("rebalancing waits, because \(message)") }
            progress.obstacle = message
        }
    }

    private mutating func endLeftovers() async throws(APIError) {
        if var evictions = inherited {
            let isOver: Bool = try await evictions.step(reader: cluster.reader, now: now)
            if isOver { note(try await evictions.freedNodes(in: cluster), isOfPlan: false) }
            inherited = isOver ? nil : evictions
        }
        guard var current = leftovers else { return }
        leftovers = try await current.step(in: cluster, reader: cluster.reader) ? nil : current
    }

    private mutating func advance() async throws(APIError) {
        let events: [MoveEvent] = await rebalancing?.step() ?? []
        note(events, isOfPlan: true)
        if rebalancing?.isOver == true { rebalancing = nil }
        let failures: [MoveEvent] = try await moved.observe(events, in: cluster)
        note(failures, isOfPlan: true)
        if progress.failures.pause != nil { rebalancing?.cancel() }
        let busy: Set<String> = Set(rebalancing?.loop.running.map(\.workload) ?? [])
        let others: [MoveEvent] = await cordoned.step(
            progress.request, skipped: progress.failures.skippedOwners, busy: busy)
        note(others, isOfPlan: false)
    }

    private mutating func note(_ events: [MoveEvent], isOfPlan: Bool) {
        for event in events {
            progress.note(event, isOfPlan: isOfPlan, now: now)
            cluster.report(event)
        }
    }

    // MARK: New moves

    private mutating func planIfDue() async throws(APIError) {
        let began: Timestamp = now
        guard rebalancing == nil, inherited == nil, let basis = progress.duePlan(changes: cluster.changes, now: began)
        else { return }
        var plan: RebalanceProgress.Plan?
        defer { progress.adopt(plan, began: began, now: now) }
        let made: RebalanceProgress.Plan = try await makePlan(basis)
        let request: RebalanceRequest = progress.request
        if request.mode == .apply, !made.result.moves.isEmpty {
            let moves: [PodMove] = made.result.moves.map { PodMove($0) }
            var new = try await Rebalancing(
                moves, options: request.options, probation: request.probation, mover: .policy, in: cluster)
            let rejections: [MoveEvent] = try await new.preview().compactMap { move, preview in
                preview.setback(of: move).map { .gaveUp(move, $0) }
            }
            // The next plan leaves these workloads alone.
            guard rejections.isEmpty else { return note(rejections, isOfPlan: true) }
            rebalancing = new
        }
        plan = made
    }

    private mutating func makePlan(_ basis: RebalanceProgress.Basis) async throws(APIError) -> RebalanceProgress.Plan {
        var plan = RebalanceProgress.Plan(madeAt: now, basis: basis, moves: 0)
        guard let reviewed = progress.request.reviewedMoves else {
            plan.result = try await cluster.plan(basis.limits)
            plan.moves = plan.result.moves.count
            progress.obstacle = nil
            return plan
        }
        let rest: ReviewedMoves = try await cluster.ask { [limits = basis.limits, owners = cluster.owners, now] in
            ReviewedMoves(reviewed, limits, owners: owners, nowSeconds: now.seconds, in: $0)
        }
        plan.result.moves = rest.possible.map { MartletSchedulingV1.PodMove($0) }
        plan.moves = reviewed.count
        plan.completedMoves = rest.done
        progress.obstacle = rest.isLimited && rest.possible.isEmpty ? "maxEvictionsPerHour leaves 0 moves" : nil
        return plan
    }

    /// New moves take effect only if the status can be written, and the request is unchanged.
    private mutating func closeAndBegin() async throws(APIError) {
        guard inherited == nil else { return }
        closed.adopt(in: cluster)
        let wanted: Set<String> = rebalancing?.closedNodes ?? []
        guard try await closed.set(wanted, in: cluster) else { return }
        var next: PolicyRun = self
        let room: Int = progress.room(besides: rebalancing?.loop.moves.count ?? 0)
        guard let count = next.rebalancing?.begin(countMax: room), count > 0 else { return }
        next.progress.noteBeginning(of: count, now: now)
        next.progress.obstacle = nil
        if try await cluster.publish(next.report, onlyIf: progress.request) { self = next }
    }
}
