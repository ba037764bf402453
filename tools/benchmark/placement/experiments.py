"""The experiments of docs/internals/benchmarks.md. Each runs in an empty cluster, and returns figures."""

import collections
import itertools
import math
import statistics
from dataclasses import dataclass
from random import Random

from placement.cluster import HOSTNAME, Cluster, Object, Pod, owned_by
from placement.trace import Size, Task, lower_bound

Figures = dict[str, float]
#: The most common node of the trace.
POOL_NODE = Size(96_000, 384 * 1024, 8)
STEPS_PER_HOUR = 3
SHOP_LABEL = "app.kubernetes.io/part-of"


@dataclass(frozen=True)
class Inputs:
    nodes: list[Size]
    tasks: list[Task]
    scale: int
    random: Random

    def scaled(self, count: float) -> int:
        return max(1, round(count / self.scale))

    def scaled_nodes(self) -> list[Size]:
        """Keeps the proportions of the sizes."""
        return self.nodes if self.scale == 1 else sorted(self.nodes, reverse=True)[::self.scale]

    def pool_tasks(self) -> list[Task]:
        return [task for task in self.tasks if lower_bound([task.size], POOL_NODE) <= 1]

    def pool_sizes(self) -> list[Size]:
        tasks = self.pool_tasks()
        if len(tasks) < self.scaled(3000):
            raise SystemExit(f"only {len(tasks)} pods of the trace fit the pool's nodes: raise --scale")
        return [task.size for task in self.random.sample(tasks, self.scaled(3000))]

    def pods_requesting(self, gpus: float, shares_gpus: bool = False) -> list[Pod]:
        """Tasks are repeated only when all have been used."""
        if not gpus or not any(task.size.gpus for task in self.tasks):
            raise SystemExit("this experiment needs a trace whose nodes and pods have GPUs")
        unused = self.random.sample(self.tasks, len(self.tasks))
        pods = []
        while gpus > 0:
            task = unused.pop() if unused else self.random.choice(self.tasks)
            pods.append(Pod(task.size, task.gpu_share if shares_gpus and task.size.gpus else 0))
            gpus -= gpus_of(pods[-1])
        self.random.shuffle(pods)
        return pods


def gpus_of(pod: Pod) -> float:
    return pod.size.gpus * (pod.gpu_share or 1000) / 1000


def pool_bound(cluster: Cluster) -> int:
    return lower_bound([pod.size for pod in cluster.pods.values()], POOL_NODE)


def movable(size: Size, owner: str) -> Pod:
    return Pod(size, metadata=owned_by(owner, owner))


def count_on_one_node(workloads: list[list[Pod]]) -> int:
    return sum(len({pod.node for pod in pods}) == 1 for pods in workloads)


def fill(cluster: Cluster, inputs: Inputs, shares_gpus: bool = False) -> Figures:
    nodes = [node for node in inputs.scaled_nodes() if node.gpus]
    capacity = sum(node.gpus for node in nodes)
    cluster.add_nodes(nodes, shares_gpus=shares_gpus)
    cluster.schedule(inputs.pods_requesting(1.3 * capacity, shares_gpus))
    return {"% of GPUs allocated": 100 * sum(map(gpus_of, cluster.pods.values())) / capacity}


def half(cluster: Cluster, inputs: Inputs) -> Figures:
    cluster.add_nodes(inputs.scaled_nodes())
    cluster.schedule(inputs.pods_requesting(sum(node.gpus for node in cluster.nodes.values()) / 2))
    occupied = sum(cluster.nodes[name].gpus for name in cluster.nodes_in_use)
    return {"GPUs of the nodes in use per allocated GPU": occupied / sum(map(gpus_of, cluster.pods.values()))}


def pool(cluster: Cluster, inputs: Inputs) -> Figures:
    sizes = inputs.pool_sizes()
    cluster.add_nodes([POOL_NODE] * int(1.5 * lower_bound(sizes, POOL_NODE)))
    cluster.schedule([Pod(size) for size in sizes])
    return {"nodes in use / lower bound": len(cluster.nodes_in_use) / pool_bound(cluster)}


def plan(cluster: Cluster, inputs: Inputs) -> Figures:
    sizes = inputs.pool_sizes()
    cluster.add_nodes([POOL_NODE] * math.ceil(1.2 * lower_bound(sizes, POOL_NODE)))
    cluster.run([movable(size, f"task-{number}") for number, size in enumerate(sizes)])
    cluster.delete(inputs.random.sample(list(cluster.pods.values()), len(cluster.pods) // 3))
    before = len(cluster.nodes_in_use)
    evictions = cluster.consolidate({})
    return {"nodes before": before, "nodes after": len(cluster.nodes_in_use), "lower bound": pool_bound(cluster),
            "evictions": evictions}


def timing(cluster: Cluster, inputs: Inputs) -> Figures:
    """One plan for 1,000 nodes, whose workloads have three replicas."""
    cluster.add_nodes([Size(16_000, 64 * 1024)] * inputs.scaled(1000), zones=3)
    requests = inputs.random.choices([250, 500, 1000, 2000], k=inputs.scaled(3000))
    workloads = [cluster.add_replica_set(f"app-{number}", Pod(Size(millicores, 2 * millicores)), 3)
                 for number, millicores in enumerate(requests)]
    cluster.run(list(itertools.chain(*workloads)))
    began = cluster.server.cpu_s
    result = cluster.plan({})
    return {"CPU seconds": cluster.server.cpu_s - began, "freed nodes": len(result.get("freedNodes", [])),
            "evictions": len(result.get("moves", []))}


def churn(cluster: Cluster, inputs: Inputs, limits: Object) -> Figures:
    """Two days, with 150 new pods per hour at midnight and 450 at noon, and one plan per hour."""
    tasks = [task for task in inputs.pool_tasks() if task.lifetime_seconds > 0]
    if not tasks:
        raise SystemExit("churn needs a trace whose pods have lifetimes")
    cluster.add_nodes([POOL_NODE] * inputs.scaled(250))
    ending: dict[int, list[Pod]] = collections.defaultdict(list)
    used = needed = evictions = 0
    for step in range(48 * STEPS_PER_HOUR):
        cluster.delete(pod for pod in ending.pop(step, []) if pod.node)
        per_hour = 300 - 150 * math.cos(math.tau * step / (24 * STEPS_PER_HOUR))
        arrivals = []
        for number, task in enumerate(inputs.random.choices(tasks, k=inputs.scaled(per_hour / STEPS_PER_HOUR))):
            arrivals.append(movable(task.size, f"task-{step}-{number}"))
            ending[step + math.ceil(task.lifetime_seconds * STEPS_PER_HOUR / 3600)].append(arrivals[-1])
        cluster.run(arrivals)
        if step % STEPS_PER_HOUR == 0:
            evictions += cluster.consolidate(limits)
        used += len(cluster.nodes_in_use)
        needed += pool_bound(cluster)
    return {"node-hours / lower bound": used / needed, "evictions": evictions}


def replicas(cluster: Cluster, inputs: Inputs, cores: int) -> Figures:
    node = Size(1000 * cores, 4096 * cores)
    requests = inputs.random.choices([250, 500, 1000, 2000], k=inputs.scaled(110))
    workloads = [cluster.add_replica_set(f"app-{number}", Pod(Size(millicores, 2 * millicores)), 3)
                 for number, millicores in enumerate(requests)]
    pods = list(itertools.chain(*workloads))
    bound = lower_bound([pod.size for pod in pods], node)
    cluster.add_nodes([node] * 2 * bound)
    cluster.schedule(pods)
    return {"nodes in use": len(cluster.nodes_in_use), "lower bound": bound,
            "workloads on one node": count_on_one_node(workloads)}


def traffic(cluster: Cluster, inputs: Inputs, has_affinity: bool) -> Figures:
    shop_count = inputs.scaled(10)
    workloads = []
    connections = []
    for shop in range(shop_count):
        labels = {"shop" if has_affinity else SHOP_LABEL: f"shop-{shop}"}
        term = {"weight": 100, "podAffinityTerm": {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": labels}}}
        affinity = {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [term]}}
        template = Pod(Size(100, 128), metadata={"labels": labels}, affinity=affinity if has_affinity else None)
        services = [cluster.add_replica_set(f"shop-{shop}-{number}", template, 3) for number in range(11)]
        workloads += services
        connections += inputs.random.sample(list(itertools.combinations(services, 2)), 15)
    cluster.add_nodes([Size(4000, 16 * 1024)] * 3 * shop_count, zones=3)
    cluster.schedule(list(itertools.chain(*workloads)))
    crosses = [caller.node != called.node for pair in connections for caller, called in itertools.product(*pair)]
    return {"% of calls across nodes": 100 * statistics.fmean(crosses),
            "workloads on one node": count_on_one_node(workloads)}
