"""A strategy stays on, or the table, the doctor and the metrics say why not."""

import hashlib
import json
import subprocess
import time

import pytest

import own_strategy
from kubectl import Kubectl
from moving import POLICY, Cluster
from plane import BIN, STRATEGIES, ControlPlane
from waiting import eventually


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


def test_a_strategy_that_has_failed_is_loaded_again(cluster, plugins):
    own_strategy.install(plugins, score="marked ? -1 : 1")
    select(cluster, strategy="own")
    failing = cluster.must("GET", POLICY)["status"]["active"]["sha256"]
    own_strategy.install(plugins)
    cluster.run("web", "10m", replicas=4)
    eventually(lambda: cluster.events("StrategyNotUsed"))
    eventually(lambda: cluster.must("GET", POLICY)["status"]["active"]["sha256"] not in ("", failing))
    assert row(cluster) == ["own", "own", "InEffect"]


def test_invalid_scores_fail_the_test_and_end_a_shadow(cluster, plugins):
    library = own_strategy.install(plugins, score="marked ? -1 : 1")
    done = subprocess.run([BIN / "martlet", "scheduler", "test", library], capture_output=True, text=True)
    assert done.returncode == 1 and "scores that are not between" in done.stderr
    select(cluster, shadow="own")
    cluster.run("web", "10m", replicas=4)
    eventually(lambda: row(cluster) == ["spread", "spread", "ShadowRefused"])


def test_pods_wait_for_a_failed_strategy_with_a_filter(cluster, plugins):
    crashes = "pod->requests[MARTLET_RESOURCE_CPU] == 137 && (__builtin_trap(), 1)"
    own_strategy.install(plugins, rejects=f"({crashes}) || marked")
    select(cluster, strategy="own")
    cluster.create("bug", "137m")
    eventually(lambda: "new pods stay pending" in str(findings(cluster)))
    cluster.create("web", "10m", replicas=6)
    eventually(lambda: sum("PodScheduled" in str(pod["status"]) for pod in cluster.pods()) == 7)
    assert not any(pod["spec"].get("nodeName") for pod in cluster.pods())
    assert {pod["status"]["conditions"][0]["reason"] for pod in cluster.pods()} == {"SchedulerError"}
    own_strategy.install(plugins, rejects="marked")
    eventually(lambda: all(pod["spec"].get("nodeName") for pod in cluster.pods()))
    assert "node-1" not in {pod["spec"]["nodeName"] for pod in cluster.pods()}
