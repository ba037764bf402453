import ArgumentParser
import BuildInfo
import CommandSupport
import Glibc
import KubeClient
import NodesProgram
import Posix
import StrategyHost
import Synchronization
import WireProgram

/// The program. Its subcommands run the control plane and the tools for its store.
@main
struct Martlet: AsyncParsableCommand {
    static let version = MartletWire.version

    static let configuration = CommandConfiguration(
        commandName: "martlet", abstract: "A Kubernetes control plane in one binary.",
        discussion: """
            Start a cluster with three simulated nodes:

                martlet serve --simulated-nodes 3

            Use kubectl in another terminal in the same directory:

                export KUBECONFIG=$PWD/martlet-data/admin.kubeconfig
                kubectl create deployment web --image=web --replicas=4
                kubectl get pods -o wide

            Or run a command with a temporary cluster:

                martlet dev -- kubectl get nodes

            See how many nodes of any Kubernetes cluster could be freed:

                martlet scheduler advise

            martlet-wire converts and copies objects, and martlet-nodes simulates nodes in a separate process.
            """,
        version: Build.current.description,
        subcommands: [
            VersionCommand.self, ReferenceCommand.self, SetupStep.self,
            EtcdProgram.self, APIServerProgram.self, ControllerManagerProgram.self, SchedulerProgram.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Martlet cluster",
                subcommands: [
                    Serve.self, SetupCommand.self, Dev.self, TokenCommand.self, StoreCommand.self, DoctorCommand.self,
                    MigrateCommand.self,
                ]),
            CommandGroup(
                name: "Any cluster",
                subcommands: [
                    DrainCommand.self, RebalanceCommand.self, SettleCommand.self, ConsoleCommand.self,
                    SchedulerCommand.self,
                ]),
            CommandGroup(name: "File", subcommands: [MartletWire.validate, MartletWire.diff]),
        ])

    static func main() async {
        if ProcessArguments.words.starts(with: StrategyWorker.command) { runWorker() }
        MartletWire.runRendererIfAsked()
        FatalSignals.endProcess()
        if let problem = ProcMount.problem { LogOutput.writeLine("warning: \(problem)") }
        // The package has one file for all three.
        switch calledName {
        case MartletWire.name: await MartletWire.run(ProcessArguments.words)
        case MartletNodes.name: await MartletNodes.main(ProcessArguments.words)
        default: await run()
        }
    }

    /// Comes before anything that starts a thread.
    private static func runWorker() -> Never {
        if StrategyWorker.run(arguments: ProcessArguments.words) { ProcessEnd.now(status: 0) }
        LogOutput.writeLine("only a server can start this command")
        ProcessEnd.now(status: 1)
    }

    private static func run() async {
        let help = Help(words)
        do {
            try await runCommand(help.words)
            ProcessEnd.now(status: 0)
        } catch let error as CommandError {
            error.exit()
        } catch {
            // Requests for help or the version are errors too. The text is empty if a command has already
            // printed its error.
            let status = exitCode(for: error).rawValue
            let text = status == 0 ? help.text { fullMessage(for: error, columns: $0) } : fullMessage(for: error)
            if !text.isEmpty {
                // Only help and usage have several lines.
                LogOutput.writeLines(
                    status == 1 ? text.printable : text, to: status == 0 ? STDOUT_FILENO : STDERR_FILENO)
            }
            ProcessEnd.now(status: status)
        }
    }

    private static func runCommand(_ arguments: [String]) async throws {
        do {
            var command = try parsed(arguments)
            if command.isComponent { flags.withLock { $0 = FlagValues.all(of: command) } }
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch {
            let servers = ["serve", APIServerProgram.name, ControllerManagerProgram.name, SchedulerProgram.name]
            throw CommandError.converting(error, isServer: servers.contains(words.first ?? ""))
        }
    }

    /// The file name that the program was called by.
    private static var calledName: String {
        ProcessArguments.all.first?.split(separator: "/").last.map(String.init) ?? ""
    }

    /// The words after the program's name. A program that is called by the name of one of Kubernetes' is the command of
    /// that name.
    private static var words: [String] {
        let commands = [
            EtcdProgram.name, APIServerProgram.name, ControllerManagerProgram.name, SchedulerProgram.name,
        ]
        let isCommand = commands.contains(calledName)
        return (isCommand ? [calledName] : []) + ProcessArguments.words
    }

    /// The flags of this process with their values, if it is a component. Set before the command runs.
    static let flags = Mutex<[String: String]>([:])

    /// Parses the command line, and adds the settings of the configuration file.
    ///
    /// - Throws: ``SettingError`` for invalid arguments; ArgumentParser's error for a request for help or the
    ///   version.
    static func parsed(_ words: [String]) throws -> any ParsableCommand {
        var words: [String] = words
        do throws(ValidationError) {
            words = try KubectlOptions.normalized(words, for: [["drain"], ["rebalance"], ["scheduler", "advise"]])
        } catch { throw SettingError("martlet:", error.message) }
        words = try GoCommandLine.translated(MoveFlags.translated(words), for: words.first)
        let command: any ParsableCommand
        do { command = try parseCommand(words) } catch {
            if let other = JSONSpelling.translated(words), let command = try? parseCommand(other) { return command }
            if let hint = CommandHint.message(for: words, of: Self.self, others: [MartletWire.self]) {
                throw SettingError("martlet:", hint)
            }
            throw Dev.missingTerminator(in: words, error) ?? SettingError.of(error)
        }
        if command.isComponent { Warnings.waitForLog() }
        guard let path = (command as? any ServingCommand)?.flags.config else { return command }
        let settings = try ConfigFile(path: path).words(for: command)
        do { return try parseCommand(words.prefix(1) + settings + words.dropFirst()) } catch {
            throw SettingError("--config", "\(path): \(message(for: error))")
        }
    }

    /// The root walks all flags of its subcommand again, which takes much of a debug build's start. So `serve` is parsed
    /// alone, and the root only words its errors and its help.
    private static func parseCommand(_ words: [String]) throws -> any ParsableCommand {
        if let component = KubernetesFlag.Component.migrated.first(where: { $0.name == words.first }) {
            return try parseAsRoot([component.name] + KubernetesDefaults.added(to: Array(words[1...]), of: component))
        }
        guard words.first == "serve" else { return try parseAsRoot(words) }
        do { return try Serve.parse(Array(words.dropFirst())) } catch { return try parseAsRoot(words) }
    }
}

extension ParsableCommand {
    /// Whether it runs a server or a controller, which has a log.
    fileprivate var isComponent: Bool {
        self is any ServingCommand || self is ControllerManagerProgram || self is SchedulerProgram
    }
}

extension SettingError {
    /// Converts an error of the command line to one sentence. Returns other errors, such as a request for help,
    /// unchanged.
    fileprivate static func of(_ error: any Error) -> any Error {
        guard Martlet.exitCode(for: error) == .validationFailure else { return error }
        return SettingError("martlet:", Martlet.message(for: error))
    }
}
