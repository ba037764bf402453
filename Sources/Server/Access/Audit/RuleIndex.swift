import Authorization

/// The rules of an audit policy that can match each resource and verb, in the policy's order.
struct RuleIndex: Sendable {
    private struct ByVerb: Sendable {
        var named: [String: [AuditPolicy.Rule]] = [:]
        /// For verbs that no rule names.
        let others: [AuditPolicy.Rule]

        init(_ rules: [AuditPolicy.Rule]) {
            others = rules.filter(\.verbs.isEmpty)
            for verb in Set(rules.flatMap(\.verbs)) {
                named[verb] = rules.filter { $0.verbs.isEmpty || $0.verbs.contains(verb) }
            }
        }
    }

    private var named: [String: ByVerb] = [:]
    /// For paths, and for resources that no rule names.
    private let others: ByVerb

    init(_ rules: [AuditPolicy.Rule]) {
        others = ByVerb(rules.filter { $0.canMatch(resource: nil) })
        for resource in Set(rules.flatMap(\.resources).flatMap(\.resources).map(\.resource)) {
            named[resource] = ByVerb(rules.filter { $0.canMatch(resource: resource) })
        }
    }

    func candidates(for asked: Attributes) -> [AuditPolicy.Rule] {
        let rules: ByVerb = named[asked.resource] ?? others
        return rules.named[asked.verb] ?? rules.others
    }
}

extension AuditPolicy.Rule {
    fileprivate func canMatch(resource: String?) -> Bool {
        resources.isEmpty
            || resources.contains { group in
                group.resources.isEmpty || group.resources.contains { $0.resource == "*" || $0.resource == resource }
            }
    }
}
