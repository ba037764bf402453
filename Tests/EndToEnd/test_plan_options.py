"""The options of plans mean the same for `advise`, simulations and the policy."""

import json
import subprocess

import pytest

from console import install_strategies
from kubectl import Kubectl
from plane import BIN, ControlPlane
from waiting import PATIENCE_SECONDS, eventually

SCHEDULING = "/apis/scheduling.martlet.dev/v1"
SIMULATIONS = f"{SCHEDULING}/schedulingsimulations"
POLICY = f"{SCHEDULING}/schedulingpolicies/default"


def send(plane, method, path, body):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    status, text = plane.curl(path, "-X", method, "-H", f"Content-Type: {kind}", "-d", json.dumps(body))
    return status, json.loads(text)


@pytest.fixture(scope="module")
def plugins(tmp_path_factory):
    return install_strategies(tmp_path_factory.mktemp("strategies") / "plugins")


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    """Four nodes with four cores. Each has one pod with an emptyDir, which requests one core and uses 1.5."""
    plane = ControlPlane(tmp_path_factory.mktemp("plane"), "--simulated-nodes", "4").start()
    try:
        eventually(lambda: sum(not node["spec"].get("taints") for node in plane.get("/api/v1/nodes")["items"]) == 4)
        path = "/apis/apps/v1/namespaces/default/deployments"
        for name in "abcd":
            container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": "1", "memory": "4Gi"}}}
            template = {
                "metadata": {"labels": {"app": name}, "annotations": {"simulated.martlet.dev/cpu": "1500m"}},
                "spec": {"containers": [container], "volumes": [{"name": "tmp", "emptyDir": {}}]},
            }
            spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
            assert send(plane, "POST", path, {"metadata": {"name": name}, "spec": spec})[0] == 201
        eventually(lambda: all(one["status"].get("availableReplicas") for one in plane.get(path)["items"]))
        yield plane
    finally:
        plane.stop()


def advise(plugins, *flags, stdin=""):
    words = [BIN / "martlet", "scheduler", "advise", "--plugin-dir", plugins, "--strategy=spread", *flags]
    return subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=PATIENCE_SECONDS)


@pytest.mark.parametrize(
    ("flag", "options", "freed"),
    [
        ("--headroom-percent=25", {"headroomPercent": 25}, 2),
        ("--headroom-percent=26", {"headroomPercent": 26}, 0),
        ("--pod-selector=app=a", {"podSelector": {"matchLabels": {"app": "a"}}}, 1),
        ("--namespace-selector=team=a", {"namespaceSelector": {"matchLabels": {"team": "a"}}}, 0),
        ("--node-selector=pool=a", {"nodeSelector": {"matchLabels": {"pool": "a"}}}, 0),
        ("--min-age=24h", {"minAge": "24h"}, 0),
    ],
)
def test_advise_and_a_simulation_make_the_same_plan(plane, plugins, flag, options, freed):
    flags = ["--json", "--allow=EmptyDir", "--max-usage-percent=100", "--no-survive-node-loss", flag]
    done = advise(plugins, "--kubeconfig", plane.kubeconfig, *flags)
    plan = json.loads(done.stdout)["strategies"][0]["plan"]
    assert len(plan.get("freedNodes", [])) == freed
    options = {"allow": ["EmptyDir"], "maxUsagePercent": 100, "surviveNodeLoss": False, **options}
    body = {"spec": {"consolidate": {"options": options}}}
    eventually(lambda: send(plane, "POST", SIMULATIONS, body)[1]["status"].get("moves") == plan.get("moves"))


def test_the_policy_plans_with_options_and_usage(plane):
    body = {"spec": {"rebalance": {"mode": "Plan", "options": {"allow": ["EmptyDir"]}}}}
    assert send(plane, "PATCH", POLICY, body)[0] == 200
    eventually(lambda: {node["reason"] for node in plane.get(POLICY)["status"]["rebalance"]["keptNodes"]} == {"Usage"})
    assert send(plane, "PATCH", POLICY, {"spec": {"rebalance": {"options": {"maxUsagePercent": 100}}}})[0] == 200
    status = eventually(lambda: (one := plane.get(POLICY)["status"]["rebalance"])["nodesToFree"] == 2 and one)
    assert [risk["reason"] for risk in status["risks"]] == ["DataLoss", "DataLoss"]
    assert status["nodeLoss"]["survives"]


@pytest.mark.parametrize(
    ("flag", "field", "value"),
    [
        ("--headroom-percent=100", "headroomPercent", 100),
        ("--max-usage-percent=19", "maxUsagePercent", 19),
        ("--min-age=-1h", "minAge", "-1h"),
        ("--allow=Everything", "allow", ["Everything"]),
        ("--pod-selector=a near b", "podSelector", {"matchExpressions": [{"key": "a", "operator": "Near"}]}),
    ],
)
def test_an_invalid_option_is_named(plane, plugins, flag, field, value):
    done = advise(plugins, "--kubeconfig", plane.kubeconfig, flag)
    assert done.returncode == 64 and f"{flag.split('=')[0]} takes" in done.stderr
    for method, path, parent in (("POST", SIMULATIONS, "consolidate"), ("PATCH", POLICY, "rebalance")):
        status, failure = send(plane, method, path, {"spec": {parent: {"options": {field: value}}}})
        assert status == 422 and f"spec.{parent}.options.{field}" in failure["message"]


def test_advice_for_a_dump_begins_with_its_gaps_and_has_remedies(plane, plugins):
    kinds = "nodes,pods,deploy,rs,pods.metrics.k8s.io"
    dump = Kubectl(plane)("get", kinds, "-o", "json")
    text = advise(plugins, "--from=-", "--max-usage-percent=100", stdin=dump).stdout
    assert text.startswith("The input may be partial\n  All pods are in the namespace default.")
    assert "would free no node.\nWith the remedies below, 2 of 4 nodes could be freed." in text
    assert "default/a\n    On 1 node, a pod has local data in emptyDir tmp. The remedy frees 1 node." in text
    assert "safe-to-evict-local-volumes=tmp, or use --allow EmptyDir" in text
