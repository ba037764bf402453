import CommandSupport
import Kubernetes
import ControlPlane
import Logging
import Synchronization

/// A command line in the syntax of Kubernetes' components, as one for Martlet's parser.
struct GoCommandLine {
    /// The words for Martlet's parser. Those that are no flags of Kubernetes are unchanged.
    private(set) var words: [String] = []
    /// The names of the flags that are accepted and have no effect.
    private(set) var ignored: [String] = []
    private(set) var problems: [SettingError] = []

    /// - Parameter components: Those whose flags the command takes. The first one that has a flag decides about it.
    init(_ given: some Collection<String>, of components: [KubernetesFlag.Component]) {
        var rest: ArraySlice<String> = Array(given)[...]
        var listPositions: [String: Int] = [:]
        while let word = rest.popFirst() {
            // The words after `--` are another program's.
            guard word != "--" else {
                words += [word] + rest
                return
            }
            let parts: [Substring] = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            // etcd's flags may have one dash.
            let dashCount: Int = parts[0].prefix { $0 == "-" }.count
            let isFlag: Bool = dashCount == 2 || dashCount == 1 && (parts[0] == "-v" || components == [.etcd])
            let name: String = isFlag ? String(parts[0].dropFirst(dashCount).replacing("_", with: "-")) : ""
            guard let flag = components.lazy.compactMap({ KubernetesFlag.all[$0]?[name] }).first else {
                words.append(word)
                continue
            }
            guard let value = value(of: flag, attached: parts.count == 2 ? String(parts[1]) : nil, &rest) else {
                continue
            }
            if let problem = flag.problem(with: value) {
                problems.append(SettingError("--\(name)", problem))
            } else if !flag.treatment.isPassedToServer {
                if flag.ignores(value) { ignored.append(name) }
            } else if flag.isList, let position = listPositions[name] {
                if !value.isEmpty { words[position] += ",\(value)" }
            } else if value.isEmpty {
                words += ["--\(name)", ""]
            } else {
                listPositions[name] = words.count
                words.append("--\(name)=\(value)")
            }
        }
    }

    /// Returns nil if the flag is to be left out.
    private mutating func value(of flag: KubernetesFlag, attached: String?, _ rest: inout ArraySlice<String>) -> String?
    {
        guard flag.isBoolean else {
            guard let text = attached ?? rest.popFirst() else {
                problems.append(SettingError("--\(flag.name)", "needs a value"))
                return nil
            }
            return text.isEmpty && flag.isUnsetIfEmpty ? nil : text
        }
        // Go takes no separate word as the value of a boolean. Martlet always has.
        let text: String = attached ?? (["true", "false"].contains(rest.first) ? rest.removeFirst() : "true")
        if let value = FeatureGateList.bool(text) { return "\(value)" }
        problems.append(SettingError("--\(flag.name)", "takes true or false, not \"\(text)\""))
        return nil
    }

    /// Returns the words of a command, and records the flags without an effect for ``logIgnored()``.
    ///
    /// - Throws: One error with a line for each rejected flag.
    static func translated(_ words: [String], for command: String?) throws(SettingError) -> [String] {
        let own: [KubernetesFlag.Component] = KubernetesFlag.Component.allCases.filter { $0.name == command }
        let components: [KubernetesFlag.Component] =
            ["serve", "dev"].contains(command) ? [.apiServer, .controllerManager] : own
        let line = GoCommandLine(words, of: components)
        if let first = line.problems.first {
            throw SettingError(
                first.flag, ([first.problem] + line.problems.dropFirst().map { "\($0)" }).joined(separator: "\n"))
        }
        ignoredNames.withLock { $0.formUnion(line.ignored) }
        return line.words
    }

    private static let ignoredNames = Mutex<Set<String>>([])

    /// Logs the flags of this process that have no effect.
    static func logIgnored() {
        let names: [String] = ignoredNames.withLock { $0 }.sorted().map { "--\($0)" }
        if !names.isEmpty {
            Logger(label: "flags").notice("these flags have no effect: \(names.joined(separator: ", "))")
        }
    }
}
