import ArgumentParser
import Manifests
import Posix

/// Names the command that a mistyped or guessed word may mean.
package enum CommandHint {
    /// What people type who know other tools.
    private static let synonyms: [String: String] = [
        "start": "serve", "run": "serve", "server": "serve", "backup": "snapshot", "ls": "list", "rm": "remove",
        "convert": "encode", "lint": "validate", "init": "setup", "install": "setup",
    ]

    /// Returns nil unless a word stands where a command should, and is none.
    ///
    /// - Parameter others: Further programs whose commands may be meant.
    package static func message(
        for words: [String], of root: any ParsableCommand.Type, others: [any ParsableCommand.Type] = []
    ) -> String? {
        var group: any ParsableCommand.Type = root
        var path: [String] = [name(of: root)]
        for word in words {
            let commands: [any ParsableCommand.Type] = group.configuration.subcommands
            guard !commands.isEmpty, !word.hasPrefix("-"), word != "help" else { return nil }
            guard let next = commands.first(where: { name(of: $0) == word }) else {
                let all: [[String]] =
                    paths(below: group, path) + ([root] + others).flatMap { paths(below: $0, [name(of: $0)]) }
                let remedy: String =
                    meant(by: word, among: all, beside: path).map { "did you mean \"\($0.joined(separator: " "))\"?" }
                    ?? "see \(path.joined(separator: " ")) --help"
                return "\"\(word.printable)\" is not a command: \(remedy)"
            }
            group = next
            path.append(word)
        }
        return nil
    }

    private static func meant(by word: String, among all: [[String]], beside group: [String]) -> [String]? {
        func find(_ name: String?, in paths: [[String]]) -> [String]? {
            name.flatMap { name in paths.first { $0[$0.count - 1] == name } }
        }
        func closest(in paths: [[String]]) -> [String]? {
            find(Spelling.closest(to: word, in: paths.compactMap(\.last)), in: paths)
        }
        let siblings: [[String]] = all.filter { $0.count == group.count + 1 && $0.starts(with: group) }
        return find(word, in: all) ?? closest(in: siblings) ?? find(synonyms[word], in: all) ?? closest(in: all)
    }

    /// The commands that help shows, the nearest first.
    private static func paths(below group: any ParsableCommand.Type, _ path: [String]) -> [[String]] {
        let commands: [any ParsableCommand.Type] = group.configuration.subcommands.filter {
            $0.configuration.shouldDisplay
        }
        return commands.map { path + [name(of: $0)] } + commands.flatMap { paths(below: $0, path + [name(of: $0)]) }
    }

    private static func name(of command: any ParsableCommand.Type) -> String {
        command.configuration.commandName ?? "\(command)".lowercased()
    }
}
