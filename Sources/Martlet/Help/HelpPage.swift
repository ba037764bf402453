import ByteText

/// The text of `--help`, split into the parts that ArgumentParser prints.
struct HelpPage: CustomStringConvertible {
    struct Section {
        /// The line above the entries, such as `OPTIONS:`. Empty for closing remarks.
        var heading: String
        /// The lines of each flag, argument or subcommand.
        var entries: [String]
    }

    static let columns: Int = 80
    /// A width at which ArgumentParser wraps nothing.
    static let unwrapped: Int = 100_000

    /// Empty if the command has no abstract.
    var overview: String
    var usage: String
    var sections: [Section]

    /// Returns nil for a text that is not a help page, such as the version.
    init?(_ text: String) {
        let blocks: [Substring] = text.split(separator: "\n\n")
        guard let usageIndex = blocks.firstIndex(where: { $0.hasPrefix("USAGE: ") }) else { return nil }
        overview = blocks[..<usageIndex].joined(separator: "\n\n")
        usage = String(blocks[usageIndex])
        sections = blocks[(usageIndex + 1)...].map(Self.section)
    }

    var description: String {
        let lists: [String] = sections.filter { !$0.entries.isEmpty }.map { section in
            (section.heading.isEmpty ? section.entries : [section.heading] + section.entries).joined(separator: "\n")
        }
        return ([overview, usage] + lists).filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    /// Wraps each paragraph of `text` at ``columns``, wherever its lines ended before.
    ///
    /// Indented lines are examples, which stay as they are so that they can be pasted.
    static func reflowed(_ text: String) -> String {
        var lines: [String] = []
        var isInParagraph = false
        for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
            guard !line.isEmpty, !line.hasPrefix(" ") else {
                lines.append(String(line))
                isInParagraph = false
                continue
            }
            if line.hasPrefix("- ") { isInParagraph = false }
            for word in line.split(separator: " ") {
                if isInParagraph, let last = lines.last, last.count + 1 + word.count < columns {
                    lines[lines.count - 1] += " \(word)"
                } else {
                    lines.append(String(word))
                }
                isInParagraph = true
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Wraps a usage line at ``columns``, between its optional arguments.
    static func wrapped(usage: String) -> String {
        let parts: [Substring] = usage.split(separator: " [")
        var lines: [String] = parts.prefix(1).map(String.init)
        for part in parts.dropFirst() {
            if let last = lines.last, last.count + 2 + part.count < columns {
                lines[lines.count - 1] += " [\(part)"
            } else {
                lines.append("         [\(part)")
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Returns the long name of an entry's flag, such as `--data-dir`; nil for an argument or a subcommand.
    static func flag(of entry: String) -> String? {
        let words: [Substring] = entry.split { $0.isWhitespace || $0 == "," }
        return words.prefix { $0.hasPrefix("-") }.first { $0.hasPrefix("--") }.map(String.init)
    }

    private static func section(_ block: Substring) -> Section {
        var section = Section(heading: "", entries: [])
        for line in block.split(separator: "\n") {
            if line.hasPrefix("   "), !section.entries.isEmpty {
                section.entries[section.entries.count - 1] += "\n\(line)"
            } else if line.hasPrefix(" ") {
                section.entries.append(String(line))
            } else {
                section.heading = String(line)
            }
        }
        return section
    }
}
