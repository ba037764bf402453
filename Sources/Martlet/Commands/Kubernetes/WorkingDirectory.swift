import CommandSupport
import ControlPlane
import Posix

/// The directory in which `kube-apiserver` keeps its copy of etcd, and the keys that it generates.
struct WorkingDirectory {
    let path: String
    private let isTemporary: Bool

    private static let prefix: String = "martlet-apiserver-"

    /// Uses a subdirectory of `--cert-dir`. If that is not writable and there are no keys to keep, uses a temporary
    /// directory. A container with a read-only root file system still has /dev/shm.
    init(certDir: String, generatesKeys: Bool) throws(SettingError) {
        let preferred: String = Files.absolute(certDir + "/martlet")
        do throws(FileError) {
            try Files.makeWritableDirectory(preferred)
            path = preferred
            isTemporary = false
        } catch {
            guard !generatesKeys else { throw SettingError("--cert-dir", "\(error)") }
            path = try Self.makeTemporary(because: error)
            isTemporary = true
            LogOutput.writeLine("--cert-dir is not writable, so the copy of etcd is in \(path)")
        }
    }

    private static func makeTemporary(because problem: FileError) throws(SettingError) -> String {
        var problems: [String] = ["\(problem)"]
        for parent in [Files.temporaryDirectory, "/dev/shm"] {
            Files.removeAbandonedDirectories(prefix: prefix, in: parent)
            do throws(FileError) {
                let path: String = try Files.makeTemporaryDirectory(prefix: prefix, in: parent)
                try Files.lockUntilExit(directory: path)
                return path
            } catch { problems.append("\(error)") }
        }
        throw SettingError(
            "--cert-dir", "or TMPDIR must be writable, for the copy of etcd: \(problems.joined(separator: "; "))")
    }

    func removeIfTemporary() {
        guard isTemporary else { return }
        do { try Files.removeDirectory(path) } catch { LogOutput.writeLine("cannot remove \(path): \(error)") }
    }
}
