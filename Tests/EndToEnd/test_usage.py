"""Placement by measured usage, and the policy that balances. Simulated pods report what their annotations say."""

import collections
import pathlib
import subprocess
from collections.abc import Iterator

import pytest

from kubectl import Kubectl
from moving import PODS, POLICY, SCHEDULING, Cluster, Object, app
from plane import BIN, ControlPlane
from waiting import eventually

CPU = "simulated.martlet.dev/cpu"


@pytest.fixture
def cluster(tmp_path: pathlib.Path) -> Iterator[Cluster]:
    plane = ControlPlane(tmp_path, "--simulated-nodes", "3").start()
    cluster = Cluster(plane)
    cluster.await_nodes(3)
    yield cluster
    plane.stop()


def condition(cluster: Cluster) -> Object | None:
    return next(
        (one for one in cluster.must("GET", POLICY)["status"]["conditions"] if one["type"] == "UsageAvailable"), None
    )


def test_new_pods_avoid_the_busy_node(cluster: Cluster) -> None:
    cluster.run("hot", "10m", annotations={CPU: "3"})
    [(_, busy)] = cluster.places()
    assert condition(cluster) is None

    cluster.must(
        "PATCH", POLICY, {"spec": {"strategy": "bin-packing", "shadow": "spread", "shadowConfig": {"byUsage": True}}}
    )
    eventually(lambda: condition(cluster)["status"] == "True")
    cluster.run("packed", "100m", annotations={CPU: "100m"})
    assert eventually(lambda: cluster.must("GET", POLICY)["status"]["shadow"]["lastDifference"])["node"] == busy

    cluster.must(
        "PATCH",
        POLICY,
        {"spec": {"strategy": "spread", "config": {"byUsage": True}, "shadow": None, "shadowConfig": None}},
    )
    eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["id"] == "spread")
    name = next(pod["metadata"]["name"] for pod in cluster.pods() if app(pod) == "packed")
    path = f"{SCHEDULING}/namespaces/default/podplacements/{name}"
    status = eventually(
        lambda: (status := cluster.must("GET", path)["status"])["expectedUsage"]["cpu"] == "100m" and status
    )
    assert {node["name"]: node["usage"]["cpu"] for node in status["nodes"]}[busy] == "3"
    cluster.run("web", "100m", replicas=6, annotations={CPU: "100m"})
    assert ("web", busy) not in cluster.places()

    cluster.must("PATCH", POLICY, {"spec": {"config": None}})
    eventually(lambda: condition(cluster) is None)


def test_the_status_says_that_metrics_are_missing(tmp_path: pathlib.Path) -> None:
    cluster = Cluster(ControlPlane(tmp_path).start())
    eventually(lambda: cluster.must("PATCH", POLICY, {"spec": {"config": {"byUsage": True}}}))
    found = eventually(lambda: condition(cluster))
    assert (found["status"], found["reason"]) == ("False", "NoMetrics")
    room = {"cpu": "4", "memory": "8Gi", "pods": "10"}
    for name in ("a", "b"):
        cluster.must(
            "POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {"allocatable": room, "capacity": room}}
        )
    for number in range(4):
        container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": "1"}}}
        cluster.must(
            "POST",
            PODS,
            {
                "metadata": {"name": f"p{number}", "labels": {"app": "a"}},
                "spec": {"containers": [container], "tolerations": [{"operator": "Exists"}]},
            },
        )
    eventually(lambda: cluster.places() == {("a", "a"): 2, ("a", "b"): 2})


def test_the_policy_relieves_a_node_that_becomes_hot_and_then_rests(cluster: Cluster) -> None:
    cluster.must("PATCH", POLICY, {"spec": {"strategy": "bin-packing"}})
    eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["id"] == "bin-packing")
    for name in "abcd":
        cluster.run(name, "100m", kind="deployments", annotations={CPU: "100m"})
    assert len({node for _, node in cluster.places()}) == 1
    cluster.rebalance(mode="Apply", options={"balance": True})
    cluster.await_phase("Balanced")

    for pod in cluster.pods():
        # The load of a new pod counts as that of its start.
        status = {"startTime": "2020-01-01T00:00:00Z"}
        cluster.must("PATCH", f"{PODS}/{pod['metadata']['name']}/status", {"status": status})
        cluster.must("PATCH", f"{PODS}/{pod['metadata']['name']}", {"metadata": {"annotations": {CPU: "1"}}})
    eventually(lambda: cluster.status().get("evictions"), 400)
    assert cluster.await_phase("Balanced")["evictions"] == 1
    eventually(lambda: sorted(collections.Counter(node for _, node in cluster.places()).values()) == [1, 3])


def test_an_evicted_pod_reaches_the_zone_that_lacks_it_and_old_taints_are_removed(tmp_path: pathlib.Path) -> None:
    plane = ControlPlane(tmp_path, "--simulated-nodes", "6").start()
    cluster, kubectl = Cluster(plane), Kubectl(plane)
    cluster.await_nodes(6)
    kubectl("cordon", "node-3", "node-6")
    cluster.run("db", "100m", replicas=4, kind="statefulsets")
    kubectl("uncordon", "node-3", "node-6")
    cluster.await_nodes(6)
    kubectl("taint", "node", "node-3", "node-6", "scheduling.martlet.dev/rebalancing:PreferNoSchedule")

    command = [BIN / "martlet", "rebalance", "--balance", "--yes", "--probation=0s", "--kubeconfig", plane.kubeconfig]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0 and "1 of 1 pod removed" in done.stdout, done.stdout + done.stderr
    assert "No imbalance was found" in subprocess.run(command, capture_output=True, text=True).stdout
    cluster.await_nodes(6)
