import APIClient
import APIErrors
import ArgumentParser
import CommandSupport
import ControlPlane
import Glibc
import KubeClient
import Kubernetes
import Moves
import Posix
import Scheduler
import SchedulerEngine
import Transport
import Wire

/// The flags that `martlet drain` and `martlet rebalance` share, and how both run.
struct MoveFlags: ParsableArguments {
    private static let booleans: Set<String> = [
        "--dry-run", "--force", "--ignore-daemonsets", "--delete-emptydir-data", "--disable-eviction", "--balance",
        "--cordon", "--allow-downtime",
    ]

    /// Those that the short help shows too.
    struct Basic: ParsableArguments {
        @Option(
            help: ArgumentHelp(
                "Time to finish by. A drain shortens its probations to a tenth of it. Moves that are still open are undone. 0 means no limit.",
                valueName: "duration"))
        var timeout: String = "0s"
        @Flag(help: "Show the plan, and change nothing.") var dryRun: Bool = false
        @Flag(name: .shortAndLong, help: "Do not ask for confirmation.") var yes: Bool = false
    }

    @OptionGroup var cluster: KubectlOptions
    @Option(
        help: ArgumentHelp(
            "How long a replacement must stay ready without a restart before its workload loses another pod.",
            valueName: "duration"))
    var probation = "30s"
    @Flag(help: "Print the result as JSON. The plan and the progress go to standard error.") var json = false

    /// Accepts kubectl's spellings of the flags without a value, such as `--force=true` and `--dry-run=server`.
    static func translated(_ words: [String]) -> [String] {
        guard ["drain", "rebalance"].contains(words.first) else { return words }
        return words.compactMap { word in
            let parts: [String] = word.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, booleans.contains(parts[0]) else { return word }
            let modes: [String: Bool] = parts[0] == "--dry-run" ? ["client": true, "server": true, "none": false] : [:]
            guard let isSet = modes[parts[1]] ?? FeatureGateList.bool(parts[1]) else { return word }
            return isSet ? parts[0] : nil
        }
    }

    func settings(_ basic: Basic) throws -> MoveSettings {
        var settings = MoveSettings()
        settings.probation = try Duration(validating: "--probation", probation)
        settings.timeout = try Duration(validating: "--timeout", basic.timeout)
        if settings.timeout == .zero { settings.timeout = nil }
        settings.isDryRun = basic.dryRun
        return settings
    }

    /// - Parameter listsAll: Whether long lists are shown completely.
    func run(_ settings: MoveSettings, isConfirmed: Bool, listsAll: Bool) async throws {
        let config: Kubeconfig = try await cluster.load()
        let client: HTTPAPIClient = try HTTPAPIClient(ofCommandWith: config)
        let text = MoveText(
            goal: settings.drain != nil ? .drain : settings.plan.options?.balance == true ? .balance : .pack,
            listsAll: listsAll, cordons: settings.cordonsFreedNodes)
        let terminal = MoveTerminal(
            text, output: json ? STDERR_FILENO : STDOUT_FILENO, isConfirmed: isConfirmed, timeout: settings.timeout)
        let (report, outcome): (MoveReport, MoveCommand.Outcome)
        do throws(APIError) {
            (report, outcome) = try await MoveCommand(client: client, console: terminal).run(settings)
        } catch {
            await client.shutdown()
            let message: String = error.details?.causes.first?.message ?? error.message
            throw CommandError("\(config.authority): \(message)")
        }
        await client.shutdown()
        for line in text.result(report, outcome) { terminal.say(line) }
        if json {
            var output = LineOutput()
            try output.line(text.json(report, outcome))
            try output.flush()
        }
        if outcome == .declined || report.failure != nil || !report.remaining(after: outcome).allSatisfy(\.isLate) {
            throw ExitCode.failure
        }
    }
}
