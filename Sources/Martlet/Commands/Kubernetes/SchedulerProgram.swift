import APIClient
import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import Kubernetes
import Logging
import Moves
import Posix
import Scheduler
import StrategyHost

/// The program `kube-scheduler`, with the flags of kubeadm's manifest.
struct SchedulerProgram: AsyncParsableCommand {
    static let name = "kube-scheduler"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-scheduler.",
        discussion: """
            Runs the scheduler of martlet serve for any API server. For a second scheduler, give it a profile with \
            another schedulerName in --config, and another Lease.
            """,
        version: APIServerProgram.version, shouldDisplay: false)

    @OptionGroup var component: ComponentFlags
    @Option(help: "HTTPS port of health checks and metrics; 0 for none.") var securePort = 10259
    @Option(help: "File with a KubeSchedulerConfiguration.") var config: String?
    @Option(help: "Directory with the libraries of scheduling strategies.") var pluginDir: String?
    @Option(
        help: "Scheduling strategy, such as bin-packing. Default: the SchedulingPolicy's strategy, or else spread.")
    var strategy: String?

    func schedulerConfiguration() throws -> SchedulerConfiguration {
        var read = try config.map { try ConfigFile(path: $0).scheduler() } ?? SchedulerConfiguration()
        read.strategy = strategy
        return read
    }

    /// The command line takes precedence.
    func flags(with configuration: SchedulerConfiguration) -> ComponentFlags {
        var flags: ComponentFlags = component
        flags.kubeconfig = flags.kubeconfig ?? configuration.kubeconfig
        flags.leaderElect = flags.leaderElect ?? configuration.electsLeader
        return flags
    }

    mutating func run() async throws {
        do {
            let configuration: SchedulerConfiguration = try schedulerConfiguration()
            let component = try Component(
                Self.name, flags(with: configuration), port: securePort, lease: configuration.lease)
            let metrics = SchedulerMetrics()
            let plugins = pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory)
            if let strategy, strategy != "spread", !Files.exists("\(plugins)/libmartlet-\(strategy).so") {
                throw SettingError(
                    "--strategy", "names no library in \(plugins): install it there, or set --plugin-dir")
            }
            var config: Kubeconfig = component.kubeconfig
            config.impersonate(Identity.component("martlet-rebalancer").user, groups: [])
            let mover = HTTPAPIClient(
                try ClusterConnection(config, userAgent: component.userAgent, loops: component.loops))
            try await component.run(metrics: { metrics.families }) {
                await Scheduler(
                    client: component.client, time: component.time, configuration: configuration, placesGroups: false,
                    pluginDirectory: plugins, worker: .martlet(), companion: policyRebalancing(as: mover),
                    logger: Logger(label: "scheduler"), metrics: metrics
                ).run()
            }
        } catch { throw CommandError.endingServer(error) }
    }
}
