public import Kubernetes
public import Wire

/// The initial roles and bindings of a cluster.
public enum BootstrapPolicy {
    /// All objects as messages: ClusterRoles, ClusterRoleBindings, Roles, RoleBindings. Aggregated roles already
    /// contain their rules.
    public static let objects: [Message] = read(texts)

    private static let texts = [
        userRoles, editorRoles, componentRoles, controllerRoles, moreControllerRoles, bindings, rebalancerRoles,
    ]

    /// Returns ``objects`` with the permissions for parts of the API that are off by default.
    public static func objects(for optionalAPIs: OptionalAPIs) -> [Message] {
        let optional: [(roles: String, needs: [Features.Name])] = [
            (podGroupRoles, [.genericWorkload]),
            (podGroupClaimRoles, [.genericWorkload, .draWorkloadResourceClaims]),
            (jobWorkloadRoles, [.genericWorkload, .workloadWithJob]),
            (storageMigrationRoles, [.storageVersionMigrator]),
        ]
        let more = optional.filter { $0.needs.allSatisfy(optionalAPIs.features.has) }.map(\.roles)
        return more.isEmpty ? objects : read(texts + more)
    }

    private static func read(_ texts: [String]) -> [Message] {
        var reader = PolicyTextReader()
        for text in texts { reader.read(text) }
        let gathered = gathering(reader.clusterRoles)
        return gathered.map(\.tree) + reader.clusterRoleBindings.map(\.tree)
            + reader.roles.map(\.tree) + reader.roleBindings.map(\.tree)
    }

    /// Fills in the rules of aggregated roles. These can be nested: admin contains edit, which contains view.
    private static func gathering(_ roles: [RbacV1.ClusterRole]) -> [RbacV1.ClusterRole] {
        let gathered = roles.map { role in
            var role = role
            role.rules =
                RoleAggregation.rules(
                    of: role, among: roles, matches: matchesLabels) ?? role.rules
            return role
        }
        return gathered == roles ? roles : gathering(gathered)
    }

    /// The rules of a cluster role; empty if it does not exist.
    static func rules(ofClusterRole name: String) -> [PolicyRule] {
        objects.lazy.compactMap { RbacV1.ClusterRole($0) }
            .first { $0.metadata.name == name }?.rules.map(PolicyRule.init) ?? []
    }

    private static func matchesLabels(
        _ selector: MetaV1.LabelSelector, _ labels: [String: String]
    ) -> Bool {
        selector.matchLabels.allSatisfy { labels[$0.key] == $0.value }
    }

    static let autoUpdate = "rbac.authorization.kubernetes.io/autoupdate"

    /// Returns the correction that gives a stored role or binding at least its initial content. Nil if none is needed,
    /// or if an annotation disables corrections.
    ///
    /// Added rules, subjects, labels and annotations are kept.
    ///
    /// - Source: kube-apiserver's reconciliation of roles.
    public static func correction(of stored: Message, to wanted: Message) -> Correction? {
        guard let old = RoleObject(stored), let new = RoleObject(wanted),
            old.metadata.annotations[autoUpdate] != "false"
        else { return nil }
        guard old.roleRef == new.roleRef else {
            // The roleRef of a binding is immutable.
            return .recreate(wanted, uid: old.metadata.uid)
        }
        var corrected = old
        corrected.metadata.annotations.merge(new.metadata.annotations) { own, _ in own }
        corrected.metadata.labels.merge(new.metadata.labels) { own, _ in own }
        corrected.subjects += new.subjects.filter { !old.subjects.contains($0) }
        if let selectors = new.aggregation {
            corrected.aggregation =
                (old.aggregation ?? [])
                + selectors.filter { !(old.aggregation ?? []).contains($0) }
        } else {
            corrected.aggregation = nil
            let held = old.rules.map(PolicyRule.init)
            corrected.rules += new.rules.filter {
                !RuleCover.covers(held, PolicyRule($0))
            }
        }
        let tree = corrected.tree
        return tree == stored ? nil : .update(tree)
    }
}

/// How to correct a stored object.
public enum Correction: Equatable, Sendable {
    case update(Message)
    /// An immutable field differs: delete the object with this uid and create this one.
    case recreate(Message, uid: String)
}

/// The common fields of the four kinds of roles and bindings.
private struct RoleObject {
    private var original: Message
    var metadata: MetaV1.ObjectMeta
    var rules: [RbacV1.PolicyRule] = []
    /// The selectors of an aggregated role; nil for other roles.
    var aggregation: [MetaV1.LabelSelector]?
    var subjects: [RbacV1.Subject] = []
    var roleRef: RbacV1.RoleRef?

    init?(_ tree: Message) {
        original = tree
        if let role = RbacV1.ClusterRole(tree) {
            (metadata, rules) = (role.metadata, role.rules)
            aggregation = role.aggregationRule?.clusterRoleSelectors
        } else if let role = RbacV1.Role(tree) {
            (metadata, rules) = (role.metadata, role.rules)
        } else if let binding = RbacV1.ClusterRoleBinding(tree) {
            (metadata, subjects, roleRef) = (binding.metadata, binding.subjects, binding.roleRef)
        } else if let binding = RbacV1.RoleBinding(tree) {
            (metadata, subjects, roleRef) = (binding.metadata, binding.subjects, binding.roleRef)
        } else {
            return nil
        }
    }

    var tree: Message {
        if var role = RbacV1.ClusterRole(original) {
            (role.metadata, role.rules) = (metadata, rules)
            role.aggregationRule = aggregation.map { selectors in
                RbacV1.AggregationRule { $0.clusterRoleSelectors = selectors }
            }
            return role.tree
        }
        if var role = RbacV1.Role(original) {
            (role.metadata, role.rules) = (metadata, rules)
            return role.tree
        }
        if var binding = RbacV1.ClusterRoleBinding(original) {
            (binding.metadata, binding.subjects) = (metadata, subjects)
            return binding.tree
        }
        if var binding = RbacV1.RoleBinding(original) {
            (binding.metadata, binding.subjects) = (metadata, subjects)
            return binding.tree
        }
        return original
    }
}
