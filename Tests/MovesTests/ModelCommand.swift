import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import Testing
import Wire

/// A process of `martlet drain` or `martlet rebalance` in a ``RebalancingWorld``.
final class ModelCommand: CommandedCluster {
    let settings: MoveSettings
    var isInterrupted = false
    var isKilled = false
    var isFollowingPods = true
    private(set) var isStepping = false
    private(set) var output: [String] = []
    private(set) var plan: MoveReport?
    /// Set when it has ended.
    private(set) var result: MoveReport?

    private unowned let world: RebalancingWorld
    private var leftovers = Leftovers(of: .command)
    private var run: (any CommandRun)?

    init(_ world: RebalancingWorld, _ settings: MoveSettings) {
        self.world = world
        self.settings = settings
    }

    var isOver: Bool { result != nil || isKilled }
    /// Whether its exit status is 0.
    var hasSucceeded: Bool {
        result.map { $0.failure == nil && $0.pods.allSatisfy { $0.hasLeft || $0.isLate } } ?? false
    }

    func hasSaid(_ text: String) -> Bool { output.contains { $0.contains(text) } }

    /// Takes the steps of ``MoveCommand`` one by one.
    func step() async {
        guard !isOver, !isStepping else { return }
        isStepping = true
        defer { isStepping = false }
        guard var current = run else { return await start() }
        if isInterrupted, current.report.failure == nil { current.stop(because: "the command was interrupted") }
        if await current.step() {
            await current.finish()
            result = current.report
        }
        run = result == nil ? current : nil
    }

    private func start() async {
        do throws(APIError) {
            var ending: Leftovers = leftovers
            let isSettled: Bool = try await ending.step(in: self, reader: client)
            leftovers = ending
            guard isSettled else { return }
            var new: any CommandRun
            if let drain = settings.drain {
                new = DrainRun(drain, settings, in: self)
            } else {
                new = try RebalanceRun(settings, in: self)
            }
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
    var client: any APIClient { world.client }
    var markedNodes: MarkedNodes { world.markedNodes }
    var owners: [String: OwnerDescription] { world.owners }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer {
        world.ask(body)
    }

    func plan(_ limits: ConsolidationLimits) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        try world.plan(limits)
    }

    func warn(_ message: String) { say(message) }
    func say(_ line: String) { if !output.contains(line) { output.append(line) } }
}
