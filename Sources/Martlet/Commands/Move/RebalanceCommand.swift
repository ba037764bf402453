import ArgumentParser
import KubeClient
import Kubernetes
import Moves
import Posix
import Scheduler
import StrategyHost

/// `martlet rebalance`: executes a consolidation plan on any cluster.
struct RebalanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance",
        abstract: "Free nodes of any Kubernetes cluster, or balance it. A Deployment's new pod starts first.",
        discussion: """
            Executes the plan that martlet scheduler advise shows, waits until the moved pods have terminated, and \
            lists the nodes that are empty. By default, the nodes that stay in use keep room for the pods of any one \
            of them. Needs only a kubeconfig, and does not remove the freed nodes.

                martlet rebalance --dry-run
                martlet rebalance --cordon --node-selector pool=general

            With --balance, it frees no node. It makes the fewest moves that restore the pods' spread constraints, \
            spread replicas over zones and nodes, and relieve overloaded nodes. It undoes a surge if the scheduler \
            chooses a node that does not help. It evicts other pods only if the scheduler's scores favor one that helps:

                martlet rebalance --balance --max-usage-percent 75

            Ctrl-C undoes the open moves. The exit status is 1 if a pod of the plan stays.
            """)

    @Flag(help: "Even out skewed workloads and overloaded nodes, instead of freeing nodes.") var balance = false
    @Flag(help: "Leave the empty nodes cordoned, so that they can be turned off.") var cordon: Bool = false
    @OptionGroup var scope: PlanFlags.Basic
    @OptionGroup var basic: MoveFlags.Basic
    @Option(
        help: ArgumentHelp(
            "Strategy of the plan's forecast. The cluster's scheduler places the pods. (default: that of the SchedulingPolicy; for the default one, "
                + "bin-packing, or spread by usage with --balance)",
            valueName: "id", visibility: .advanced))
    var strategy: String?
    @Option(
        help: ArgumentHelp(
            "Configuration of the strategy, as in spec.config of a SchedulingPolicy.", valueName: "json",
            visibility: .advanced)
    )
    var config: String?
    @OptionGroup(visibility: .advanced) var plan: PlanFlags
    @OptionGroup(visibility: .advanced) var prices: PriceFlags
    @Option(
        help: ArgumentHelp(
            "Also move the pods with this schedulerName. May be repeated.", valueName: "name", visibility: .advanced))
    var schedulerName: [String] = []
    @Flag(help: ArgumentHelp("List every move and risk, and every node that stays.", visibility: .advanced)) var moves =
        false
    @Option(help: ArgumentHelp("Directory with the libraries of scheduling strategies.", visibility: .advanced))
    var pluginDir: String?
    @OptionGroup(visibility: .advanced) var flags: MoveFlags

    func validate() throws {
        _ = try flags.settings(basic)
        _ = try plan.spec(scope)
        try flags.cluster.rejectNamespace()
        if cordon, balance { throw ValidationError("--balance frees no node, so it excludes --cordon") }
        if strategy == "" { throw ValidationError("--strategy needs the name of a strategy") }
    }

    func run() async throws {
        var settings: MoveSettings = try flags.settings(basic)
        settings.plan = try plan.spec(scope, survivingByDefault: !balance)
        settings.plan.options?.balance = balance
        settings.cordonsFreedNodes = cordon
        settings.planner.strategy = strategy.map { PlanStrategy($0) }
        settings.planner.config = config.map { Array($0.utf8) }
        settings.planner.usualStrategy = balance ? .balancing : .packing
        settings.planner.pricing = try prices.pricing()
        settings.planner.schedulerNames = Set(schedulerName)
        settings.planner.pluginDirectory =
            pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
        try await flags.run(settings, isConfirmed: basic.yes, listsAll: moves)
    }
}
