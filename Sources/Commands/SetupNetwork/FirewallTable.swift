import Wire

/// One table of iptables, as `iptables-save` prints it. Changes are lines for `iptables-restore --noflush`.
struct FirewallTable: Sendable {
    struct Rule: Sendable {
        /// The matches that count no packets, so that a second rule can have them too.
        private static let statelessMatches: Set<String> = [
            "addrtype", "comment", "conntrack", "icmp", "iprange", "mac", "mark", "multiport", "set", "state", "tcp",
            "udp",
        ]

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

        /// Whether a CNI plugin has added it for a pod of setup's network.
        var isOfPod: Bool { text.contains(#"name: \"martlet\""#) && target?.hasPrefix("CNI-") == true }

        /// A rule that returns the same packets to the calling chain; nil if a match counts packets.
        var returning: String? {
            guard let targetIndex else { return nil }
            let matches: [String] = Array(words[..<targetIndex])
            guard zip(matches, matches.dropFirst()).allSatisfy({ $0 != "-m" || Self.statelessMatches.contains($1) })
            else { return nil }
            return (matches + ["-j", "RETURN"]).joined(separator: " ").replacing("-m comment ", with: "")
        }

        /// Whether it matches new connections regardless of their addresses, ports and interfaces.
        var matchesAll: Bool {
            let matches: ArraySlice<String> = words[..<(targetIndex ?? words.count)]
            return matches.indices.allSatisfy { index in
                switch matches[index] {
                case "-m": true
                case "-p": ["tcp", "udp"].contains(words.dropFirst(index + 1).first ?? "")
                case "--state", "--ctstate":
                    words.dropFirst(index + 1).first?.split(separator: ",").contains("NEW") == true
                case let word: word != "!" && !word.hasPrefix("-")
                }
            }
        }
    }

    private static let depthMax: Int = 8
    /// From these chains on, ufw logs packets as blocked.
    private static let ufwDefaults: String = "ufw-after-"

    let name: String
    private var chains: [String: [Rule]] = [:]

    init(name: String, lines: [String]) {
        self.name = name
        for line in lines {
            let parts: [String] = line.split(separator: " ", maxSplits: 2).map(String.init)
            if line.hasPrefix(":") { chains[String(parts[0].dropFirst())] = [] }
            if parts.count > 1, parts[0] == "-A" {
                chains[parts[1], default: []].append(Rule(chain: parts[1], text: parts.count > 2 ? parts[2] : ""))
            }
        }
    }

    /// Returns nil unless the output has the whole table. For one with native nftables rules, it has only a comment.
    init?(name: String, saved: [String]) {
        let lines: [String] = saved.filter { !$0.hasPrefix("#") }
        guard lines.first == "*\(name)", lines.last == "COMMIT",
            lines.dropFirst().dropLast().allSatisfy({ $0.hasPrefix(":") || $0.hasPrefix("-A ") })
        else { return nil }
        self.init(name: name, lines: lines)
    }

    var chainNames: [String] { chains.keys.sorted() }

    var hasRules: Bool { chains.values.contains { !$0.isEmpty } }

    /// Whether a rule has a set or map of nftables, which iptables-save omits: it prints `ip daddr {A, B} drop` as `-j DROP`.
    ///
    /// - Parameter listing: The table, from `nft --json`.
    func omitsMatches(of listing: Value) -> Bool {
        let rules: [Value] = listing.items("nftables").map { $0.field("rule") }
        return rules.filter { chains[$0.text("chain") ?? ""] != nil }.flatMap { $0.items("expr") }.contains { part in
            let match: Value = part.field("match")
            if match.text("right")?.hasPrefix("@") == true { return true }
            return part.field("vmap") != .null || match.field("right").field("set") != .null
        }
    }

    subscript(chain: String) -> [Rule] { chains[chain] ?? [] }

    /// Returns the changes that give a chain these rules, and make a built-in chain lead to it.
    ///
    /// The jump follows the firewall's specific rules, which therefore apply to pods too. It precedes the rule that
    /// rejects everything else. The chain returns the packets that a specific rule after the jump denies.
    ///
    /// - Parameter moves: False to leave a jump where it is, because another program insists on the order.
    func changes(filling chain: String, with rules: [String], from builtIn: String, moves: Bool) -> [String] {
        let jump: String = "-j \(chain)"
        let present: [Int] = self[builtIn].indices.filter { self[builtIn][$0].text == jump }
        let others: [Rule] = self[builtIn].filter { $0.text != jump }
        let place: Int = others.firstIndex { isFinal($0) } ?? others.count
        let stays: Bool = present == [place] || (!moves && present.count == 1 && present[0] <= place)
        let later: [Rule] = Array(others[(stays ? present[0] : place)...])
        let wanted: [String] = denials(in: later).compactMap(\.returning) + rules
        let isCurrent: Bool = chains[chain]?.map(\.text) == wanted
        let filling: [String] = isCurrent ? [] : [":\(chain) - [0:0]"] + wanted.map { "-A \(chain) \($0)" }
        if stays { return filling }
        return filling + present.map { _ in "-D \(builtIn) \(jump)" } + ["-I \(builtIn) \(place + 1) \(jump)"]
    }

    /// Returns the changes that delete rules, and the chains that they lead to.
    func changes(deleting rules: [Rule]) -> [String] {
        let targets: [String] = Set(rules.compactMap(\.target)).sorted()
        return rules.map { "-D \($0.chain) \($0.text)" } + targets.flatMap { ["-F \($0)", "-X \($0)"] }
    }

    /// Returns the command that applies the changes at once; nil for none.
    func command(_ changes: [String], of firewall: Firewall = .ip) -> HostCommand? {
        guard !changes.isEmpty else { return nil }
        let lines: [String] = changes.filter { $0.hasPrefix(":") } + changes.filter { !$0.hasPrefix(":") }
        return HostCommand(
            "\(firewall.program)-restore", "--noflush", "--wait",
            input: (["*\(name)"] + lines + ["COMMIT\n"]).joined(separator: "\n"))
    }

    /// Returns the specific rules that deny packets, also from the chains that all packets enter.
    private func denials(in rules: [Rule], depth: Int = 0) -> [Rule] {
        guard depth < Self.depthMax else { return [] }
        return rules.prefix { $0.target != "RETURN" }.flatMap { rule -> [Rule] in
            guard let target = rule.target, !target.hasPrefix(Self.ufwDefaults) else { return [] }
            if rule.matchesAll { return denials(in: self[target], depth: depth + 1) }
            return deniesAll(target, depth: depth) ? [rule] : []
        }
    }

    private func isFinal(_ rule: Rule, depth: Int = 0) -> Bool {
        guard rule.matchesAll, let target = rule.target, depth < Self.depthMax else { return false }
        return deniesAll(target, depth: depth)
    }

    private func deniesAll(_ target: String, depth: Int) -> Bool {
        if ["DROP", "REJECT"].contains(target) || target.hasPrefix(Self.ufwDefaults) { return true }
        return self[target].prefix { $0.target != "RETURN" }.contains { isFinal($0, depth: depth + 1) }
    }
}
