import API
import ArgumentParser
import CommandSupport
import ControlPlane
import Glibc
import Logging
import Posix
import SimulatedNodes
import Wire

/// `martlet dev`: a control plane in a temporary directory, for as long as a test or a person needs it.
struct Dev: AsyncParsableCommand, ServingCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a temporary control plane for tests.",
        discussion: """
            The control plane has a temporary data directory, a free port and simulated nodes. It can run a \
            command with KUBECONFIG set, and returns the command's exit status:

                martlet dev -- pytest tests

            --apply loads manifests first. Pods that a kubelet would not start stay pending:

                martlet dev --apply deploy/ -- \\
                    kubectl rollout status deployment/web --timeout 30s

            --faults tests how a controller copes with an API server that fails:

                martlet dev --faults my-operator --fault-seed 7 -- make e2e

            --from starts a twin of any cluster, to rehearse a change:

                martlet dev --from ~/.kube/config -- \\
                    kubectl drain node-7 --ignore-daemonsets

            Without a command, paste the second line of the output into another terminal:

                ready https://127.0.0.1:40123 kubeconfig=DIR/admin.kubeconfig after 0.112 s
                export KUBECONFIG=DIR/admin.kubeconfig

            Ctrl-C stops the control plane. With --merge-kubeconfig, kubectl uses it in every terminal.
            """)

    @Option(help: "Number of nodes to simulate. Default: 3, or only the copied nodes with --from.")
    var simulatedNodes: Int?
    @Option(help: "HTTPS address of the API server. Port 0 selects a free port.")
    var listen = "127.0.0.1:0"
    @Flag(
        help: ArgumentHelp(
            "Add a new context to kubectl's kubeconfig file and make it the current context. It is removed at the"
                + " end."))
    var mergeKubeconfig = false
    @OptionGroup var source: TwinSource
    @OptionGroup var manifests: InitialManifests
    @OptionGroup var faults: FaultFlags
    @OptionGroup var flags: ServerFlags
    @Argument(parsing: .postTerminator, help: "Command to run, with its arguments, after --.")
    var command: [String] = []

    private static let directoryPrefix = "martlet-dev-"

    mutating func run() async throws {
        let started = ContinuousClock.now
        let launcher = Launcher()
        let injected: InjectedFaults? = try faults.injected()
        // There is nothing to clean up yet, so a signal may end the process.
        var twin: Twin? = try await readTwin()
        let signals = Signals(endsAtHangup: true)
        defer { withExtendedLifetime(signals) {} }
        let relay = SignalRelay(signals.arrivals)
        // A shell that is killed tells nobody, and its command would run for ever.
        if let launcher {
            Task {
                try await launcher.waitForEnd(); relay.receive(SIGTERM)
            }
        }
        let status: Int32
        do {
            let inherited = try FileDescriptors.open()
            Files.removeAbandonedDirectories(prefix: Self.directoryPrefix)
            let directory = try Files.makeTemporaryDirectory(prefix: Self.directoryPrefix)
            do {
                let nodeCount: Int = addedNodeCount + (twin?.nodes.readyCount ?? 0)
                let plane = try await start(in: directory, as: twin.take(), injected, signals)
                status = try await run(plane, nodeCount, relay, inherited, since: started)
                if let injected { LogOutput.writeLine(injected.summary) }
            } catch {
                try Files.removeDirectory(directory)
                throw error
            }
            try Files.removeDirectory(directory)
        } catch { throw error is ExitCode ? error : CommandError.endingServer(error) }
        throw ExitCode(status == 0 && injected?.hasInjected == false ? 1 : status)
    }

    private var addedNodeCount: Int { simulatedNodes ?? (source.from.isEmpty ? 3 : 0) }

    private func readTwin() async throws -> Twin? {
        // Invalid flags are reported before a long read. Any existing directory does for that.
        if !source.from.isEmpty { try Twin.check(try settings("/")) }
        guard let twin = try await source.read(addedNodeCount: addedNodeCount) else { return nil }
        for line in [twin.summary] + twin.notes { LogOutput.writeLine(line) }
        if flags.nodes.simulatedStrict, twin.lacksSecrets {
            throw CommandError(
                "--simulated-strict needs the Secrets of \(twin.source): use a kubeconfig that can list them")
        }
        return twin
    }

    private func start(in directory: String, as twin: consuming Twin?, _ faults: InjectedFaults?, _ signals: Signals)
        async throws -> ControlPlane
    {
        var settings = try settings(directory)
        settings.faults = faults
        settings.writes = WriteLog()
        try twin?.install(in: &settings, scalesPods: flags.controllers.controllers.contains("horizontal"))
        settings.startLogging()
        return try await ControlPlane.start(settings, rereads: signals.hangups)
    }

    private func run(
        _ plane: ControlPlane, _ nodeCount: Int, _ signals: SignalRelay, _ inherited: Set<Int32>,
        since started: ContinuousClock.Instant
    ) async throws -> Int32 {
        let result: Result<Int32, any Error>
        do {
            try await plane.waitForNodes(nodeCount, while: { signals.firstWaiting == nil })
            if signals.firstWaiting == nil { try await manifests.load(kubeconfig: plane.adminKubeconfig) }
            if let signal = signals.firstWaiting {
                result = .success(command.isEmpty ? 0 : 128 + signal)
            } else {
                result = .success(try await use(plane, signals, inherited, since: started))
            }
        } catch { result = .failure(error) }
        await plane.stop()
        return try result.get()
    }

    /// The settings of `martlet serve` for a control plane that is removed at its end.
    private func settings(_ directory: String) throws -> Settings {
        try flags.nodes.checkUse(count: addedNodeCount, hasCopiedNodes: !source.from.isEmpty)
        var serve = try Serve.parse([])
        (serve.dataDir, serve.listen, serve.simulatedNodes) = (directory, listen, addedNodeCount)
        serve.flags = flags
        serve.flags.storage.unsafeNoFsync = true
        if !source.from.isEmpty, flags.controllers.cloudProvider == nil, flags.controllers.loadBalancerCidr == nil {
            serve.flags.controllers.loadBalancerCidr = ControllerFlags.simulatedLoadBalancers
        }
        var settings = try Settings(serve)
        settings.log.isQuiet = true
        settings.simulatesWithoutNodes = source.from.isEmpty
        // A twin's Secrets have no values, and may be missing.
        if source.from.isEmpty, !flags.nodes.noSimulatedStrict { settings.nodeTemplate.isStrict = true }
        return settings
    }

    /// Runs the command, or waits for a signal. Returns the exit status.
    private func use(
        _ plane: ControlPlane, _ signals: SignalRelay, _ inherited: Set<Int32>, since started: ContinuousClock.Instant
    ) async throws -> Int32 {
        guard mergeKubeconfig else { return try await runCommand(plane, signals, inherited, since: started) }
        let file = try UserKubeconfig { name in unsafe getenv(name).map { unsafe String(cString: $0) } }
        let context = KubeconfigContext(try Value(yaml: Files.read(plane.adminKubeconfig)))
        let original = try await file.update { context.added(to: $0) }
        let result: Result<Int32, any Error>
        do { result = .success(try await runCommand(plane, signals, inherited, since: started)) } catch {
            result = .failure(error)
        }
        try await file.update { context.removed(from: $0, original: original) }
        return try result.get()
    }

    private func runCommand(
        _ plane: ControlPlane, _ signals: SignalRelay, _ inherited: Set<Int32>, since started: ContinuousClock.Instant
    ) async throws -> Int32 {
        guard !command.isEmpty else {
            let path: String = plane.adminKubeconfig.quotedForShell
            LogOutput.writeLines("\(plane.readyLine(since: started))\nexport KUBECONFIG=\(path)", to: STDOUT_FILENO)
            _ = await signals.next()
            return 0
        }
        let environment = try Files.read("/proc/self/environ").split(separator: 0)
            .map { String(decoding: $0, as: UTF8.self) }.filter { !$0.hasPrefix("KUBECONFIG=") }
        let child: ChildProcess
        do throws(FileError) {
            child = try ChildProcess(
                command, environment: environment + ["KUBECONFIG=\(plane.adminKubeconfig)"], inherited: inherited)
        } catch {
            // As in a shell.
            LogOutput.writeLine("\(error)")
            return error.code == ENOENT ? 127 : 126
        }
        signals.handle { signal in
            if signal != SIGINT || Terminal.isInForeground != true { child.sendToAll(signal) }
        }
        // The process may not get signals any more when it has ended.
        defer { signals.release() }
        return await child.exitStatus()
    }
}

extension ControlPlane {
    fileprivate var adminKubeconfig: String {
        guard let kubeconfigPath else { preconditionFailure("martlet dev has a CA of its own") }
        return kubeconfigPath
    }
}
