import ArgumentParser
import Kubernetes
import Moves
import Posix
import Scheduler
import StrategyHost
import Wire

/// `martlet drain`: empties nodes of any cluster, and starts replacements first.
struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Drain nodes of any Kubernetes cluster. A Deployment's new pod starts first.",
        discussion: """
            Cordons the nodes, and starts the replacement of each Deployment's pod before that pod leaves. Then evicts \
            the other pods within their disruption budgets. Needs only a kubeconfig, and takes the flags of \
            kubectl drain.

                martlet drain node-1 --ignore-daemonsets --dry-run
                martlet drain node-1 node-2 --ignore-daemonsets --delete-emptydir-data

            A pod waits while its eviction would cause downtime that the plan has not listed, and the drain says \
            why. With --allow-downtime, the command works as kubectl drain does.

            Ctrl-C undoes the open moves. The exit status is 1 if a pod from before the cordon stays.
            """)

    @Argument(help: ArgumentHelp("Nodes to drain.", valueName: "node")) var nodes: [String] = []
    @Option(name: [.customShort("l"), .long], help: "Drain the nodes with these labels.") var selector: String?
    @Option(help: ArgumentHelp("Remove only the pods with these labels.", valueName: "selector")) var podSelector:
        String?
    @Flag(help: "Leave the pods of DaemonSets alone.") var ignoreDaemonsets = false
    @Flag(help: "Also remove pods with an emptyDir, whose data is lost.") var deleteEmptydirData = false
    @Flag(help: "Also evict pods that have no controller.") var force = false
    @Flag(help: "Evict all pods at once, as kubectl drain does. Disruption budgets still apply.")
    var allowDowntime = false
    @Flag(help: "Delete pods instead, which ignores disruption budgets. Implies --allow-downtime.")
    var disableEviction = false
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Time that each pod has to end. If negative, the pod's own.", valueName: "seconds"))
    var gracePeriod: Int32 = -1
    @Option(
        help: ArgumentHelp(
            "Do not wait for pods whose deletion is overdue by this time. 0 means wait.", valueName: "seconds"))
    var skipWaitForDeleteTimeout: Int32 = 0
    @Option(help: ArgumentHelp("Accepted as in kubectl. Lists always have pages of 500.", valueName: "n"))
    var chunkSize: Int?
    @OptionGroup var basic: MoveFlags.Basic
    @OptionGroup var flags: MoveFlags

    func validate() throws { _ = try settings() }

    func run() async throws { try await flags.run(try settings(), isConfirmed: basic.yes, listsAll: true) }

    private func settings() throws -> MoveSettings {
        var drain = MoveSettings.Drain()
        drain.nodes = try nodes.map(Self.nodeName)
        drain.nodeSelector = selector ?? ""
        guard nodes.isEmpty != drain.nodeSelector.isEmpty else {
            throw ValidationError("name the nodes to drain, or select them with --selector")
        }
        _ = try PlanFlags.selector(selector, flag: "--selector")
        drain.podSelector = podSelector ?? ""
        drain.evictsBarePods = force
        drain.ignoresDaemonSets = ignoreDaemonsets
        drain.deletesEmptyDirData = deleteEmptydirData
        drain.allowsDowntime = allowDowntime || disableEviction
        drain.disablesEviction = disableEviction
        drain.gracePeriodSeconds = gracePeriod < 0 ? nil : Int(gracePeriod)
        drain.overdueMax = skipWaitForDeleteTimeout > 0 ? .seconds(skipWaitForDeleteTimeout) : nil
        var options = MartletSchedulingV1.PlanOptions()
        options.podSelector = try PlanFlags.selector(podSelector, flag: "--pod-selector")
        var settings: MoveSettings = try flags.settings(basic)
        settings.drain = drain
        settings.planner.pluginDirectory = PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
        settings.planner.ignoresBudgets = disableEviction
        settings.plan.options = options
        return settings
    }

    /// Also takes the output of `kubectl get nodes -o name`.
    private static func nodeName(_ word: String) throws -> String {
        let parts: [Substring] = word.split(separator: "/", omittingEmptySubsequences: false)
        guard let name = parts.last, !name.isEmpty,
            parts.count == 1 || parts.count == 2 && ["node", "nodes", "no"].contains(parts[0])
        else { throw ValidationError("\"\(word)\" is not the name of a node") }
        return String(name)
    }
}
