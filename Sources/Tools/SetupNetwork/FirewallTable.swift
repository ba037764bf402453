import Wire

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

        /// Whether a CNI plugin has added it for a pod of setup's network.
        var isOfPod: Bool { text.contains(#"name: \"martlet\""#) && target?.hasPrefix("CNI-") == true }

        var matches: RuleMatches { RuleMatches(words: Array(words[..<(targetIndex ?? words.count)])) }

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

    private typealias Denial = (rule: Rule, matches: RuleMatches)

    static let depthMax: Int = 8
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
        guard let first = lines.first, first.utf8.elementsEqual("*\(name)".utf8),
            let last = lines.last, last.utf8.elementsEqual("COMMIT".utf8),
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
        let (present, place, later) = placement(of: jump, in: builtIn, moves: moves)
        let returns: [String] = denials(in: later).map { ($0.matches.words + ["-j RETURN"]).joined(separator: " ") }
        let wanted: [String] = returns + rules
        let isCurrent: Bool = chains[chain]?.map(\.text) == wanted
        let filling: [String] = isCurrent ? [] : [":\(chain) - [0:0]"] + wanted.map { "-A \(chain) \($0)" }
        if present == [place] { return filling }
        return filling + present.map { _ in "-D \(builtIn) \(jump)" } + ["-I \(builtIn) \(place + 1) \(jump)"]
    }

    /// Returns the denials for which the chain returns more packets than they deny.
    ///
    /// - Parameter ports: The destination ports that the chain admits; nil for all.
    func widenedDenials(after chain: String, in builtIn: String, moves: Bool, ports: Set<UInt16>?) -> [Rule] {
        denials(in: placement(of: "-j \(chain)", in: builtIn, moves: moves).later).filter { denial in
            if let ports, let denied = denial.matches.ports,
                !denied.contains(where: { ports.contains(where: $0.contains) })
            {
                return false
            }
            return !denial.matches.isExact
        }.map { $0.rule }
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

    /// Returns where a jump is, where it belongs, and the rules after that place.
    private func placement(of jump: String, in chain: String, moves: Bool) -> (
        present: [Int], place: Int, later: [Rule]
    ) {
        let present: [Int] = self[chain].indices.filter { self[chain][$0].text == jump }
        let others: [Rule] = self[chain].filter { $0.text != jump }
        let last: Int = others.firstIndex { isFinal($0) } ?? others.count
        let place: Int = !moves && present.count == 1 ? min(present[0], last) : last
        return (present, place, Array(others[place...]))
    }

    /// Returns the specific rules that deny packets, also from nested chains. Their matches cover at least those packets.
    ///
    /// - Parameter outer: The conditions under which packets reach the rules; nil if all new connections do.
    private func denials(in rules: [Rule], within outer: RuleMatches? = nil, depth: Int = 0) -> [Denial] {
        var found: [Denial] = []
        var hasExceptions: Bool = false
        for rule in rules {
            guard let target = rule.target, outer?.excludes(rule.matches) != true else { continue }
            if target == "RETURN" {
                if rule.matches.isExact, rule.matches.words.isEmpty { break }
                hasExceptions = true
                continue
            }
            var matches: RuleMatches = rule.matches.within(outer ?? RuleMatches())
            if hasExceptions { matches.isExact = false }
            let isSpecific: Bool = outer != nil || hasExceptions || !rule.matchesAll
            if isSpecific, ["DROP", "REJECT"].contains(target) {
                found.append((rule, matches))
            } else if depth < Self.depthMax {
                found += denials(in: self[target], within: isSpecific ? matches : nil, depth: depth + 1)
            } else if !self[target].isEmpty {
                matches.isExact = false
                found.append((rule, matches))
            }
        }
        return found
    }

    /// Whether a rule without any condition denies what reaches it.
    func deniesTheRest(in chain: String, depth: Int = 0) -> Bool {
        self[chain].prefix { $0.target != "RETURN" }.contains { rule in
            guard let target = rule.target, rule.matchesAll, !rule.matches.words.contains("-p"), depth < Self.depthMax
            else { return false }
            return ["DROP", "REJECT"].contains(target) || deniesTheRest(in: target, depth: depth + 1)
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
