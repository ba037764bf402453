import APIClient
import APIErrors
import Kubernetes
import Logging
import Scheduler
import SchedulerEngine
import Wire

/// Moves pods as the SchedulingPolicy asks.
package let policyRebalancing: SchedulerCompanion = { await RebalancingSession(link: $0).run() }

/// Runs a ``Rebalancer`` on the real cluster while a scheduling session runs.
struct RebalancingSession: RebalancedCluster, Sendable {
    let link: SchedulerLink

    func timeUnchanged(_ pod: CoreV1.Pod) -> Duration {
        ResourceVersion(pod.metadata.resourceVersion).map(link.revisionAge) ?? .zero
    }

    /// Rebalances as the policy asks, until the task is cancelled.
    func run() async {
        var rebalancer = Rebalancer(self)
        var timer: Task<Void, Never>?
        var watching: Task<Void, Never>?
        var hasResumed = false
        for await _ in link.engine.wakeUps {
            if !hasResumed {
                await rebalancer.resume()
                link.engine.finishResuming()
                hasResumed = true
            }
            await rebalancer.step()
            let progress: RebalanceProgress = rebalancer.progress
            link.engine.reportChanges(!progress.running.isEmpty)
            link.metrics.setProgress(
                moves: progress.consolidation.planned.count + progress.running.count,
                isPaused: progress.failures.pause != nil)
            // A cluster that never rebalances does not pay for these watches.
            if watching == nil, progress.isActive { watching = Task { await link.watchOwners() } }
            timer?.cancel()
            timer = rebalancer.interval.map { interval in
                Task {
                    do { try await link.time.sleep(for: interval) } catch { return }  // Another step has come first.
                    link.engine.wake()
                }
            }
        }
        timer?.cancel()
        watching?.cancel()
        await watching?.value
        link.metrics.setProgress(moves: 0, isPaused: false)
    }

    var now: Timestamp { link.time.now }
    var uptime: Duration { link.time.uptime }
    var client: any APIClient { link.client }
    var request: RebalanceRequest { RebalanceRequest(policy) }
    var policy: MartletSchedulingV1.SchedulingPolicy? { link.engine.policy }
    var changes: UInt64 { link.changes }
    var markedNodes: MarkedNodes { link.engine.markedNodes }
    var owners: [String: OwnerDescription]? { link.owners }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) async -> Answer? {
        await link.ask(body)
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        try await link.plan(limits, with: request.strategy)
    }

    func describe(_ pod: CoreV1.Pod) -> PodDescription { link.describe(pod) }

    func explain(_ error: APIError, ofCreationIn namespace: String) async -> APIError {
        // Quotas and Pod Security respond with 403 too.
        guard error.code == 403 else { return error }
        do throws(APIError) {
            if try await client.isAllowed("create", ResourceAddress(CoreV1.Pod.messageType, namespace: namespace)) {
                return error
            }
            return .failure("the scheduler may not create pods; apply the manifest rebalancing.yaml")
        } catch { return error }
    }

    func ownerGeneration(of pod: PodName) async throws(APIError) -> Int? { try await client.ownerGeneration(of: pod) }

    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError) {
        try await client.evict(move, isDryRun: isDryRun)
        if isDryRun { return }
        reportRemoval(move)
    }

    func setTaint(_ isTainted: Bool, on node: String) async throws(APIError) {
        try await client.set(MarkedNodes.taint, isTainted, on: node)
    }

    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) async throws(APIError) -> Bool {
        var isRequested = false
        try await link.changePolicyStatus { policy in
            isRequested = request == nil || request == RebalanceRequest(policy)
            let before: MartletSchedulingV1.SchedulingPolicyStatus = policy.status
            report.write(into: &policy)
            return isRequested && policy.status != before
        }
        return isRequested
    }

    func warn(_ message: String) {
        if !Task.isCancelled { link.logger.warning("\(message)") }
    }
}
