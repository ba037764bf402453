"""Workloads on simulated nodes, for the tests that move pods."""

import collections
import functools
import json
from typing import TYPE_CHECKING, Any

from plane import ControlPlane
from waiting import eventually

# It needs packages that the basic tests lack.
if TYPE_CHECKING:
    from upstream import MixedCluster

Object = dict[str, Any]

SCHEDULING = "/apis/scheduling.martlet.dev/v1"
POLICY = f"{SCHEDULING}/schedulingpolicies/default"
PODS = "/api/v1/namespaces/default/pods"
APPS = "/apis/apps/v1/namespaces/default"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
START_DELAY = "simulated.martlet.dev/start-delay"
TERMINATION_DELAY = "simulated.martlet.dev/termination-delay"
#: Most clusters of the tests are too small to keep room for the loss of a node.
TIGHT = {"surviveNodeLoss": False}
TAINT = {"key": "scheduling.martlet.dev/emptying", "effect": "NoSchedule"}


def request(plane: ControlPlane, method: str, path: str, body: Object | None = None) -> Object:
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    flags = ["-H", f"Content-Type: {kind}", "-d", json.dumps(body)] if body else []
    status, text = plane.curl(path, "-X", method, *flags)
    assert status < 300, text
    return json.loads(text)


class Cluster:
    """Simulated nodes with four cores each."""

    def __init__(self, plane: "ControlPlane | MixedCluster") -> None:
        self.plane = plane
        self.must = functools.partial(request, plane) if isinstance(plane, ControlPlane) else plane.must

    def await_nodes(self, count: int) -> None:
        eventually(
            lambda: (
                sum(not node["spec"].get("taints") for node in self.must("GET", "/api/v1/nodes")["items"]) == count
            )
        )

    def create(
        self,
        name: str,
        cpu: str,
        replicas: int = 1,
        kind: str = "replicasets",
        annotations: Object | None = None,
        spec: Object | None = None,
        **fields: Any,
    ) -> None:
        container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": cpu}}, **fields}
        labels = {"app": name}
        pod = {"containers": [container], **(spec or {})}
        template = {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod}
        spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
        self.must("POST", f"{APPS}/{kind}", {"metadata": {"name": name}, "spec": spec})

    def run(self, name: str, cpu: str, replicas: int = 1, **options: Any) -> None:
        """Returns when the replicas are ready. The default strategy puts each on the emptiest node."""
        self.create(name, cpu, replicas, **options)
        eventually(lambda: sum(is_ready(pod) for pod in self.pods() if app(pod) == name) == replicas)

    def pods(self) -> list[Object]:
        return [pod for pod in self.must("GET", PODS)["items"] if "deletionTimestamp" not in pod["metadata"]]

    def places(self) -> collections.Counter[tuple[str, str]]:
        return collections.Counter((app(pod), pod["spec"].get("nodeName")) for pod in self.pods())

    def plan(self, **spec: Any) -> Object:
        body = {"spec": {"consolidate": {"options": TIGHT}, **spec}}
        return self.must("POST", f"{SCHEDULING}/schedulingsimulations", body)["status"]

    def rebalance(self, **rebalance: Any) -> None:
        options = TIGHT | rebalance.pop("options", {})
        self.must("PATCH", POLICY, {"spec": {"rebalance": {"probation": "0s", "options": options, **rebalance}}})

    def status(self) -> Object:
        return self.must("GET", POLICY)["status"]["rebalance"]

    def await_phase(self, phase: str) -> Object:
        return eventually(lambda: (status := self.status())["phase"] == phase and status, 180)

    def tainted(self) -> set[str]:
        nodes = self.must("GET", "/api/v1/nodes")["items"]
        return {node["metadata"]["name"] for node in nodes if TAINT in node["spec"].get("taints", [])}

    def revision(self) -> str:
        return self.must("GET", PODS)["metadata"]["resourceVersion"]

    def assert_always_ready(self, pods: list[Object], since: str) -> None:
        """Replays every change of the pods: each application has a ready pod after each of them."""
        ready = {pod["metadata"]["uid"]: app(pod) for pod in pods}
        apps, final = set(ready.values()), {pod["metadata"]["uid"] for pod in self.pods()}
        while ready.keys() != final:
            for line in self.plane.curl(f"{PODS}?watch=1&timeoutSeconds=1&resourceVersion={since}")[1].splitlines():
                event = json.loads(line)
                pod, metadata = event["object"], event["object"]["metadata"]
                since = metadata["resourceVersion"]
                ready.pop(metadata["uid"], None)
                if event["type"] != "DELETED" and is_ready(pod) and "deletionTimestamp" not in metadata:
                    ready[metadata["uid"]] = app(pod)
                assert set(ready.values()) == apps

    def events(self, reason: str) -> list[Object]:
        return self.must("GET", f"/api/v1/events?fieldSelector=reason%3D{reason}")["items"]


def app(pod: Object) -> str:
    return pod["metadata"]["labels"]["app"]


def is_ready(pod: Object) -> bool:
    return any(one["type"] == "Ready" and one["status"] == "True" for one in pod["status"].get("conditions", []))
