import ArgumentParser
import CommandSupport
import ControlPlane
import Controllers
import Glibc
import KubeClient
import Kubernetes
import Posix
import SetupFiles
import SetupNetwork

/// `martlet setup-step`: what the scripts of `martlet setup` leave to the binary. Only they use it.
///
/// `check`, `plan` and `discover` print lines of a name and a value. A line named `problem` is a reason to change nothing.
struct SetupStep: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "setup-step", abstract: "Run a step of martlet setup.", shouldDisplay: false,
        subcommands: [Check.self, Plan.self, Flags.self, Discover.self, Network.self, Restore.self, Delete.self])

    struct Locations: ParsableArguments {
        @Option var config: String
        @Option var dataDir: String
        @Option var state: String

        func settings() throws -> SetupSettings {
            try SetupSettings(path: config, records: SetupRecords(state: state, dataDirectory: dataDir))
        }
    }

    /// Checks that setup can change /etc/hosts and the firewall.
    struct Check: AsyncParsableCommand {
        func run() async {
            for line in await SharedNetwork.check() { print("problem \(line)".printable) }
        }
    }

    /// Removes the cluster's rules, routes and lines in /etc/hosts.
    struct Restore: AsyncParsableCommand {
        func run() async throws {
            let problems: [String] = await SharedNetwork.restore()
            guard problems.isEmpty else { throw CommandError(.failure, lines: problems.flatMap(\.printableLines)) }
        }
    }

    /// Deletes files and directories.
    struct Delete: AsyncParsableCommand {
        @Argument var paths: [String] = []

        func run() async throws {
            do { try await Deletion.delete(paths, mounts: try MountTable.read()) } catch {
                throw CommandError("\(error)".printable)
            }
        }
    }

    /// Checks the service's settings, and chooses the address ranges.
    struct Plan: AsyncParsableCommand {
        @OptionGroup var locations: Locations

        func run() async throws {
            let networks: [IPv4Range] = try await HostNetwork.read().networks
            for line in try locations.settings().plan(networks: networks) { print(line.printable) }
        }
    }

    /// Prints the flags of the service.
    struct Flags: ParsableCommand {
        @OptionGroup var locations: Locations

        func run() throws {
            let settings: SetupSettings = try locations.settings()
            guard settings.conflicts.isEmpty else {
                // As the server does for an invalid setting, so that systemd does not try again.
                throw CommandError(.usage, lines: settings.conflicts.flatMap(\.printableLines))
            }
            print(settings.flags.joined(separator: " "))
        }
    }

    /// Verifies the cluster that this machine is to join, and prints its settings.
    struct Discover: AsyncParsableCommand {
        static let tokenVariable: String = "MARTLET_SETUP_TOKEN"

        @Option var server: String
        @Option var hash: [String]
        @Option var node: String
        /// The CA of the cluster that the machine has joined, if the file exists.
        @Option var ownCa: String

        func run() async throws {
            let token: String = unsafe getenv(Self.tokenVariable).map { unsafe String(cString: $0) } ?? ""
            let discovery = ClusterDiscovery(
                server: try EndpointFlags.server(server, flag: "--server"), token: token, hashes: hash)
            let own: [UInt8]? = Files.exists(ownCa) ? try Files.read(ownCa) : nil
            let networks: [IPv4Range] = try await HostNetwork.read().networks
            let lines: [String]
            do {
                lines = try await discovery.cluster().plan(
                    node: node, ownAuthority: own, networks: networks, addresses: Files.hostAddresses)
            } catch {
                lines = ["problem \(error)"]
            }
            for line in lines { print(line.printable) }
        }
    }

    /// Brings this node's pod network up to date.
    struct Network: AsyncParsableCommand {
        @Option var node: String
        @Option var pods: String
        @Option var records: String
        @Option var kubeconfig: String
        @Option var cniFile: String

        func run() async throws {
            guard let range = IPv4Range(pods) else { throw SettingError("--pods", "takes an IPv4 CIDR") }
            try await PodNetworkRepair(
                node: node, pods: range, records: records, kubeconfig: kubeconfig, cniFile: cniFile
            ).run()
        }
    }
}
