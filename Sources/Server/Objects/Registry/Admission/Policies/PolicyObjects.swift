import Kubernetes
import Wire

// Validating and mutating policies have kinds of their own, with the same fields for what they apply to.

/// A policy as it is stored.
protocol PolicyObject: MessageView {
    associatedtype Spec: PolicySpec
    var metadata: MetaV1.ObjectMeta { get }
    var spec: Spec { get }
}

protocol PolicySpec {
    var paramKind: AdmissionregistrationV1.ParamKind? { get }
    var matchConstraints: AdmissionregistrationV1.MatchResources? { get }
    var variables: [AdmissionregistrationV1.Variable] { get }
    var failurePolicy: String? { get }
    var matchConditions: [AdmissionregistrationV1.MatchCondition] { get }
}

/// A binding of a policy as it is stored.
protocol PolicyBindingObject: MessageView {
    associatedtype Spec: PolicyBindingSpec
    var metadata: MetaV1.ObjectMeta { get }
    var spec: Spec { get }
}

protocol PolicyBindingSpec {
    var policyName: String { get }
    var paramRef: AdmissionregistrationV1.ParamRef? { get }
    var matchResources: AdmissionregistrationV1.MatchResources? { get }
    var validationActions: [String] { get }
}

extension AdmissionregistrationV1.ValidatingAdmissionPolicy: PolicyObject {}
extension AdmissionregistrationV1.ValidatingAdmissionPolicySpec: PolicySpec {}
extension AdmissionregistrationV1.ValidatingAdmissionPolicyBinding: PolicyBindingObject {}
extension AdmissionregistrationV1.ValidatingAdmissionPolicyBindingSpec: PolicyBindingSpec {}
extension AdmissionregistrationV1.MutatingAdmissionPolicy: PolicyObject {}
extension AdmissionregistrationV1.MutatingAdmissionPolicySpec: PolicySpec {}
extension AdmissionregistrationV1.MutatingAdmissionPolicyBinding: PolicyBindingObject {}
extension AdmissionregistrationV1.MutatingAdmissionPolicyBindingSpec: PolicyBindingSpec {
    var validationActions: [String] { [] }
}
