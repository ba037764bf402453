import ArgumentParser
import ControlPlane
import Logging
import Posix
import Scheduler

/// The program `kube-scheduler`, with the flags of kubeadm's manifest.
struct SchedulerProgram: AsyncParsableCommand {
    static let name = "kube-scheduler"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-scheduler.",
        discussion: "Runs the scheduler of martlet serve for an API server that is another program.",
        shouldDisplay: false)

    @OptionGroup var component: ComponentFlags
    @Option(help: "HTTPS port of the health checks.") var securePort = 10259
    @Option(help: "File with a KubeSchedulerConfiguration.") var config: String?
    @Option(help: "Directory with the libraries of scheduling strategies.") var pluginDir: String?

    mutating func run() async throws {
        do {
            let component = try Component(Self.name, component, port: securePort)
            let configuration = try config.map { try ConfigFile.scheduler(path: $0) } ?? SchedulerConfiguration()
            let plugins = pluginDir ?? Settings.pluginDirectory(ofProgramIn: Files.programDirectory)
            let record = "\(try Files.makeTemporaryDirectory(prefix: "martlet-scheduler-"))/strategies-in-use"
            try await component.run {
                await Scheduler(
                    client: component.client, time: component.time, configuration: configuration, placesGroups: false,
                    pluginDirectory: plugins, worker: .martlet(), recordPath: record,
                    logger: Logger(label: "scheduler"), metrics: SchedulerMetrics()
                ).run()
            }
        } catch { throw ExitReason(error) }
    }
}
