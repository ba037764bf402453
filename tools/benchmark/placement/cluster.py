"""Martlet with a scheduler, but without controllers and kubelets. The experiments create all objects themselves."""

import contextlib
import json
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kubernetes_plane import REQUESTS_PER_SECOND, component, write_kubeconfig
from measure import PODS
from placement.trace import Size, lower_bound
from server import Server

Object = dict[str, Any]
GPU = "nvidia.com/gpu"
HOSTNAME = "kubernetes.io/hostname"
SCHEDULING = "/apis/scheduling.martlet.dev/v1"
POLICY = f"{SCHEDULING}/schedulingpolicies/default"
DEVICES = "/apis/resource.k8s.io/v1"
MERGE = "application/merge-patch+json"
READY = [{"type": "Ready", "status": "True"}]
WAIT_SECONDS_MAX = 900
#: A scheduler has separate watches for pods and for what they need.
PROPAGATION_SECONDS = 1


@dataclass(frozen=True)
class Scheduler:
    """One of Martlet's strategies, or kube-scheduler with a scoring strategy."""

    strategy: str
    config: Object = field(default_factory=dict)
    is_kubernetes: bool = False

    def __str__(self) -> str:
        if self.is_kubernetes:
            return f"kube-scheduler {self.strategy}"
        return self.strategy + "".join(f", {key}: {value}" for key, value in self.config.items())


@dataclass(eq=False)
class Pod:
    size: Size
    #: If it is not 0, the pod claims this many thousandths of each GPU, instead of requesting an extended resource.
    gpu_share: int = 0
    metadata: Object = field(default_factory=dict)
    affinity: Object | None = None
    name: str = ""
    #: Empty if the pod is unschedulable.
    node: str = ""


def wait_until(what: str, is_done: Callable[[], bool]) -> None:
    began = time.monotonic()
    while not is_done():
        if (waited := time.monotonic() - began) > WAIT_SECONDS_MAX:
            raise SystemExit(f"timed out waiting until {what}")
        time.sleep(0.02 + waited / 4)


def amounts(size: Size, has_gpus: bool) -> dict[str, str]:
    gpus = {GPU: str(size.gpus)} if size.gpus and has_gpus else {}
    return {"cpu": f"{size.millicores}m", "memory": f"{size.mebibytes}Mi", **gpus}


def pod_spec(pod: Pod) -> Object:
    container = {"name": "main", "image": "task:1", "resources": {"limits": amounts(pod.size, not pod.gpu_share)}}
    claims = [{"name": "gpus", "resourceClaimName": pod.name}] if pod.gpu_share else []
    return {"containers": [container], "resourceClaims": claims, "affinity": pod.affinity, "nodeName": pod.node}


class Cluster:
    def __init__(self, server: Server) -> None:
        self.server = server
        self.nodes: dict[str, Size] = {}
        #: The pods that have a node.
        self.pods: dict[str, Pod] = {}
        self.unschedulable_count = 0
        self._created_count = 0

    @property
    def nodes_in_use(self) -> set[str]:
        return {pod.node for pod in self.pods.values()}

    def add_nodes(self, sizes: list[Size], *, zones: int = 0, shares_gpus: bool = False) -> None:
        if shares_gpus:
            self.server.expect("POST", f"{DEVICES}/deviceclasses", {"metadata": {"name": "gpus"}, "spec": {}})
        for number, size in enumerate(sizes):
            name = f"node-{number}"
            self.nodes[name] = size
            zone = {"topology.kubernetes.io/zone": f"zone-{number % zones}"} if zones else {}
            self.server.expect("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {HOSTNAME: name, **zone}},
                "status": {"capacity": amounts(size, not shares_gpus) | {"pods": "250"}, "conditions": READY}})
            if shares_gpus:
                self._add_devices(name, size.gpus)
        time.sleep(PROPAGATION_SECONDS)

    def add_replica_set(self, name: str, template: Pod, replicas: int) -> list[Pod]:
        """Returns its pods, which are not created yet."""
        labels = template.metadata.get("labels", {}) | {"app": name}
        created = self.server.expect("POST", "/apis/apps/v1/namespaces/default/replicasets", {
            "metadata": {"name": name},
            "spec": {"replicas": replicas, "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": pod_spec(template)}}})
        metadata = owned_by(name, created["metadata"]["uid"]) | {"labels": labels}
        return [Pod(template.size, metadata=metadata, affinity=template.affinity) for _ in range(replicas)]

    def schedule(self, pods: list[Pod]) -> None:
        """Creates pods in order, and sets their names and nodes. Unschedulable pods are deleted again."""
        wave = str(self._created_count)
        for pod in pods:
            pod.name = f"pod-{self._created_count}"
            self._created_count += 1
        self._add_claims([pod for pod in pods if pod.gpu_share])
        for pod in pods:
            metadata = pod.metadata | {"name": pod.name, "labels": pod.metadata.get("labels", {}) | {"wave": wave}}
            self.server.expect("POST", PODS, {"metadata": metadata, "spec": pod_spec(pod)})
            self.pods[pod.name] = pod
        wait_until("the scheduler has tried all pods", self._has_tried_all)
        for stored in self.server.expect("GET", f"{PODS}?labelSelector=wave%3D{wave}")["items"]:
            self.pods[stored["metadata"]["name"]].node = stored["spec"].get("nodeName", "")
        unschedulable = [pod for pod in pods if not pod.node]
        self.unschedulable_count += len(unschedulable)
        self.delete(unschedulable)

    def run(self, pods: list[Pod]) -> None:
        """Schedules pods, and reports them as ready."""
        self.schedule(pods)
        for pod in pods:
            if pod.node:
                status = {"status": {"phase": "Running", "conditions": READY}}
                self.server.expect("PATCH", f"{PODS}/{pod.name}/status", status, MERGE)

    def delete(self, pods: Iterable[Pod]) -> None:
        for pod in pods:
            self.server.expect("DELETE", f"{PODS}/{pod.name}?gracePeriodSeconds=0")
            del self.pods[pod.name]

    def plan(self, limits: Object) -> Object:
        # Returns only when the planner's watch has the newest pod.
        self.server.expect("GET", f"{SCHEDULING}/namespaces/default/podplacements/{list(self.pods)[-1]}")
        # A pod of the trace is the only one of its controller.
        options = {"allow": ["SingleReplicas"], "surviveNodeLoss": False}
        spec = {"strategy": "bin-packing", "consolidate": limits | {"options": options}}
        return dict(self.server.expect("POST", f"{SCHEDULING}/schedulingsimulations", {"spec": spec})["status"])

    def consolidate(self, limits: Object) -> int:
        """Asks for a plan with bin-packing, and replaces each moved pod on its target. Returns the number of moves."""
        moved = []
        for move in self.plan(limits).get("moves", []):
            moved.append(self.pods[move["name"]])
            moved[-1].node = move["to"]
        self.delete(moved)
        self.run(moved)
        for node in {pod.node for pod in moved}:
            if lower_bound([pod.size for pod in self.pods.values() if pod.node == node], self.nodes[node]) > 1:
                raise SystemExit(f"the plan has overfilled {node}")
        return len(moved)

    def _has_tried_all(self) -> bool:
        pending = self.server.expect("GET", f"{PODS}?fieldSelector=spec.nodeName%3D")["items"]
        return all(any(one.get("reason") == "Unschedulable" for one in pod["status"].get("conditions", []))
                   for pod in pending)

    def _add_devices(self, node: str, count: int) -> None:
        device = {"allowMultipleAllocations": True, "capacity": {"share": {"value": "1000"}}}
        self.server.expect("POST", f"{DEVICES}/resourceslices", {"metadata": {"name": node}, "spec": {
            "nodeName": node, "driver": "gpu.bench.example", "pool": {"name": node, "resourceSliceCount": 1},
            "devices": [device | {"name": f"gpu-{number}"} for number in range(count)]}})

    def _add_claims(self, pods: list[Pod]) -> None:
        for pod in pods:
            request = {"name": "gpus", "exactly": {"deviceClassName": "gpus", "count": pod.size.gpus,
                                                   "capacity": {"requests": {"share": str(pod.gpu_share)}}}}
            self.server.expect("POST", f"{DEVICES}/namespaces/default/resourceclaims",
                               {"metadata": {"name": pod.name}, "spec": {"devices": {"requests": [request]}}})
        if pods:
            time.sleep(PROPAGATION_SECONDS)


def owned_by(replica_set: str, uid: str) -> Object:
    return {"ownerReferences": [
        {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": replica_set, "uid": uid, "controller": True}]}


@contextlib.contextmanager
def start(scheduler: Scheduler, martlet: Path, plugins: Path, kube_scheduler: Path, work: Path) -> Iterator[Cluster]:
    flags = [f"--disable=controllers{',scheduler' if scheduler.is_kubernetes else ''}", f"--plugin-dir={plugins}",
             "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition", "--unsafe-no-fsync=true"]
    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=work)))
        server = stack.enter_context(Server(martlet, directory, False, flags))
        if scheduler.is_kubernetes:
            configuration = _write_configuration(scheduler, server, directory)
            stack.enter_context(component(server, kube_scheduler, f"--config={configuration}"))
        else:
            _activate(scheduler, server)
        # Waits until the scheduler runs.
        Cluster(server).schedule([Pod(Size(1, 1))])
        yield Cluster(server)
        if not scheduler.is_kubernetes and _active_strategy(server) != scheduler.strategy:
            raise SystemExit(f"another strategy has replaced {scheduler} during the experiment")


def _activate(scheduler: Scheduler, server: Server) -> None:
    wait_until("the policy exists", lambda: server.request("GET", POLICY)[0] == 200)
    spec = {"strategy": scheduler.strategy, "config": scheduler.config or None}
    server.expect("PATCH", POLICY, {"spec": spec}, MERGE)
    wait_until(f"{scheduler} is active", lambda: _active_strategy(server) == scheduler.strategy)


def _active_strategy(server: Server) -> str:
    status = server.expect("GET", POLICY)["status"]
    for condition in status.get("conditions", []):
        if (condition["type"], condition["status"]) == ("Active", "False"):
            raise SystemExit(f"the strategy has failed: {condition['message']}")
    return str(status.get("active", {}).get("id", ""))


def _write_configuration(scheduler: Scheduler, server: Server, directory: Path) -> Path:
    weights = [{"name": name, "weight": weight} for name, weight in scheduler.config.items()]
    fit = {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": scheduler.strategy, "resources": weights}}}
    path = directory / "scheduler.json"
    path.write_text(json.dumps({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "leaderElection": {"leaderElect": False},
        # All pods have the same priority, so preemption would only take time.
        "profiles": [{"pluginConfig": [fit], "plugins": {"postFilter": {"disabled": [{"name": "DefaultPreemption"}]}}}],
        "clientConnection": {"kubeconfig": str(write_kubeconfig(server, directory)), "qps": REQUESTS_PER_SECOND,
                             "burst": REQUESTS_PER_SECOND}}))
    return path
