/// What a packet must match in a rule of iptables, in a form that a second rule can have too.
struct RuleMatches: Sendable {
    private struct Clause: Equatable, Sendable {
        /// An option such as `-d`, or a module such as `tcp`.
        let name: String
        var words: [String]
    }

    /// In the order of iptables-save, which prints them before the modules.
    private static let options: [String] = ["-s", "-d", "-i", "-o", "-p", "-f"]
    /// The modules that count no packets.
    private static let stateless: Set<String> = [
        "addrtype", "connmark", "conntrack", "icmp", "iprange", "length", "mac", "mark", "multiport", "physdev",
        "pkttype", "set", "state", "tcp", "udp",
    ]
    private static let alwaysTrue: Set<String> = ["comment", "nfacct"]

    private var clauses: [Clause] = []
    /// False if a condition is left out, so that more packets match.
    var isExact: Bool = true

    init(words: [String] = []) {
        var all: [Clause] = []
        var negation: [String] = []
        for (word, next) in zip(words, Array(words.dropFirst()) + [""]) {
            if word == "!" {
                negation = [word]
                continue
            }
            if word == "-m" || Self.options.contains(word) || all.isEmpty {
                all.append(Clause(name: word == "-m" ? next : word, words: []))
            }
            all[all.count - 1].words += negation + [word]
            negation = []
        }
        all.removeAll { Self.alwaysTrue.contains($0.name) }
        clauses = all.filter { Self.options.contains($0.name) || Self.stateless.contains($0.name) }
        isExact = clauses.count == all.count
    }

    var words: [String] { clauses.flatMap(\.words) }

    /// The destination ports; nil for all ports or a negation.
    var ports: [ClosedRange<UInt16>]? {
        guard let list = (value(of: "--dport") ?? value(of: "--dports"))?.split(separator: ",") else { return nil }
        let ranges: [ClosedRange<UInt16>] = list.compactMap { item in
            let ends: [UInt16] = item.split(separator: ":").compactMap { UInt16($0) }
            guard let first = ends.first, let last = ends.last, first <= last else { return nil }
            return first...last
        }
        return ranges.count == list.count ? ranges : nil
    }

    /// Whether no packet matches both, because of their protocols.
    func excludes(_ other: RuleMatches) -> Bool {
        guard let own = value(of: "-p"), let others = other.value(of: "-p") else { return false }
        return own != others
    }

    /// Returns nil if the option is missing or negated.
    func value(of option: String) -> String? {
        let all: [String] = words
        guard let index = all.firstIndex(of: option), all[..<index].last != "!" else { return nil }
        return all.dropFirst(index + 1).first
    }

    /// Adds the conditions of the jumps that lead to the rule, unless one rule cannot have both.
    func within(_ outer: RuleMatches) -> RuleMatches {
        let added: [Clause] = outer.clauses.filter { !clauses.contains($0) }
        var both: RuleMatches = self
        guard Set(added.map(\.name)).isDisjoint(with: clauses.map(\.name)) else {
            both.isExact = false
            return both
        }
        let all: [Clause] = added + clauses
        both.clauses = Self.options.flatMap { option in all.filter { $0.name == option } }
        both.clauses += all.filter { !Self.options.contains($0.name) }
        both.isExact = isExact && outer.isExact
        return both
    }
}
