import CommandSupport
import ControlPlane
import Glibc
import Posix
import Wire

/// The kubeconfig file that kubectl changes: the one in `KUBECONFIG`, else `~/.kube/config`.
struct UserKubeconfig {
    let path: String

    init(environment: (String) -> String?) throws(SettingError) {
        let files = (environment("KUBECONFIG") ?? "").split(separator: ":").map(String.init)
        if let file = files.first(where: Files.exists) ?? files.last {
            path = Files.resolved(Files.absolute(file))
        } else if let home = environment("HOME"), !home.isEmpty {
            path = Files.resolved(home + "/.kube/config")
        } else {
            throw SettingError("--merge-kubeconfig", "needs HOME or KUBECONFIG in the environment")
        }
    }

    /// Replaces the file's content by what `change` makes of it, and returns the earlier content; null if there was no
    /// file. Removes the file if `change` returns nil.
    @discardableResult
    func update(_ change: (Value) -> Value?) async throws -> Value {
        let folder = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try Files.makeDirectory(folder)
        let lock = path + ".lock"
        try await Self.acquire(lock)
        defer { unsafe unlink(lock) }
        let earlier: Value
        do {
            earlier = try KubernetesFile(Files.exists(path) ? Files.read(path) : [], at: path, .takesLastKey).value
        } catch let error as ConfigurationFile.Problem { throw SettingError("--merge-kubeconfig", "\(path): \(error)") }
        switch earlier {
        case .null, .map: break
        default: throw SettingError("--merge-kubeconfig", "\(path) is not a kubeconfig")
        }
        guard let changed = change(earlier) else {
            try Files.remove(path)
            return earlier
        }
        var writer = ByteWriter()
        try changed.json.withRawSpan { (json) throws(JSONError) in try writer.append(yaml: json) }
        try Files.write(writer.array(), to: path)
        return earlier
    }

    /// Creates the lock file that kubectl uses too, and waits for another program to remove it.
    private static func acquire(_ lock: String) async throws {
        for _ in 0..<lockAttemptsMax {
            let file = unsafe open(lock, O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            if file >= 0 {
                close(file)
                return
            }
            guard errno == EEXIST else { throw FileError("make", lock) }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw SettingError(
            "--merge-kubeconfig", "\(lock) is there: another program changes the file, or was killed while it did")
    }

    private static let lockAttemptsMax = 100
}
