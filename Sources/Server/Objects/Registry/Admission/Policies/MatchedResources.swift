import APIErrors
import Kubernetes
import Wire

/// The requests that a policy or a binding applies to.
struct MatchedResources: Sendable {
    private struct Rule: Sendable {
        let rule: WebhookRule
        /// Empty for all objects.
        let names: [String]

        init(_ rule: AdmissionregistrationV1.NamedRuleWithOperations) {
            self.rule = WebhookRule(rule.ruleWithOperations)
            names = rule.resourceNames
        }

        func matches(_ request: AdmissionRequest, as type: MessageType) -> Bool {
            rule.matches(request.plan.write, as: type)
                && (names.isEmpty || names.contains(request.operation.name ?? request.object.metadata.name))
        }
    }

    private let rules: [Rule]
    private let excluded: [Rule]
    /// Whether the rules also match requests for their resources in another group or version.
    private let matchesEquivalents: Bool
    let selector: RequestSelector

    init(_ resources: AdmissionregistrationV1.MatchResources) {
        rules = resources.resourceRules.map(Rule.init)
        excluded = resources.excludeResourceRules.map(Rule.init)
        matchesEquivalents = resources.matchPolicy == "Equivalent"
        selector = RequestSelector(namespaces: resources.namespaceSelector, objects: resources.objectSelector)
    }

    /// Whether the rules can match some of the writes.
    func mayMatch(_ write: WriteClass, _ equivalents: [MessageType]) -> Bool {
        let types: [MessageType] = [write.servedType] + (matchesEquivalents ? equivalents : [])
        func matches(_ rule: Rule) -> Bool { types.contains { rule.rule.matches(write, as: $0) } }
        return (rules.isEmpty || rules.contains(where: matches))
            && !excluded.contains { $0.names.isEmpty && matches($0) }
    }

    /// Returns the resource's kind in the version of the rule that matches; nil if none does.
    ///
    /// - Parameter equivalents: The other kinds in which the resource's objects are served.
    func kind(of request: AdmissionRequest, _ equivalents: [MessageType]) throws(APIError) -> MessageType? {
        guard match(excluded, request, equivalents) == nil,
            let kind = rules.isEmpty ? request.operation.servedType : match(rules, request, equivalents)
        else { return nil }
        return try selector.selects(request) ? kind : nil
    }

    private func match(
        _ rules: [Rule], _ request: AdmissionRequest, _ equivalents: [MessageType]
    ) -> MessageType? {
        let type = request.operation.servedType
        if rules.contains(where: { $0.matches(request, as: type) }) { return type }
        guard matchesEquivalents, !equivalents.isEmpty else { return nil }
        return rules.lazy.compactMap { rule in equivalents.first { rule.matches(request, as: $0) } }.first
    }
}
