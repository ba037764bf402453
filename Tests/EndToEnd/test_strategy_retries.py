"""A strategy stays on, and a failed call affects only its pod, or the table, the doctor and the metrics say why not."""

import hashlib
import json
import subprocess
import time

import pytest

import own_strategy
from kubectl import Kubectl
from moving import POLICY, Cluster, app
from plane import BIN, STRATEGIES, ControlPlane
from waiting import eventually

CRASH = "(pod->requests[MARTLET_RESOURCE_CPU] == 137 && (__builtin_trap(), 1))"
ERROR = "({ if (pod->requests[MARTLET_RESOURCE_CPU] == 137) return MARTLET_FAILED; 0; })"


@pytest.fixture
def plugins(tmp_path):
    (tmp_path / "plugins").mkdir(0o755)
    return tmp_path / "plugins"


@pytest.fixture
def cluster(tmp_path, plugins):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "3", "--plugin-dir", str(plugins)).start()
    cluster = Cluster(plane)
    cluster.await_nodes(3)
    cluster.must("PATCH", "/api/v1/nodes/node-1", {"metadata": {"labels": {own_strategy.MARK: "true"}}})
    yield cluster
    plane.kill()


def select(cluster, **spec):
    generation = cluster.must("PATCH", POLICY, {"spec": spec})["metadata"]["generation"]
    eventually(lambda: cluster.must("GET", POLICY)["status"]["observedGeneration"] == generation)


def row(cluster):
    """The strategy, the active one and the status."""
    return Kubectl(cluster.plane.kubeconfig)("get", "schedulingpolicy", "--no-headers").split()[1:4]


def findings(cluster):
    command = [BIN / "martlet", "doctor", "--json", "--kubeconfig", cluster.plane.kubeconfig]
    done = subprocess.run(command, capture_output=True)
    return [one["message"] for one in json.loads(done.stdout)["findings"] if one["check"] == "strategy"]


def is_unused(cluster):
    return 'martlet_scheduler_strategy_unused{role="active"} 1\n' in cluster.plane.curl("/metrics")[1]


def nodes_of(cluster, name):
    return {node for (owner, node) in cluster.places() if owner == name}


def await_pending(cluster, name, count, cause="SchedulerError"):
    """Returns when so many pods of a workload wait, by default because the filter has not answered."""
    eventually(lambda: sum(cause in str(pod["status"]) for pod in cluster.pods() if app(pod) == name) == count)
    assert nodes_of(cluster, name) == {None}


def restart(cluster):
    cluster.plane.kill()
    cluster.plane.start()


def test_kills_and_the_records_of_earlier_versions_turn_no_strategy_off(cluster):
    select(cluster, strategy="bin-packing")
    digest = hashlib.sha256((STRATEGIES / "libmartlet-bin-packing.so").read_bytes()).hexdigest()
    for number in range(3):
        cluster.plane.kill()
        now = int(time.time())
        (cluster.plane.data / "crashes").write_text(f"ended {digest} {now} {now}\nin-use {digest}\n")
        cluster.plane.start()
        # The status of the previous process names the strategy too.
        cluster.run(f"web-{number}", "100m")
    assert row(cluster) == ["bin-packing", "bin-packing", "InEffect"]
    assert "damaged lines" not in (cluster.plane.folder / "stderr.txt").read_text()


def test_a_rejected_setting_shows_until_it_is_corrected(cluster):
    select(cluster, strategy="bin-packing")
    select(cluster, config={"byusage": True})
    assert row(cluster) == ["bin-packing", "bin-packing", "Refused"] and is_unused(cluster)
    assert ["byusage" in message for message in findings(cluster)] == [True]
    select(cluster, config=None)
    assert row(cluster)[2] == "InEffect" and not is_unused(cluster) and not findings(cluster)


def test_a_library_that_arrives_late_is_loaded(cluster, plugins):
    select(cluster, strategy="own")
    assert row(cluster) == ["own", "spread", "Refused"]
    assert "Martlet includes affinity, bin-packing, spread" in findings(cluster)[0]
    own_strategy.install(plugins)
    eventually(lambda: row(cluster) == ["own", "own", "InEffect"])


def test_a_new_library_replaces_one_whose_calls_fail(cluster, plugins):
    own_strategy.install(plugins, score="marked ? -1 : 1")
    select(cluster, strategy="own")
    failing = cluster.must("GET", POLICY)["status"]["active"]["sha256"]
    cluster.run("web", "10m", replicas=4)
    eventually(lambda: cluster.events("StrategyNotUsed"))
    own_strategy.install(plugins)
    eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["sha256"] not in ("", failing))
    assert row(cluster) == ["own", "own", "InEffect"]


def test_invalid_scores_fail_the_test_and_a_shadow(cluster, plugins):
    library = own_strategy.install(plugins, score="marked ? -1 : 1")
    done = subprocess.run([BIN / "martlet", "scheduler", "test", library], capture_output=True, text=True)
    assert done.returncode == 1 and "scores that are not between" in done.stderr
    select(cluster, shadow="own")
    cluster.run("web", "10m", replicas=4)
    eventually(lambda: row(cluster) == ["spread", "spread", "ShadowRefused"])


@pytest.mark.parametrize("failure", [CRASH, ERROR], ids=["crash", "error"])
def test_only_its_pods_wait_for_a_filter_that_fails(cluster, plugins, failure):
    own_strategy.install(plugins, rejects=f"{failure} || marked")
    select(cluster, strategy="own")
    cluster.create("bug", "137m", replicas=3)
    await_pending(cluster, "bug", 3)
    cluster.run("web", "10m", replicas=6)
    assert nodes_of(cluster, "web") == {"node-2", "node-3"}
    assert row(cluster) == ["own", "own", "Failing"] and is_unused(cluster)
    [finding] = findings(cluster)
    assert "for pod default/bug-" in finding and "the pod stays pending" in finding
    eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["failedCalls"] >= 3)
    own_strategy.install(plugins, rejects="marked")
    eventually(lambda: None not in nodes_of(cluster, "bug"))
    assert "node-1" not in nodes_of(cluster, "bug")


@pytest.mark.parametrize("cause", ["setting", "library"])
def test_pods_wait_for_a_filter_that_a_restart_cannot_load(cluster, plugins, cause):
    library = own_strategy.install(plugins, rejects="marked")
    select(cluster, strategy="own")
    if cause == "setting":
        select(cluster, config={"wieght": 1})
    else:
        library.unlink()
    restart(cluster)
    cluster.create("web", "10m", replicas=6)
    await_pending(cluster, "web", 6)
    eventually(lambda: "new pods stay pending" in str(findings(cluster)))
    assert row(cluster) == ["own", "built-in", "Fallback"]
    own_strategy.install(plugins, rejects="marked")
    select(cluster, config=None)
    eventually(lambda: nodes_of(cluster, "web") == {"node-2", "node-3"})


def test_a_filter_is_not_called_before_the_first_reading_of_usage(cluster, plugins):
    cluster.run("busy", "10m", replicas=3, annotations={"simulated.martlet.dev/cpu": "3600m"})
    is_busy = "nodes->used[node] > nodes->allocatable[node] / 2"
    own_strategy.install(plugins, rejects=is_busy, reads="MARTLET_READS_USAGE")
    select(cluster, strategy="own")
    cluster.create("before", "10m")
    await_pending(cluster, "before", 1, "turned down")
    restart(cluster)
    cluster.create("after", "10m")
    await_pending(cluster, "after", 1, "turned down")
    assert nodes_of(cluster, "before") == {None}


def test_a_shadow_whose_filter_has_crashed_is_never_promoted(cluster, plugins):
    def shadow():
        return cluster.must("GET", POLICY)["status"]["shadow"]

    own_strategy.install(plugins, rejects=CRASH)
    select(cluster, shadow="own")
    cluster.run("bug", "137m")
    eventually(lambda: shadow().get("failedCalls") == 1)
    restart(cluster)
    select(cluster, promoteAfter="1ms")
    cluster.run("web", "10m", replicas=2)
    eventually(lambda: shadow()["decisions"] == 2)
    assert row(cluster) == ["spread", "spread", "ShadowRefused"]
