import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A cluster that a command rebalances or drains.
protocol CommandedCluster: AnyObject, RebalancedCluster {
    var request: RebalanceRequest { get set }

    /// Tells the user what is happening.
    func say(_ line: String)
}

/// One run of `martlet drain` or `martlet rebalance`: ``prepare()``, ``start()``, ``step(isInterrupted:)`` until it
/// returns true, and ``finish()``. A ``Rebalancer`` makes the moves.
///
/// The run may end at any point: it stores nothing but the records of surges, cordons and taints.
struct CommandRun<Cluster: CommandedCluster> {
    /// How long it waits if no pod moves, and no budget is the reason.
    static var patience: Duration { .seconds(30) }
    /// After this time without progress, it says what it is waiting for.
    private static var silenceMax: Duration { .seconds(5) }
    /// How long it waits for a move of the policy.
    private static var foreignMoveMax: Duration { .seconds(900) }
    /// How long it tries to undo its moves.
    private static var stopMax: Duration { .seconds(60) }

    let cluster: Cluster
    let settings: MoveSettings
    var rebalancer: Rebalancer<Cluster>
    var report = MoveReport()
    var lastProgressAt = Timestamp.zero
    var nextListAt = Timestamp.zero
    /// UIDs of the pods of a drain that have been told to end.
    var terminating: Set<String> = []
    /// The nodes that a rebalancing empties.
    private var avoidedNodes: Set<String> = []
    private var announced: Set<String> = []
    private var stoppedAt: Timestamp?

    /// - Throws: 422 for an invalid option.
    init(_ cluster: Cluster, _ settings: MoveSettings) throws(APIError) {
        self.cluster = cluster
        self.settings = settings
        rebalancer = Rebalancer(cluster)
        cluster.request = try Self.request(for: settings)
    }

    var now: Timestamp { cluster.now }

    private static func request(for settings: MoveSettings) throws(APIError) -> RebalanceRequest {
        var request = RebalanceRequest(nil)
        request.mover = .command
        request.awaitsStrategy = false
        request.probation = settings.probation
        request.evictionsPerHourMax = settings.plan.maxEvictions ?? .max
        request.options = try PlanOptions(settings.plan.options)
        guard let drain = settings.drain else {
            request.mode = .apply
            return request
        }
        request.surgesOnCordon = true
        request.drainedNodes = Set(drain.nodes)
        request.allowsSurges = !drain.disablesEviction
        request.options.isExplicitDrain = true
        request.options.acceptedOutages = nil
        request.options.permissions = [.criticalPods, .emptyDir, .singleReplicas]
        return request
    }

    /// Returns a rebalancer that only ends the moves that other runs have abandoned.
    static func recovery(of cluster: Cluster, _ settings: MoveSettings) async -> Rebalancer<Cluster> {
        var request = RebalanceRequest(nil)
        request.mover = .command
        request.probation = settings.probation
        // The other run has checked that the pods may move.
        request.options.isExplicitDrain = true
        request.options.permissions = Set(PlanOptions.Permission.allCases)
        cluster.request = request
        var rebalancer = Rebalancer(cluster)
        await rebalancer.resume()
        return rebalancer
    }

    func skip(of owner: String?) -> MartletSchedulingV1.SkippedWorkload? {
        rebalancer.progress.failures.skipped.first { $0.controllerUID == owner }
    }

    /// Limits the run to what the plan has shown, and marks the nodes.
    mutating func start() async throws(APIError) {
        cluster.request.startedAt = now
        lastProgressAt = now
        cluster.request.evictablePods = Set(report.pods.filter { $0.method == .eviction }.map(\.uid))
        if let drain = settings.drain {
            cluster.request.options.acceptedOutages = Set(report.downtime)
            cluster.request.evictablePods?.subtract(rebalancer.progress.unplaced.directEvictions.keys)
            try await cordon(drain.nodes, isDryRun: false)
            return try await addLatecomers(drain)
        }
        cluster.request.movablePods = Set(report.pods.map(\.uid))
        rebalancer.progress.follow(cluster.request, owners: cluster.owners, now: now)
        let basis = RebalanceProgress.Basis(changes: cluster.changes, limits: rebalancer.progress.limits)
        rebalancer.progress.consolidation.adopt(.success(report.plan), basis, began: now, now: now)
        // The cluster's scheduler places new pods and the replacements of evicted ones, and may prefer empty nodes.
        avoidedNodes = Set(report.plan.freedNodes)
        // The plan has not counted on the taints that a killed run has left.
        for node in cluster.markedNodes.taintedByCommand.subtracting(avoidedNodes).sorted() {
            await setTaint(false, on: node)
        }
        for node in avoidedNodes.sorted() { await setTaint(true, on: node) }
    }

    /// Returns whether the run is over.
    mutating func step(isInterrupted: Bool) async -> Bool {
        if stoppedAt == nil, let reason = reasonToStop(isInterrupted: isInterrupted) { stop(because: reason) }
        await rebalancer.step()
        let running: [RunningMove] = rebalancer.progress.running
        if let stoppedAt { return !running.contains(where: \.move.surges) || now - stoppedAt > Self.stopMax }
        guard rebalancer.progress.failures.pause == nil else { return false }
        for entry in running where rebalancer.progress.unplaced.departures[entry.move.uid] == nil {
            let move: PodMove = entry.move
            let start: String =
                move.hasTarget ? "starting a replacement on \(move.to)" : "its ReplicaSet starts a replacement"
            sayOnce("\(move.pod): \(move.surges ? start : "evicted from \(move.from)")")
            if let line = entry.waitingLine { sayOnce(line) }
        }
        if !running.isEmpty { lastProgressAt = now }
        noteAwaitedTurn()
        guard now >= nextListAt else { return false }
        let began: Timestamp = now
        defer { nextListAt = now + max(.seconds(1), (now - began) * 4) }
        // Another run may have removed them when it ended.
        for node in avoidedNodes.subtracting(cluster.markedNodes.taintedByCommand) { await setTaint(true, on: node) }
        guard await refresh(), running.isEmpty else { return false }
        if now - lastProgressAt > Self.patience { giveUpTargets() }
        return await hasNothingToWaitFor()
    }

    private mutating func noteAwaitedTurn() {
        guard let (message, at) = rebalancer.awaitedTurn else { return }
        lastProgressAt = max(lastProgressAt, at)
        sayOnce("waiting: \(message)")
    }

    private func reasonToStop(isInterrupted: Bool) -> String? {
        if isInterrupted { return "the command was interrupted" }
        let open: [PodMove] = rebalancer.progress.running.map(\.move)
        if !open.isEmpty, open.allSatisfy({ cluster.request.isOverdue($0, now: now) }),
            report.pods.allSatisfy(\.hasLeft)
        {
            return "all pods have left"
        }
        if hasTimedOut { return "--timeout has passed" }
        return rebalancer.progress.failures.pause == nil ? nil : rebalancer.progress.failures.lastFailure
    }

    private var hasTimedOut: Bool { settings.timeout.map { now - cluster.request.startedAt > $0 } ?? false }

    private mutating func stop(because reason: String) {
        explainRemainingPods()
        report.failure = reason
        stoppedAt = now
        cluster.request.isStopping = true
        cluster.request.mode = .off
        cluster.request.surgesOnCordon = false
        cluster.say("Stopping, because \(reason).")
    }

    /// Notes which pods have left. Returns false if that is not known.
    private mutating func refresh() async -> Bool {
        let before: Int = report.pods.count(where: \.hasLeft)
        defer { if report.pods.count(where: \.hasLeft) > before { lastProgressAt = now } }
        if let drain = settings.drain { return await refresh(drain) }
        let left: [Bool]? = await rebalancer.ask { [pods = report.pods] engine, _ in
            pods.map { pod in engine.pod(named: pod.name).map { $0.uid != pod.uid || $0.isBeingDeleted } ?? true }
        }
        for (index, hasLeft) in (left ?? []).enumerated() { report.pods[index].hasLeft = hasLeft }
        return left != nil
    }

    private mutating func hasNothingToWaitFor() async -> Bool {
        let awaited: [MoveReport.Pod] = report.pods.filter(isAwaited)
        if awaited.isEmpty { return await !awaitsTermination() }
        for pod in awaited where now - lastProgressAt > Self.silenceMax {
            if let reason = reasonToStay(of: pod) { sayOnce("waiting: pod \(pod.name) has not left: \(reason)") }
        }
        if awaited.contains(where: { terminating.contains($0.uid) }) { return false }
        let isMovedByOthers: Bool? = await rebalancer.ask { engine, conditions in
            awaited.contains { entry in
                guard let pod = engine.pod(named: entry.name) else { return false }
                return engine.hasOpenSurge(pod, pod.owner.flatMap { conditions.owners[$0] })
            }
        }
        guard isMovedByOthers == true else {
            return now - lastProgressAt > Self.patience ? await !awaitsTermination() : false
        }
        // The other run may have been killed.
        _ = await rebalancer.adoptSurges()
        return now - lastProgressAt > Self.foreignMoveMax
    }

    private func isAwaited(_ pod: MoveReport.Pod) -> Bool {
        guard !pod.hasLeft, !terminating.contains(pod.uid) else { return !pod.hasLeft }
        let unplaced: UnplacedPods = rebalancer.progress.unplaced
        if unplaced.directEvictions[pod.uid] != nil { return true }
        guard pod.isConfirmed, unplaced.refusals[pod.uid] == nil else { return false }
        if pod.method == .stay, unplaced.delays[pod.uid]?.isLasting == true { return false }
        return skip(of: pod.owner)?.until.map { $0 - now <= Self.patience } ?? true
    }

    /// Removes the taints of all runs, and completes the report.
    mutating func finish() async {
        if settings.drain == nil { await findFreedNodes() }
        for node in avoidedNodes.union(cluster.markedNodes.taintedByCommand).sorted() {
            await setTaint(false, on: node)
        }
        _ = await refresh()
        if stoppedAt == nil { explainRemainingPods() }
        if stoppedAt == nil, cluster.request.options.balances { await checkSpread() }
        let open: Set<String> = Set(rebalancer.progress.running.filter(\.move.surges).map(\.move.uid))
        for (index, pod) in report.pods.enumerated() where open.contains(pod.uid) && !pod.hasLeft {
            report.pods[index].reason = "its move could not be undone; run the command again to end it"
        }
        report.hasProtectedPods =
            settings.drain?.disablesEviction == false
            && report.pods.contains { !$0.hasLeft && $0.isConfirmed && !terminating.contains($0.uid) }
        // Only the replacements of evicted pods were awaited, which `kubectl drain` never does.
        if settings.drain != nil, report.pods.allSatisfy(\.hasLeft) { report.failure = nil }
    }

    /// The cluster's scheduler may have placed the replacement of an evicted pod where it does not help.
    private mutating func checkSpread() async {
        let evicted = Set(report.pods.filter { $0.method == .eviction }.map(\.workload))
        let expected: [MartletSchedulingV1.Imbalance] = report.plan.imbalances.filter {
            $0.obstacle.isEmpty && evicted.contains($0.subject)
        }
        guard !expected.isEmpty, report.pods.allSatisfy(\.hasLeft) else { return }
        do throws(APIError) {
            let found = try await cluster.plan(rebalancer.progress.limits, for: cluster.request).imbalances
            guard
                let left = found.first(where: { one in
                    expected.contains { $0.subject == one.subject && $0.reason == one.reason }
                })
            else { return }
            let failure: String =
                "the scheduler has not placed the replacements of \(left.subject) as planned: \(left.message)"
            report.failure = failure
            cluster.say("The balancing is incomplete, because \(failure). Give the pods a topology spread constraint.")
        } catch { cluster.warn("the result could not be checked: \(error.message)") }
    }

    private mutating func explainRemainingPods() {
        for (index, pod) in report.pods.enumerated() where !pod.hasLeft {
            if let reason = reasonToStay(of: pod) {
                report.pods[index].reason = reason
            } else if pod.method != .stay {
                report.pods[index].reason = "the run has ended before its move"
            }
        }
    }

    private func reasonToStay(of pod: MoveReport.Pod) -> String? {
        if terminating.contains(pod.uid) { return "it is still terminating" }
        let progress: RebalanceProgress = rebalancer.progress
        if let obstacle = progress.running.first(where: { $0.move.uid == pod.uid })?.obstacle?.message {
            return pod.method == .surge && pod.to.isEmpty && !pod.reason.isEmpty
                ? "\(obstacle) (\(pod.reason))" : obstacle
        }
        if hasTimedOut, progress.running.contains(where: { $0.move.uid == pod.uid && $0.move.surges }) {
            return "--timeout was too short for its replacement to start and pass its probation; raise it"
        }
        let delay: (message: String, isLasting: Bool)? = progress.unplaced.delays[pod.uid]
        if let other = progress.running.first(where: { $0.owner == pod.owner && $0.move.uid != pod.uid }),
            delay?.isLasting != true
        {
            return "to avoid downtime, it waits for the replacement of pod \(other.move.pod)"
        }
        if let message = delay?.message ?? skip(of: pod.owner)?.message { return message }
        guard pod.method != .stay else { return nil }
        if let message = progress.drain.cause(of: pod.name)?.explanation { return message }
        let queue: ConsolidationQueue = progress.consolidation
        let subjects: [String] = [pod.workload, "Node \(pod.from)"]
        return queue.obstacle?.message ?? queue.plan?.keptNodes.first { $0.name == pod.from }?.message
            ?? queue.plan?.imbalances.first { subjects.contains($0.subject) && !$0.obstacle.isEmpty }?.obstacle
    }

    private func setTaint(_ isTainted: Bool, on node: String) async {
        // The kubelet may update the node at the same time.
        for attemptsLeft in (0..<3).reversed() {
            do throws(APIError) { return try await cluster.setTaint(isTainted, on: node) } catch {
                if error.isNotFound { return }
                if attemptsLeft == 0 {
                    cluster.warn("the taint of node \(node) could not be changed: \(error.message)")
                }
            }
        }
    }

    mutating func sayOnce(_ line: String) {
        if announced.insert(line).inserted { cluster.say(line) }
    }
}

extension RunningMove {
    var waitingLine: String? { obstacle.map { "waiting: pod \(move.pod) stays while \($0.message)" } }
}
