import ArgumentParser
import CommandSupport
import ControlPlane
import Glibc
import Logging
import Posix
import Synchronization

/// `martlet serve`: runs the control plane until it receives a signal to stop.
///
/// Its members include those of ``ServerFlags``.
@dynamicMemberLookup
struct Serve: AsyncParsableCommand, ServingCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run the control plane: API server, store, controllers and scheduler.",
        usage: "martlet serve <options>",
        discussion: """
            The first start creates a CA, certificates and admin.kubeconfig in the data directory. When the API \
            server is ready, it prints one line to standard output:

                ready https://127.0.0.1:6443 kubeconfig=DIR/admin.kubeconfig after 0.084 s

            Replaced certificates are reloaded within a minute, or at once on SIGHUP. Exit status: 0 after SIGTERM \
            or SIGINT, 64 for invalid flags, 65 for damaged data, 69 if the cluster rejects this member, 74 for a \
            disk error, 75 if the data directory is in use, or an address or a key file is not available yet.
            """)

    @Option(help: ArgumentHelp("Data directory, created if missing: log/, pki/, admin.kubeconfig.", valueName: "dir"))
    var dataDir = "martlet-data"
    @Option(help: ArgumentHelp("HTTPS address of the API server. Port 0 selects a free port.", valueName: "address"))
    var listen = "127.0.0.1:6443"
    @Option(help: ArgumentHelp("Number of nodes to simulate.", valueName: "n"))
    var simulatedNodes = 0
    @Option(help: "Name of this member. Default: the host name.")
    var name: String?
    @Option(
        help: ArgumentHelp(
            "Address for connections from other members. Default: 127.0.0.1:6480; none for a single member.",
            valueName: "address"))
    var peerListen: String?
    @Option(help: ArgumentHelp("Members of a new cluster: n1=https://IP:6480,n2=...", valueName: "list"))
    var initialCluster: String?
    @Option(help: ArgumentHelp("Peer URL of a member to join: https://10.0.0.1:6480.", valueName: "url"))
    var join: String?
    @Option(help: ArgumentHelp("Join token. Default: $MARTLET_JOIN_TOKEN.", valueName: "token"))
    var joinToken: String?
    @Option(
        help: ArgumentHelp(
            "Milliseconds without a heartbeat before members elect a leader. Default: 480.", valueName: "ms",
            visibility: .advanced))
    var electionTimeout: Int?
    @OptionGroup var snapshots: SnapshotFlags
    @OptionGroup var flags: ServerFlags

    mutating func run() async throws { try await run { $0.trust = .ownAuthority } }

    /// - Parameter adjust: Sets what no flag sets.
    func run(_ adjust: (inout Settings) -> Void) async throws {
        let started = ContinuousClock.now
        let signals = Signals()
        do {
            var settings = try Settings(self)
            try flags.nodes.checkUse(count: simulatedNodes)
            adjust(&settings)
            settings.startLogging()
            GoCommandLine.logIgnored()
            let readiness = Readiness()
            let ending = Task {
                await signals.wait()
                // The start may wait for a majority of the members without limit. Everything that this member
                // has confirmed to others is on its disk, so the process may end at any point.
                if !readiness.isReached.load(ordering: .acquiring) {
                    LogOutput.writeLine("stopped before it was ready")
                    ProcessEnd.now(status: 0)
                }
            }
            let plane = try await ControlPlane.start(settings, rereads: signals.hangups)
            readiness.isReached.store(true, ordering: .releasing)
            LogOutput.writeLine(plane.readyLine(since: started), to: STDOUT_FILENO)
            ServiceManager.notify("READY=1")
            await ending.value
            ServiceManager.notify("STOPPING=1")
            await plane.stop()
        } catch { throw CommandError.endingServer(error) }
    }

    private final class Readiness: Sendable {
        let isReached = Atomic<Bool>(false)
    }
}

extension ControlPlane {
    /// Says where the API is and how long the start took.
    func readyLine(since started: ContinuousClock.Instant) -> String {
        let seconds = Self.seconds(ContinuousClock.now - started)
        return "ready \(url)\(kubeconfigPath.map { " kubeconfig=\($0)" } ?? "") after \(seconds) s"
    }

    /// Formats seconds with three decimals.
    private static func seconds(_ duration: Duration) -> String {
        let milliseconds =
            duration.components.seconds * 1000
            + duration.components.attoseconds / 1_000_000_000_000_000
        let fraction = String(milliseconds % 1000)
        return "\(milliseconds / 1000).\(String(repeating: "0", count: 3 - fraction.count))\(fraction)"
    }
}

/// A command that runs a control plane.
protocol ServingCommand: ParsableCommand {
    var flags: ServerFlags { get }
}

extension Serve {
    subscript<Value>(dynamicMember path: KeyPath<ServerFlags, Value>) -> Value { flags[keyPath: path] }
}
