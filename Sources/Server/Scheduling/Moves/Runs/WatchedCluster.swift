import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Any Kubernetes cluster, as a command sees it.
final class WatchedCluster: CommandedCluster {
    let client: any APIClient

    private let mirror: ClusterMirror
    private let console: any MoveConsole
    private let time: any TimeSource
    private var said: Set<String> = []

    /// - Parameter mirror: Has listed all objects.
    init(_ client: any APIClient, mirror: ClusterMirror, console: any MoveConsole, time: any TimeSource) {
        self.client = client
        self.mirror = mirror
        self.console = console
        self.time = time
    }

    var now: Timestamp { time.now }
    var owners: [String: OwnerDescription] { mirror.owners ?? [:] }
    var markedNodes: MarkedNodes { mirror.markedNodes }
    var isFollowingPods: Bool { mirror.isFollowingPods }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer {
        mirror.ask(body)
    }

    func plan(_ limits: ConsolidationLimits) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        try await mirror.plan(limits)
    }

    func warn(_ message: String) { say("warning: \(message)") }

    func say(_ line: String) {
        if said.insert(line).inserted { console.say(line) }
    }
}
