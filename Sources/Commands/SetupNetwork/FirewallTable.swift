/// One table of iptables, as `iptables-save` prints it. Changes are lines for `iptables-restore --noflush`.
struct FirewallTable: Sendable {
    struct Rule: Sendable {
        let chain: String
        /// What follows `-A CHAIN`.
        let text: String
        /// Without the comment.
        private let words: [String]

        init(chain: String, text: String) {
            self.chain = chain
            self.text = text
            var words: [String] = text.split(separator: " ").map(String.init)
            if let start = words.firstIndex(of: "--comment"), start + 1 < words.count {
                let isQuoted: Bool = words[start + 1].hasPrefix("\"")
                let end: Int? = words[(start + 1)...].firstIndex { $0.hasSuffix("\"") && !$0.hasSuffix("\\\"") }
                words.removeSubrange(start...((isQuoted ? end : nil) ?? start + 1))
            }
            self.words = words
        }

        private var targetIndex: Int? { words.lastIndex { $0 == "-j" || $0 == "-g" } }

        var target: String? { targetIndex.flatMap { words.dropFirst($0 + 1).first } }

        /// Whether it matches new connections regardless of their addresses, ports and interfaces.
        var matchesAll: Bool {
            let matches: ArraySlice<String> = words[..<(targetIndex ?? words.count)]
            return matches.indices.allSatisfy { index in
                switch matches[index] {
                case "-m", "-p": true
                case "--state", "--ctstate":
                    words.dropFirst(index + 1).first?.split(separator: ",").contains("NEW") == true
                case let word: word != "!" && !word.hasPrefix("-")
                }
            }
        }
    }

    private static let depthMax: Int = 8

    let name: String
    private var chains: [String: [Rule]] = [:]

    init(name: String, lines: [String]) {
        self.name = name
        for line in lines {
            let parts: [String] = line.split(separator: " ", maxSplits: 2).map(String.init)
            if line.hasPrefix(":") { chains[String(parts[0].dropFirst())] = [] }
            if parts.count == 3, parts[0] == "-A" {
                chains[parts[1], default: []].append(Rule(chain: parts[1], text: parts[2]))
            }
        }
    }

    subscript(chain: String) -> [Rule] { chains[chain] ?? [] }

    /// Returns the changes that give a chain these rules, and make a built-in chain lead to it.
    ///
    /// The jump follows the firewall's specific rules, which therefore apply to pods too. It precedes the rule that
    /// rejects everything else.
    ///
    /// - Parameter moves: False to leave a jump where it is, because another program insists on the order.
    func changes(filling chain: String, with rules: [String], from builtIn: String, moves: Bool) -> [String] {
        let isCurrent: Bool = chains[chain]?.map(\.text) == rules
        let filling: [String] = isCurrent ? [] : [":\(chain) - [0:0]"] + rules.map { "-A \(chain) \($0)" }
        let jump: String = "-j \(chain)"
        let present: [Int] = self[builtIn].indices.filter { self[builtIn][$0].text == jump }
        let others: [Rule] = self[builtIn].filter { $0.text != jump }
        let place: Int = others.firstIndex { isFinal($0) } ?? others.count
        if present == [place] || (!moves && present.contains { $0 <= place }) { return filling }
        return filling + present.map { _ in "-D \(builtIn) \(jump)" } + ["-I \(builtIn) \(place + 1) \(jump)"]
    }

    /// Returns the changes that delete rules, and the chains that they lead to.
    func changes(deleting rules: [Rule]) -> [String] {
        let targets: [String] = Set(rules.compactMap(\.target)).sorted()
        return rules.map { "-D \($0.chain) \($0.text)" } + targets.flatMap { ["-F \($0)", "-X \($0)"] }
    }

    /// Returns the command that applies the changes at once; nil for none.
    func command(_ changes: [String]) -> HostCommand? {
        guard !changes.isEmpty else { return nil }
        let lines: [String] = changes.filter { $0.hasPrefix(":") } + changes.filter { !$0.hasPrefix(":") }
        return HostCommand(
            "iptables-restore", "--noflush", "--wait",
            input: (["*\(name)"] + lines + ["COMMIT\n"]).joined(separator: "\n"))
    }

    private func isFinal(_ rule: Rule, depth: Int = 0) -> Bool {
        guard rule.matchesAll, let target = rule.target, depth < Self.depthMax else { return false }
        // From there on, ufw logs packets as blocked.
        if ["DROP", "REJECT"].contains(target) || target.hasPrefix("ufw-after-") { return true }
        return self[target].prefix { $0.target != "RETURN" }.contains { isFinal($0, depth: depth + 1) }
    }
}
