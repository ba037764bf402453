import ArgumentParser
import ByteText
import ControlPlane
import Glibc
import Posix

/// `martlet setup`: checks the flags, and runs the installed script `packaging/setup/setup` in place of this process.
struct SetupCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "setup", abstract: "Make this machine a cluster that runs containers.",
        discussion: """
            Runs Martlet as a service, with the distribution's containerd and Kubernetes' kubelet, kube-proxy and \
            CoreDNS. Needs root, and Debian or Ubuntu with systemd. Checks the machine, lists the changes and asks \
            once. After a failure, run it again.

                sudo martlet setup
                sudo martlet setup --remove
            """)

    @Option(
        help: ArgumentHelp(
            "Take kubelet, kubeadm, kubectl and images/*.tar from this directory instead of the internet.",
            valueName: "directory"))
    var from: String?
    @Flag(help: "Check the machine and list the changes, but make none.") var dryRun: Bool = false
    @Flag(help: "Do not ask.") var yes: Bool = false
    @Flag(help: "Delete the containers, and undo the changes. Keeps the cluster's data.") var remove: Bool = false
    @Flag(help: "With --remove, also delete the cluster's objects and keys. Keeps its snapshots.")
    var deleteData: Bool = false

    func run() throws {
        guard remove || !deleteData else { throw SettingError("--delete-data", "needs --remove") }
        guard !remove || from == nil else { throw SettingError("--from", "is not for --remove") }
        if let from, !Files.isDirectory(from) { throw SettingError("--from", "\(from): there is no such directory") }
        let script = Files.directory(of: Files.programDirectory) + "/share/martlet/setup/setup"
        guard Files.isFile(script) else {
            throw SettingError("martlet setup", "needs \(script): install Martlet with its package or tools/install")
        }
        var words = ["/bin/bash", script]
        if let from { words.append("--from=\(Files.absolute(from))") }
        for (flag, isSet) in [("dry-run", dryRun), ("yes", yes), ("remove", remove), ("delete-data", deleteData)]
        where isSet {
            words.append("--\(flag)")
        }
        unsafe execv(words[0], words.map { unsafe strdup($0) } + [nil])
        throw SettingError("martlet setup", "needs bash: \(FileError("run", words[0]))")
    }
}
