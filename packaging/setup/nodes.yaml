# What a cluster needs before `martlet setup` adds a node to it.

# Rejects new NetworkPolicies while a node has the pod network of `martlet setup` or Flannel, which do not enforce them.
# Deleting the binding lifts the rule. Setup applies the labelled objects only if the policy is missing, so it comes second.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: martlet-network-policies, labels: {martlet.dev/applied: once}}
spec:
  policyName: martlet-network-policies
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: martlet-network-policies, labels: {martlet.dev/applied: once}}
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
---
# Lets the nodes of `martlet setup` find each other's pods and the API servers. kube-proxy can read the same.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "martlet:setup-nodes"}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [list]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "martlet:setup-nodes"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "martlet:setup-nodes"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers:kubeadm:default-node-token"}
