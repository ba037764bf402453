import API
import APIErrors
import ArgumentParser
import CommandSupport
import KubeClient
import Posix
import Settle
import Transport
import Wire

/// `martlet settle`: waits until no object changes, or says what does.
struct SettleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "settle",
        abstract: "Wait until any Kubernetes cluster is at rest, or show what keeps changing (preview).",
        discussion: """
            Only lists and watches. Leases, Events and the heartbeats of nodes do not count.

                kubectl apply -f database.yaml && martlet settle
                martlet settle --namespace shop --for 10s --timeout 30s

            If the cluster does not come to rest, the exit status is 1, and the output names the objects that keep \
            changing, and the fields with their values. The values of Secrets are never shown. With martlet dev or \
            envtest, it also names the authors, and repeated writes count even if they are empty or rejected.

            It also fails if it cannot list or watch a resource. To leave those out, use --ignore unreadable.
            """)

    @OptionGroup var cluster: KubeconfigOptions
    @Option(
        name: .shortAndLong, help: ArgumentHelp("Watch only this namespace. (default: all objects)", valueName: "name"))
    var namespace: String?
    @Option(
        name: .customLong("for"),
        help: ArgumentHelp(
            "How long nothing may change. Must exceed your controller's longest pause.", valueName: "duration"))
    var quiet: String = "3s"
    @Option(help: ArgumentHelp("Give up after this time.", valueName: "duration")) var timeout: String = "1m"
    @Option(
        help: ArgumentHelp(
            "Ignore a field (.status.lastSeen), objects (KIND or KIND/NAME), a field of these "
                + "(KIND:.status.conditions[*].lastProbeTime), or what cannot be listed or watched (unreadable). "
                + "Can be repeated.", valueName: "what"))
    var ignore: [String] = []
    @Flag(help: "Print the result as JSON.") var json: Bool = false

    func validate() throws {
        guard namespace != "" else { throw ValidationError("--namespace needs the name of a namespace") }
        let (quiet, timeout): (Duration, Duration) = try durations
        if let wrong = ignore.first(where: { IgnoreRule($0) == nil }) {
            throw ValidationError("--ignore takes .FIELD, KIND, KIND/NAME, KIND:.FIELD or unreadable, not '\(wrong)'")
        }
        guard quiet > .zero else { throw ValidationError("--for must be more than 0") }
        guard quiet < timeout else { throw ValidationError("--timeout must be longer than --for \(self.quiet)") }
    }

    private var durations: (quiet: Duration, timeout: Duration) {
        get throws { (try Duration(validating: "--for", quiet), try Duration(validating: "--timeout", timeout)) }
    }

    func run() async throws {
        let config: Kubeconfig = try await cluster.load()
        let client: HTTPAPIClient = try HTTPAPIClient(ofCommandWith: config, agentSuffix: InjectedFaults.observerSuffix)
        let (quiet, timeout): (Duration, Duration) = try durations
        let result: RestReport
        do throws(APIError) {
            let rules: [IgnoreRule] = ignore.compactMap(IgnoreRule.init)
            let observer = RestObserver(client: client, namespace: namespace, quiet: quiet, ignoring: rules)
            result = try await observer.wait(timeout: timeout)
        } catch {
            await client.shutdown()
            throw CommandError("\(config.authority): \(error.message)")
        }
        await client.shutdown()
        var output = LineOutput()
        let lines: [String] = json ? [result.json] : result.lines(quiet: self.quiet, timeout: self.timeout)
        for line in lines { try output.line(line) }
        try output.flush()
        if !result.isAtRest { throw ExitCode.failure }
    }
}
