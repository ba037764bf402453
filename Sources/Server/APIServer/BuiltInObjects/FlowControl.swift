import Kubernetes
import Wire

// The flow schemas and priority levels with which a cluster begins.

extension BuiltInObject {
    /// - Parameter now: Returns the time for the condition of a new flow schema.
    static func flowControl(now: @escaping @Sendable () -> Timestamp) -> [BuiltInObject] {
        PriorityLevel.all.map(\.object) + FlowSchema.all.map { $0.object(now: now) }
    }
}

/// Decides whether the server or an operator controls the spec of a stored object.
private enum AutoUpdate {
    static let annotation = "apf.kubernetes.io/autoupdate-spec"

    /// Returns whether the server restores its own spec: always for mandatory objects, otherwise unless an operator has
    /// changed the spec or disabled updates by an annotation.
    static func isOn(_ metadata: MetaV1.ObjectMeta, isMandatory: Bool) -> Bool {
        if isMandatory { return true }
        switch metadata.annotations[annotation] {
        case "true": return true
        case "false": return false
        default: return metadata.generation == 1
        }
    }
}

private struct PriorityLevel {
    let name: String
    let shares: Int
    let lendablePercent: Int
    /// Number of queues, queues for each flow, and length limit of a queue; nil if requests are not queued.
    var queuing: (Int, Int, Int)?

    static let all = [
        PriorityLevel(name: "exempt", shares: 0, lendablePercent: 0),
        PriorityLevel(name: "catch-all", shares: 5, lendablePercent: 0),
        PriorityLevel(name: "system", shares: 30, lendablePercent: 33, queuing: (64, 6, 50)),
        PriorityLevel(name: "node-high", shares: 40, lendablePercent: 25, queuing: (64, 6, 50)),
        PriorityLevel(name: "leader-election", shares: 10, lendablePercent: 0, queuing: (16, 4, 50)),
        PriorityLevel(name: "workload-high", shares: 40, lendablePercent: 50, queuing: (128, 6, 50)),
        PriorityLevel(name: "workload-low", shares: 100, lendablePercent: 90, queuing: (128, 6, 50)),
        PriorityLevel(name: "global-default", shares: 20, lendablePercent: 50, queuing: (128, 6, 50)),
    ]

    private var spec: FlowcontrolV1.PriorityLevelConfigurationSpec {
        FlowcontrolV1.PriorityLevelConfigurationSpec { spec in
            guard name != "exempt" else {
                spec.type = "Exempt"
                spec.exempt = FlowcontrolV1.ExemptPriorityLevelConfiguration {
                    $0.nominalConcurrencyShares = shares
                    $0.lendablePercent = lendablePercent
                }
                return
            }
            spec.type = "Limited"
            spec.limited = FlowcontrolV1.LimitedPriorityLevelConfiguration {
                $0.nominalConcurrencyShares = shares
                $0.lendablePercent = lendablePercent
                $0.limitResponse.type = queuing == nil ? "Reject" : "Queue"
                $0.limitResponse.queuing = queuing.map { queues, handSize, length in
                    FlowcontrolV1.QueuingConfiguration {
                        ($0.queues, $0.handSize, $0.queueLengthLimit) = (queues, handSize, length)
                    }
                }
            }
        }
    }

    var object: BuiltInObject {
        let (name, spec) = (name, spec)
        let isMandatory = ["exempt", "catch-all"].contains(name)
        return BuiltInObject(
            FlowcontrolV1.PriorityLevelConfiguration {
                $0.metadata.name = name
                $0.metadata.annotations = [AutoUpdate.annotation: "true"]
                $0.spec = spec
            },
            revise: { stored in
                let isOn = AutoUpdate.isOn(stored.metadata, isMandatory: isMandatory)
                stored.metadata.annotations[AutoUpdate.annotation] = "\(isOn)"
                if isOn { stored.spec = spec }
            })
    }
}

private struct FlowSchema {
    /// `Group`, `User`, or `ServiceAccount` (all accounts of kube-system), and a name.
    typealias Subject = (kind: String, name: String)

    let name: String
    let level: String
    let precedence: Int
    /// How requests are divided into flows; nil if all belong to one flow.
    var distinguisher: String?
    let subjects: [Subject]
    var resources = [Self.everything]
    var paths = (verbs: ["*"], urls: ["*"])

    private typealias Rule = FlowcontrolV1.ResourcePolicyRule
    private static let everyone: [Subject] = [
        ("Group", "system:unauthenticated"), ("Group", "system:authenticated"),
    ]
    private static let everything = rule(["*"], "*", ["*"])

    private static func rule(
        _ verbs: [String], _ group: String, _ resources: [String], isOfCluster: Bool = true
    ) -> FlowcontrolV1.ResourcePolicyRule {
        Rule {
            $0.verbs = verbs
            $0.apiGroups = [group]
            $0.resources = resources
            $0.namespaces = ["*"]
            $0.clusterScope = isOfCluster
        }
    }

    /// - Source: Kubernetes' documentation, "API Priority and Fairness", and kube-apiserver's defaults.
    static let all = [
        FlowSchema(
            name: "exempt", level: "exempt", precedence: 1, subjects: [("Group", "system:masters")]),
        FlowSchema(
            name: "catch-all", level: "catch-all", precedence: 10_000, distinguisher: "ByUser",
            subjects: everyone),
        FlowSchema(
            name: "probes", level: "exempt", precedence: 2, subjects: everyone, resources: [],
            paths: (["get"], ["/healthz", "/readyz", "/livez"])),
        FlowSchema(
            name: "system-leader-election", level: "leader-election", precedence: 100,
            distinguisher: "ByUser",
            subjects: [
                ("User", "system:kube-controller-manager"), ("User", "system:kube-scheduler"),
                ("ServiceAccount", "*"),
            ],
            resources: [
                rule(["get", "create", "update"], "coordination.k8s.io", ["leases"], isOfCluster: false)
            ], paths: ([], [])),
        FlowSchema(
            name: "system-node-high", level: "node-high", precedence: 400, distinguisher: "ByUser",
            subjects: [("Group", "system:nodes")],
            resources: [
                rule(["*"], "", ["nodes", "nodes/status"]),
                rule(["*"], "coordination.k8s.io", ["leases"], isOfCluster: false),
            ], paths: ([], [])),
        FlowSchema(
            name: "system-nodes", level: "system", precedence: 500, distinguisher: "ByUser",
            subjects: [("Group", "system:nodes")]),
        FlowSchema(
            name: "kube-controller-manager", level: "workload-high", precedence: 800,
            distinguisher: "ByNamespace", subjects: [("User", "system:kube-controller-manager")]),
        FlowSchema(
            name: "kube-scheduler", level: "workload-high", precedence: 800,
            distinguisher: "ByNamespace", subjects: [("User", "system:kube-scheduler")]),
        FlowSchema(
            name: "kube-system-service-accounts", level: "workload-high", precedence: 900,
            distinguisher: "ByNamespace", subjects: [("ServiceAccount", "*")]),
        FlowSchema(
            name: "service-accounts", level: "workload-low", precedence: 9000,
            distinguisher: "ByUser", subjects: [("Group", "system:serviceaccounts")]),
        FlowSchema(
            name: "global-default", level: "global-default", precedence: 9900,
            distinguisher: "ByUser", subjects: everyone),
    ]

    private var spec: FlowcontrolV1.FlowSchemaSpec {
        FlowcontrolV1.FlowSchemaSpec { spec in
            spec.priorityLevelConfiguration.name = level
            spec.matchingPrecedence = precedence
            spec.distinguisherMethod = distinguisher.map { type in
                FlowcontrolV1.FlowDistinguisherMethod { $0.type = type }
            }
            spec.rules = [
                FlowcontrolV1.PolicyRulesWithSubjects { rules in
                    rules.subjects = subjects.map(Self.subject)
                    rules.resourceRules = resources
                    guard !paths.urls.isEmpty else { return }
                    rules.nonResourceRules = [
                        FlowcontrolV1.NonResourcePolicyRule {
                            ($0.verbs, $0.nonResourceURLs) = (paths.verbs, paths.urls)
                        }
                    ]
                }
            ]
        }
    }

    private static func subject(_ subject: Subject) -> FlowcontrolV1.Subject {
        FlowcontrolV1.Subject {
            $0.kind = subject.kind
            switch subject.kind {
            case "Group": $0.group = FlowcontrolV1.GroupSubject { $0.name = subject.name }
            case "User": $0.user = FlowcontrolV1.UserSubject { $0.name = subject.name }
            default:
                $0.serviceAccount = FlowcontrolV1.ServiceAccountSubject {
                    ($0.namespace, $0.name) = ("kube-system", subject.name)
                }
            }
        }
    }

    func object(now: @escaping @Sendable () -> Timestamp) -> BuiltInObject {
        let (name, spec, level) = (name, spec, level)
        let isMandatory = ["exempt", "catch-all"].contains(name)
        return BuiltInObject(
            FlowcontrolV1.FlowSchema {
                $0.metadata.name = name
                $0.metadata.annotations = [AutoUpdate.annotation: "true"]
                $0.spec = spec
            },
            revise: { stored in
                let isOn = AutoUpdate.isOn(stored.metadata, isMandatory: isMandatory)
                stored.metadata.annotations[AutoUpdate.annotation] = "\(isOn)"
                if isOn { stored.spec = spec }
            },
            reviseStatus: { stored in
                // The server's controller writes the condition of changed flow schemas.
                guard stored.spec == spec, stored.status.conditions.isEmpty else { return }
                stored.status.conditions = [
                    FlowcontrolV1.FlowSchemaCondition {
                        $0.type = "Dangling"
                        $0.status = "False"
                        $0.lastTransitionTime = Timestamp(seconds: now().seconds)
                        $0.reason = "Found"
                        $0.message =
                            "This FlowSchema references the PriorityLevelConfiguration object "
                            + "named \"\(level)\" and it exists"
                    }
                ]
            })
    }
}
