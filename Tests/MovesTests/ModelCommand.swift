import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import Wire

/// A process of `martlet drain` or `martlet rebalance` in a ``RebalancingWorld``. It has its own engine, so it cannot
/// steer the scheduler.
final class ModelCommand: CommandedCluster {
    var request = RebalanceRequest(nil)
    var isInterrupted = false
    private(set) var output: [String] = []
    private(set) var plan: MoveReport?
    /// Set when it has ended.
    private(set) var result: MoveReport?

    private unowned let world: RebalancingWorld
    private let settings: MoveSettings
    private var recovery: Rebalancer<ModelCommand>?
    private var run: CommandRun<ModelCommand>?
    private var engine = SchedulerEngine()
    private var seenChanges: UInt64?
    private var seenPods: Set<PodName> = []

    /// - Parameter nodes: To drain; none to rebalance.
    init(_ world: RebalancingWorld, draining nodes: [String], probation: Int, timeout: Int?) {
        self.world = world
        var settings = MoveSettings()
        settings.probation = .seconds(probation)
        settings.timeout = timeout.map { .seconds($0) }
        if !nodes.isEmpty { settings.drain = MoveSettings.Drain() }
        settings.drain?.nodes = nodes
        self.settings = settings
    }

    /// Whether its exit status is 0.
    var hasSucceeded: Bool { result.map { $0.failure == nil && $0.pods.allSatisfy(\.hasLeft) } ?? false }

    /// Takes the steps of ``MoveCommand`` one by one.
    func step() async {
        guard result == nil else { return }
        if var current = run {
            if await current.step(isInterrupted: isInterrupted) {
                await current.finish()
                result = current.report
            }
            current.rebalancer.progress.checkInvariants()
            run = result == nil ? current : nil
            return
        }
        if recovery == nil { recovery = await CommandRun.recovery(of: self, settings) }
        guard var current = recovery else { return }
        await current.step()
        recovery = current
        guard !current.awaitsMoves(before: settings) else { return }
        recovery = nil
        do throws(APIError) {
            var new = try CommandRun(self, settings)
            try await new.prepare()
            plan = new.report
            try await new.start()
            run = new
        } catch {
            result = MoveReport()
            result?.failure = error.message
        }
    }

    var now: Timestamp { world.now }
    var uptime: Duration { world.uptime }
    var client: any APIClient { world.client }
    var policy: MartletSchedulingV1.SchedulingPolicy? { nil }
    var changes: UInt64 { world.changes }
    var markedNodes: MarkedNodes { world.markedNodes }
    var owners: [String: OwnerDescription]? { world.owners }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer? {
        if seenChanges != world.changes {
            seenChanges = world.changes
            let present = Set(world.pods.values.map(\.name))
            for name in seenPods.subtracting(present) { engine.remove(pod: name) }
            seenPods = present
            for (name, selector) in world.services { engine.update(service: name, selector: selector) }
            for node in world.nodes { engine.upsert(node) }
            for pod in world.pods.values.sorted(by: { $0.uid < $1.uid }) { engine.upsert(pod, now: uptime) }
        }
        return body(&engine)
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus { try world.plan(limits, for: request) }

    func describe(_ pod: CoreV1.Pod) -> PodDescription { PodDescription(pod) }
    func ownerGeneration(of pod: PodName) -> Int? { world.ownerGeneration(of: pod) }
    func evict(_ move: PodMove, isDryRun: Bool) throws(APIError) { try world.evict(move, isDryRun: isDryRun) }

    func setTaint(_ isTainted: Bool, on node: String) throws(APIError) {
        try world.write { world.set(MarkedNodes.commandTaint, isTainted, on: node) }
    }

    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) -> Bool { true }
    func report(_ outcome: RebalanceProgress.Outcome) { say("\(outcome)") }
    func warn(_ message: String) { say(message) }
    func say(_ line: String) { output.append("\(world.second): \(line)") }
}
