import ArgumentParser
import CommandSupport
import ControlPlane
import Glibc
import KubeClient
import Posix
import Wire

/// `martlet setup`: checks the flags, and runs the installed script `packaging/setup/setup` in place of this process.
struct SetupCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "setup",
        abstract: "Make a dedicated machine a cluster that runs containers, or a node of one (preview).",
        discussion: """
            This command is a preview, for a machine or virtual machine that does nothing else. Like kubeadm and k3s, \
            it changes packet forwarding and the firewall.

            Runs Martlet as a service, with the distribution's containerd and Kubernetes' kubelet, kube-proxy and \
            CoreDNS. Needs root, and Debian or Ubuntu with systemd. Checks the machine, lists the changes and asks \
            once. Run it again after a failure, and to get the kubelet's patch releases.

                sudo martlet setup
                sudo martlet setup --import app.tar
                sudo martlet setup --remove

            To add a node, run the command that this prints on it, as root:

                martlet token create --print-setup-command
            """)

    @Option(
        help: ArgumentHelp(
            "Take kubelet, kubeadm, kubectl and images/*.tar from this directory instead of the internet.",
            valueName: "directory"))
    var from: String?
    @Option(help: ArgumentHelp("Become a node of the cluster with this API server.", valueName: "host:port"))
    var join: String?
    @Option(help: "With --join, a bootstrap token of that cluster.") var token: String?
    @Option(help: ArgumentHelp("With --join, the hash of the cluster's CA. May be repeated.", valueName: "sha256:hex"))
    var discoveryTokenCaCertHash: [String] = []
    @Option(
        help: ArgumentHelp(
            "The IPv4 address at which other nodes reach this one. Default: with --join, the address that reaches the "
                + "server; otherwise the kubelet chooses.", valueName: "address"))
    var nodeIp: String?
    @Option(
        name: .customLong("import"),
        help: ArgumentHelp(
            "Only add the images of this OCI or Docker archive to the node; - is standard input.", valueName: "file"))
    var archive: String?
    @Flag(help: "Check the machine and list the changes, but make none.") var dryRun: Bool = false
    @Flag(help: "Do not ask.") var yes: Bool = false
    @Flag(help: "Delete the containers, and undo the changes. Keeps the cluster's data and the volumes.")
    var remove: Bool = false
    @Flag(help: "With --remove, also delete the cluster's objects and keys, and this node's volumes. Keeps snapshots.")
    var deleteData: Bool = false

    func run() throws {
        let words: [String] = try scriptArguments()
        let script = Files.directory(of: Files.programDirectory) + "/share/martlet/setup/setup"
        guard Files.isFile(script) else {
            throw SettingError("martlet setup", "needs \(script): install Martlet with its package or tools/install")
        }
        // All users can read a command line.
        if let token { unsafe setenv(SetupStep.Discover.tokenVariable, token, 1) }
        unsafe execv("/bin/bash", (["/bin/bash", script] + words).map { unsafe strdup($0) } + [nil])
        throw SettingError("martlet setup", "needs bash: \(FileError("run", "/bin/bash"))")
    }

    func scriptArguments() throws(SettingError) -> [String] {
        guard remove || !deleteData else { throw SettingError("--delete-data", "needs --remove") }
        var words: [String] = try joinArguments()
        if let from {
            guard !remove else { throw SettingError("--from", "is not for --remove") }
            guard Files.isDirectory(from) else { throw SettingError("--from", "\(from): there is no such directory") }
            words.append("--from=\(Files.absolute(from))")
        }
        if let nodeIp {
            guard !remove else { throw SettingError("--node-ip", "is not for --remove") }
            guard let address = IPAddress(nodeIp), !address.isIPv6, address.isGlobalUnicast else {
                throw SettingError("--node-ip", "takes an IPv4 address of this machine that other machines can reach")
            }
            words.append("--node-ip=\(address)")
        }
        if let archive {
            guard words.isEmpty, !remove else {
                throw SettingError("--import", "is not for --from, --join, --node-ip or --remove")
            }
            let path: String = archive == "-" ? "/dev/stdin" : Files.absolute(archive)
            guard Files.exists(path), !Files.isDirectory(path) else {
                throw SettingError("--import", "\(archive): there is no such file")
            }
            words.append("--import=\(path)")
        }
        let switches = [("dry-run", dryRun), ("yes", yes), ("remove", remove), ("delete-data", deleteData)]
        return words + switches.filter(\.1).map { "--\($0.0)" }
    }

    private func joinArguments() throws(SettingError) -> [String] {
        let source = "run the command that martlet token create --print-setup-command prints"
        guard let join else {
            guard token == nil else { throw SettingError("--token", "needs --join") }
            guard discoveryTokenCaCertHash.isEmpty else {
                throw SettingError("--discovery-token-ca-cert-hash", "needs --join")
            }
            return []
        }
        guard !remove else { throw SettingError("--join", "is not for --remove") }
        let server: ServerURL = try EndpointFlags.server(join, flag: "--join")
        guard let token, !discoveryTokenCaCertHash.isEmpty else {
            throw SettingError("--join", "needs --token and --discovery-token-ca-cert-hash: \(source)")
        }
        do throws(CommandError) { _ = try JoinToken(token) } catch {
            throw SettingError("--token", "takes a token such as abcdef.0123456789abcdef: \(source)")
        }
        let hashes: [String] = discoveryTokenCaCertHash.flatMap {
            $0.lowercased().split(separator: ",").map(String.init)
        }
        for hash in hashes
        where !hash.hasPrefix("sha256:") || hash.utf8.count != 71 || !hash.dropFirst(7).allSatisfy(\.isHexDigit) {
            throw SettingError("--discovery-token-ca-cert-hash", "takes sha256: and 64 hexadecimal digits: \(source)")
        }
        return ["--join=\(server.authority)"] + hashes.map { "--hash=\($0)" }
    }
}
