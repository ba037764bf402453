internal import Kubernetes
internal import Wire

/// Roles and their bindings.
enum RoleRules {
    static let group = "rbac.authorization.k8s.io"

    static let kinds = [
        KindRules(RbacV1.Role.self) { role in
            role.traits = .createdByUpdate
            role.names = Syntax.pathSegment
            role.checks = [
                checks(
                    RbacV1.Role.self,
                    .rule { (role: RbacV1.Role, errors) in
                        errors.each("rules", of: role.rules) { rule($1, isNamespaced: true, &$0) }
                    })
            ]
        },
        KindRules(RbacV1.ClusterRole.self) { role in
            role.traits = .createdByUpdate
            role.names = Syntax.pathSegment
            role.checks = [
                checks(
                    RbacV1.ClusterRole.self,
                    .rule { (role: RbacV1.ClusterRole, errors) in
                        errors.each("rules", of: role.rules) { rule($1, isNamespaced: false, &$0) }
                    }, .each("aggregationRule")),
                checks(
                    RbacV1.AggregationRule.self,
                    .required(
                        "clusterRoleSelectors",
                        "at least one clusterRoleSelector required if "
                            + "aggregationRule is non-nil"),
                    .each("clusterRoleSelectors")),
            ]
        },
        KindRules(RbacV1.RoleBinding.self) { binding in
            binding.traits = .createdByUpdate
            binding.names = Syntax.pathSegment
            binding.defaults = [
                defaults(RbacV1.RoleRef.self, ["apiGroup": Default(.string(group))]),
                defaults(RbacV1.Subject.self) { subject in
                    if subject.apiGroup.isEmpty, ["User", "Group"].contains(subject.kind) {
                        subject.apiGroup = group
                    }
                },
            ]
            binding.checks = [
                checks(
                    RbacV1.RoleBinding.self,
                    .rule { (binding: RbacV1.RoleBinding, errors) in
                        roleRef(binding.roleRef, ["Role", "ClusterRole"], &errors)
                        errors.each("subjects", of: binding.subjects) {
                            subject($1, isNamespaced: true, &$0)
                        }
                    })
            ]
            binding.checkUpdate = { new, old, _, errors in
                checkSame(new.roleRef, old.roleRef, &errors)
            }
        },
        KindRules(RbacV1.ClusterRoleBinding.self) { binding in
            binding.traits = .createdByUpdate
            binding.names = Syntax.pathSegment
            binding.checks = [
                checks(
                    RbacV1.ClusterRoleBinding.self,
                    .rule { (binding: RbacV1.ClusterRoleBinding, errors) in
                        roleRef(binding.roleRef, ["ClusterRole"], &errors)
                        errors.each("subjects", of: binding.subjects) {
                            subject($1, isNamespaced: false, &$0)
                        }
                    })
            ]
            binding.checkUpdate = { new, old, _, errors in
                checkSame(new.roleRef, old.roleRef, &errors)
            }
        },
    ]

    private static func rule(
        _ rule: RbacV1.PolicyRule, isNamespaced: Bool, _ errors: inout ErrorCollector
    ) {
        if rule.verbs.isEmpty {
            errors.required("verbs", "verbs must contain at least one value")
        }
        if !rule.nonResourceURLs.isEmpty {
            let shown = JSONValue(rule.nonResourceURLs.value)
            if isNamespaced {
                errors.invalid(
                    "nonResourceURLs", shown,
                    "namespaced rules cannot apply to non-resource URLs")
            }
            if !rule.apiGroups.isEmpty || !rule.resources.isEmpty || !rule.resourceNames.isEmpty {
                errors.invalid(
                    "nonResourceURLs", shown,
                    "rules cannot apply to both regular resources and non-resource URLs")
            }
            return
        }
        if rule.apiGroups.isEmpty {
            errors.required("apiGroups", "resource rules must supply at least one api group")
        }
        if rule.resources.isEmpty {
            errors.required("resources", "resource rules must supply at least one resource")
        }
    }

    private static func roleRef(
        _ role: RbacV1.RoleRef, _ kinds: [String], _ errors: inout ErrorCollector
    ) {
        errors.at("roleRef") { errors in
            errors.oneOf([group], "apiGroup", role.apiGroup)
            errors.oneOf(kinds, "kind", role.kind)
            if role.name.isEmpty {
                errors.required("name")
            } else {
                errors.invalid("name", role.name, Syntax.pathSegment(role.name))
            }
        }
    }

    private static func checkSame(
        _ new: RbacV1.RoleRef, _ old: RbacV1.RoleRef, _ errors: inout ErrorCollector
    ) {
        if new != old { errors.invalid("roleRef", InternalValue(new), "cannot change roleRef") }
    }

    private static func subject(
        _ subject: RbacV1.Subject, isNamespaced: Bool, _ errors: inout ErrorCollector
    ) {
        if subject.name.isEmpty { errors.required("name") }
        switch subject.kind {
        case "ServiceAccount":
            if !subject.name.isEmpty {
                errors.invalid("name", subject.name, Syntax.dnsSubdomain(subject.name))
            }
            if !subject.apiGroup.isEmpty {
                errors.notSupported("apiGroup", subject.apiGroup, [""])
            }
            if !isNamespaced, subject.namespace.isEmpty { errors.required("namespace") }
        case "User", "Group": errors.oneOf([group], "apiGroup", subject.apiGroup)
        default:
            errors.notSupported("kind", subject.kind, ["ServiceAccount", "User", "Group"])
        }
    }
}
