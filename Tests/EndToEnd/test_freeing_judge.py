"""The drain judge for clusters that have swapped their strategy, whose pods stop slowly, and where Jobs keep arriving.

A drain leaves about as many nodes in use as `kubectl drain`. A rebalancing frees what `advise` and its plan have said,
and each node that it lists is empty when it exits. Neither puts a pod on a node that the strategy rejects.
"""

import collections
import contextlib
import itertools
import json
import random
import re
import shutil
import subprocess
import time

import pytest

import own_strategy
from kubectl import Kubectl
from moving import PODS, POLICY, TERMINATION_DELAY, Cluster, is_ready
from plane import BIN, ControlPlane
from seeds import seeds
from upstream import COMPONENTS, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

NODES = 8
#: The strategy `own` rejects them. They have pods from before the swap.
MARKED = {"node-1", "node-2", "node-3"}
SEEDS = seeds([1])


class Story(Cluster):
    """A cluster whose pods were placed by one strategy, and that now has `strategy`."""

    def __init__(self, stack, folder, seed, strategy, placed_by):
        installed = folder / "plugins"
        installed.mkdir(0o755, parents=True)
        own_strategy.install(installed, rejects="marked")
        # The server's files may get another owner, whose libraries the commands would not run.
        self.plugins = shutil.copytree(installed, folder.with_suffix(".plugins"))
        if strategy == "kubernetes":
            plane = stack.enter_context(contextlib.closing(MixedCluster(folder)))
            for name in COMPONENTS:
                plane.use(name, "kubernetes")
            plane.start_nodes(NODES)
            self.kubeconfig = folder / "admin.conf"
        else:
            plane = ControlPlane(folder, "--simulated-nodes", str(NODES), "--plugin-dir", str(installed)).start()
            stack.callback(plane.kill)
            self.kubeconfig = plane.kubeconfig
        super().__init__(plane)
        self.await_nodes(NODES)
        if strategy != "kubernetes":
            self.swap(placed_by)
        chance = random.Random(seed)
        for number in range(chance.randint(6, 8)):
            slow = {TERMINATION_DELAY: "6s"} if number % 2 else None
            cpu = f"{chance.choice([200, 300, 400])}m"
            self.run(f"web-{number}", cpu, chance.randint(1, 2), kind="deployments", annotations=slow)
        if strategy != "kubernetes":
            for node in MARKED:
                self.must("PATCH", f"/api/v1/nodes/{node}", {"metadata": {"labels": {own_strategy.MARK: "true"}}})
            self.swap(strategy)
        self.rejected = MARKED if strategy == "own" else set()
        self.earlier = {pod["metadata"]["uid"] for pod in self.pods()}

    def swap(self, strategy):
        self.must("PATCH", POLICY, {"spec": {"strategy": strategy}})
        eventually(lambda: self.must("GET", POLICY)["status"]["active"]["id"] == strategy)

    def command(self, *words):
        return [BIN / "martlet", *words, "--kubeconfig", self.kubeconfig]

    def occupied(self):
        """Includes the nodes whose pods are terminating."""
        return {pod["spec"].get("nodeName") for pod in self.must("GET", PODS)["items"]} - {None}

    def marks(self):
        """The cordoned nodes, and those with a taint of Martlet's."""
        nodes = {node["metadata"]["name"]: node["spec"] for node in self.must("GET", "/api/v1/nodes")["items"]}
        cordoned = {name for name, spec in nodes.items() if spec.get("unschedulable")}
        return cordoned, {name for name, spec in nodes.items() if "martlet.dev" in str(spec.get("taints"))}

    def add_job(self, name, **spec):
        template = {
            "metadata": {"labels": {"app": name}, "annotations": {"simulated.martlet.dev/run-duration": "1h"}},
            "spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task"}], **spec},
        }
        job = {"metadata": {"name": name}, "spec": {"template": template}}
        self.must("POST", "/apis/batch/v1/namespaces/default/jobs", job)

    def assert_filter_is_obeyed(self):
        new = [pod for pod in self.pods() if pod["metadata"]["uid"] not in self.earlier]
        assert not {pod["spec"].get("nodeName") for pod in new} & self.rejected


@pytest.fixture
def story(tmp_path):
    with contextlib.ExitStack() as stack:
        numbers = itertools.count()
        yield lambda *settings: Story(stack, tmp_path / str(next(numbers)), *settings)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(("strategy", "placed_by"), [("bin-packing", "bin-packing"), ("own", "spread")])
def test_a_drain_obeys_the_strategy_as_kubectl_does(story, seed, strategy, placed_by):
    counts = []
    for tool in ("kubectl", "martlet"):
        cluster = story(seed, strategy, placed_by)
        fullest = collections.Counter(pod["spec"]["nodeName"] for pod in cluster.pods()).most_common(1)[0][0]
        nodes = sorted(cluster.occupied())[-2:] if strategy == "own" else [fullest]
        if tool == "kubectl":
            Kubectl(cluster.kubeconfig)("drain", *nodes)
        else:
            subprocess.run(cluster.command("drain", *nodes, "--yes", "--probation=0s"), check=True)
        assert not cluster.occupied() & set(nodes)
        eventually(lambda cluster=cluster: all("nodeName" in pod["spec"] for pod in cluster.pods()))
        cluster.assert_filter_is_obeyed()
        counts.append(len(cluster.occupied()))
        cluster.plane.kill()
    # The order of the replacements can cost a node.
    assert strategy == "own" or counts[1] <= counts[0] + 1


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    ("strategy", "flags"),
    [
        ("spread", []),
        ("bin-packing", ["--cordon"]),
        ("own", []),
        pytest.param("kubernetes", ["--cordon"], marks=needs_kubernetes),
    ],
)
def test_a_rebalancing_frees_what_it_has_planned_while_jobs_arrive(story, seed, strategy, flags):
    cluster = story(seed, strategy, "spread")
    library = ["--plugin-dir", cluster.plugins]
    advice = subprocess.check_output(cluster.command("scheduler", "advise", *library), text=True)
    empty = {f"node-{number + 1}" for number in range(NODES)} - cluster.occupied()
    words = cluster.command("rebalance", *flags, *library, "--yes", "--json", "--probation=3s")
    with subprocess.Popen(words, stdout=subprocess.PIPE) as run:
        eventually(lambda: len(cluster.pods()) > len(cluster.earlier) or run.poll() is not None)
        for number in range(6):
            cluster.add_job(f"task-{number}")
            time.sleep(0.3)
        result = json.loads(run.communicate(timeout=2 * PATIENCE_SECONDS)[0])
    freed = set(result["freedNodes"])
    assert not freed & cluster.occupied()
    assert freed - empty == set(result["plan"]["freedNodes"]) and empty < freed and run.returncode == 0
    assert cluster.marks() == (freed if flags else set(), set())
    cluster.assert_filter_is_obeyed()
    assert re.search(r"martlet rebalance would free (\d+) of", advice)[1] == str(len(freed - empty))
    advice = subprocess.check_output(cluster.command("scheduler", "advise", *library), text=True)
    assert freed <= set(re.search(r"no workload: (.*)\.", advice)[1].split(", "))


def test_a_node_that_a_pod_has_selected_meanwhile_is_neither_listed_nor_cordoned(story):
    cluster = story(1, "spread", "spread")
    words = cluster.command("rebalance", "--cordon", "--yes", "--json", "--probation=3s")
    with subprocess.Popen(words, stdout=subprocess.PIPE) as run:
        node = min(eventually(lambda: cluster.marks()[1]))
        cluster.add_job("backup", nodeSelector={"kubernetes.io/hostname": node}, tolerations=[{"operator": "Exists"}])
        freed = set(json.loads(run.communicate(timeout=2 * PATIENCE_SECONDS)[0])["freedNodes"])
    assert node not in freed and not freed & cluster.occupied() and cluster.marks() == (freed, set())


@pytest.mark.parametrize("problem", ["no library", "another version", "another strategy"])
def test_a_rebalancing_obeys_a_filter_that_its_plan_does_not_know(story, tmp_path, problem):
    cluster = story(1, "own", "spread")
    flags = ["--plugin-dir", tmp_path]
    if problem == "another version":
        own_strategy.install(tmp_path)
    elif problem == "another strategy":
        flags = ["--plugin-dir", cluster.plugins, "--strategy", "bin-packing"]
    words = cluster.command("rebalance", "--yes", "--json", "--probation=0s", *flags)
    result = json.loads(subprocess.run(words, capture_output=True, timeout=3 * PATIENCE_SECONDS).stdout)
    assert not set(result["freedNodes"]) & cluster.occupied() and result["downtime"] == []
    eventually(lambda: sum(map(is_ready, cluster.pods())) == len(cluster.pods()) == len(cluster.earlier))
    cluster.assert_filter_is_obeyed()


@pytest.mark.parametrize("rule", ["profile", "failed filter"])
def test_a_rebalancing_puts_no_pod_on_a_node_that_the_scheduler_forbids(tmp_path, rule):
    """The forbidden node is the fullest, so a plan that does not know the rule packs the pods there."""
    plugins = tmp_path / "plugins"
    plugins.mkdir(0o755)
    own_strategy.install(plugins, rejects="marked && (__builtin_trap(), 1)")
    terms = {"nodeSelectorTerms": [{"matchExpressions": [{"key": own_strategy.MARK, "operator": "DoesNotExist"}]}]}
    arguments = {"addedAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    profile = {"schedulerName": "default-scheduler", "pluginConfig": [{"name": "NodeAffinity", "args": arguments}]}
    kind = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    (tmp_path / "scheduler.json").write_text(json.dumps({**kind, "profiles": [profile]}))
    flags = ["--config", str(tmp_path / "scheduler.json")] if rule == "profile" else []
    cluster = Cluster(ControlPlane(tmp_path, "--simulated-nodes=4", "--plugin-dir", str(plugins), *flags).start())
    cluster.await_nodes(4)
    cluster.run("db", "1500m", kind="statefulsets")
    [(_, forbidden)] = cluster.places()
    for name in "abc":
        cluster.run(name, "300m", kind="deployments")
    if rule == "failed filter":
        cluster.must("PATCH", POLICY, {"spec": {"strategy": "own"}})
        eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["id"] == "own")
    # A strategy that already fails is not activated, so the mark comes later.
    cluster.must("PATCH", f"/api/v1/nodes/{forbidden}", {"metadata": {"labels": {own_strategy.MARK: "true"}}})
    pods, since = cluster.pods(), cluster.revision()
    # Without the filter's answer, a replacement waits until the end of its Deployment's progress deadline.
    limit = ["--timeout=15s"] * (rule == "failed filter")
    words = [BIN / "martlet", "rebalance", "--yes", "--json", "--probation=0s", *limit, "--kubeconfig"]
    done = subprocess.run([*words, cluster.plane.kubeconfig], capture_output=True, timeout=3 * PATIENCE_SECONDS)
    assert json.loads(done.stdout)["executed"] and forbidden in {pod["to"] for pod in json.loads(done.stdout)["pods"]}
    eventually(lambda: sum(map(is_ready, cluster.pods())) == len(cluster.pods()) == 4)
    assert [name for name, node in cluster.places() if node == forbidden] == ["db"]
    cluster.assert_always_ready(pods, since)


def test_a_node_with_work_of_a_low_priority_is_not_free(story):
    cluster = story(1, "spread", "spread")
    cluster.must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "low"}, "value": -1000})
    plan = subprocess.run(cluster.command("rebalance", "--dry-run", "--json"), capture_output=True, check=True)
    node = json.loads(plan.stdout)["pods"][0]["from"]
    cluster.add_job("batch", priorityClassName="low", nodeSelector={"kubernetes.io/hostname": node})
    eventually(lambda: any(pod["spec"].get("priority") and pod["spec"].get("nodeName") for pod in cluster.pods()))
    words = cluster.command("rebalance", "--cordon", "--yes", "--json", "--probation=1s")
    freed = json.loads(subprocess.run(words, capture_output=True).stdout)["freedNodes"]
    assert freed and node not in freed


@pytest.mark.parametrize("flag", ["--allow-downtime", "--disable-eviction"])
def test_a_flag_accepts_the_downtime_of_a_drain_without_room(tmp_path, flag):
    cluster = Cluster(ControlPlane(tmp_path, "--simulated-nodes", "1").start())
    cluster.await_nodes(1)
    cluster.run("dns", "10m", replicas=2, kind="deployments")
    words = [BIN / "martlet", "drain", "node-1", "--yes", "--json", "--kubeconfig", cluster.plane.kubeconfig]
    done = subprocess.run([*words, "--timeout=5s"], capture_output=True)
    assert done.returncode == 1 and b"add --allow-downtime" in done.stderr
    done = subprocess.run([*words, flag], capture_output=True, timeout=3 * PATIENCE_SECONDS)
    assert done.returncode == 0 and json.loads(done.stdout)["downtime"] == ["Deployment default/dns"]
    assert not any(pod["spec"].get("nodeName") for pod in cluster.pods())


@pytest.mark.parametrize("flags", [[], ["--disable-eviction"]])
def test_no_flag_is_suggested_for_a_pod_that_is_terminating(tmp_path, flags):
    cluster = Cluster(ControlPlane(tmp_path, "--simulated-nodes", "1").start())
    cluster.await_nodes(1)
    metadata = {"name": "held", "finalizers": ["example.com/hold"]}
    spec = {"nodeName": "node-1", "containers": [{"name": "main", "image": "main"}]}
    cluster.must("POST", "/api/v1/namespaces/default/pods", {"metadata": metadata, "spec": spec})
    cluster.must("DELETE", "/api/v1/namespaces/default/pods/held")
    words = [BIN / "martlet", "drain", "node-1", "--yes", "--force", "--kubeconfig", cluster.plane.kubeconfig]
    done = subprocess.run([*words, "--timeout=3s", *flags], capture_output=True)
    assert done.returncode == 1 and b"default/held" in done.stdout
    assert b"--disable-eviction" not in done.stdout and b"--allow-downtime" not in done.stdout
