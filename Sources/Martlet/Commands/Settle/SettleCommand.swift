import APIErrors
import ArgumentParser
import ControlPlane
import KubeClient
import Posix
import SchedulerEngine
import Transport
import Wire

/// `martlet settle`: waits until no object changes, or says what does.
struct SettleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settle", abstract: "Wait until any Kubernetes cluster is at rest, or show what keeps changing.",
        discussion: """
            Only lists and watches. Leases, Events and the heartbeats of nodes do not count.

                kubectl apply -f database.yaml && martlet settle
                martlet settle --namespace shop --for 10s --timeout 30s

            If the cluster does not come to rest, the exit status is 1, and the output names the objects that keep \
            changing, their field managers, and the fields with their values. The values of Secrets are never shown.
            """)

    @OptionGroup var cluster: KubeconfigOptions
    @Option(
        name: .shortAndLong, help: ArgumentHelp("Watch only this namespace. (default: all objects)", valueName: "name"))
    var namespace: String?
    @Option(name: .customLong("for"), help: ArgumentHelp("How long nothing may change.", valueName: "duration"))
    var quiet: String = "3s"
    @Option(help: ArgumentHelp("Give up after this time.", valueName: "duration")) var timeout: String = "1m"
    @Flag(help: "Print the result as JSON.") var json: Bool = false

    /// The text lists so many objects.
    private static let shownMax: Int = 50

    func validate() throws {
        guard namespace != "" else { throw ValidationError("--namespace needs the name of a namespace") }
        let (quiet, timeout): (Duration, Duration) = try durations
        guard quiet > .zero else { throw ValidationError("--for must be more than 0") }
        guard quiet < timeout else { throw ValidationError("--timeout must be longer than --for \(self.quiet)") }
    }

    private var durations: (quiet: Duration, timeout: Duration) {
        get throws { (try Duration(flag: "--for", quiet), try Duration(flag: "--timeout", timeout)) }
    }

    func run() async throws {
        let config: Kubeconfig = try await cluster.load()
        let client: HTTPAPIClient = try HTTPAPIClient(ofCommandWith: config)
        let (quiet, timeout): (Duration, Duration) = try durations
        let result: RestObserver.Result
        do throws(APIError) {
            result = try await RestObserver(client: client, namespace: namespace, quiet: quiet).wait(timeout: timeout)
        } catch {
            await client.shutdown()
            throw StoreCommandError(description: "\(config.authority): \(error.message)")
        }
        await client.shutdown()
        var output = LineOutput()
        for line in json ? [jsonText(result)] : lines(result) { try output.line(line) }
        try output.flush()
        if !result.isAtRest { throw ExitCode.failure }
    }

    private func lines(_ result: RestObserver.Result) -> [String] {
        let notes: [String] = result.unwatched.map { "Not watched: \($0)" }
        guard !result.isAtRest else {
            return notes + ["At rest: none of \(result.objectCount.counting("object")) has changed for \(quiet)."]
        }
        let rest: Int = result.changing.count - Self.shownMax
        return notes + ["Not at rest for \(quiet) within \(timeout)."]
            + result.changing.prefix(Self.shownMax).flatMap { [""] + $0.lines }
            + (rest > 0 ? ["", "and \(rest) more (--json lists all)"] : [])
    }

    private func jsonText(_ result: RestObserver.Result) -> String {
        var fields = JSONFields()
        fields.add("atRest", result.isAtRest)
        fields.add("objects", result.objectCount)
        fields.add("changing", json: JSONFields.list(result.changing.map(\.json)))
        fields.add("notWatched", json: JSONFields.list(result.unwatched.map(JSONFields.quoted)))
        return fields.object
    }
}
