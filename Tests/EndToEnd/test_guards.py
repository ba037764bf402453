"""What keeps unwanted objects out of a cluster, as kubectl shows it."""
from waiting import eventually

POD = """
apiVersion: v1
kind: Pod
metadata: {name: NAME}
spec:
  containers: [{name: main, image: example.com/web:1, securityContext: CONTEXT}]
"""
DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {hostNetwork: true, containers: [{name: main, image: example.com/web:1}]}
"""


def pod(name, context="{}"):
    return POD.replace("NAME", name).replace("CONTEXT", context)


def refusal(kubectl, *words, stdin=None):
    """Standard error of a call that fails."""
    done = kubectl.run(*words, stdin=stdin)
    assert done.returncode != 0, done.stdout
    return done.stderr


def test_namespaces_refuse_insecure_pods(kubectl, namespace):
    kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=baseline")
    refused = refusal(kubectl, "-n", namespace, "apply", "-f", "-", stdin=pod("root", "{privileged: true}"))
    assert ('pods "root" is forbidden: violates PodSecurity "baseline:latest": privileged '
            '(container "main" must not set securityContext.privileged=true)') in refused
    kubectl("-n", namespace, "apply", "-f", "-", stdin=pod("plain"))


def test_authors_of_workloads_are_warned(kubectl, namespace):
    kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=baseline")
    done = kubectl.run("-n", namespace, "apply", "-f", "-", stdin=DEPLOYMENT)
    assert done.returncode == 0
    assert 'Warning: would violate PodSecurity "baseline:latest": host namespaces (hostNetwork=true)' in done.stderr

    def event():
        events = kubectl.json("-n", namespace, "get", "events", "--field-selector", "reason=FailedCreate")["items"]
        return any('violates PodSecurity "baseline:latest"' in event["message"] for event in events)
    eventually(event)


def test_a_stricter_namespace_names_its_pods(kubectl, namespace):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=pod("plain"))
    done = kubectl.run("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    assert done.returncode == 0
    assert (f'Warning: existing pods in namespace "{namespace}" violate the new PodSecurity enforce level '
            '"restricted:latest"') in done.stderr
    assert "Warning: plain: allowPrivilegeEscalation != false, unrestricted capabilities" in done.stderr
    wrong = refusal(kubectl, "label", "namespace", namespace, "--overwrite", "pod-security.kubernetes.io/enforce=strict")
    assert "must be one of privileged, baseline, restricted" in wrong


POLICY = """
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: NAME}
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}
  validations:
  - expression: object.spec.replicas <= int(params.data.most)
    messageExpression: "'at most ' + params.data.most + ' replicas'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: NAME}
spec:
  policyName: NAME
  validationActions: [Deny]
  paramRef: {name: limits, parameterNotFoundAction: Deny}
  matchResources:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}}
"""
SIDECAR = """
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: NAME}
spec:
  reinvocationPolicy: IfNeeded
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  matchConditions:
  - {name: once, expression: "!object.spec.containers.exists(c, c.name == 'mesh')"}
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: >
        Object{spec: Object.spec{containers: [
          Object.spec.containers{name: "mesh", image: "example.com/mesh:1"}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: NAME}
spec:
  policyName: NAME
  matchResources:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NAME}}
"""


def policy(text, name):
    return text.replace("NAME", name)


def test_a_policy_with_parameters_limits_replicas(kubectl, namespace):
    kubectl("apply", "-f", "-", stdin=policy(POLICY, namespace))
    kubectl("-n", namespace, "create", "configmap", "limits", "--from-literal", "most=2")
    kubectl("-n", namespace, "create", "deployment", "web", "--image", "example.com/web:1")
    patch = ("-n", namespace, "patch", "deployment", "web", "-p", '{"spec": {"replicas": 3}}')
    assert (f"ValidatingAdmissionPolicy '{namespace}' with binding '{namespace}' denied request: "
            "at most 2 replicas") in refusal(kubectl, *patch)
    eventually(lambda: kubectl.json("get", "validatingadmissionpolicy", namespace)["status"]["observedGeneration"] == 1)
    kubectl("delete", "-f", "-", stdin=policy(POLICY, namespace))
    kubectl(*patch)


def test_a_policy_adds_a_container_to_pods(kubectl, namespace):
    kubectl("apply", "-f", "-", stdin=policy(SIDECAR, namespace))
    kubectl("-n", namespace, "apply", "-f", "-", stdin=pod("web"))
    containers = kubectl.json("-n", namespace, "get", "pod", "web")["spec"]["containers"]
    assert sorted(container["name"] for container in containers) == ["main", "mesh"]
    kubectl("delete", "-f", "-", stdin=policy(SIDECAR, namespace))


def test_a_policy_that_cannot_work_is_refused(kubectl, namespace):
    wrong = policy(POLICY, namespace).replace("object.spec.replicas", "objct.spec.replicas")
    refused = refusal(kubectl, "apply", "-f", "-", stdin=wrong)
    assert "spec.validations[0].expression: Invalid value:" in refused
    assert "undeclared reference to 'objct'" in refused
    kubectl("delete", "validatingadmissionpolicybinding", namespace, "--ignore-not-found")
