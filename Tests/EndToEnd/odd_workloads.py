"""Workloads that are unusual but healthy.

Each is a generator that runs once on each control plane, with the same random numbers. It acts, and then yields a
function that counts its ready pods at the end of the round."""

import itertools
import random
from collections.abc import Callable, Iterator

from waiting import eventually
from workload_site import SIMULATED, Site

Rounds = Iterator[Callable[[], int]]


def rest(site: Site, rounds: int | None = None) -> Rounds:
    """Does nothing for some rounds, or for all that remain."""
    for _ in itertools.islice(itertools.count(), rounds):
        yield lambda: len(site.ready())


def warm_pool(site: Site, chance: random.Random) -> Rounds:
    """A dispatcher takes ready pods out of a Deployment by changing their label."""
    taken = chance.randint(3, 4)
    site.deploy("deployments", replicas=taken + chance.randint(0, 2))
    while True:
        yield from rest(site, 1)
        for pod in site.ready()[:taken]:
            site.patch("pods", pod, metadata={"labels": {"app": "taken"}})


def single_use_runners(site: Site, chance: random.Random) -> Rounds:
    """Each pod is deleted after one task, which takes a round or two."""
    resource, spec = chance.choice([("statefulsets", {"podManagementPolicy": "Parallel"}), ("replicasets", {})])
    site.deploy(resource, replicas=chance.randint(2, 4), **spec)
    while True:
        yield from rest(site, chance.randint(1, 2))
        for pod in site.ready():
            site.send("DELETE", site.path("pods", pod), {"gracePeriodSeconds": 0}, tolerated=(404,))


def short_tasks(site: Site, chance: random.Random) -> Rounds:
    """The pods of a Job succeed as soon as they have been seen ready."""
    template = site.template(annotations={"run-duration": "1h"}, restartPolicy="Never")
    spec = {"parallelism": chance.randint(2, 4), "completionMode": chance.choice(["Indexed", "NonIndexed"])}
    site.create("jobs", "app", spec={"template": template, "completions": 1000, **spec})
    while True:
        yield from rest(site, 1)
        for pod in site.ready():
            site.patch("pods", pod, metadata={"annotations": {SIMULATED + "run-duration": "0s"}})


def agent_beside_bad_nodes(site: Site, chance: random.Random) -> Rounds:
    """Most nodes reject a DaemonSet's pods. Some of them vanish, and healthy nodes join."""
    bad = site.add_nodes("bad", chance.randint(22, 26), "windows")
    site.deploy("daemonsets")
    for group in ("first", "second"):
        yield from rest(site, chance.randint(10, 12))
        site.delete_node(bad.pop(chance.randrange(len(bad))))
        site.add_nodes(group, 1)
    yield from rest(site)


def evictions(site: Site, chance: random.Random) -> Rounds:
    """Pods are evicted all the time. For a few rounds, an empty node attracts their replacements and rejects them."""
    site.add_nodes("good", 2)
    [bad] = site.add_nodes("bad", 1, "windows")
    site.patch_node(bad, spec={"unschedulable": True})
    site.deploy("deployments", replicas=chance.randint(6, 10))
    start = chance.randint(8, 16)
    for number in itertools.count():
        yield from rest(site, 1)
        if number in (start, start + 3):
            site.patch_node(bad, spec={"unschedulable": number != start})
        for pod in site.ready()[: chance.randint(1, 2)]:
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
            site.send("POST", site.path("pods", pod, "eviction"), eviction, tolerated=(404,))


def vanishing_nodes(site: Site, chance: random.Random) -> Rounds:
    """Of a Deployment's three nodes, one fails and is removed later, and one is removed without warning."""
    nodes = site.add_nodes("any", 3)
    failing, vanishing = chance.sample(nodes, 2)
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "app"}}}
    template = site.template(
        tolerations=[{"key": "node.kubernetes.io/not-ready", "effect": "NoExecute", "tolerationSeconds": 1}],
        # Both control planes then lose equally many pods with a node.
        topologySpreadConstraints=[{**spread, "whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": "Honor"}],
    )
    replicas = 3 * chance.randint(2, 3)
    # The spread covers only nodes that the controllers have found ready.
    for node in nodes:
        eventually(lambda node=node: not site.send("GET", f"/api/v1/nodes/{node}")["spec"].get("taints"))
    site.deploy("deployments", template, replicas=replicas)
    site.watched.wait_for_ready_pods(site.name, replicas)
    site.delete_node(vanishing)
    yield from rest(site, chance.randint(1, 5))
    site.patch_node(failing, metadata={"annotations": {SIMULATED + "ready": "false"}})
    yield from rest(site, 25)
    site.delete_node(failing)
    yield from rest(site)


def rollout_beside_job(site: Site, chance: random.Random, strategy: dict) -> Rounds:
    """A Deployment is updated in a full quota, for which a Job waits.

    Only the Deployment's pods are counted: what else the Job gets in Kubernetes depends on when it happens to retry."""
    replicas, room = chance.randint(4, 8), chance.randint(2, 4)
    site.create("resourcequotas", "team", spec={"hard": {"pods": str(replicas + room)}})
    eventually(lambda: site.send("GET", site.path("resourcequotas", "team"))["status"]["used"])
    site.deploy("deployments", replicas=replicas, strategy=strategy)
    site.watched.wait_for_ready_pods(site.name, replicas)
    template = site.template("batch", {"run-duration": "1h"}, restartPolicy="Never")
    site.create("jobs", "batch", spec={"parallelism": 20, "completions": 20, "template": template})
    yield from rest(site, chance.randint(16, 20))
    assert 0 < len(site.ready("batch")) < 20, "the Job does not wait for the quota"
    site.patch("deployments", "app", spec={"template": {"spec": {"containers": [{"name": "main", "image": "app:2"}]}}})
    yield from rest(site)


def recreation_beside_job(site: Site, chance: random.Random) -> Rounds:
    return rollout_beside_job(site, chance, {"type": "Recreate"})


def rolling_update_beside_job(site: Site, chance: random.Random) -> Rounds:
    limits = {"maxSurge": chance.randint(0, 2), "maxUnavailable": "50%"}
    return rollout_beside_job(site, chance, {"rollingUpdate": limits})


WORKLOADS = [
    warm_pool,
    single_use_runners,
    short_tasks,
    agent_beside_bad_nodes,
    evictions,
    vanishing_nodes,
    recreation_beside_job,
    rolling_update_beside_job,
]
