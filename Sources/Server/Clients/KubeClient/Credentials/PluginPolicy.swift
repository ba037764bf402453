import Glibc
import Posix
import Wire

/// The credential plugins that kubectl's preferences file, kuberc, allows.
///
/// - Source: pkg/config/v1beta1 of k8s.io/kubectl.
struct PluginPolicy {
    private let path: String
    private let searchPath: String

    /// Returns nil if there is no kuberc, or it is turned off.
    init?(environment: [String: String]) {
        let named: String = environment["KUBERC"] ?? ""
        guard named != "off", environment["KUBECTL_KUBERC"]?.lowercased() != "false" else { return nil }
        path = named.isEmpty ? "\(environment["HOME"] ?? "")/.kube/kuberc" : named
        searchPath = environment["PATH"] ?? ""
        guard !named.isEmpty || Files.exists(path) else { return nil }
    }

    /// Throws if the command is not allowed, or the file is invalid.
    func check(_ command: String) throws(KubeconfigError) {
        let allowed: [String]?
        do { allowed = try allowedCommands() } catch { throw KubeconfigError("\(path): \(error)") }
        guard let allowed, !allowed.contains(command) else { return }
        if let file = executable(command), allowed.contains(where: { executable($0) == file }) { return }
        throw KubeconfigError("exec: \(path) does not allow \(command): add it to credentialPluginAllowlist")
    }

    /// Returns nil if all are allowed.
    private func allowedCommands() throws -> [String]? {
        let preferences: KubeconfigEntry = try preferences()
        var commands: [String] = []
        for entry in try preferences.entries("credentialPluginAllowlist") {
            guard let command = try entry.text("command") ?? entry.text("name") else {
                throw KubeconfigError("an entry of credentialPluginAllowlist has no command")
            }
            commands.append(command)
        }
        switch (try preferences.text("credentialPluginPolicy") ?? "AllowAll", commands.isEmpty) {
        case ("AllowAll", true): return nil
        case ("DenyAll", true), ("Allowlist", false): return commands
        default:
            throw KubeconfigError(
                "credentialPluginPolicy must be Allowlist with a credentialPluginAllowlist, or AllowAll or DenyAll without"
            )
        }
    }

    /// Returns the first document of a known version.
    private func preferences() throws -> KubeconfigEntry {
        let versions: [String?] = ["kubectl.config.k8s.io/v1beta1", "kubectl.config.k8s.io/v1alpha1"]
        let file = try ConfigurationFile(Files.read(path))
        FileWarnings.shared.record(file, at: path)
        for document in file.documents {
            let entry = try KubeconfigEntry(document.value, folder: "")
            if try entry.text("kind") == "Preference", versions.contains(try entry.text("apiVersion")) { return entry }
        }
        guard file.documents.isEmpty else {
            throw KubeconfigError("it has no Preference of kubectl.config.k8s.io/v1beta1")
        }
        return KubeconfigEntry()
    }

    /// Links are followed only for the directory, since one binary can act as many commands.
    private func executable(_ command: String) -> String? {
        let candidates: [String] =
            command.contains("/")
            ? [command]
            : searchPath.split(separator: ":", omittingEmptySubsequences: false).map {
                "\($0.isEmpty ? "." : $0)/\(command)"
            }
        for file in candidates where Files.isFile(file) {
            guard unsafe access(file, X_OK) == 0, let slash = file.lastIndex(of: "/") else { continue }
            return Files.resolved(String(file[...slash])) + file[slash...]
        }
        return nil
    }
}
