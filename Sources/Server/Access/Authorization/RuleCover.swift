import APIErrors
import Authentication
import Wire

/// Computes whether rules contain others, which decides who may grant them.
enum RuleCover {
    /// Returns the parts of `wanted` that no rule of `held` contains, each with one verb and one resource.
    ///
    /// - Throws: 413 if the rules have too many combinations.
    static func missing(from held: [PolicyRule], of wanted: [PolicyRule]) throws(APIError) -> [PolicyRule] {
        var missing: [PolicyRule] = []
        // Whoever binds a role usually has that role.
        let verbatim: Set<PolicyRule> = wanted.count > 1 ? Set(held) : []
        for rule in wanted where !verbatim.contains(rule) {
            for group in rule.apiGroups {
                let ofGroup = try held.narrowed(by: \.apiGroups, group) { $0.apiGroups.holds(group) }
                for resource in rule.resources {
                    let rules = try ofGroup.narrowed(by: \.resources, resource) { $0.covers(resource: resource) }
                    let subject = PolicyRule(verbs: [], apiGroups: [group], resources: [resource])
                    try addMissing(rule.verbs, rule.resourceNames, on: subject, from: rules, to: &missing)
                }
            }
            for path in rule.nonResourceURLs {
                let rules = try held.narrowed(by: \.nonResourceURLs, path) { $0.covers(path: path) }
                try addMissing(
                    rule.verbs, [], on: PolicyRule(verbs: [], nonResourceURLs: [path]), from: rules, to: &missing)
            }
        }
        return missing
    }

    /// Whether `held` contains a built-in rule. False if that takes more than the current budget.
    static func covers(_ held: [PolicyRule], _ wanted: PolicyRule) -> Bool {
        (try? missing(from: held, of: [wanted]))?.isEmpty ?? false
    }

    /// - Parameter held: The rules that cover the resource or the path of `subject`.
    private static func addMissing(
        _ verbs: [String], _ names: [String], on subject: PolicyRule, from held: [PolicyRule],
        to missing: inout [PolicyRule]
    ) throws(APIError) {
        for verb in verbs {
            let rules = try held.narrowed(by: \.verbs, verb) { $0.verbs.holds(verb) }
            if rules.contains(where: \.resourceNames.isEmpty) { continue }
            try Budget.chargeRequest(steps: rules.reduce(steps(for: names)) { $0 + steps(for: $1.resourceNames) })
            let covered = TextSet(rules.flatMap(\.resourceNames))
            var atom = subject
            atom.verbs = [verb]
            for part in names.isEmpty ? [[]] : names.filter({ !covered.contains($0) }).map({ [$0] }) {
                atom.resourceNames = part
                // The response has a line for each.
                let texts = atom.verbs + atom.apiGroups + atom.resources + atom.nonResourceURLs + part
                try Budget.chargeRequest(steps: texts.reduce(100) { $0 + $1.utf8.count })
                missing.append(atom)
            }
        }
    }

    private static func steps(for names: [String]) -> Int { names.reduce(0) { $0 + 1 + $1.utf8.count / 64 } }

    /// Joins the verbs of rules that are otherwise equal and have one resource.
    static func compact(_ rules: [PolicyRule]) -> [PolicyRule] {
        var compacted: [PolicyRule] = []
        var places: [PolicyRule: Int] = [:]
        for rule in rules {
            guard rule.isSimple else { compacted.append(rule); continue }
            var subject = rule
            subject.verbs = []
            if let place = places[subject] {
                compacted[place].verbs += rule.verbs
            } else {
                places[subject] = compacted.count
                compacted.append(rule)
            }
        }
        return compacted
    }
}

extension PolicyRule {
    fileprivate var isSimple: Bool {
        resourceNames.count <= 1 && nonResourceURLs.isEmpty
            && apiGroups.count == 1 && resources.count == 1
    }

    fileprivate func covers(resource: String) -> Bool {
        if resources.holds(resource) { return true }
        guard let slash = resource.firstIndex(of: "/") else { return false }
        return resources.contains("*\(resource[slash...])")
    }

    fileprivate func covers(path: String) -> Bool {
        nonResourceURLs.contains { own in
            if own == path { return true }
            guard own.hasSuffix("*") else { return false }
            return path.hasPrefix(String(own.dropLast { $0 == "*" }))
        }
    }

    /// The text in messages about escalation.
    var description: String {
        let parts = [
            ("APIGroups", apiGroups), ("Resources", resources),
            ("NonResourceURLs", nonResourceURLs), ("ResourceNames", resourceNames),
            ("Verbs", verbs),
        ].filter { !$0.1.isEmpty }.map { "\($0.0):\($0.1.quotedList)" }
        return "{\(parts.joined(separator: ", "))}"
    }
}

extension [String] {
    fileprivate func holds(_ wanted: String) -> Bool { contains("*") || contains(wanted) }
}

extension [PolicyRule] {
    /// Returns the rules that cover a text, and spends for comparing it with one list of each rule.
    fileprivate func narrowed(
        by list: (PolicyRule) -> [String], _ text: String, _ covers: (PolicyRule) -> Bool
    ) throws(APIError) -> [PolicyRule] {
        try Budget.chargeRequest(steps: 1 + reduce(0) { $0 + 1 + list($1).count } * (1 + text.utf8.count / 32) / 2)
        return filter(covers)
    }
}
