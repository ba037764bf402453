import ArgumentParser

/// Decides what a request for help prints.
///
/// `serve`, `dev` and `rebalance` have many flags. Their `--help` omits those whose visibility is `.advanced`.
/// `--help-all`, completions and the reference have all flags.
struct Help {
    static let columns: Int = 80
    /// The command whose short help is being rendered.
    @TaskLocal fileprivate static var shortened: String?

    /// The command line for ArgumentParser, which has `--help` in place of `--help-all`.
    let words: [String]
    /// Nil unless the words ask for the short help of one of those commands.
    private let command: String?

    init(_ given: [String]) {
        // The words after `--` are another program's.
        let own: ArraySlice<String> = given.prefix { $0 != "--" }
        words = own.map { $0 == "--help-all" ? "--help" : $0 } + given[own.endIndex...]
        let isRequest = own.first == "help" || own.contains("--help") || own.contains("-h")
        let showsAll = own.contains("--help-all") || own.contains("--help-hidden")
        let name = own.first { $0 != "help" && !$0.hasPrefix("-") }
        command = isRequest && !showsAll && ["serve", "dev", "rebalance"].contains(name) ? name : nil
    }

    /// Returns the text for one of ArgumentParser's requests for help, the version or a completion script.
    ///
    /// - Parameter render: Returns ArgumentParser's text for a number of columns.
    func text(render: (Int) -> String) -> String {
        let text = Self.$shortened.withValue(command) { render(Self.columns) }
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(Self.folded)
        let example: String = command == "rebalance" ? "--kubeconfig" : "kube-apiserver's"
        let hint = command.map { "See 'martlet \($0) --help-all' for more flags, such as \(example)." }
        return (lines + [hint].compactMap { $0 }).joined(separator: "\n")
    }

    /// Folds a usage line between its optional arguments. ArgumentParser wraps all other lines.
    private static func folded(_ line: Substring) -> String {
        guard line.hasPrefix("USAGE: ") else { return String(line) }
        let parts: [Substring] = line.split(separator: " [")
        var lines: [String] = [String(parts[0])]
        for part in parts.dropFirst() {
            if lines[lines.count - 1].count + 2 + part.count >= columns { lines.append("        ") }
            lines[lines.count - 1] += " [\(part)"
        }
        return lines.joined(separator: "\n")
    }
}

extension ArgumentVisibility {
    /// For flags that the short help omits.
    static var advanced: ArgumentVisibility { Help.shortened == nil ? .default : .hidden }

    /// For flags that only the short help of `command` has.
    static func advanced(exceptIn command: String) -> ArgumentVisibility {
        Help.shortened == command ? .default : .advanced
    }
}
