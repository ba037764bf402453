import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Executes consolidation plans while a scheduling session runs. ``RebalanceProgress`` decides.
///
/// A move is reserved in the engine, then written to the policy's status, and only then its pod is evicted. So another
/// leader knows all reservations and all evictions of the last hour.
struct Rebalancer {
    private typealias Simulation = MartletSchedulingV1.SchedulingSimulationStatus

    private let link: EngineLink
    private let simulations: SimulationQueue
    private let writer: SchedulingWriter
    private let metrics: RebalanceMetrics
    private var progress = RebalanceProgress()
    /// Whether the engine may have reservations.
    private var hasReservations = false

    init(link: EngineLink, strategies: SimulatedStrategies, writer: SchedulingWriter, metrics: RebalanceMetrics) {
        self.link = link
        self.writer = writer
        self.metrics = metrics
        simulations = SimulationQueue(strategies)
    }

    private var now: Timestamp { writer.time.now }

    /// Rebalances as the policy asks, until the task is cancelled.
    mutating func run() async {
        var timer: Task<Void, Never>?
        var hasResumed = false
        for await _ in link.wakeUps {
            if !hasResumed { await resume() }
            hasResumed = true
            await step()
            timer?.cancel()
            timer = pause.map { [link, time = writer.time] pause in
                Task {
                    do { try await time.sleep(for: pause) } catch { return }  // Another step has come first.
                    link.wake()
                }
            }
        }
        timer?.cancel()
        metrics.setPlannedMoves(0)
    }

    /// The time until the next step, if nothing happens.
    private var pause: Duration? {
        if progress.request.mode != .off || hasReservations { return .seconds(1) }
        return progress.ledger.count > 0 ? .seconds(60) : nil
    }

    private mutating func resume() async {
        defer { link.finishResuming() }
        guard let status = link.policy?.status.rebalance else { return }
        let running: [RebalanceProgress.Running]? = await link.ask { [uptime = writer.time.uptime] engine, _ in
            engine.resume(status, now: uptime)
        }
        progress = RebalanceProgress(status, running: running ?? [])
        hasReservations = !progress.running.isEmpty
        link.reportChanges(hasReservations)
    }

    private mutating func step() async {
        progress.follow(RebalanceRequest(link.policy), now: now)
        if hasReservations { await observe() }
        if let basis = progress.duePlan(changes: link.changes, now: now) { await plan(basis) }
        if let candidates = progress.candidates(now: now) { await begin(candidates) }
        link.reportChanges(!progress.running.isEmpty)
        metrics.setPlannedMoves(progress.planned.count + progress.running.count)
        guard !Task.isCancelled, let policy = link.policy, isOutdated(policy.status.rebalance) else { return }
        do throws(APIError) { _ = try await writer.publish(progress.status, onlyIf: nil) } catch {
            writer.logger.warning("the status of rebalancing could not be written: \(error.message)")
        }
    }

    /// Whether the status has changed. A new plan with the same content is no change.
    private func isOutdated(_ written: MartletSchedulingV1.RebalanceStatus?) -> Bool {
        guard let written else { return progress.request.mode != .off }
        var status: MartletSchedulingV1.RebalanceStatus = progress.status
        status.planTime = written.planTime
        return status != written
    }

    /// Like ``EngineLink/ask(_:)``, but first ends the reservations that are no longer needed.
    private func ask<Answer: Sendable>(
        _ body: @escaping @Sendable (inout SchedulerEngine, EngineLink.Surroundings) -> Answer
    ) async -> Answer? {
        await link.ask { [needed = progress.reservations] engine, surroundings in
            engine.keepReservations(of: needed.uids, roomFor: needed.rooms)
            return body(&engine, surroundings)
        }
    }

    private mutating func observe() async {
        guard let states = await ask({ [uptime = writer.time.uptime] engine, _ in engine.moveStates(now: uptime) })
        else {
            return
        }
        hasReservations = !progress.running.isEmpty || !progress.reservations.rooms.isEmpty
        report(progress.observe(states, now: now))
    }

    private mutating func plan(_ basis: RebalanceProgress.Basis) async {
        let began: Timestamp = now
        let snapshot: ClusterSnapshot? = await ask { [strategy = progress.request.strategy] engine, surroundings in
            var contents: ClusterContents = engine.contents
            contents.namespaces = surroundings.namespaces
            contents.services = surroundings.services
            return ClusterSnapshot(contents: contents, volumes: surroundings.volumes, strategy: strategy)
        }
        guard let snapshot else { return }
        let result: Result<Simulation, APIError>
        do throws(APIError) {
            let status: Message = try await simulations.run(SimulationRequest(basis.limits)) { snapshot }
            result = .success(Simulation(unchecked: status))
        } catch { result = .failure(error) }
        progress.adopt(result, basis, began: began, now: now)
    }

    private mutating func begin(_ candidates: RebalanceProgress.Candidates) async {
        hasReservations = true
        link.reportChanges(true)
        guard let responses = await ask({ engine, _ in engine.reserve(candidates) }) else { return }
        var moves: ArraySlice<PodMove> = progress.begin(responses, now: now)[...]
        guard !moves.isEmpty else { return }
        var obstacle = "the policy has changed"
        do throws(APIError) {
            let isWritten: Bool = try await writer.publish(progress.status, onlyIf: progress.request)
            while isWritten, RebalanceRequest(link.policy) == progress.request, let move = moves.popFirst() {
                await evict(move)
            }
        } catch { obstacle = "the status cannot be written: \(error.message)" }
        for move in moves.reversed() { progress.cancel(move, because: obstacle, now: now) }
        link.wake()
    }

    private mutating func evict(_ move: PodMove) async {
        do throws(APIError) {
            try await writer.evict(move)
            progress.confirmEviction()
            metrics.recordEviction()
        } catch {
            writer.logger.info("pod \(move.pod) was not evicted for rebalancing: \(error.message)")
            report(progress.fail(move, with: error, now: now))
        }
    }

    private func report(_ outcomes: [RebalanceProgress.Outcome]) {
        for outcome in outcomes {
            metrics.record(outcome)
            writer.report(outcome)
        }
    }
}

extension SchedulerEngine {
    /// Reserves the places of another leader's moves again, and returns the moves whose pods were evicted.
    mutating func resume(_ status: MartletSchedulingV1.RebalanceStatus, now: Duration) -> [RebalanceProgress.Running] {
        status.moves.compactMap(RebalanceProgress.Running.init).filter {
            resume($0.move, owner: $0.owner, replacement: $0.replacement, startSeconds: $0.startedAt.seconds, now: now)
        }
    }

    /// Reserves places for the first candidates that can begin.
    mutating func reserve(_ candidates: RebalanceProgress.Candidates) -> [(move: PodMove, result: ReservationResult)] {
        var responses: [(move: PodMove, result: ReservationResult)] = []
        var left: Int = candidates.countMax
        for move in candidates.moves where left > 0 {
            let result: ReservationResult = reserve(move, leaving: candidates.leaving)
            responses.append((move, result))
            if case .reserved = result { left -= 1 }
            if result == .outdated { break }
        }
        return responses
    }
}
