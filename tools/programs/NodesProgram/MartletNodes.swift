import APIClient
import ArgumentParser
import CommandSupport
import KubeClient
import Logging
import Posix
import SimulatedNodes
import Transport
import Wire

/// Runs simulated nodes as clients of an API server.
public struct MartletNodes: AsyncParsableCommand {
    public static let name = "martlet-nodes"
    public static let configuration = CommandConfiguration(
        commandName: name,
        abstract: "Simulate nodes, which register, renew their leases and report pods as running.",
        discussion: """
            Add 100 nodes to a cluster until Ctrl-C:

                martlet-nodes --kubeconfig admin.kubeconfig --count 100

            In a cluster with real nodes, they get the taint simulated.martlet.dev/node=true:NoSchedule.

            Annotations set how long pods run. Without them, the pods of Jobs and hooks succeed after a second, and \
            other pods run until they are deleted.

                simulated.martlet.dev/run-duration: 5s       run time of the containers
                simulated.martlet.dev/exit-code: "1"         their exit code
                simulated.martlet.dev/start-delay: 2s        time until they run
                simulated.martlet.dev/termination-delay: 3s  time until a deleted pod stops
                simulated.martlet.dev/ready: "false"         the pod, or the node, is not ready
                simulated.martlet.dev/strict: "true"         as --simulated-strict
            """)

    @OptionGroup var cluster: KubeconfigOptions

    @Option(help: "Number of nodes.")
    var count: Int

    @Option(help: "CPU capacity of each node.")
    var cpu = "4"

    @Option(help: "Memory capacity of each node.")
    var memory = "32Gi"

    @Option(help: "Maximum number of pods on each node.")
    var pods = 110

    @Option(help: "Number of zones.")
    var zones = 3

    @Option(name: .customLong("label"), help: "Label of all nodes, as KEY=VALUE. May be repeated.")
    var labels: [String] = []

    @Option(help: "Prefix of node names, followed by a number from 1.")
    var prefix = "node-"

    @Flag(inversion: .prefixedNo, help: "Record events when containers start and stop.")
    var events = true

    @Option(
        help: ArgumentHelp(
            "Duration of the nodes' leases, which they renew after a quarter of it. The cluster's"
                + " --node-monitor-grace-period must be as long."))
    var nodeLeaseDurationSeconds = NodeTemplate.leaseSecondsUsual

    @Flag(
        help: ArgumentHelp(
            "Give each node its own connection and the watches of a kubelet, to load the API server as real nodes do."))
    var likeKubelets: Bool = false

    @Flag(
        inversion: .prefixedNo,
        help: "Do not start pods that a kubelet would not start, such as pods with a missing Secret.")
    var simulatedStrict = false

    @Option(
        help: ArgumentHelp(
            "Run time of pods on simulated nodes whose restart policy is Never or OnFailure, unless they or their"
                + " namespace have the annotation run-duration.", valueName: "duration"))
    var simulatedRunDuration: String?

    public init() {}

    public func run() async throws {
        let shape = try shape()
        guard (1...NodeTemplate.countMax).contains(count) else {
            throw ValidationError("--count: between 1 and \(NodeTemplate.countMax)")
        }
        let podsMax = NodeTemplate.podsMax(nodeCount: count)
        guard pods <= podsMax || podsMax == NodeTemplate.podsMax(nodeCount: 1) else {
            throw ValidationError("--pods: with \(count) nodes, each has addresses for \(podsMax) at most")
        }
        let shared: HTTPAPIClient
        do {
            shared = try await HTTPAPIClient(ofCommandWith: cluster.load(), userAgent: Self.userAgent)
        } catch {
            throw ValidationError(error is KubeconfigError ? "\(error)" : "--kubeconfig: \(error)")
        }
        if likeKubelets, OpenFiles.raiseLimit() < count + 64 {
            throw ValidationError("--like-kubelets: \(count) nodes need \(count + 64) open files; raise `ulimit -Hn`")
        }
        let clients: ClientFactory = { [likeKubelets] _ in
            guard likeKubelets else { return shared }
            return RESTClient(ClusterConnection(multiplexedLike: shared.transport))
        }
        let nodes = SimulatedNodes(
            count: count, shape: shape, clients: clients, watching: likeKubelets ? .likeKubelets : .together,
            logger: Logger(label: Self.name) { (label: String) in StreamLogHandler(label: label, stream: LogStream()) })
        let refusal: String? = await nodes.run { [count] (takenNames: [String]) -> String? in
            if let name = takenNames.first {
                return "the cluster has another node named \(name): choose another --prefix"
            }
            if shape.isStrict, let denial = await nodes.denialOfChecks() {
                return "--simulated-strict needs permission to get Secrets and ConfigMaps: \(denial)"
            }
            print("running \(count) nodes from \(shape.namePrefix)1 on; Ctrl-C stops them")
            return nil
        }
        await shared.shutdown()
        guard let refusal else { return }
        LogOutput.writeLine(refusal)
        throw ExitCode.failure
    }

    private static let userAgent: String = "kubelet/martlet-nodes"

    private func shape() throws -> NodeTemplate {
        var shape = NodeTemplate()
        shape.cpu = try checked("--cpu") { try NodeTemplate.capacity(cpu) }
        shape.memory = try checked("--memory") { try NodeTemplate.capacity(memory) }
        shape.pods = pods
        shape.zones = zones
        shape.namePrefix = prefix
        shape.recordsEvents = events
        shape.isStrict = simulatedStrict
        if let text = simulatedRunDuration {
            do throws(SettingError) {
                shape.runDuration = try Duration(flag: "--simulated-run-duration", text, example: "5s")
            } catch { throw ValidationError("\(error)") }
        }
        let lease = NodeTemplate.leaseSecondsRange
        guard lease.contains(nodeLeaseDurationSeconds) else {
            throw ValidationError("--node-lease-duration-seconds: between \(lease.lowerBound) and \(lease.upperBound)")
        }
        shape.leaseSeconds = nodeLeaseDurationSeconds
        shape.labels = try checked("--label") { try NodeTemplate.labels(labels) }
        return shape
    }

    private func checked<Setting>(_ flag: String, _ parse: () throws -> Setting) throws -> Setting {
        do { return try parse() } catch { throw ValidationError("\(flag): \(error)") }
    }
}

/// Escapes the server's messages in log lines.
private struct LogStream: TextOutputStream, Sendable {
    func write(_ line: String) { LogOutput.writeLine(line.last == "\n" ? String(line.dropLast()) : line) }
}
