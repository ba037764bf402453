"""The 250 requests of a round, each by its usual client and in its usual encoding. The shares are estimates."""

import io
import json
import subprocess
from collections.abc import Iterator
from random import Random

from fixtures import PROTOBUF
from mix import databases, objects
from mix.cluster import NODES, PLATFORM, Cluster, bind, create, kubelet, patch_status, request_token, update_status
from mix.objects import LEASES, Application, Object, collection_of, new, path_of, timestamp
from mix.session import JSON, Request, User

#: A pod is created in one round, bound in the next, and deleted in the third.
WARM_UP_ROUNDS = 3


def encode(requests: list[Request], martlet: str) -> None:
    """Encodes the bodies that are sent as protobuf, of which there must be none or several."""
    if not (binary := [request for request in requests if request.content_type == PROTOBUF]):
        return
    documents = "\n---\n".join(json.dumps(request.body) for request in binary).encode()
    frames = io.BytesIO(subprocess.check_output(
        ["martlet-wire", "encode", "--validate=strict", "-f", "-"], executable=martlet, input=documents))
    for request in binary:
        request.body = frames.read(int.from_bytes(frames.read(4)))


class Traffic:
    """No object is written twice in a round, so its requests succeed in any order."""

    def __init__(self, cluster: Cluster, martlet: str, seed: int) -> None:
        self._cluster = cluster
        self._martlet = martlet
        self._random = Random(f"traffic {seed}")
        self._step = 0
        self._releases = dict.fromkeys(cluster.applications, 0)
        self._pending: list[Object] = []
        self._bound: list[tuple[Object, str]] = []

    def next_round(self) -> list[Request]:
        """Reads the objects that the round updates, so call it before the measurement begins."""
        self._step += 1
        requests = [*self._leases(), *self._gets(), *self._lists_and_watches(), *self._kubelet_requests(),
                    *self._pod_lifecycle(), *self._operator_writes(), *self._access_reviews()]
        encode(requests, self._martlet)
        self._random.shuffle(requests)
        return requests

    def repeat_choices(self) -> None:
        """After the warm-up, each round that follows this call concerns the same objects, in the same order."""
        self._random.seed("repeated")

    def _applications(self, count: int) -> list[Application]:
        return self._random.sample(self._cluster.applications, count)

    def _operator(self) -> User:
        return self._random.choice(self._cluster.operators)

    def _leases(self) -> Iterator[Request]:
        held = [(kubelet(one["metadata"]["name"]), one) for one in self._random.sample(self._cluster.node_leases, 45)]
        held += [(self._cluster.operator_of(one), one.new(LEASES, "Lease")) for one in self._applications(25)]
        for (holder, _), lease in zip(held, self._cluster.read(lease for _, lease in held), strict=True):
            lease["spec"]["renewTime"] = timestamp(self._step, "microseconds")
            yield Request(holder, "PUT", f"{path_of(lease)}?timeout=10s", lease, PROTOBUF)

    def _gets(self) -> Iterator[Request]:
        for count, version, kind, accept in [(30, LEASES, "Lease", PROTOBUF), (20, "v1", "ConfigMap", JSON),
                                             (10, "v1", "Secret", PROTOBUF), (15, databases.VERSION, "Database", JSON)]:
            for one in self._applications(count):
                yield Request(self._operator(), "GET", path_of(one.new(version, kind)), accept=accept)

    def _lists_and_watches(self) -> Iterator[Request]:
        for one in self._random.sample(self._cluster.platform, 4):
            path = f"/api/v1/namespaces/{PLATFORM}/pods?labelSelector={objects.NAME_LABEL}%3D{one.name}"
            yield Request(self._operator(), "GET", path, accept=PROTOBUF)
        for _ in range(2):
            yield Request(self._operator(), "GET", f"/apis/{databases.VERSION}/namespaces/{PLATFORM}/databases")
        query = self._cluster.watch_query()
        for one in self._applications(20):
            path = f"{collection_of(one.new('v1', 'ConfigMap'))}?{query}"
            yield Request(self._operator(), "GET", path, accept=PROTOBUF)

    def _kubelet_requests(self) -> Iterator[Request]:
        now = timestamp(self._step)
        heartbeat = objects.conditions_patch(
            objects.NODE_CONDITIONS, [{"type": kind, "lastHeartbeatTime": now} for kind in objects.NODE_CONDITIONS])
        for node in self._random.sample(NODES, 5):
            yield patch_status(node, new("v1", "Node", node), {"status": heartbeat})
        for pod in self._random.sample(self._cluster.pods, 12):
            node = pod["spec"]["nodeName"]
            namespace = pod["metadata"]["namespace"]
            yield patch_status(node, pod, objects.pod_status(pod, self._step))
            yield create(kubelet(node), new(
                "v1", "Event", f"{pod['metadata']['name']}.{self._step:016x}", namespace, type="Normal", count=1,
                involvedObject=objects.reference_to(pod) | {"namespace": namespace}, firstTimestamp=now,
                reason=self._random.choice(["Pulled", "Created", "Started"]), lastTimestamp=now,
                message=" ".join(objects.words(self._random, 3, 12)), source={"component": "kubelet", "host": node},
            ), PROTOBUF)
        for pod in self._random.sample(self._cluster.pods, 3):
            yield request_token(pod, PROTOBUF)

    def _pod_lifecycle(self) -> Iterator[Request]:
        for pod, node in self._bound:
            yield Request(kubelet(node), "DELETE", path_of(pod), {"gracePeriodSeconds": 0}, accept=PROTOBUF)
        self._bound = [(pod, self._random.choice(NODES)) for pod in self._pending]
        for pod, node in self._bound:
            yield bind(pod, node, PROTOBUF)
        self._pending = [one.pod(f"r{self._step}") for one in self._applications(3)]
        for pod in self._pending:
            yield create(self._cluster.replica_set_controller, pod, PROTOBUF)

    def _operator_writes(self) -> Iterator[Request]:
        """One application gets a new release. The other applies change nothing."""
        cluster = self._cluster
        chosen = self._applications(16)
        self._releases[chosen[0]] = self._step
        for one in chosen[:6]:
            yield cluster.apply(one.deployment(self._releases[one]))
        for one in chosen[:4]:
            yield cluster.apply(databases.database(one, self._releases[one]))
        status = {"replicas": 3, "updatedReplicas": 3, "readyReplicas": self._random.randint(1, 3),
                  "conditions": [objects.condition("Available", 0), objects.condition("Progressing", self._step)]}
        for stored in cluster.read(one.deployment() for one in chosen[6:11]):
            yield update_status(cluster.deployment_controller, stored, status, PROTOBUF)
        for stored in cluster.read(map(databases.database, chosen[6:])):
            yield update_status(cluster.operators[1], stored, databases.status(self._step))
        clone = databases.database(chosen[0])
        clone["metadata"]["name"] += f"-r{self._step}"
        yield create(cluster.operators[1], clone)

    def _access_reviews(self) -> Iterator[Request]:
        """About half of them are denied."""
        for one in self._random.sample(self._cluster.platform, 12):
            yield create(self._operator(), new("authorization.k8s.io/v1", "SubjectAccessReview", spec={
                "user": f"system:serviceaccount:{PLATFORM}:{one.name}",
                "groups": ["system:serviceaccounts", "system:authenticated"],
                "resourceAttributes": {"verb": "list", "resource": "pods",
                                       "namespace": self._applications(1)[0].namespace}}))
