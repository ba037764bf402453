"""No healthy workload has clearly fewer ready pods on Martlet than on Kubernetes.

A seed selects one of `odd_workloads.py` and its sizes. Several seeds run at once, on both control planes.

Time is counted in rounds. In each, an ordinary ReplicaSet grows by one pod on both, and the round lasts at least
twice as long as Martlet needs for that. A busy machine stretches the rounds, and does not put Martlet behind."""

import concurrent.futures
import functools
import random
import time

import pytest

from odd_workloads import WORKLOADS
from seeds import seeds
from twins import MAKERS, Twins
from upstream import CONTROLLERS, SCHEDULER, needs_kubernetes
from workload_site import Site, WatchedCluster, start_nodes

#: Those that test_healthy_workloads.py covers least. MARTLET_SEEDS=0-13 runs each workload once.
SEEDS = seeds([1, 2, 4, 5, 8, 11, 13])
#: More seeds at once make the rounds so long that no pod is short-lived.
BATCH = 7
ROUNDS = 40
ROUND_SECONDS_MIN = 1
#: Martlet is behind in a round if it has less than this share of Kubernetes' ready pods.
SHARE_MIN = 0.8
#: It is clearly behind if that happens in so many rounds of a window. Timers with another phase explain fewer.
BEHIND_ROUNDS, WINDOW_ROUNDS = 13, 15
#: The default of --node-monitor-grace-period. For so long after their start, Martlet's controllers evict no pod
#: from a node that is not ready. The rounds begin after that.
NODE_GRACE_SECONDS = 50


def workload_of(seed: int):
    return WORKLOADS[seed % len(WORKLOADS)]


class Side:
    """The workloads of some seeds on one control plane."""

    def __init__(self, cluster, maker: str, batch: list[int]):
        cluster.use(CONTROLLERS, maker, "--allocate-node-cidrs=false")
        self.grace_ends = time.monotonic() + NODE_GRACE_SECONDS
        cluster.use(SCHEDULER, maker)
        self.watched = WatchedCluster(cluster)
        start_nodes(self.watched, "shared-", 3, "shared")
        self.pace = Site(self.watched, "pace")
        self.pace.deploy("replicasets", replicas=1)
        self.watched.wait_for_ready_pods("pace", 1)
        self.runs = [workload_of(seed)(Site(self.watched, f"seed-{seed}"), random.Random(seed)) for seed in batch]
        self.counters = []

    def act(self) -> None:
        self.counters = [next(run) for run in self.runs]

    def seconds_for_pod(self, replicas: int) -> float:
        began = time.monotonic()
        self.pace.patch("replicasets", "app", spec={"replicas": replicas})
        self.watched.wait_for_ready_pods("pace", replicas)
        return time.monotonic() - began


def play(twins: Twins, batch: list[int]) -> dict[int, list[list[int]]]:
    """Returns Kubernetes' and Martlet's ready pods in each round, by seed."""
    counts = {seed: [[], []] for seed in batch}
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        sides = list(pool.map(Side, twins.clusters, MAKERS, [batch, batch]))
        time.sleep(max(0, max(side.grace_ends for side in sides) - time.monotonic()))
        began = time.monotonic()
        for number in range(ROUNDS):
            list(pool.map(Side.act, sides))
            theirs, ours = pool.map(Side.seconds_for_pod, sides, [number + 2] * 2)
            time.sleep(max(ROUND_SECONDS_MIN, theirs, 2 * ours) - max(theirs, ours))
            for index, side in enumerate(sides):
                for seed, count in zip(batch, side.counters, strict=True):
                    counts[seed][index].append(count())
    print(f"{ROUNDS} rounds took {time.monotonic() - began:.0f} s")
    return counts


@pytest.fixture(scope="module")
def ready_pods(tmp_path_factory):
    """Plays a seed together with its neighbors, when the first of them is asked for."""

    @functools.cache
    def outcome(start: int):
        twins = Twins(tmp_path_factory.mktemp("twins"))
        try:
            return play(twins, SEEDS[start : start + BATCH])
        except Exception as error:
            return error
        finally:
            twins.close()

    def of_seed(seed: int) -> list[list[int]]:
        found = outcome(SEEDS.index(seed) // BATCH * BATCH)
        if isinstance(found, Exception):
            raise found
        return found[seed]

    return of_seed


def is_clearly_behind(theirs: list[int], ours: list[int]) -> bool:
    behind = [own < SHARE_MIN * other for other, own in zip(theirs, ours, strict=True)]
    return any(sum(behind[start : start + WINDOW_ROUNDS]) >= BEHIND_ROUNDS for start in range(len(behind)))


@pytest.mark.parametrize(
    "ours, expected",
    [
        ([9] * 30, False),
        ([0] * 12 + [8] * 18, False),
        ([0, 0, 8] * 10, False),
        ([7] * 30, False),
        ([8] * 17 + [6] * 13, True),
        (([0] * 9 + [8]) * 3, True),
    ],
)
def test_only_a_lasting_lack_counts(ours, expected):
    assert is_clearly_behind([8] * 30, ours) == expected


# A debug build makes the rounds so long that no pod is short-lived.
@pytest.mark.release
@needs_kubernetes
@pytest.mark.parametrize("seed", SEEDS, ids=lambda seed: f"{seed}-{workload_of(seed).__name__}")
def test_martlet_is_never_clearly_behind(ready_pods, seed):
    theirs, ours = ready_pods(seed)
    for maker, counts in zip(MAKERS, (theirs, ours), strict=True):
        print(f"{maker:>10}:", *(f"{count:2}" for count in counts))
    assert any(theirs), "the workload does not run on Kubernetes"
    assert not is_clearly_behind(theirs, ours)
