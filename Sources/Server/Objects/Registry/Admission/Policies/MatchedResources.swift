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
            rule.matches(type, subresource: request.shownSubresource, operation: request.operationName)
                && (names.isEmpty || names.contains(request.operation.name ?? request.object.metadata.name))
        }
    }

    private let rules: [Rule]
    private let excluded: [Rule]
    /// Whether the rules also match requests for their resources in another group or version.
    private let matchesEquivalents: Bool
    private let selector: RequestSelector

    init(_ resources: AdmissionregistrationV1.MatchResources) {
        rules = resources.resourceRules.map(Rule.init)
        excluded = resources.excludeResourceRules.map(Rule.init)
        matchesEquivalents = resources.matchPolicy == "Equivalent"
        selector = RequestSelector(namespaces: resources.namespaceSelector, objects: resources.objectSelector)
    }

    /// Returns the resource's kind in the version of the rule that matches; nil if none does.
    ///
    /// - Parameter equivalents: The other kinds in which the resource's objects are served.
    func kind(of request: AdmissionRequest, _ equivalents: [MessageType]) throws(APIError) -> MessageType? {
        if let rehearsal = request.registry.rehearsal {
            // Names and labels may select another write of the recipe.
            let mayMatch: Bool = ([request.operation.servedType] + equivalents).contains { type in
                rules.contains {
                    $0.rule.matches(type, subresource: request.shownSubresource, operation: request.operationName)
                }
            }
            if mayMatch || rules.isEmpty { rehearsal.refuse() }
            return nil
        }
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
