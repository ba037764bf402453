import ArgumentParser
import KubeClient
import Kubernetes

/// Translates the command lines of `kubectl apply`, `diff` and `delete`, which have more spellings than ArgumentParser.
enum KubectlFlags {
    private enum Treatment {
        case value
        /// A boolean that the command has as a flag without a value.
        case toggle
        /// A boolean that the command has with a value.
        case boolean
        /// Any value is accepted.
        case ignored(isBoolean: Bool)
        /// Only the default value is accepted.
        case rejected(default: String, reason: String)

        var isBoolean: Bool {
            switch self {
            case .value: false
            case .toggle, .boolean: true
            case .ignored(let isBoolean): isBoolean
            case .rejected(let usual, _): Bool(usual) != nil
            }
        }
    }

    static let commands: [String] = ["apply", "diff", "delete"]

    private static let shortNames: [Character: String] = [
        "f": "filename", "k": "kustomize", "R": "recursive", "l": "selector", "o": "output", "A": "all-namespaces",
        "i": "interactive",
    ]

    /// Nil for a flag that needs no translation.
    private static func treatment(of name: String, in command: String) -> Treatment? {
        let onlyFiles: String = "it selects objects in the cluster, not in files: use kubectl delete"
        let noTemplates: String = "only -o jsonpath=TEMPLATE takes a template, and it accepts missing keys"
        return switch (name, command) {
        case ("filename", _), ("kustomize", _), ("selector", _), ("output", _), ("field-manager", _), ("applyset", _),
            ("timeout", _), ("prune-allowlist", _), ("grace-period", _):
            .value
        case ("recursive", _), ("force-conflicts", _), ("prune", _), ("atomic", _), ("show-managed-fields", "apply"),
            ("wait", "apply"), ("all", "apply"), ("record", "apply"), ("now", "delete"), ("force", "delete"),
            ("force", "apply"), ("all", "delete"):
            .toggle
        case ("server-side", _), ("wait", "delete"), ("ignore-not-found", "delete"): .boolean
        // Neither changes a result.
        case ("openapi-patch", "apply"): .ignored(isBoolean: true)
        case ("concurrency", "diff"): .ignored(isBoolean: false)
        case ("all-namespaces", "delete"): .rejected(default: "false", reason: onlyFiles)
        case ("field-selector", "delete"), ("raw", "delete"): .rejected(default: "", reason: onlyFiles)
        case ("interactive", "delete"):
            .rejected(default: "false", reason: "the command asks no questions: check with --dry-run=server first")
        case ("overwrite", "apply"):
            .rejected(default: "true", reason: "only a server-side apply detects conflicts: use --server-side")
        case ("subresource", "apply"):
            .rejected(default: "", reason: "only objects themselves are applied: use kubectl apply --server-side")
        case ("template", "apply"): .rejected(default: "", reason: noTemplates)
        case ("allow-missing-template-keys", "apply"): .rejected(default: "true", reason: noTemplates)
        case ("show-managed-fields", "diff"):
            .rejected(default: "false", reason: "owners are not compared: use apply --dry-run=server -o yaml with it")
        case ("show-secrets", "diff"):
            .rejected(default: "false", reason: "Secrets are always hidden: use apply --dry-run=server -o yaml")
        default: nil
        }
    }

    /// Returns a command line that begins with the command. Those of other commands are unchanged.
    ///
    /// - Throws: For a flag that is rejected or lacks its value.
    static func normalized(_ given: [String]) throws(ValidationError) -> [String] {
        var rest: ArraySlice<String> = try KubectlOptions.normalized(given, for: commands.map { [$0] })[...]
        guard let command = rest.popFirst(), commands.contains(command) else { return given }
        var words: [String] = [command]
        while let word = rest.popFirst() {
            guard let (name, attached) = flag(in: word), let treatment = treatment(of: name, in: command) else {
                words.append(word)
                continue
            }
            var value: String? = attached
            if treatment.isBoolean, !word.hasPrefix("--"), let others = attached, !word.dropFirst(2).hasPrefix("=") {
                // `-Rf` is `-R -f`.
                rest.insert("-\(others)", at: rest.startIndex)
                value = nil
            }
            guard let text = value ?? (treatment.isBoolean ? "true" : rest.popFirst()) else {
                throw ValidationError("--\(name) needs a value")
            }
            try add(name, text, treatment, to: &words)
        }
        return words
    }

    private static func add(_ name: String, _ text: String, _ treatment: Treatment, to words: inout [String])
        throws(ValidationError)
    {
        guard let value = treatment.isBoolean ? FeatureGateList.bool(text).map({ "\($0)" }) : text else {
            throw ValidationError("--\(name) takes true or false, not \"\(text)\"")
        }
        switch treatment {
        case .value, .boolean: words += value.isEmpty ? ["--\(name)", ""] : ["--\(name)=\(value)"]
        case .toggle where value == "true": words.append("--\(name)")
        case .toggle: words.removeAll { $0 == "--\(name)" }
        case .rejected(let usual, let reason) where value != usual:
            throw ValidationError("--\(name) is not supported, because \(reason)")
        case .rejected, .ignored: break
        }
    }

    /// Reads `--name`, `--name=value`, `-f`, `-f=value` or `-fvalue`.
    private static func flag(in word: String) -> (name: String, value: String?)? {
        guard word.hasPrefix("--") else {
            guard word.hasPrefix("-"), let letter = word.dropFirst().first, let name = shortNames[letter]
            else { return nil }
            let rest: Substring = word.dropFirst(2)
            return (name, rest.isEmpty ? nil : String(rest.trimmingPrefix("=")))
        }
        let parts: [Substring] = word.dropFirst(2).split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        return (String(parts[0]), parts.count == 2 ? String(parts[1]) : nil)
    }
}
