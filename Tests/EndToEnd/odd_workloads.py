"""Workloads that are unusual but healthy.

Each is a generator that runs once on each control plane, with the same random numbers. It acts, and then yields a
function that counts its ready pods at the end of the round."""

import itertools
import random
import time
from collections.abc import Callable, Generator, Iterator

from waiting import eventually
from workload_site import SIMULATED, Site

Counter = Callable[[], int]
Rounds = Iterator[Counter]

#: A Job that waits for a quota retries after about 15 and 31 seconds. On either control plane, a retry takes the room
#: of pods that are being replaced at that moment. So that chance does not decide, workloads act between these seconds.
QUIET_FROM, QUIET_UNTIL = 18, 27


def rest(site: Site, rounds: int | None = None) -> Rounds:
    """Does nothing for some rounds, or for all that remain."""
    for _ in itertools.islice(itertools.count(), rounds):
        yield lambda: len(site.ready())


def until(end: float, rounds: Rounds) -> Rounds:
    """Begins no round after `end`, a time of the monotonic clock."""
    while time.monotonic() < end:
        yield next(rounds)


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


def start_job(site: Site, app: str, **spec: object) -> None:
    """Its pods run until `finish_tasks` ends them."""
    template = site.template(app, {"run-duration": "1h"}, restartPolicy="Never", containers=containers(10))
    site.create("jobs", app, spec={"template": template, **spec})


def containers(cpu: int, image: str = "app:1") -> list[dict]:
    return [{"name": "main", "image": image, "resources": {"requests": {"cpu": f"{cpu}m"}}}]


def finish_tasks(site: Site, app: str, rounds: int | None = None) -> Rounds:
    """The pods of a Job succeed as soon as they have been seen ready."""
    for counter in rest(site, rounds):
        yield counter
        for pod in site.ready(app):
            site.patch("pods", pod, metadata={"annotations": {SIMULATED + "run-duration": "0s"}})


def short_tasks(site: Site, chance: random.Random) -> Rounds:
    mode = chance.choice(["Indexed", "NonIndexed"])
    start_job(site, "app", parallelism=chance.randint(2, 4), completions=1000, completionMode=mode)
    yield from finish_tasks(site, "app")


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


def limit(site: Site, pods: int, resource: str = "pods") -> None:
    """Gives the site a quota for so many pods of the usual size."""
    site.create("resourcequotas", "team", spec={"hard": {resource: f"{10 * pods}m" if resource == "cpu" else pods}})
    eventually(lambda: site.send("GET", site.path("resourcequotas", "team"))["status"]["used"])


def let_job_wait(site: Site, ready: int) -> Generator[Counter, None, float]:
    """A Job fills the quota, and wants more. Ends when the quiet time of its backoff begins, and returns its end.

    Its pods are not counted: what else it gets in Kubernetes depends on when it happens to retry."""
    site.watched.wait_for_ready_pods(site.name, ready)
    began = time.monotonic()
    start_job(site, "batch", parallelism=20, completions=20)
    yield from until(began + QUIET_FROM, rest(site))
    assert 0 < len(site.ready("batch")) < 20, "the Job does not wait for the quota"
    return began + QUIET_UNTIL


def rollout_beside_job(site: Site, chance: random.Random, strategy: dict) -> Rounds:
    """A Deployment is updated in a full quota."""
    replicas = chance.randint(4, 8)
    limit(site, replicas + chance.randint(2, 4))
    site.deploy("deployments", replicas=replicas, strategy=strategy)
    yield from let_job_wait(site, replicas)
    site.patch("deployments", "app", spec={"template": {"spec": {"containers": containers(10, "app:2")}}})
    yield from rest(site)


def recreation_beside_job(site: Site, chance: random.Random) -> Rounds:
    return rollout_beside_job(site, chance, {"type": "Recreate"})


def rolling_update_beside_job(site: Site, chance: random.Random) -> Rounds:
    limits = {"maxSurge": chance.randint(0, 2), "maxUnavailable": "50%"}
    return rollout_beside_job(site, chance, {"rollingUpdate": limits})


def resizing_beside_job(site: Site, chance: random.Random) -> Rounds:
    """Pods that stop slowly are replaced by fewer large ones or by more small ones, in a full quota of CPU."""
    limit(site, 4 + chance.randint(1, 3), "cpu")
    template = site.template(annotations={"termination-delay": "3s"}, containers=containers(10))
    site.deploy("deployments", template, replicas=4, strategy={"type": "Recreate"})
    yield from let_job_wait(site, 4)
    cpu = chance.choice([5, 20])
    template = {"spec": {"containers": containers(cpu)}}
    site.patch("deployments", "app", spec={"replicas": 40 // cpu, "template": template})
    yield from rest(site)


def reinstallation_beside_job(site: Site, chance: random.Random) -> Rounds:
    """A workload is deleted in a full quota, and soon created again."""
    resource, replicas = chance.choice(["deployments", "statefulsets"]), chance.randint(2, 4)
    limit(site, replicas + 2)
    site.deploy(resource, replicas=replicas)
    yield from let_job_wait(site, replicas)
    site.send("DELETE", site.path(resource, "app"))
    yield from rest(site, chance.randint(1, 3))
    site.deploy(resource, replicas=replicas)
    yield from rest(site)


def workers_beside_job(site: Site, chance: random.Random) -> Rounds:
    """A Job without completions loses a pod in a full quota."""
    workers = chance.randint(2, 4)
    limit(site, workers + 2, chance.choice(["pods", "cpu"]))
    start_job(site, "app", parallelism=workers)
    yield from let_job_wait(site, workers)
    site.send("DELETE", site.path("pods", site.ready()[0]))
    yield from rest(site)


def short_tasks_beside_job(site: Site, chance: random.Random) -> Rounds:
    """A Job starts task after task in a full quota. The room that it loses meanwhile is missing in all later rounds."""
    workers = chance.randint(2, 3)
    limit(site, workers + 2, chance.choice(["pods", "cpu"]))
    start_job(site, "app", parallelism=workers, completions=1000)
    quiet_end = yield from let_job_wait(site, workers)
    yield from until(quiet_end, finish_tasks(site, "app"))
    yield from rest(site)


def newcomer_beside_short_tasks(site: Site, chance: random.Random) -> Rounds:
    """A small workload arrives in a quota that the tasks of an older Job fill."""
    limit(site, chance.randint(2, 3))
    start_job(site, "batch", parallelism=20, completions=1000)
    yield from finish_tasks(site, "batch", chance.randint(3, 6))
    chance.choice([lambda: start_job(site, "app"), lambda: site.deploy("deployments", replicas=2)])()
    yield from finish_tasks(site, "batch")


def job_after_scale_down(site: Site, chance: random.Random) -> Rounds:
    """An administrator makes room for a new Job."""
    replicas = chance.randint(3, 5)
    limit(site, replicas + 1)
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": site.template("web")}
    site.create("deployments", "web", spec=spec)
    site.watched.wait_for_ready_pods(site.name, replicas)
    start_job(site, "app", parallelism=20, completions=20)
    yield from rest(site, chance.randint(2, 5))
    site.patch("deployments", "web", spec={"replicas": chance.randint(0, 1)})
    yield from rest(site)


WORKLOADS = [
    warm_pool,
    single_use_runners,
    short_tasks,
    agent_beside_bad_nodes,
    evictions,
    vanishing_nodes,
    recreation_beside_job,
    rolling_update_beside_job,
    resizing_beside_job,
    reinstallation_beside_job,
    workers_beside_job,
    short_tasks_beside_job,
    newcomer_beside_short_tasks,
    job_after_scale_down,
]
