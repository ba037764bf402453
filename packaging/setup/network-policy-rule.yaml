# Rejects new NetworkPolicies while a node has the pod network of `martlet setup` or Flannel, which do not enforce them.
# Deleting the binding lifts the rule. Setup applies this file only if the policy is missing, so the policy comes last.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: martlet-network-policies}
spec:
  policyName: martlet-network-policies
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: martlet-network-policies}
spec:
  paramKind: {apiVersion: v1, kind: Node}
  matchConstraints:
    resourceRules:
    - {apiGroups: [networking.k8s.io], apiVersions: ["*"], resources: [networkpolicies], operations: [CREATE]}
  validations:
  - expression: "!has(params.metadata.annotations) || !('martlet.dev/pod-network' in params.metadata.annotations)"
    reason: Forbidden
    message: >-
      the pod network of martlet setup does not enforce NetworkPolicies: install a network plugin
      (docs/nodes.md#network-plugins), or lift this rule with:
      kubectl delete validatingadmissionpolicybinding martlet-network-policies
  - expression: "!has(params.metadata.annotations) || !('flannel.alpha.coreos.com/backend-type' in params.metadata.annotations)"
    reason: Forbidden
    message: >-
      Flannel does not enforce NetworkPolicies: install something that does
      (docs/nodes.md#network-plugins), and lift this rule with:
      kubectl delete validatingadmissionpolicybinding martlet-network-policies
