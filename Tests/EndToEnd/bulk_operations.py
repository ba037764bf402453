"""Generates operations on a few objects that exist or not, for the comparison of the bulk service with REST."""

import dataclasses

RBAC = "/apis/rbac.authorization.k8s.io/v1"
NAMES = ["a", "b", "c", "d"]
#: The API version and the kind of each resource.
KINDS = {
    "configmaps": ("v1", "ConfigMap"),
    "pods": ("v1", "Pod"),
    "serviceaccounts": ("v1", "ServiceAccount"),
    "deployments": ("apps/v1", "Deployment"),
    "leases": ("coordination.k8s.io/v1", "Lease"),
    "events": ("events.k8s.io/v1", "Event"),
    "trees": ("example.com/v1", "Tree"),
    "namespaces": ("v1", "Namespace"),
    "certificatesigningrequests": ("certificates.k8s.io/v1", "CertificateSigningRequest"),
    "selfsubjectaccessreviews": ("authorization.k8s.io/v1", "SelfSubjectAccessReview"),
}
CLUSTER_SCOPED = {"namespaces", "certificatesigningrequests", "selfsubjectaccessreviews"}
SUBRESOURCES = {
    "status",
    "scale",
    "eviction",
    "binding",
    "token",
    "ephemeralcontainers",
    "resize",
    "finalize",
    "approval",
}
#: The bearer token and whom it impersonates. The last two are refused.
SENDERS = (
    [("admin-token", None)] * 5
    + [("ann-token", None)] * 3
    + [
        ("ann-token", "system:serviceaccount:{namespace}:default"),
        ("admin-token", "ann"),
        ("carl-token", "ann"),
        ("nobody-token", None),
        (None, None),
        ("nobody-token", "ann"),
        ("wrong-token", None),
    ]
)
RUNNING = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}


@dataclasses.dataclass
class Operation:
    #: create, update, apply, forced-apply, delete, or the type of a patch: merge, strategic, json.
    action: str
    resource: str
    name: str
    body: object
    subresource: str = ""


def manifest(resource, name, **fields):
    version, kind = KINDS[resource]
    return {"apiVersion": version, "kind": kind, **fields, "metadata": {"name": name, **fields.get("metadata", {})}}


def pod_spec(image="app:1"):
    container = {"name": "main", "image": image, "resources": {"requests": {"cpu": "100m"}}}
    return {"automountServiceAccountToken": False, "containers": [container]}


def content(chance, resource):
    """What the quota, the policy, the webhooks or validation reject from time to time."""
    replicas = chance.choice([1, 2, 3, 9, -1])
    template = {"metadata": {"labels": {"app": "x"}}, "spec": pod_spec()}
    return {
        "configmaps": {"data": {"colour": chance.choice(["red", "green", "green", "blue", "gone"])}},
        "pods": {
            "spec": pod_spec(chance.choice(["app:1", "app:2", ""])) | chance.choice([{}, {}, {}, {"overhead": {}}])
        },
        "serviceaccounts": {},
        "deployments": {
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": "x"}}, "template": template}
        },
        "leases": {"spec": {"holderIdentity": chance.choice(NAMES)}},
        "events": {
            "eventTime": "2026-01-01T00:00:00.000000Z",
            "reportingController": "a.b/c",
            "reportingInstance": "c",
            "action": "a",
            "reason": "r",
            "type": "Normal",
            "note": chance.choice(NAMES),
        },
        "trees": {"spec": {"replicas": replicas}},
    }[resource]


def on_object(chance):
    resource = chance.choice(
        ["configmaps"] * 3 + ["pods", "serviceaccounts", "deployments", "leases", "events", "trees"]
    )
    name = chance.choice(NAMES)
    metadata = chance.choice(
        [{}, {}, {}, {"finalizers": ["example.com/keep"]}, {"labels": {"app": "web"}}, {"colour": 1}]
    )
    whole = manifest(resource, name, metadata=metadata, **content(chance, resource))
    label = {"metadata": {"labels": {"step": chance.choice(NAMES)}}}
    action, body = chance.choice(
        [
            ("create", whole),
            ("create", whole),
            ("create", whole),
            ("update", whole),
            ("apply", whole),
            ("forced-apply", whole),
            ("update", whole | {"metadata": {"name": name, "resourceVersion": "1"}}),
            ("merge", label),
            ("strategic", label),
            ("merge", content(chance, resource)),
            ("merge", {"metadata": {"finalizers": None}}),
            ("merge", {"metadata": {"managedFields": []}}),
            ("json", [{"op": "add", "path": "/metadata/annotations", "value": {"a": "b"}}]),
            ("json", [{"op": "test", "path": "/metadata/name", "value": "a"}]),
            ("delete", {}),
            ("delete", {"propagationPolicy": "Foreground"}),
            ("delete", {"gracePeriodSeconds": 0}),
            ("delete", {"preconditions": {"uid": "other"}}),
        ]
    )
    return Operation(action, resource, name, body)


def on_subresource(chance, namespace):
    name, pod = chance.choice(NAMES), chance.choice([*NAMES, "running-0", "running-1", "running-2", "running-3"])
    scaled, replicas = chance.choice(["deployments", "trees"]), {"replicas": chance.choice([0, 2, 9, -1])}
    scale = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": name}, "spec": replicas}
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod}, "target": {"name": "node"}}
    debugger = {"spec": {"ephemeralContainers": [{"name": "debug", "image": "debug:1"}]}}
    resized = {"spec": {"containers": [{"name": "main", "resources": {"requests": {"cpu": "200m"}}}]}}
    approved = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    review = {"resourceAttributes": {"verb": "delete", "resource": "pods", "namespace": namespace}}
    return chance.choice(
        [
            Operation("merge", "pods", pod, {"status": RUNNING}, "status"),
            Operation("forced-apply", scaled, name, manifest(scaled, name, status=replicas), "status"),
            Operation(
                "update", "pods", pod, manifest("pods", pod, spec=pod_spec(), status={"phase": "Failed"}), "status"
            ),
            Operation(chance.choice(["update", "forced-apply"]), scaled, name, scale, "scale"),
            Operation("merge", scaled, name, {"spec": replicas}, "scale"),
            Operation("create", "pods", pod, eviction, "eviction"),
            *[Operation("create", "pods", pod, eviction | {"deleteOptions": {"dryRun": ["All"]}}, "eviction")] * 2,
            Operation("create", "pods", pod, binding, "binding"),
            Operation(
                "create",
                "serviceaccounts",
                "default",
                {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {"audiences": ["a"]}},
                "token",
            ),
            Operation("strategic", "pods", pod, debugger, "ephemeralcontainers"),
            Operation("strategic", "pods", pod, resized, "resize"),
            Operation(
                "update",
                "namespaces",
                namespace,
                manifest("namespaces", namespace, spec={"finalizers": []}),
                "finalize",
            ),
            Operation("merge", "certificatesigningrequests", namespace, approved, "approval"),
            Operation("create", "selfsubjectaccessreviews", "", manifest("selfsubjectaccessreviews", "", spec=review)),
        ]
    )


def operation(chance, namespace):
    return on_object(chance) if chance.random() < 0.55 else on_subresource(chance, namespace)


def cluster_objects(client_config):
    """The path and the body of each object that all namespaces share. `client_config` takes a webhook's path."""
    admission = "/apis/admissionregistration.k8s.io/v1/"
    scale = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
    part = {"type": "object", "properties": {"replicas": {"type": "integer", "minimum": 0, "default": 1}}}
    version = {
        "name": "v1",
        "served": True,
        "storage": True,
        "subresources": {"status": {}, "scale": scale},
        "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": part, "status": part}}},
    }
    yield (
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
        {
            "metadata": {"name": "trees.example.com"},
            "spec": {
                "group": "example.com",
                "scope": "Namespaced",
                "names": {"plural": "trees", "kind": "Tree"},
                "versions": [version],
            },
        },
    )

    def rules(*resources):
        return [{"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": resources}]

    for kind, path, resources in [
        ("mutating", "label", ["configmaps"]),
        ("validating", "check", ["configmaps", "pods/eviction"]),
    ]:
        yield (
            f"{admission}{kind}webhookconfigurations",
            {
                "metadata": {"name": path},
                "webhooks": [
                    {
                        "name": f"{path}.example.com",
                        "admissionReviewVersions": ["v1"],
                        "sideEffects": "None",
                        "timeoutSeconds": 30,
                        "clientConfig": client_config(path),
                        "rules": rules(*resources),
                    }
                ],
            },
        )
    yield (
        admission + "validatingadmissionpolicies",
        {
            "metadata": {"name": "few"},
            "spec": {
                "matchConstraints": {"resourceRules": rules("deployments", "deployments/scale")},
                "validations": [{"expression": "object == null || object.spec.?replicas.orValue(0) < 9"}],
            },
        },
    )
    yield (
        admission + "validatingadmissionpolicybindings",
        {"metadata": {"name": "few"}, "spec": {"policyName": "few", "validationActions": ["Deny", "Audit"]}},
    )
    yield from grant(
        RBAC + "/cluster",
        "carl",
        {"apiGroups": ["authentication.k8s.io"], "resources": ["users"], "verbs": ["impersonate:user-info"]},
    )


def grant(prefix, user, rule):
    name = user.replace(":", "-")
    kind = "ClusterRole" if prefix.endswith("cluster") else "Role"
    yield prefix + "roles", {"metadata": {"name": name}, "rules": [rule]}
    yield (
        prefix + "rolebindings",
        {
            "metadata": {"name": name},
            "roleRef": {"kind": kind, "name": name},
            "subjects": [{"kind": "User", "name": user}],
        },
    )


def namespace_objects(namespace, certificate_request):
    """As `cluster_objects`. A path that ends with `/status` is patched."""
    core, roles = f"/api/v1/namespaces/{namespace}/", f"{RBAC}/namespaces/{namespace}/"
    yield "/api/v1/namespaces", {"metadata": {"name": namespace}}
    yield (
        "/apis/certificates.k8s.io/v1/certificatesigningrequests",
        {
            "metadata": {"name": namespace},
            "spec": {"request": certificate_request, "signerName": "example.com/signer", "usages": ["client auth"]},
        },
    )
    yield core + "serviceaccounts", {"metadata": {"name": "default"}}
    everything = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}
    yield from grant(
        roles, "ann", everything | {"resources": ["configmaps", "serviceaccounts", "pods", "pods/eviction"]}
    )
    yield from grant(roles, f"system:serviceaccount:{namespace}:default", everything)
    yield from grant(roles, "nobody", everything | {"verbs": ["get", "list", "watch"]})
    yield from grant(roles, "system:anonymous", everything | {"resources": ["configmaps", "leases"]})
    yield from grant(roles, "carl", everything | {"verbs": ["impersonate-on:user-info:create"]})
    yield (
        core + "resourcequotas",
        {"metadata": {"name": "few"}, "spec": {"hard": {"configmaps": "3", "requests.cpu": "700m"}}},
    )
    for number in range(4):
        yield core + "pods", manifest("pods", f"running-{number}", metadata={"labels": {"app": "web"}}, spec=pod_spec())
        yield f"{core}pods/running-{number}/status", {"status": RUNNING}
    budgets = f"/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets"
    yield (
        budgets,
        {"metadata": {"name": "web"}, "spec": {"minAvailable": 2, "selector": {"matchLabels": {"app": "web"}}}},
    )
    yield (
        budgets + "/web/status",
        {
            "status": {
                "observedGeneration": 1,
                "disruptionsAllowed": 2,
                "currentHealthy": 4,
                "desiredHealthy": 2,
                "expectedPods": 4,
            }
        },
    )
