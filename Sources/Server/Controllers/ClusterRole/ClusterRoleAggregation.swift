import APIClient
import APIErrors
import Kubernetes
import Wire

/// Writes the rules of the selected roles into each cluster role that has an aggregation rule.
public struct ClusterRoleAggregation: Controller {
    public static let name = "clusterrole-aggregation-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let roles: Informer
    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        roles = context.informers.informer(RbacV1.ClusterRole.messageType, .label)
        loop.reconciles(roles)
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let role = roles.view(RbacV1.ClusterRole.self, key), let rule = role.aggregationRule else {
                return nil
            }
            let keys = Set(
                rule.clusterRoleSelectors.map { SelectorKey("", selector: $0.matchLabels, in: .label, of: roles) })
            var others: [String: RbacV1.ClusterRole] = [:]
            for key in keys {
                let found: [RbacV1.ClusterRole] = roles.views(RbacV1.ClusterRole.self, .label, key.text)
                try Budget.require(steps: found.count)
                for other in found { others[other.metadata.name] = other }
            }
            try await writer.perform(try Self.writes(role, among: Array(others.values)))
            return nil
        }
    }

    /// Returns the rules of all selected roles without duplicates, ordered by role name.
    static func writes(
        _ role: RbacV1.ClusterRole, among roles: [RbacV1.ClusterRole]
    ) throws(APIError) -> [Write] {
        guard let aggregation = role.aggregationRule else { return [] }
        var rules: [RbacV1.PolicyRule] = []
        var seen: Set<RbacV1.PolicyRule> = []
        var unselected = roles.filter { $0 != role }.sorted { $0.metadata.name < $1.metadata.name }.map {
            (role: $0, labels: $0.metadata.labels)
        }
        for selector in aggregation.clusterRoleSelectors {
            let selector = try LabelSelector(checked: selector)
            try Budget.require(steps: unselected.count + selector.steps(toMatch: unselected.count))
            let selected = unselected.filter { selector.matches($0.labels) }
            unselected.removeAll { selector.matches($0.labels) }
            rules += selected.flatMap { $0.role.rules }.filter { seen.insert($0).inserted }
        }
        guard rules != role.rules else { return [] }
        var updated = role
        updated.rules = rules
        return [.update(updated.tree)]
    }
}
