import ArgumentParser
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
        discussion: """
            The first start creates a CA, certificates, keys, and admin.kubeconfig for kubectl in the data
            directory. When the API server is ready, it prints one line to standard output:

                ready https://127.0.0.1:6443 kubeconfig=DIR/admin.kubeconfig after 0.084 s

            Replaced certificate files are reloaded within a minute, and immediately after SIGHUP.

            Flags can also be set in a YAML file, --config. Flags on the command line take precedence.

            Exit status: 0 after SIGTERM or SIGINT, 64 for invalid settings, 65 for damaged data,
            69 if the cluster refuses this member, 74 for a disk error, 75 if another server uses the
            data directory.
            """)

    @Option(help: "Directory for all data: log/, pki/, admin.kubeconfig. Created if it does not exist.")
    var dataDir = "martlet-data"
    @Option(help: "HTTPS address of the API server. Port 0 selects a free port.")
    var listen = "127.0.0.1:6443"
    @Option(help: "Name of this member. Default: the host name.")
    var name: String?
    @Option(help: "Address for connections from other members. Default: 127.0.0.1:6480; none for a single member.")
    var peerListen: String?
    @Option(help: "Initial members of a new cluster: n1=https://10.0.0.1:6480,n2=https://10.0.0.2:6480,...")
    var initialCluster: String?
    @Option(help: "Address of a member of the cluster to join: https://10.0.0.1:6480.")
    var join: String?
    @Option(help: "Join token of the cluster. Default: the environment variable MARTLET_JOIN_TOKEN.")
    var joinToken: String?
    @Option(help: "Number of nodes to simulate in this process.")
    var simulatedNodes = 0
    @OptionGroup var flags: ServerFlags

    mutating func run() async throws { try await run(trusting: .ownAuthority) }

    func run(trusting trust: Settings.Trust) async throws {
        let started = ContinuousClock.now
        let signals = Signals()
        do {
            var settings = try Settings(self)
            settings.trust = trust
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
        } catch { throw ExitReason(error) }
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
