"""Built-in objects of the size that production clusters have. No two applications have the same shape."""

import base64
import datetime
from random import Random
from typing import Any

Object = dict[str, Any]
RBAC = "rbac.authorization.k8s.io"
LEASES = "coordination.k8s.io/v1"
NAME_LABEL = "app.kubernetes.io/name"
NODE_CONDITIONS = ["MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable", "Ready"]
POD_CONDITIONS = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"]


def word(random: Random) -> str:
    return "".join(random.choice("bdfgklmnprstv") + random.choice("aeiou") for _ in range(random.randint(4, 6)))


def words(random: Random, least: int, most: int) -> list[str]:
    return list(dict.fromkeys(word(random) for _ in range(random.randint(least, most))))


def timestamp(step: int, precision: str = "seconds") -> str:
    return (datetime.datetime(2026, 1, 1) + datetime.timedelta(seconds=10 * step)).isoformat("T", precision) + "Z"


def new(api_version: str, kind: str, name: str = "", namespace: str = "", **fields: Any) -> Object:
    metadata = {key: value for key, value in (("name", name), ("namespace", namespace)) if value}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata | fields.pop("metadata", {}), **fields}


def collection_of(value: Object) -> str:
    root = "/api/v1" if value["apiVersion"] == "v1" else f"/apis/{value['apiVersion']}"
    if namespace := value["metadata"].get("namespace"):
        root += f"/namespaces/{namespace}"
    return f"{root}/{value['kind'].lower()}s".replace("policys", "policies")


def path_of(value: Object) -> str:
    return f"{collection_of(value)}/{value['metadata']['name']}"


def reference_to(value: Object) -> Object:
    return {"apiVersion": value["apiVersion"], "kind": value["kind"], "name": value["metadata"]["name"],
            "uid": value["metadata"]["uid"]}


def condition(kind: str, step: int, is_true: bool = True) -> Object:
    return {"type": kind, "status": str(is_true), "lastTransitionTime": timestamp(step), "reason": f"{kind}Checked",
            "message": f"the last check of {kind} had the expected result"}


def role_and_binding(name: str, namespace: str, subject: Object, rules: list[Object]) -> list[Object]:
    kind = "Role" if namespace else "ClusterRole"
    return [new(f"{RBAC}/v1", kind, name, namespace, rules=rules),
            new(f"{RBAC}/v1", f"{kind}Binding", name, namespace, subjects=[subject],
                roleRef={"apiGroup": RBAC, "kind": kind, "name": name})]


def lease(name: str, namespace: str, **metadata: Any) -> Object:
    return new(LEASES, "Lease", name, namespace, metadata=metadata,
               spec={"holderIdentity": name, "leaseDurationSeconds": 40})


def node(name: str, random: Random) -> Object:
    amounts = {"cpu": "32", "memory": "128Gi", "ephemeral-storage": "500Gi", "pods": "110"}
    repositories = [f"registry.example/{word(random)}/{word(random)}" for _ in range(50)]
    labels = {f"cloud.example/{key}": word(random) for key in words(random, 30, 45)}
    return new("v1", "Node", name, metadata={"labels": labels | {"kubernetes.io/hostname": name}}, status={
        "capacity": amounts, "allocatable": amounts, "addresses": [{"type": "Hostname", "address": name}],
        "conditions": [condition(kind, 0, kind == "Ready") for kind in NODE_CONDITIONS],
        "images": [{"names": [f"{one}@sha256:{random.randbytes(32).hex()}", f"{one}:1.0"],
                    "sizeBytes": random.randrange(1 << 30)} for one in repositories]})


def conditions_patch(order: list[str], changed: list[Object]) -> Object:
    return {"$setElementOrder/conditions": [{"type": kind} for kind in order], "conditions": changed}


def pod_status(pod: Object, step: int) -> Object:
    """A kubelet's patch: the first status in step 0, and later a restart of the containers."""
    changed = [{"type": kind, "status": "True", "lastTransitionTime": timestamp(step)}
               for kind in POD_CONDITIONS if step == 0 or kind.endswith("Ready")]
    status = conditions_patch(POD_CONDITIONS, changed) | {"containerStatuses": [{
        "name": one["name"], "image": one["image"], "imageID": f"{one['image']}@sha256:{0:064}",
        "containerID": f"containerd://{step:064}", "ready": True, "started": True, "restartCount": step,
        "state": {"running": {"startedAt": timestamp(step)}}, "resources": one["resources"],
        "volumeMounts": one["volumeMounts"]} for one in pod["spec"]["containers"]]}
    if step == 0:
        status |= {"phase": "Running", "hostIP": "192.0.2.1", "podIP": "192.0.2.2", "startTime": timestamp(0)}
    return {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status}


def container(name: str, application: str, random: Random) -> Object:
    probe = {"httpGet": {"path": f"/{word(random)}", "port": "http"}, "periodSeconds": random.randint(5, 30)}
    variables: list[Object] = [{"name": key.upper(), "value": "/".join(words(random, 1, 4))}
                               for key in words(random, 6, 18)]
    variables += [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
                  {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": application, "key": "password"}}}]
    return {
        "name": name, "image": f"registry.example/{application}/{name}:1.{random.randrange(40)}", "env": variables,
        "args": [f"--{flag}={word(random)}" for flag in words(random, 2, 8)],
        "ports": [{"name": "http", "containerPort": random.randint(1024, 60000)}],
        "resources": {"requests": {"cpu": f"{random.randint(1, 19) * 50}m", "memory": "256Mi"},
                      "limits": {"memory": f"{random.randint(1, 4)}Gi"}},
        "volumeMounts": [{"name": volume, "mountPath": f"/var/{volume}"} for volume in ("settings", "keys", "cache")],
        "readinessProbe": probe, "livenessProbe": probe,
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}


class Application:
    """A Deployment and its related objects, which all have the same name."""

    def __init__(self, number: int, namespace: str, random: Random) -> None:
        self.name = f"{word(random)}-{number}"
        self.namespace = namespace
        self.labels = {NAME_LABEL: self.name} | {f"example.com/{key}": word(random) for key in words(random, 4, 8)}
        self.annotations = {f"checksum/{key}": random.randbytes(32).hex() for key in words(random, 2, 6)}
        self.selector = {"matchLabels": {NAME_LABEL: self.name}}
        self.account = {"kind": "ServiceAccount", "name": self.name, "namespace": namespace}
        self.pod_spec: Object = {
            "serviceAccountName": self.name,
            "containers": [container(name, self.name, random) for name in words(random, 1, 3)],
            "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
            "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone",
                                           "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": self.selector}],
            "volumes": [{"name": "settings", "configMap": {"name": self.name}},
                        {"name": "keys", "secret": {"secretName": self.name}}, {"name": "cache", "emptyDir": {}}]}

    def new(self, api_version: str, kind: str, **fields: Any) -> Object:
        return new(api_version, kind, self.name, self.namespace, metadata={"labels": self.labels}, **fields)

    def deployment(self, release: int = 0) -> Object:
        first, *others = self.pod_spec["containers"]
        containers = [first | {"image": f"{first['image']}.{release}"}, *others]
        return self.new("apps/v1", "Deployment", spec={"replicas": 3, "selector": self.selector, "template": {
            "metadata": {"labels": self.labels, "annotations": self.annotations},
            "spec": self.pod_spec | {"containers": containers}}})

    def pod(self, suffix: str) -> Object:
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": self.name, "uid": self.name, "controller": True}
        return new("v1", "Pod", f"{self.name}-{suffix}", self.namespace, spec=self.pod_spec, metadata={
            "generateName": f"{self.name}-", "labels": self.labels, "annotations": self.annotations,
            "ownerReferences": [owner]})

    def dependencies(self, random: Random) -> list[Object]:
        settings = {key: " ".join(words(random, 5, 60)) for key in words(random, 2, 8)}
        objects = [self.new("v1", "ServiceAccount"), self.new("v1", "ConfigMap", data=settings),
                   self.new("v1", "Secret", data={"password": base64.b64encode(random.randbytes(2000)).decode()})]
        for subject in (self.account, {"kind": "Group", "name": self.name}):
            for namespace in (self.namespace, ""):
                rules = [{"apiGroups": [f"{group}.example"], "resources": words(random, 1, 4), "verbs": ["get", "list"]}
                         for group in words(random, 2, 8)]
                objects += role_and_binding(f"{self.name}-{subject['kind'].lower()}", namespace, subject, rules)
        return objects
