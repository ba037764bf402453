internal import Kubernetes
internal import Wire

/// The specs of the priority levels and flow schemas `exempt` and `catch-all`, which nobody can change.
///
/// - Source: k8s.io/apiserver/pkg/apis/flowcontrol/bootstrap.
enum FixedFlowControl {
    @Sendable static func checkSchema(_ schema: FlowcontrolV1.FlowSchema, _ errors: inout ErrorCollector) {
        let name = schema.metadata.name
        guard let fixed = schemas[name], schema.spec != fixed else { return }
        errors.invalid("spec", InternalValue(schema.spec), "spec of '\(name)' must equal the fixed value")
    }

    @Sendable static func checkLevel(
        _ level: FlowcontrolV1.PriorityLevelConfiguration, _ errors: inout ErrorCollector
    ) {
        switch level.metadata.name {
        case "exempt":
            guard level.spec.type != "Exempt" || level.spec.limited != nil else { return }
            errors.invalid(
                "spec", InternalValue(level.spec),
                "spec of 'exempt' except the 'spec.exempt' field must equal the fixed value")
        case "catch-all":
            guard level.spec != catchAll else { return }
            errors.invalid("spec", InternalValue(level.spec), "spec of 'catch-all' must equal the fixed value")
        default: break
        }
    }

    private static let catchAll = FlowcontrolV1.PriorityLevelConfigurationSpec {
        $0.type = "Limited"
        $0.limited = FlowcontrolV1.LimitedPriorityLevelConfiguration {
            ($0.nominalConcurrencyShares, $0.lendablePercent) = (5, 0)
            $0.limitResponse.type = "Reject"
        }
    }

    private static let schemas = [
        "exempt": schema("exempt", precedence: 1, groups: ["system:masters"]),
        "catch-all": schema(
            "catch-all", precedence: 10_000, groups: ["system:unauthenticated", "system:authenticated"],
            distinguisher: "ByUser"),
    ]

    /// A schema for all requests of some groups.
    private static func schema(
        _ level: String, precedence: Int, groups: [String], distinguisher: String? = nil
    ) -> FlowcontrolV1.FlowSchemaSpec {
        FlowcontrolV1.FlowSchemaSpec {
            $0.priorityLevelConfiguration.name = level
            $0.matchingPrecedence = precedence
            $0.distinguisherMethod = distinguisher.map { type in
                FlowcontrolV1.FlowDistinguisherMethod { $0.type = type }
            }
            $0.rules = [
                FlowcontrolV1.PolicyRulesWithSubjects {
                    $0.subjects = groups.map { name in
                        FlowcontrolV1.Subject {
                            $0.kind = "Group"
                            $0.group = FlowcontrolV1.GroupSubject { $0.name = name }
                        }
                    }
                    $0.resourceRules = [
                        FlowcontrolV1.ResourcePolicyRule {
                            ($0.verbs, $0.apiGroups, $0.resources) = (["*"], ["*"], ["*"])
                            ($0.clusterScope, $0.namespaces) = (true, ["*"])
                        }
                    ]
                    $0.nonResourceRules = [
                        FlowcontrolV1.NonResourcePolicyRule {
                            ($0.verbs, $0.nonResourceURLs) = (["*"], ["*"])
                        }
                    ]
                }
            ]
        }
    }
}
