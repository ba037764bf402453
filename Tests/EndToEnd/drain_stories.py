"""Random clusters for test_drain_judge.py. A story is the description of one cluster, and of the nodes to drain."""

import dataclasses
import math
import random
from typing import Any, Literal

from moving import Object

DEPLOYMENT = "Deployment"
STATEFUL_SET = "StatefulSet"
JOB = "Job"
BARE_POD = "Pod"
#: A custom resource, whose pods a mock operator creates.
CUSTOM = "Cache"

REPLICAS = {DEPLOYMENT: [1, 1, 2, 3, 4], STATEFUL_SET: [1, 2, 3, 3, 4, 5], CUSTOM: [1, 2, 3]}
ZONES = 3
PRIMARY = {"role": "primary"}
MEMBER = "statefulset.kubernetes.io/pod-name"
BUDGETS = [{"minAvailable": 1}, {"maxUnavailable": 1}, {"minAvailable": "50%"}, {"maxUnavailable": "34%"}]
BUDGETS_THAT_ALLOW_NOTHING = [{"maxUnavailable": 0}, {"minAvailable": "100%"}]


@dataclasses.dataclass
class Workload:
    name: str
    kind: str
    #: The node of each replica, counted from 1.
    nodes: list[int]
    start_seconds: int
    termination_seconds: int = 0
    grace_seconds: int = 30
    strategy: Literal["surge", "no-surge", "recreate"] = "surge"
    is_ordered: bool = False
    has_empty_dir: bool = False
    has_anti_affinity: bool = False
    #: It requires that its pods differ by at most one between zones.
    has_zone_spread: bool = False
    has_other_scheduler: bool = False
    has_pod_autoscaler: bool = False
    #: Only the first pods start. Their replacements never do.
    is_broken: bool = False
    #: The replica that is not ready for as long as it exists.
    unready: int | None = None
    #: The replica that gets the label PRIMARY at run time.
    primary: int | None = None
    has_failover: bool = False
    budget: Object | None = None
    budget_selects_primary: bool = False
    #: The injector is up, or goes down before the drain, or also injects into a pod that has the sidecar.
    injector: Literal["up", "down", "twice"] | None = None
    #: Admission assigns a user ID, unless an administrator creates the pod.
    gets_user_id: bool = False
    #: How long a webhook responds to evictions with 429.
    busy_seconds: int = 0
    #: A label that it shares with another workload.
    tier: str | None = None
    #: The primary's Service has no selector. The primary writes its endpoint, with its name or only its address.
    writes_endpoint: Literal["name", "address"] | None = None
    #: Its pods share a ReadWriteOnce disk, or require each other's node, or select their node by its hostname.
    tie: Literal["disk", "affinity", "hostname"] | None = None
    #: A webhook denies each eviction with this status, and a real request makes an operator delete the pod.
    denial: int | None = None
    has_lowest_deletion_cost: bool = False

    @property
    def replicas(self) -> int:
        return len(self.nodes)

    @property
    def can_surge(self) -> bool:
        """With a spread over zones, only the last ready pod does."""
        return self.kind == DEPLOYMENT and self.strategy == "surge" and self.tie is None

    @property
    def ready_by_budget(self) -> int:
        """How many of the pods that its budget selects must stay ready."""
        [(field, value)] = self.budget.items()
        count = value if isinstance(value, int) else math.ceil(self.replicas * int(value.removesuffix("%")) / 100)
        return count if field == "minAvailable" else self.replicas - count

    @property
    def majority(self) -> int:
        """Zero unless it has a quorum."""
        return self.replicas // 2 + 1 if self.kind in (STATEFUL_SET, CUSTOM) and self.replicas >= 3 else 0


@dataclasses.dataclass
class Story:
    seed: int
    node_count: int
    drained: list[int]
    workloads: list[Workload]
    #: Selectors by name.
    services: dict[str, dict[str, str]]
    #: How many more pods fit on the nodes that are not drained. None is plenty.
    room: int | None = None
    has_node_autoscaler: bool = False
    #: How many more pods the quota allows.
    quota: int | None = None
    forbids_node_name: bool = False
    has_daemon_set: bool = False
    #: For both drains. None is more than they need.
    timeout_seconds: int | None = None

    def workload(self, name: str) -> Workload:
        return next(one for one in self.workloads if one.name == name)

    def behind(self, service: str) -> list[Workload]:
        selector = self.services[service]
        if "tier" in selector:
            return [one for one in self.workloads if one.tier == selector["tier"]]
        return [self.workload(selector["app"])]

    def may_lack_node(self, workload: Workload) -> bool:
        is_confined = workload.has_anti_affinity and self.node_count - len(self.drained) < workload.replicas
        # A zone counts for the skew even if its nodes are cordoned.
        zones = {zone_of(node) for node in range(1, self.node_count + 1) if node not in self.drained}
        is_confined = is_confined or workload.has_zone_spread and len(zones) < ZONES
        is_tied = workload.tie in ("hostname", "affinity")
        return is_tied or not self.has_node_autoscaler and (self.room is not None or is_confined)

    def may_lack_extra_pod(self, workload: Workload) -> bool:
        """Whether a replacement may be unable to start while the old pod runs."""
        return workload.is_broken or self.quota is not None or self.may_lack_node(workload)

    def __str__(self) -> str:
        lines = [describe(self, "workloads", "services"), *map(describe, self.workloads)]
        return "\n".join([*lines, *(f"Service {name}: {selector}" for name, selector in self.services.items())])


def zone_of(node: int) -> int:
    return (node - 1) % ZONES


def describe(value: Any, *omitted: str) -> str:
    """The fields that differ from their defaults."""
    names = [field.name for field in dataclasses.fields(value) if getattr(value, field.name) != field.default]
    return " ".join(f"{name}={getattr(value, name)}" for name in names if name not in omitted)


class Dice(random.Random):
    def chance(self, percent: int) -> bool:
        return self.randrange(100) < percent


def generate(seed: int) -> Story:
    dice = Dice(seed)
    node_count = dice.randint(3, 6)
    story = Story(seed, node_count, drained=[1, 2][: dice.randint(1, 2)], workloads=[], services={})
    if dice.chance(35):
        story.room = dice.choice([0, 0, 2])
    story.has_node_autoscaler = dice.chance(15 if story.room is None else 50)
    if dice.chance(20):
        story.quota = dice.randint(0, 1)
    story.forbids_node_name = dice.chance(20)
    # On new nodes, its pods would race with the replacements for the quota.
    story.has_daemon_set = dice.chance(40) and (story.quota is None or not story.has_node_autoscaler)
    for letter in "abcdefg"[: dice.randint(4, 7)]:
        add_workload(story, letter, dice)
    serving = [one for one in story.workloads if one.kind != JOB]
    if len(serving) >= 2 and dice.chance(50):
        for workload in dice.sample(serving, 2):
            workload.tier = "shared"
        story.services["shared"] = {"tier": "shared"}
    if dice.chance(60):
        add_spread_workload(story, dice)
    return story


def generate_with_timeout(seed: int) -> Story:
    """Workloads that make a drain wait, or that cannot leave one pod at a time."""
    dice = Dice(seed)
    story = Story(seed, node_count=3, drained=[1], workloads=[], services={}, timeout_seconds=dice.choice([60, 90]))
    many = dice.randint(4, 6)
    choices = [
        Workload("apart", DEPLOYMENT, [1, 2, 3], 1, has_anti_affinity=True, budget={"maxUnavailable": 1}),
        Workload("many", DEPLOYMENT, [1] * many + [2, 3] * 2, 2, budget={"maxUnavailable": many}),
        Workload("slow", STATEFUL_SET, [1, 1, 1, 2, 3], dice.randint(1, 3)),
        Workload("disk", DEPLOYMENT, [1, 1], 1, tie="disk"),
        Workload("close", DEPLOYMENT, [1] * dice.randint(2, 3), 1, tie="affinity"),
        Workload("pinned", DEPLOYMENT, [1], 1, tie="hostname"),
        Workload("broker", STATEFUL_SET, [1, 2, 3][: dice.choice([1, 3])], 1, denial=dice.choice([400, 429, 500])),
        Workload("cheap", DEPLOYMENT, [1, 2, 2], 1, has_lowest_deletion_cost=True),
        database([1, 2, 3], dice),
    ]
    chosen = [one for one in choices if dice.chance(75)]
    if dice.chance(75):
        nodes = [1] * dice.randint(4, 6) + [2, 3]
        chosen.append(Workload("rounds", DEPLOYMENT, nodes, 3, strategy="no-surge", budget={"maxUnavailable": 2}))
    for one in chosen:
        one.grace_seconds = dice.choice([5, 30, 30, 600])
    return with_workloads(story, chosen)


def generate_for_rebalancing(seed: int) -> Story:
    """Nodes 1 and 4 share a zone. The primary's node is the cheapest to free."""
    dice = Dice(seed)
    story = Story(seed, node_count=6, drained=[], workloads=[], services={})
    workloads = [
        database([1, 4, dice.choice([2, 4])], dice),
        Workload("queue", STATEFUL_SET, [2, 5], 1),
        Workload("web", DEPLOYMENT, [3, 3, dice.choice([3, 6])], 1, has_pod_autoscaler=dice.chance(50)),
    ]
    for letter in "abc":
        nodes = dice.sample(range(2, 6), 2)
        workloads.append(Workload(f"app-{letter}", DEPLOYMENT, nodes, 1, strategy=dice.choice(["surge", "no-surge"])))
    return with_workloads(story, workloads)


def database(nodes: list[int], dice: Dice) -> Workload:
    endpoint = dice.choice(["name", "address"])
    return Workload("db", STATEFUL_SET, nodes, 1, primary=0, has_failover=True, writes_endpoint=endpoint)


def with_workloads(story: Story, workloads: list[Workload]) -> Story:
    story.workloads = workloads
    for workload in workloads:
        story.services[workload.name] = {"app": workload.name}
        if workload.primary is not None:
            story.services[f"{workload.name}-primary"] = {"app": workload.name, **PRIMARY}
    return story


def add_workload(story: Story, letter: str, dice: Dice) -> None:
    [kind] = dice.choices([DEPLOYMENT, STATEFUL_SET, CUSTOM, JOB, BARE_POD], [10, 6, 2, 1, 1])
    replicas = dice.choice(REPLICAS.get(kind, [1]))
    has_anti_affinity = kind in REPLICAS and replicas <= story.node_count and dice.chance(20)
    nodes = place(story, replicas, has_anti_affinity, dice)
    workload = Workload(f"{kind.lower()}-{letter}", kind, nodes, start_seconds=dice.randint(1, 3))
    workload.termination_seconds = dice.randint(0, 1)
    workload.has_anti_affinity = has_anti_affinity
    workload.has_empty_dir = dice.chance(20)
    workload.has_other_scheduler = dice.chance(15)
    if dice.chance(10):
        workload.busy_seconds = dice.randint(3, 8)
    story.workloads.append(workload)
    if kind != JOB:
        story.services[workload.name] = {"app": workload.name}
    if kind == CUSTOM:
        workload.injector = dice.choice([None, "up", "twice", "twice"])
        workload.budget = dice.choice([None, None, {"minAvailable": 1}])
    if kind == DEPLOYMENT:
        workload.strategy = dice.choice(["surge"] * 4 + ["no-surge", "recreate"])
        workload.has_pod_autoscaler = dice.chance(15)
    if kind == STATEFUL_SET:
        workload.is_ordered = dice.chance(50)
        if dice.chance(30):
            member = f"{workload.name}-{dice.randrange(replicas)}"
            story.services[member] = {"app": workload.name, MEMBER: member}
    if kind in (DEPLOYMENT, STATEFUL_SET):
        add_hazards(story, workload, dice)


def add_spread_workload(story: Story, dice: Dice) -> None:
    """Its first pod is on a drained node, and the next ones take the zones in turn."""
    nodes = [dice.choice(story.drained)]
    for _ in range(dice.randint(1, 4)):
        zone = zone_of(nodes[-1] + 1)
        nodes.append(dice.choice([node for node in range(1, story.node_count + 1) if zone_of(node) == zone]))
    budget = dice.choice([None, {"maxUnavailable": 1}])
    story.workloads.append(Workload("spread", DEPLOYMENT, nodes, 1, has_zone_spread=True, budget=budget))
    story.services["spread"] = {"app": "spread"}


def place(story: Story, replicas: int, are_apart: bool, dice: Dice) -> list[int]:
    """At least one replica is on a drained node."""
    every = range(1, story.node_count + 1)
    first = dice.choice(story.drained)
    if are_apart:
        others = dice.sample([node for node in every if node != first], replicas - 1)
    else:
        others = [dice.choice(story.drained if dice.chance(40) else every) for _ in range(replicas - 1)]
    return dice.sample([first, *others], replicas)


def add_hazards(story: Story, workload: Workload, dice: Dice) -> None:
    workload.is_broken = dice.chance(7)
    workload.gets_user_id = dice.chance(15)
    if dice.chance(25):
        # A quota can reject a dry run, and then no client can see that the injector is down.
        workload.injector = "down" if story.quota is None and dice.chance(40) else "up"
    if workload.replicas >= 2 and dice.chance(12):
        workload.unready = dice.randrange(workload.replicas)
    if workload.replicas >= 2 and dice.chance(30):
        workload.primary = dice.choice([index for index in range(workload.replicas) if index != workload.unready])
        workload.has_failover = dice.chance(50)
        story.services[f"{workload.name}-primary"] = {"app": workload.name, **PRIMARY}
    if workload.primary is not None and dice.chance(25):
        workload.budget = {"minAvailable": 1}
        workload.budget_selects_primary = True
    elif dice.chance(40):
        workload.budget = dice.choice(BUDGETS_THAT_ALLOW_NOTHING if dice.chance(20) else BUDGETS)
