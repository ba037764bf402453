import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Runs a ``Rebalancer`` on the real cluster while a scheduling session runs.
struct RebalancingSession: RebalancedCluster, Sendable {
    private let link: EngineLink
    private let simulations: SimulationQueue
    private let rules: ResourceRules
    private let writer: SchedulingWriter
    private let metrics: RebalanceMetrics
    private let revisionAge: RevisionAge
    private let ownerFeeds = OwnerFeeds()

    init(
        link: EngineLink, strategies: SimulatedStrategies, rules: ResourceRules, writer: SchedulingWriter,
        metrics: RebalanceMetrics, revisionAge: @escaping RevisionAge
    ) {
        self.revisionAge = revisionAge
        self.link = link
        self.rules = rules
        self.writer = writer
        self.metrics = metrics
        simulations = SimulationQueue(strategies)
    }

    func timeUnchanged(_ pod: CoreV1.Pod) -> Duration {
        ResourceVersion(pod.metadata.resourceVersion).map(revisionAge) ?? .zero
    }

    /// Rebalances as the policy asks, until the task is cancelled.
    func run() async {
        var rebalancer = Rebalancer(self)
        var timer: Task<Void, Never>?
        var watching: Task<Void, Never>?
        var hasResumed = false
        for await _ in link.wakeUps {
            if !hasResumed {
                await rebalancer.resume()
                link.finishResuming()
                hasResumed = true
            }
            await rebalancer.step()
            let progress: RebalanceProgress = rebalancer.progress
            link.reportChanges(!progress.running.isEmpty)
            metrics.setProgress(
                moves: progress.consolidation.planned.count + progress.running.count,
                isPaused: progress.failures.pause != nil)
            // A cluster that never rebalances does not pay for these watches.
            if watching == nil, progress.isActive { watching = Task { await watchOwners() } }
            timer?.cancel()
            timer = rebalancer.interval.map { interval in
                Task {
                    do { try await writer.time.sleep(for: interval) } catch { return }  // Another step has come first.
                    link.wake()
                }
            }
        }
        timer?.cancel()
        watching?.cancel()
        await watching?.value
        metrics.setProgress(moves: 0, isPaused: false)
    }

    private func watchOwners() async {
        await ownerFeeds.run(writer.client, writer.time, writer.logger) { link.noteChange() }
    }

    var now: Timestamp { writer.time.now }
    var uptime: Duration { writer.time.uptime }
    var client: any APIClient { writer.client }
    var request: RebalanceRequest { RebalanceRequest(policy) }
    var policy: MartletSchedulingV1.SchedulingPolicy? { link.policy }
    var changes: UInt64 { link.changes + ownerFeeds.changes }
    var markedNodes: MarkedNodes { link.markedNodes }
    var owners: [String: OwnerDescription]? { ownerFeeds.isComplete ? ownerFeeds.descriptions : nil }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) async -> Answer? {
        await link.ask { engine, _ in body(&engine) }
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        let taken: ClusterSnapshot? = await link.ask { engine, surroundings in
            var contents: ClusterContents = engine.contents
            contents.namespaces = surroundings.namespaces
            contents.services = surroundings.services
            return ClusterSnapshot(contents: contents, volumes: surroundings.volumes, strategy: request.strategy)
        }
        guard var snapshot = taken else { throw .timeout() }
        snapshot.contents.owners = ownerFeeds.descriptions
        snapshot.removeOwnTaints()
        await snapshot.readUsage(from: writer.client, now: now)
        let status: Message = try await simulations.run(SimulationRequest(limits)) { snapshot }
        return MartletSchedulingV1.SchedulingSimulationStatus(unchecked: status)
    }

    func tryReplacement(for move: PodMove) async throws(APIError) -> PodDescription {
        rules.described(try await writer.tryReplacement(for: move), known: RecentReplicas()).pod
    }

    func ownerGeneration(of pod: PodName) async throws(APIError) -> Int? { try await client.ownerGeneration(of: pod) }

    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError) {
        try await client.evict(move, isDryRun: isDryRun)
        if isDryRun { return }
        metrics.recordEviction()
        writer.reportRemoval(move)
    }

    func setTaint(_ isTainted: Bool, on node: String) async throws(APIError) {
        try await client.set(MarkedNodes.taint, isTainted, on: node)
    }

    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) async throws(APIError) -> Bool {
        try await writer.publish(report, onlyIf: request)
    }

    func report(_ outcome: RebalanceProgress.Outcome) {
        metrics.record(outcome)
        writer.report(outcome)
    }

    func warn(_ message: String) {
        if !Task.isCancelled { writer.logger.warning("\(message)") }
    }
}
