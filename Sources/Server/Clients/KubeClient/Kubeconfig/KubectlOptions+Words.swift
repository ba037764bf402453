public import ArgumentParser
import Kubernetes

// kubectl takes its global flags anywhere, and in more spellings than ArgumentParser.

extension KubectlOptions {
    private enum Treatment {
        case parsed
        /// Each occurrence adds a value.
        case collected
        /// Martlet already does what any value asks for: it has no cache, no log buffer and no compressed responses.
        case ignored
        /// Only the default value is accepted.
        case rejected(default: String, reason: String)
    }

    private static let shortNames: [String: String] = ["-n": "namespace", "-s": "server", "-v": "v"]
    private static let booleans: Set<String> = [
        "disable-compression", "insecure-skip-tls-verify", "match-server-version", "warnings-as-errors",
    ]

    /// Nil for a flag that is not global.
    private static func treatment(of name: String) -> Treatment? {
        switch name {
        case "as", "as-uid", "certificate-authority", "client-certificate", "client-key", "cluster", "context",
            "insecure-skip-tls-verify", "kubeconfig", "kuberc", "namespace", "password", "request-timeout", "server",
            "tls-server-name", "token", "user", "username", "v":
            .parsed
        case "as-group", "as-user-extra": .collected
        case "cache-dir", "disable-compression", "log-flush-frequency": .ignored
        case "match-server-version": .rejected(default: "false", reason: "Martlet's version is not kubectl's")
        case "profile": .rejected(default: "none", reason: "Martlet has no Go profiler")
        case "profile-output": .rejected(default: "profile.pprof", reason: "Martlet has no Go profiler")
        case "vmodule": .rejected(default: "", reason: "it names kubectl's source files")
        case "warnings-as-errors": .rejected(default: "false", reason: "warnings do not change the exit status")
        default: nil
        }
    }

    /// Returns a command line whose global flags follow the command's name as `--name=value`.
    ///
    /// - Parameter commands: The paths of the commands that have this group. Other commands' words are unchanged.
    /// - Throws: For a flag that is rejected or lacks its value.
    public static func normalized(_ words: [String], for commands: [[String]]) throws(ValidationError) -> [String] {
        let (flags, others) = separate(words)
        guard let command = commands.first(where: { others.starts(with: $0) }) else { return words }
        var kept: [(name: String, value: String)] = []
        for (name, given) in flags {
            guard var value = given else { throw ValidationError("--\(name) needs a value") }
            if booleans.contains(name) {
                guard let isOn = FeatureGateList.bool(value) else {
                    throw ValidationError("--\(name) takes true or false, not \"\(value)\"")
                }
                value = "\(isOn)"
            }
            switch treatment(of: name) {
            case .parsed?: kept = kept.filter { $0.name != name } + [(name, value)]
            case .collected?: kept.append((name, value))
            case .rejected(let usual, let reason)? where value != usual:
                throw ValidationError("--\(name) is not supported, because \(reason): remove it")
            default: break
            }
        }
        // An empty value means that the flag is not set.
        let spelled: [String] = kept.filter { !$0.value.isEmpty }.map { "--\($0.name)=\($0.value)" }
        return command + spelled + Array(others.dropFirst(command.count))
    }

    private static func separate(_ words: [String]) -> (flags: [(name: String, value: String?)], others: [String]) {
        var flags: [(name: String, value: String?)] = []
        var others: [String] = []
        var rest: ArraySlice<String> = words[...]
        while let word = rest.first, word != "--" {
            rest.removeFirst()
            if let (name, attached) = flag(in: word) {
                flags.append((name, attached ?? (booleans.contains(name) ? "true" : rest.popFirst())))
            } else {
                others.append(word)
            }
        }
        return (flags, others + rest)
    }

    /// Reads `--name`, `--name=value`, `-n`, `-n=value` or `-nvalue`.
    private static func flag(in word: String) -> (name: String, value: String?)? {
        if let name = shortNames[String(word.prefix(2))] {
            let rest = String(word.dropFirst(2))
            return (name, rest.isEmpty ? nil : rest.hasPrefix("=") ? String(rest.dropFirst()) : rest)
        }
        guard word.hasPrefix("--") else { return nil }
        let parts: [Substring] = word.dropFirst(2).split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let name = String(parts[0].replacing("_", with: "-"))
        return treatment(of: name) == nil ? nil : (name, parts.count == 2 ? String(parts[1]) : nil)
    }
}
