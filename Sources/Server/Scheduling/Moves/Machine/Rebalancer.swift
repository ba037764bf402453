import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Executes plans, for the policy and for commands. ``RebalanceProgress`` and ``Surge`` decide.
///
/// A move is tried as a dry run, reserved in the engine, and written to the policy's status before it has any effect. So
/// another leader knows all reservations and all evictions of the last hour.
struct Rebalancer<Cluster: RebalancedCluster> {
    let cluster: Cluster
    var progress = RebalanceProgress()
    /// Whether an earlier process may have left surges that this one does not follow yet.
    private(set) var needsAdoption = false
    /// Why an eviction was last put off for a reason that is expected to end, and when.
    var awaitedTurn: (message: String, at: Timestamp)?
    /// Whether the engine may have reservations.
    private var hasReservations = false
    /// Whether the last write of the status has failed.
    private var isUnpublished: Bool = false
    private var nextTaintAt = Timestamp.zero
    private var nextInspectionAt = Timestamp.zero

    init(_ cluster: Cluster) { self.cluster = cluster }

    var now: Timestamp { cluster.now }

    /// The time until the next step, if nothing happens.
    var interval: Duration? {
        if progress.isActive || hasReservations || !cluster.markedNodes.tainted.isEmpty { return .seconds(1) }
        // A node becomes overloaded without any change of an object.
        let followsUsage: Bool = progress.request.options.balances && progress.request.mode != .off
        if isUnpublished || needsAdoption || followsUsage { return .seconds(10) }
        return progress.consolidation.ledger.count > 0 || !progress.failures.skipped.isEmpty ? .seconds(60) : nil
    }

    /// Continues where another process has stopped. Call before the engine's first decision.
    mutating func resume() async {
        needsAdoption = true
        guard let status = cluster.policy?.status, let moves = status.rebalance?.moves else { return }
        let recorded: [RunningMove] = moves.compactMap { RunningMove($0, now: now) }
        let readyFor: [String: Duration] = await readiness(of: recorded)
        let running: [RunningMove]? = await cluster.ask { [uptime = cluster.uptime] engine in
            recorded.filter {
                engine.resume(
                    $0.move, owner: $0.owner, replacement: $0.replacement, startSeconds: $0.startedAt.seconds,
                    readyFor: readyFor[$0.move.uid] ?? .zero,
                    now: uptime)
            }
        }
        progress = RebalanceProgress(status, running: running ?? recorded)
        hasReservations = !progress.running.isEmpty
    }

    /// For how long the replacements of evicted pods have been ready, by the UIDs of those pods.
    private func readiness(of moves: [RunningMove]) async -> [String: Duration] {
        var times: [String: Duration] = [:]
        for entry in moves where !entry.move.surges {
            guard let name = entry.replacement else { continue }
            do throws(APIError) {
                let pod: CoreV1.Pod? = try await cluster.client.pod(named: PodName(entry.move.pod.namespace, name))
                if let pod, pod.isReady { times[entry.move.uid] = cluster.timeUnchanged(pod) }
            } catch { cluster.warn("the probation of \(name) begins again: \(error.message)") }
        }
        return times
    }

    mutating func step() async {
        let owners: [String: OwnerDescription]? = cluster.owners
        progress.follow(cluster.request, owners: owners, now: now)
        if needsAdoption, await adoptSurges() { needsAdoption = false }
        if owners != nil, !needsAdoption {
            await advanceSurges()
            if hasReservations { await observe() }
            await watchMovedPods()
            await drain()
            if let basis = progress.duePlan(changes: cluster.changes, now: now) { await plan(basis) }
            if let candidates = progress.candidates(now: now) { await begin(candidates) }
        }
        guard !Task.isCancelled else { return }
        await updateTaints()
        isUnpublished = false
        guard let policy = cluster.policy, progress.report.differs(from: policy) else { return }
        do throws(APIError) { _ = try await cluster.publish(progress.report, onlyIf: nil) } catch {
            isUnpublished = true
            cluster.warn("the status of rebalancing could not be written: \(error.message)")
        }
    }

    /// Like ``RebalancedCluster/ask(_:)``, but first ends the reservations that are no longer needed.
    func ask<Answer: Sendable>(
        _ body: @escaping @Sendable (inout SchedulerEngine, MoveConditions) -> Answer
    ) async -> Answer? {
        guard let owners = cluster.owners else { return nil }
        var conditions = MoveConditions(options: progress.request.options, owners: owners, nowSeconds: now.seconds)
        for move in progress.running.map(\.move) {
            conditions.probations[move.uid] = progress.request.probation(of: move, now: now)
        }
        conditions.departures = progress.unplaced.departures
        conditions.allowsSurges = progress.request.allowsSurges
        return await cluster.ask { [needed = progress.reservations, conditions] engine in
            engine.keepReservations(of: needed.uids, roomFor: needed.rooms)
            return body(&engine, conditions)
        }
    }

    func report(_ outcomes: [RebalanceProgress.Outcome]) { outcomes.forEach(cluster.report) }

    // MARK: Moves in progress

    private mutating func observe() async {
        await inspectSlowReplacements()
        guard let states = await ask({ [uptime = cluster.uptime] in $0.moveStates($1, now: uptime) }) else { return }
        hasReservations = !progress.running.isEmpty || !progress.reservations.rooms.isEmpty
        report(progress.observe(states, now: now))
    }

    private mutating func watchMovedPods() async {
        let names: [PodName] = progress.moved.map(\.name)
        guard !names.isEmpty, let health = await ask({ engine, _ in names.map { engine.health(of: $0) } }) else {
            return
        }
        report(progress.observeMovedPods(health, now: now))
    }

    private mutating func inspectSlowReplacements() async {
        guard now >= nextInspectionAt else { return }
        nextInspectionAt = now + .seconds(5)
        for entry in progress.running where now - entry.startedAt >= RunningMove.responseDurationMax {
            guard !entry.move.surges, let name = entry.replacement else { continue }
            do throws(APIError) {
                let pod: CoreV1.Pod? = try await cluster.client.pod(named: PodName(entry.move.pod.namespace, name))
                progress.note(startFailure: pod?.startFailure, of: entry.move)
            } catch { cluster.warn("the replacement \(name) could not be read: \(error.message)") }
        }
    }

    private mutating func updateTaints() async {
        guard progress.request.mover == .policy, now >= nextTaintAt else { return }
        let wanted: Set<String> = progress.nodesToTaint
        for node in wanted.symmetricDifference(cluster.markedNodes.tainted).sorted() {
            do throws(APIError) { try await cluster.setTaint(wanted.contains(node), on: node) } catch {
                if error.code == 404 || error.code == 409 { continue }
                cluster.warn("the taint of node \(node) could not be changed: \(error.message)")
                nextTaintAt = now + .seconds(10)
            }
        }
    }

    // MARK: New moves

    private mutating func plan(_ basis: RebalanceProgress.Basis) async {
        let began: Timestamp = now
        if let reviewed = progress.request.reviewedMoves {
            guard let rest = await ask({ ReviewedMoves(reviewed, basis.limits, in: &$0, $1) }) else { return }
            return progress.consolidation.adopt(rest, of: reviewed.count, basis, now: now)
        }
        do throws(APIError) {
            let status = try await cluster.plan(basis.limits, for: progress.request)
            progress.consolidation.adopt(.success(status), basis, began: began, now: now)
        } catch { progress.consolidation.adopt(.failure(error), basis, began: began, now: now) }
    }

    private mutating func drain() async {
        var nodes: Set<String> = progress.request.drainedNodes ?? cluster.markedNodes.leaving
        if !progress.request.surgesOnCordon { nodes = [] }
        if !nodes.isEmpty, await ask({ [nodes] engine, _ in engine.isAnyInUse(nodes) }) != true { nodes = [] }
        let began: Timestamp = now
        if let basis = progress.dueDrain(of: nodes, changes: cluster.changes, now: now) {
            do throws(APIError) {
                let status = try await cluster.plan(basis.limits, for: progress.request)
                let running: [PodMove] = progress.running.map(\.move)
                report(
                    progress.drain.adopt(
                        status, basis, began: began, running: running, mover: progress.request.mover, now: now))
            } catch {
                progress.drain.retry(after: now)
                cluster.warn("no plan can be made for the cordoned nodes: \(error.message)")
            }
        }
        await evictDirectly()
        await moveUnplacedPods()
        if let candidates = progress.drainCandidates(now: now) { await begin(candidates) }
    }

    private mutating func begin(_ candidates: MoveCandidates) async {
        guard let verdicts = await ask({ candidates.check(in: &$0, $1) }) else { return }
        var chosen: MoveCandidates = candidates
        chosen.moves = progress.choose(verdicts, now: now)
        guard !chosen.moves.isEmpty, let replacements = await dryRun(progress.movesToTry(before: chosen.moves)) else {
            return
        }
        chosen.moves.removeAll { replacements[$0.uid] == nil && $0.surges }
        hasReservations = true
        // The cluster may have changed during the dry runs.
        guard let reserved = await ask({ [chosen] in chosen.reserve(for: replacements, in: &$0, $1) }) else { return }
        let (outcomes, begun) = progress.begin(reserved, now: now)
        report(outcomes)
        await updateTaints()
        await record(begun)
    }

    /// Returns the replacements by the UID of the old pod, except those that wait for quota; nil if a move is rejected.
    private mutating func dryRun(_ moves: [PodMove]) async -> [String: PodDescription]? {
        var replacements: [String: PodDescription] = [:]
        for move in moves {
            do throws(MoveRejection) {
                replacements[move.uid] = try await cluster.dryRun(move, progress.terms(of: move)).replacement
            } catch {
                if awaitsQuota(move, after: error.cause) { continue }
                guard let owner = await ask({ engine, _ in engine.owner(of: move) }) else { return nil }
                report(progress.reject(move, owner: owner, error.message, error.moveFailure, now: now))
                return nil
            }
        }
        return replacements
    }

    /// Puts a surge off if other surges hold the quota that it needs.
    mutating func awaitsQuota(_ move: PodMove, after error: APIError) -> Bool {
        guard move.surges, progress.awaitsQuota(move, after: error, now: now) else { return false }
        progress.delay(now: now)
        awaitedTurn = ("pod \(move.pod) needs the quota that other moves hold", now)
        return true
    }

    /// Writes the status with the new moves. They take effect only if that succeeds and the request is unchanged.
    private mutating func record(_ moves: [PodMove]) async {
        guard !moves.isEmpty else { return }
        var undone: [PodMove] = moves
        var obstacle = "the policy has changed"
        do throws(APIError) {
            if try await cluster.publish(progress.report, onlyIf: progress.request) {
                while !undone.isEmpty, cluster.request == progress.request {
                    let move: PodMove = undone.removeFirst()
                    if move.surges { await openSurge(move) } else { await beginEviction(move) }
                }
            }
        } catch { obstacle = "the status cannot be written: \(error.message)" }
        for move in undone.reversed() { progress.postpone(move, because: obstacle, now: now) }
    }

    /// Why the checks of a recorded move may be out of date, as ``EvictionFirst`` describes.
    private func ownerChange(of move: PodMove) async -> String? {
        do throws(APIError) {
            let generation: Int? = try await cluster.ownerGeneration(of: move.pod)
            return generation == progress.ownerGeneration(of: move)
                ? nil : "the workload of pod \(move.pod) has changed"
        } catch { return "the workload of pod \(move.pod) cannot be read: \(error.message)" }
    }

    private mutating func beginEviction(_ move: PodMove) async {
        if let change = await ownerChange(of: move) {
            return progress.postpone(move, because: change, now: now)
        }
        await beginEviction(move, progress.turn(of: move, now: now))
    }

    mutating func beginEviction(_ move: PodMove, _ turn: EvictionTurn?) async {
        switch await evict(move, turn) {
        case .evicted: report(progress.noteEviction(of: move, isCertain: true, now: now))
        case .unknown: report(progress.noteEviction(of: move, isCertain: false, now: now))
        case .notInTurn(let reason): progress.postpone(move, because: "pod \(move.pod) stays while \(reason)", now: now)
        case .rejected(let error): report(progress.fail(move, with: error, now: now))
        }
    }
}

extension APIError {
    var isOfQuota: Bool { trigger == .quota }

    /// Whether a budget forbids an eviction for now. A webhook may respond with 429 too.
    var isOfDisruptionBudget: Bool {
        code == 429 && details?.causes.contains { $0.reason == "DisruptionBudget" } == true
    }

    /// Whether the request certainly had no effect.
    var isRejection: Bool { (400..<500).contains(code) }
}
