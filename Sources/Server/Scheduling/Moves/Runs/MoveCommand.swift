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
        /// After a dry run, or if flags are missing.
        case planned
        case declined
        case executed
    }

    private static let stepInterval = Duration.seconds(1)
    /// How long it tries to undo its moves, or those of a run that has died.
    private static let undoingMax = Duration.seconds(60)

    private let client: any APIClient
    private let console: any MoveConsole
    private let time: any TimeSource = SystemTime()

    package init(client: any APIClient, console: any MoveConsole) {
        self.client = client
        self.console = console
    }

    package func run(_ given: MoveSettings) async throws(APIError) -> (report: MoveReport, outcome: Outcome) {
        var settings: MoveSettings = given
        try await checkPermissions(for: settings.drain)
        if let drain = given.drain { settings.drain?.nodes = try await nodes(of: drain) }
        if let drain = settings.drain, drain.nodes.isEmpty {
            console.say("No node matches \(drain.nodeSelector).")
            return (MoveReport(), settings.isDryRun ? .planned : .executed)
        }
        let strategy = try await ClusterStrategy(of: client, pluginDirectory: settings.planner.pluginDirectory)
        let mirror = ClusterMirror(client, settings.planner, strategy, time: time)
        let watching: Task<Void, Never> = mirror.watch()
        let result: Result<(report: MoveReport, outcome: Outcome), APIError>
        do throws(APIError) { result = .success(try await run(settings, mirror, strategy.doubt)) } catch {
            result = .failure(error)
        }
        // The caller closes the client next.
        watching.cancel()
        await watching.value
        return try result.get()
    }

    /// - Parameter doubt: What the forecast cannot know.
    private func run(
        _ settings: MoveSettings, _ mirror: ClusterMirror, _ doubt: String?
    ) async throws(APIError) -> (report: MoveReport, outcome: Outcome) {
        while !mirror.isComplete { try await pause(.milliseconds(100)) }
        let cluster = WatchedCluster(client, mirror: mirror, console: console, time: time)
        try await endOpenMoves(cluster, settings)

        var run: any CommandRun
        if let drain = settings.drain {
            run = DrainRun(drain, settings, in: cluster)
        } else {
            run = try RebalanceRun(settings, in: cluster)
        }
        if let doubt { run.report.unchecked.append(doubt) }
        try await run.prepare()
        console.show(run.report)
        if settings.isDryRun || run.report.lacksConsent { return (run.report, .planned) }
        let isHarmless: Bool = run.report.pods.isEmpty && (!settings.cordonsFreedNodes || run.report.emptyNodes.isEmpty)
        guard isHarmless || console.confirm() else { return (run.report, .declined) }
        try await execute(&run, timeout: settings.timeout)
        return (run.report, .executed)
    }

    private func execute(_ run: inout any CommandRun, timeout: Duration?) async throws(APIError) {
        let began: Duration = time.uptime
        var stoppedAt: Duration?
        try await run.start()
        // The scheduler has to see the closed nodes first.
        if !run.report.pods.isEmpty { try await pause(.milliseconds(500)) }
        while await !run.step(), time.uptime - (stoppedAt ?? time.uptime) < Self.undoingMax {
            try await pause()
            let hasTimedOut: Bool = timeout.map { time.uptime - began > $0 } ?? false
            if run.report.failure == nil, console.isInterrupted || hasTimedOut {
                let reason: String = console.isInterrupted ? "the command was interrupted" : "--timeout has passed"
                console.say("Stopping, because \(reason).")
                run.stop(because: reason)
            }
            if run.report.failure != nil { stoppedAt = stoppedAt ?? time.uptime }
        }
        await run.finish()
    }

    private func pause(_ duration: Duration = stepInterval) async throws(APIError) {
        do { try await time.sleep(for: duration) } catch { throw .timeout() }
    }

    /// Undoes the moves and the taints of runs that have died, so that the plan begins with a settled cluster.
    private func endOpenMoves(_ cluster: WatchedCluster, _ settings: MoveSettings) async throws(APIError) {
        let pods: [CoreV1.Pod] = try await client.list(CoreV1.Pod.self, Mover.command.selection)
        let count: Int = Set(pods.compactMap(\.podMovedByCommand)).count
        let tainted: Int = cluster.markedNodes.taintedByCommand.count
        guard count + tainted > 0 else { return }
        let found = "Another run has " + (count > 0 ? count.counting("open move") : tainted.counting("taint"))
        guard !settings.isDryRun else {
            return console.say("\(found), which a real run cleans up first if that run has died.")
        }
        console.say("\(found). Cleaning up first, unless that run is active.")
        var leftovers = Leftovers(of: .command)
        var taints = AbandonedTaints(after: Leases.duration)
        let began: Duration = time.uptime
        do throws(APIError) {
            while time.uptime - began < Self.undoingMax {
                let areNodesOpen: Bool = try await taints.step(in: cluster)
                if try await leftovers.step(in: cluster, reader: client), areNodesOpen { break }
                try await pause()
            }
        } catch { cluster.warn("the moves of another run could not be ended: \(error.message)") }
        if leftovers.activeCount > 0 || taints.isRenewed {
            console.say("The other run is active, and keeps its moves.")
        }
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
    private func checkPermissions(for drain: MoveSettings.Drain?) async throws(APIError) {
        let pods = ResourceAddress(CoreV1.Pod.messageType)
        var needs: [(verbs: [String], address: ResourceAddress)] =
            ClusterMirror.requiredKinds.map { (["list", "watch"], ResourceAddress($0)) }
        needs += [
            (drain?.allowsDowntime == true ? ["get"] : ["get", "create", "patch"], pods),
            drain?.disablesEviction == true ? (["delete"], pods) : (["create"], pods.part("eviction")),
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
