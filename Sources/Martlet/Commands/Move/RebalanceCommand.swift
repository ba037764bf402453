import ArgumentParser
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
            Executes the plan that martlet scheduler advise shows. By default, the nodes that stay in use keep room \
            for the pods of any one of them. Needs only a kubeconfig, and does not remove the freed nodes.

                martlet rebalance --dry-run
                martlet rebalance --node-selector pool=general --headroom-percent 10

            With --balance, it frees no node. It makes the fewest moves that restore the pods' spread constraints, \
            spread replicas evenly over zones, and relieve overloaded nodes:

                martlet rebalance --balance --max-usage-percent 75

            Ctrl-C undoes the open moves. The exit status is 1 if a pod of the plan stays.
            """)

    @Flag(help: "Even out skewed workloads and overloaded nodes, instead of freeing nodes.") var balance = false
    @Option(
        help: ArgumentHelp(
            "Strategy that chooses the targets. (default: bin-packing, or spread by usage with --balance)",
            valueName: "id"))
    var strategy: String?
    @Option(
        help: ArgumentHelp("Configuration of the strategy, as in spec.config of a SchedulingPolicy.", valueName: "json")
    )
    var config: String?
    @OptionGroup var plan: PlanFlags
    @OptionGroup var prices: PriceFlags
    @Option(help: ArgumentHelp("Also move the pods with this schedulerName. May be repeated.", valueName: "name"))
    var schedulerName: [String] = []
    @Flag(help: "List every move and risk, and every node that stays.") var moves = false
    @Option(help: "Directory with the libraries of scheduling strategies.") var pluginDir: String?
    @OptionGroup var flags: MoveFlags

    func validate() throws {
        if strategy == "" { throw ValidationError("--strategy needs the name of a strategy") }
    }

    func run() async throws {
        var settings: MoveSettings = try flags.settings()
        settings.plan = try plan.spec(survivingByDefault: !balance)
        settings.plan.options?.balance = balance
        settings.planner.strategy = strategy ?? (balance ? "spread" : "bin-packing")
        let usual: String? = balance && strategy == nil ? #"{"byUsage":true}"# : nil
        settings.planner.config = (config ?? usual).map { Array($0.utf8) }
        settings.planner.pricing = try prices.pricing()
        settings.planner.schedulerNames = Set(schedulerName)
        settings.planner.pluginDirectory =
            pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
        try await flags.run(settings, listsAll: moves)
    }
}
