import CEL
import Kubernetes
import Wire

typealias AdmissionPolicy = AdmissionregistrationV1.ValidatingAdmissionPolicy

/// Finds mistakes in the expressions of a policy that only the schemas of the matched kinds show. The policy works
/// without it, and reads fields when it runs.
struct PolicyTypeCheck {
    /// A resource in a policy's rules.
    struct Resource: Hashable, Comparable {
        let group: String
        let version: String
        let name: String

        static func < (one: Resource, other: Resource) -> Bool {
            (one.group, one.version, one.name) < (other.group, other.version, other.name)
        }
    }

    /// Kinds that are checked at most.
    ///
    /// - Source: maxTypesToCheck in apiserver/pkg/admission/plugin/policy/validating/typechecking.go.
    private static let kindsMax = 10

    /// The matched kinds whose schemas are known.
    var kinds: [MessageType]
    /// The kind of the parameters, if its schema is known.
    var parameter: MessageType?

    /// Returns the resources that a policy names; rules with wildcards name none.
    static func resources(of policy: AdmissionPolicy) -> [Resource] {
        var found: Set<Resource> = []
        for rule in (policy.spec.matchConstraints?.resourceRules ?? []).map(\.ruleWithOperations.rule) {
            guard !(rule.apiGroups + rule.apiVersions).contains("*") else { continue }
            // The first combinations consist of the first elements of each list.
            let names = rule.resources.filter { !$0.contains("*") && !$0.contains("/") }
            let lists = [names, rule.apiGroups, rule.apiVersions].map { Set($0).sorted().prefix(kindsMax) }
            guard Budget.spend(steps: 10 * lists.map(\.count).reduce(1, *)) else { break }
            for name in lists[0] {
                for group in lists[1] {
                    for version in lists[2] {
                        found.insert(Resource(group: group, version: version, name: name))
                    }
                }
            }
        }
        return Array(found.sorted().prefix(kindsMax))
    }

    /// Returns Kubernetes' warnings, in the order of the expressions.
    func warnings(about policy: AdmissionPolicy) -> [AdmissionregistrationV1.ExpressionWarning] {
        let compilers = kinds.map { ($0, compiler(policy, $0)) }
        var warnings: [AdmissionregistrationV1.ExpressionWarning] = []
        func check(_ source: String, _ field: String) {
            let issues = compilers.compactMap { kind, compiler in
                compiler.issues(in: source).map { issue in
                    "\(kind.group)/\(kind.version), Kind=\(kind.kind): \(issue)\n"
                }
            }
            if issues.isEmpty { return }
            warnings.append(
                AdmissionregistrationV1.ExpressionWarning {
                    $0.fieldRef = field
                    $0.warning = issues.joined(separator: "\n")
                })
        }
        for (index, validation) in policy.spec.validations.enumerated() {
            check(validation.expression, "spec.validations[\(index)].expression")
            if validation.messageExpression.isEmpty { continue }
            check(validation.messageExpression, "spec.validations[\(index)].messageExpression")
        }
        return warnings
    }

    private func compiler(_ policy: AdmissionPolicy, _ kind: MessageType) -> PolicyCompiler {
        let parameter = policy.spec.paramKind == nil ? nil : self.parameter.map { CELType(of: $0) } ?? .dyn
        var compiler = PolicyCompiler(hasVariables: true, object: CELType(of: kind), parameter: parameter)
        for variable in policy.spec.variables { _ = compiler.declare(variable.name, variable.expression) }
        return compiler
    }
}
