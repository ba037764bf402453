import APIClient
import APIErrors
import Kubernetes
import Logging
import Scheduler
import SchedulerEngine
import Wire

/// Moves pods as the SchedulingPolicy asks.
///
/// - Parameter mover: Has the identity of moves.
package func policyRebalancing(as mover: any APIClient) -> SchedulerCompanion {
    { await RebalancingSession(link: $0, client: mover).run() }
}

/// Steps a ``PolicyRun`` on the real cluster while a scheduling session runs.
struct RebalancingSession: PolicyCluster, Sendable {
    let link: SchedulerLink
    let client: any APIClient

    /// Rebalances as the policy asks, until the task is cancelled.
    func run() async {
        var started: PolicyRun?
        var timer: Task<Void, Never>?
        var watching: Task<Void, Never>?
        for await _ in link.engine.wakeUps {
            // The policy is known only from the first wake-up on.
            var run: PolicyRun = started ?? PolicyRun(self)
            await run.step()
            started = run
            link.metrics.setProgress(moves: run.moves.count, isPaused: run.progress.failures.pause != nil)
            // A cluster that never rebalances does not pay for these watches.
            if watching == nil, run.isActive { watching = Task { await link.watchOwners() } }
            timer?.cancel()
            timer = run.interval.map { interval in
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
    var reader: any APIClient { link.client }
    var policy: MartletSchedulingV1.SchedulingPolicy? { link.engine.policy }
    var changes: UInt64 { link.changes }
    var markedNodes: MarkedNodes { link.engine.markedNodes }
    var owners: [String: OwnerDescription] { link.owners ?? [:] }
    var hasOwners: Bool { link.owners != nil }

    func ask<Answer: Sendable>(
        _ body: @escaping @Sendable (inout SchedulerEngine) -> Answer
    ) async throws(APIError) -> Answer {
        guard let answer = await link.ask(body) else { throw .timeout() }
        return answer
    }

    func plan(_ limits: ConsolidationLimits) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        try await link.plan(limits, with: RequestedStrategies(inUseBy: policy))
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
