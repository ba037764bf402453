# Images must name a version, so that a restarted pod does not run another one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: versioned-images}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}
    - {operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments, statefulsets, daemonsets]}
    - {operations: [CREATE, UPDATE], apiGroups: [batch], apiVersions: [v1], resources: [jobs]}
  # An object that is older than the policy can still have its finalizers removed.
  matchConditions:
  - name: spec-changes
    expression: oldObject == null || object.spec != oldObject.spec
  variables:
  - name: pod
    expression: dyn(object.spec).?template.spec.orValue(dyn(object.spec))
  - name: unversioned
    expression: >-
      (variables.pod.containers + variables.pod.?initContainers.orValue([]))
      .filter(c, !c.image.matches(':[^/]+$') || c.image.endsWith(':latest'))
  validations:
  - expression: size(variables.unversioned) == 0
    messageExpression: >-
      'image ' + string(variables.unversioned[0].image) + ' needs a digest, or a tag other than latest'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: versioned-images}
spec:
  policyName: versioned-images
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]
