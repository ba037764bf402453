import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The user of a command.
package protocol MoveConsole: Sendable {
    var isInterrupted: Bool { get }

    func say(_ line: String)
    func show(_ plan: MoveReport)
    /// Returns whether the plan may run.
    func confirm() -> Bool
}

/// Runs `martlet drain` or `martlet rebalance` on any Kubernetes cluster.
package struct MoveCommand {
    package enum Outcome: Sendable {
        /// After a dry run, or if flags or the strategy are missing.
        case planned
        case declined
        case executed
    }

    private static let stepInterval = Duration.milliseconds(250)

    private let client: any APIClient
    private let console: any MoveConsole
    private let time: any TimeSource = SystemTime()

    package init(client: any APIClient, console: any MoveConsole) {
        self.client = client
        self.console = console
    }

    package func run(_ given: MoveSettings) async throws(APIError) -> (report: MoveReport, outcome: Outcome) {
        var settings: MoveSettings = given
        try await checkPermissions(evicts: settings.drain?.disablesEviction != true)
        if let drain = given.drain { settings.drain?.nodes = try await nodes(of: drain) }
        if let drain = settings.drain, drain.nodes.isEmpty {
            console.say("No node matches \(drain.nodeSelector).")
            return (MoveReport(), settings.isDryRun ? .planned : .executed)
        }
        let strategy = try await ClusterStrategy(of: client, pluginDirectory: settings.planner.pluginDirectory)
        let doubt = strategy.doubt(aboutPlanWith: settings.planner.strategy(for: strategy))
        let mirror = try ClusterMirror(client, settings.planner, strategy, time: time)
        let watching: Task<Void, Never> = mirror.watch()
        let result: Result<(report: MoveReport, outcome: Outcome), APIError>
        do throws(APIError) { result = .success(try await run(settings, mirror, doubt)) } catch {
            result = .failure(error)
        }
        // The caller closes the client next.
        watching.cancel()
        await watching.value
        return try result.get()
    }

    /// - Parameter doubt: Why the plan's targets may be nodes that the cluster's strategy rejects.
    private func run(
        _ settings: MoveSettings, _ mirror: ClusterMirror, _ doubt: String?
    ) async throws(APIError) -> (report: MoveReport, outcome: Outcome) {
        while !mirror.isComplete { try await pause() }
        let cluster = WatchedCluster(client, mirror: mirror, settings, console: console, time: time)
        try await endOpenMoves(cluster, settings)

        var run = try CommandRun(cluster, settings)
        if let doubt, settings.drain == nil {
            run.report.failure = doubt
            return (run.report, .planned)
        }
        try await run.prepare()
        if doubt != nil {
            run.report.conditions.append("where the cluster's strategy places the replacements, if anywhere")
        }
        console.show(run.report)
        if settings.isDryRun || run.report.lacksConsent { return (run.report, .planned) }
        guard run.report.pods.isEmpty || console.confirm() else { return (run.report, .declined) }
        try await run.start()
        while await !run.step(isInterrupted: console.isInterrupted) { try await pause() }
        await run.finish()
        return (run.report, .executed)
    }

    private func pause() async throws(APIError) {
        do { try await time.sleep(for: Self.stepInterval) } catch { throw .timeout() }
    }

    /// Finishes or undoes the moves of runs that have died, so that the plan begins with a settled cluster.
    private func endOpenMoves(_ cluster: WatchedCluster, _ settings: MoveSettings) async throws(APIError) {
        let pods: [CoreV1.Pod] = try await client.list(CoreV1.Pod.self, SurgeRecord.Mover.command.selection)
        let count: Int = Set(pods.compactMap(\.podMovedByCommand)).count
        guard count > 0 else { return }
        let found = "Another run has \(count.counting("open move"))"
        guard !settings.isDryRun else {
            return console.say("\(found), which a real run ends first if that run has died.")
        }
        console.say("\(found). Ending \(count == 1 ? "it" : "them") first, or leaving that to the run if it is active.")
        var recovery = await CommandRun.recovery(of: cluster, settings)
        let began: Duration = time.uptime
        var said: Set<String> = []
        repeat {
            if let timeout = settings.timeout, time.uptime - began > timeout { cluster.request.isStopping = true }
            await recovery.step()
            for line in recovery.progress.running.compactMap(\.waitingLine) where said.insert(line).inserted {
                console.say(line)
            }
            try await pause()
        } while recovery.awaitsMoves(before: settings)
        if !recovery.progress.running.isEmpty { console.say("The other run is active, and keeps its moves.") }
    }

    private func nodes(of drain: MoveSettings.Drain) async throws(APIError) -> [String] {
        guard drain.nodeSelector.isEmpty else {
            let nodes: [CoreV1.Node] = try await client.list(CoreV1.Node.self, Selection(labels: drain.nodeSelector))
            return nodes.map(\.metadata.name)
        }
        for name in drain.nodes { _ = try await client.get(CoreV1.Node.self, name: name) }
        return Set(drain.nodes).sorted()
    }

    /// - Throws: An error that names all missing permissions.
    private func checkPermissions(evicts: Bool) async throws(APIError) {
        let pods = ResourceAddress(CoreV1.Pod.messageType)
        var needs: [(verbs: [String], address: ResourceAddress)] =
            ClusterMirror.requiredKinds.map { (["list", "watch"], ResourceAddress($0)) }
        needs += [
            (["get", "create", "patch", "delete"], pods), (evicts ? ["create"] : [], pods.part("eviction")),
            (["get", "patch"], ResourceAddress(CoreV1.Node.messageType)),
        ]
        for type in [
            AppsV1.ReplicaSet.messageType, AppsV1.StatefulSet.messageType, CoreV1.ReplicationController.messageType,
        ] {
            needs.append((["get"], ResourceAddress(type)))
        }
        var missing: [String] = []
        for (verbs, address) in needs {
            let name: String = address.resource.name + (address.subresource.map { "/\($0)" } ?? "")
            for verb in verbs {
                if try await !client.isAllowed(verb, address) { missing.append("\(verb) \(name)") }
            }
        }
        guard !missing.isEmpty else { return }
        throw .failure(
            "you lack permission to \(missing.joined(separator: ", ")); bind the ClusterRole in drain-role.yaml to your user"
        )
    }
}
