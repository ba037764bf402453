"""The objects that the soak test creates and deletes."""
from dataclasses import dataclass
from typing import Any

JSON = dict[str, Any]


@dataclass(frozen=True)
class Manifest:
    """An object without its name, and how often one is created."""

    #: The path of the collection.
    path: str
    #: One is created in every so many rounds.
    every: int
    body: JSON
    #: A merge patch that is applied halfway through the object's life.
    patch: JSON | None = None


def manifests(namespace: str, name: str) -> list[Manifest]:
    """One object of each kind. Labels, selectors and references contain the name, so they never repeat either."""
    def path(version: str, plural: str) -> str:
        return f"{'/api' if version == 'v1' else '/apis'}/{version}/namespaces/{namespace}/{plural}"

    def template(app: str, **spec: str) -> JSON:
        container = {"name": "c", "image": f"image:{name}", "resources": {"requests": {"cpu": "1m"}}}
        return {"metadata": {"labels": {"app": app}}, "spec": {"containers": [container], **spec}}

    def workload(app: str, **spec: object) -> JSON:
        return {"spec": {"selector": {"matchLabels": {"app": app}}, "template": template(app), **spec}}

    job = {"spec": {"template": template(f"job-{name}", restartPolicy="Never")}}
    rollout = {"spec": {"template": {"metadata": {"annotations": {"restarted": name}}}}}
    rbac = "rbac.authorization.k8s.io"
    return [
        Manifest(path("v1", "configmaps"), 1, {"data": {name: "x" * 1000}}, {"data": {name: "y" * 500}}),
        Manifest(path("v1", "events"), 1, {
            "involvedObject": {"kind": "ConfigMap", "namespace": namespace, "name": name},
            "reason": "Tested", "message": name, "type": "Normal"}),
        Manifest(path("coordination.k8s.io/v1", "leases"), 1, {"spec": {"holderIdentity": name}},
                 {"spec": {"leaseTransitions": 1}}),
        Manifest(path("v1", "pods"), 2, template(f"pod-{name}")),
        Manifest(path("v1", "pods"), 7, {"spec": {
            "containers": [{"name": "c", "image": "i"}], "nodeSelector": {"pool": name}}}),
        Manifest(path("apps/v1", "deployments"), 3, workload(name, replicas=2), rollout),
        Manifest(path("v1", "services"), 3, {"spec": {"selector": {"app": name}, "ports": [{"port": 80}]}}),
        Manifest(path("batch/v1", "jobs"), 3, job),
        Manifest(path("v1", "secrets"), 3, {"stringData": {"password": name}}),
        Manifest(path("v1", "serviceaccounts"), 3, {}),
        Manifest(path(f"{rbac}/v1", "rolebindings"), 3, {
            "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "view"},
            "subjects": [{"kind": "ServiceAccount", "namespace": namespace, "name": name}]}),
        Manifest(path("policy/v1", "poddisruptionbudgets"), 9, {
            "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": name}}}}),
        Manifest(path("autoscaling/v2", "horizontalpodautoscalers"), 9, {"spec": {
            "maxReplicas": 3, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}}}),
        Manifest(path("apps/v1", "statefulsets"), 11, workload(f"set-{name}", replicas=1), rollout),
        Manifest(path("apps/v1", "daemonsets"), 13, workload(f"daemon-{name}")),
        Manifest(path("batch/v1", "cronjobs"), 13, {"spec": {"schedule": "* * * * *", "jobTemplate": job}}),
        Manifest(path("v1", "resourcequotas"), 13, {"spec": {"hard": {"services.nodeports": "10"}}}),
        Manifest(path("v1", "persistentvolumeclaims"), 11, {"spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}),
        Manifest("/api/v1/nodes", 17, {"spec": {"unschedulable": True}}),
    ]


def definition(group: str) -> JSON:
    """A CustomResourceDefinition of the kind Tree."""
    spec = {"type": "object", "properties": {"height": {"type": "integer"}},
            "x-kubernetes-validations": [{"rule": "self.height > 0"}]}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    return {"metadata": {"name": f"trees.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"plural": "trees", "kind": "Tree"},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}
