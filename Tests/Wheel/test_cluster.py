"""Cluster and the pytest fixtures. Tests/EndToEnd/test_wheel.py runs this directory where the wheel is installed."""
import os
import pathlib
import signal
import subprocess
import sys
import time

import martlet
import pytest
from martlet.bulk import Selection, Snapshot

pytest_plugins = ["pytester"]

POD = """
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
  - {name: web, image: web, envFrom: [{secretRef: {name: missing}}]}
"""
FIXTURES = """
import os
import pytest
from martlet.bulk import Selection

pytestmark = pytest.mark.martlet(nodes=1, apply="pod.yaml")
seen = []


def counts(cluster):
    assert os.environ["KUBECONFIG"] == str(cluster.kubeconfig)
    seen.append(cluster.kubeconfig)
    return [len(cluster.bulk().read(Selection("v1", name)).objects) for name in ("nodes", "pods")]


def test_module(martlet_module_cluster):
    assert counts(martlet_module_cluster) == [1, 1]


@pytest.mark.martlet(nodes=2)
def test_own(martlet_cluster):
    assert counts(martlet_cluster) == [2, 1]


def test_module_again(martlet_module_cluster):
    counts(martlet_module_cluster)
    assert seen[0] == seen[2] != seen[1] and not seen[1].exists()


@pytest.mark.martlet(nodes=2)
def test_marker_without_effect(martlet_module_cluster):
    pass
"""


def test_fixtures_last_for_a_test_or_a_module(pytester):
    pytester.makefile(".yaml", pod=POD)
    pytester.makepyfile(FIXTURES)
    result = pytester.runpytest_subprocess("--strict-markers")
    result.assert_outcomes(passed=3, errors=1)
    result.stdout.fnmatch_lines(["*marker cannot change martlet_module_cluster*"])


FAULTS = """
import pytest
from martlet.bulk import Selection


@pytest.mark.parametrize("passes", [
    pytest.param(passes, marks=pytest.mark.martlet(nodes=0, faults=prefix))
    for passes, prefix in [(True, "nobody"), (False, "kubernetes-admin")]])
def test_it(martlet_cluster, passes):
    for _ in range(6):
        martlet_cluster.bulk().read(Selection("v1", "pods"))
    if not passes:
        martlet_cluster.settle(seconds=0.1, ignore="Pod")
    assert passes
"""


def test_faults_are_counted_and_shown_and_must_match_a_client(pytester):
    pytester.makepyfile(FAULTS)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(passed=1, errors=1, failed=1)
    result.stdout.fnmatch_lines(["*begins with nobody; choose from: *(kubernetes-admin)*", "*Martlet's log*",
                                 "*list pods*refused with*", "*test_it?False?: faults: * with seed 1 for *"])
    result.stdout.fnmatch_lines(["*test_it?False?: settle: Not checked: Pod (--ignore)"])


@pytest.mark.parametrize("settings, state", [({}, "CreateContainerConfigError"), ({"strict": False}, "running")])
def test_strict_mode_and_flags(tmp_path, settings, state):
    (tmp_path / "pod.yaml").write_text(POD)
    with martlet.Cluster(nodes=1, flags=["--node-cpu", "16"], **settings) as cluster:
        cluster.apply(tmp_path / "pod.yaml", namespace="kube-public")
        client = cluster.bulk()
        assert client.read(Selection("v1", "nodes")).objects[0]["status"]["allocatable"]["cpu"] == "16"
        for event in client.follow(Selection("v1", "pods", "kube-public"), timeout=120):
            pod = event.objects[0] if isinstance(event, Snapshot) else event.object
            if statuses := pod["status"].get("containerStatuses"):
                break
        assert state in str(statuses[0]["state"])
    assert not cluster.kubeconfig.parent.exists()


@pytest.mark.martlet(nodes=12, apply=martlet.DEMO)
def test_the_demo_runs_in_strict_mode(martlet_cluster):
    deployments = {}
    for event in martlet_cluster.bulk().follow(Selection("apps/v1", "deployments"), timeout=120):
        for found in event.objects if isinstance(event, Snapshot) else [event.object]:
            deployments[found["metadata"]["uid"]] = found["status"].get("readyReplicas", 0) >= found["spec"]["replicas"]
        if all(deployments.values()):
            break
    assert len(deployments) > 3


def test_errors_have_the_cause(martlet_cluster, tmp_path):
    bad = tmp_path / "bad.yaml"
    bad.write_text(POD.replace("{name: web}", "{name: Web}"))
    with pytest.raises(martlet.ClusterError, match=r'bad\.yaml(:|, line )\d+.*"Web" is invalid'):
        martlet_cluster.apply(bad)
    with pytest.raises(martlet.ClusterError, match=r'did not start.*bad\.yaml(:|, line )\d+.*"Web" is invalid'):
        martlet.Cluster(apply=bad)
    with pytest.raises(martlet.ClusterError, match="--node-memory takes a quantity"):
        martlet.Cluster(flags=["--node-memory=1GB"])


def test_a_cluster_does_not_outlive_a_killed_process():
    script = "import martlet; cluster = martlet.Cluster(); print(cluster.kubeconfig, flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        kubeconfig = pathlib.Path(os.fsdecode(process.stdout.readline().strip()))
        assert kubeconfig.is_file()
        process.send_signal(signal.SIGKILL)
    deadline = time.monotonic() + 120
    while kubeconfig.parent.exists():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_the_package_has_the_other_files():
    assert "service Bulk" in martlet.PROTO.read_text()
    for name, flag in (("etcd", "--listen-client-urls"), ("kube-apiserver", "--secure-port")):
        assert flag in subprocess.check_output([martlet.ENVTEST / name, "--help"], text=True)
    assert (martlet.DOCS / "testing.md").is_file()
    assert (martlet.INCLUDE / "martlet_scheduler.h").is_file()
