import ArgumentParser
import Moves
import Posix
import Scheduler
import StrategyHost

/// `martlet rebalance`: executes a consolidation plan on any cluster.
struct RebalanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance",
        abstract: "Move the pods of any Kubernetes cluster onto fewer nodes without downtime.",
        discussion: """
            Executes the plan that martlet scheduler advise shows. By default, the nodes that stay in use keep room \
            for the pods of any one of them. Needs only a kubeconfig, and does not remove the freed nodes.

                martlet rebalance --dry-run
                martlet rebalance --node-selector pool=general --headroom-percent 10

            Ctrl-C undoes the open moves. The exit status is 1 if a pod of the plan stays.
            """)

    @Option(help: ArgumentHelp("Strategy that chooses the targets.", valueName: "id")) var strategy = "bin-packing"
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
        if strategy.isEmpty { throw ValidationError("--strategy needs the name of a strategy") }
    }

    func run() async throws {
        var settings: MoveSettings = try flags.settings()
        settings.plan = try plan.spec(survivingByDefault: true)
        settings.planner.strategy = strategy
        settings.planner.config = config.map { Array($0.utf8) }
        settings.planner.pricing = try prices.pricing()
        settings.planner.schedulerNames = Set(schedulerName)
        settings.planner.pluginDirectory =
            pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
        try await flags.run(settings, listsAll: moves)
    }
}
