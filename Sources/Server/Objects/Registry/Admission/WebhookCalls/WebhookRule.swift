import Kubernetes
import Wire

/// A rule that selects requests for a webhook.
struct WebhookRule: Sendable {
    private let operations: [String]
    private let groups: [String]
    private let versions: [String]
    /// `pods`, `pods/status`, `pods/*`, `*` or `*/*`, split at the slash.
    private let resources: [(name: Substring, subresource: Substring)]
    private let scope: String

    init(_ rule: AdmissionregistrationV1.RuleWithOperations) {
        operations = rule.operations
        groups = rule.rule.apiGroups
        versions = rule.rule.apiVersions
        resources = rule.rule.resources.map { text in
            let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            return (parts[0], parts.count == 2 ? parts[1] : "")
        }
        scope = rule.rule.scope ?? "*"
    }

    /// - Parameter type: The resource's kind, in one of its versions.
    func matches(_ write: WriteClass, as type: MessageType) -> Bool {
        guard let resource = type.resource else { return false }
        return isInScope(resource)
            && operations.contains { $0 == "*" || $0 == write.verb.rawValue }
            && groups.contains { $0 == "*" || $0 == type.group }
            && versions.contains { $0 == "*" || $0 == type.version }
            && resources.contains { rule in
                (rule.name == "*" || rule.name == resource.name)
                    && (rule.subresource == "*" || rule.subresource == write.shownSubresource)
            }
    }

    private func isInScope(_ resource: Resource) -> Bool {
        switch scope {
        case "*": true
        case "Namespaced": resource.isNamespaced
        case "Cluster": !resource.isNamespaced
        default: false
        }
    }
}
