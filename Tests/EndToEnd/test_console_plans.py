"""The console's forecasts and plans: on the demo of tools/run, and on Kubernetes' own API server."""

import json

import pytest

import browser
from conftest import eventually
from console import Console, Page, install_strategies, start_demo
from upstream import SERVER, MixedCluster, needs_kubernetes

pytestmark = pytest.mark.skipif(not browser.program(), reason="there is no chromium")
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
CARD = ".strategy[data-key=bin-packing]"


@pytest.fixture(scope="module")
def page():
    with Page() as page:
        yield page
        assert page.messages == []


def nodes_in_use(plane):
    pods = plane.get("/api/v1/pods?fieldSelector=status.phase%3DRunning")["items"]
    return {pod["spec"]["nodeName"] for pod in pods if pod["metadata"]["ownerReferences"][0]["kind"] != "DaemonSet"}


def test_the_plan_for_the_demo_is_reviewed_started_watched_and_stopped(page, tmp_path):
    plane = start_demo(tmp_path)
    try:
        assert len(nodes_in_use(plane)) == 12
        with Console(plane.kubeconfig) as console:
            page.show(console).go("strategies")
            page.wait_text("12 → ", CARD)
            page.click("Review the plan…")
            page.wait_text("Free node-", "dialog")
            assert not plane.get(POLICY)["spec"].get("rebalance"), "a review changes nothing"

            # The plan that is displayed is no longer possible.
            planned = page.text("dialog tbody td:last-child")
            patch = ("-X", "PATCH", "-H", "content-type: application/merge-patch+json", "-d")
            assert plane.curl(f"/api/v1/nodes/{planned}", *patch, json.dumps({"spec": {"unschedulable": True}}))[0] == 200
            eventually(lambda: planned not in page.run("""import("/model/simulation.js")
                .then(({ simulate }) => simulate({ strategy: "bin-packing", consolidate: {} }))
                .then(({ moves }) => moves.map(({ to }) => to))"""))
            page.click("Start rebalancing")
            page.wait_text("nothing was started", "dialog")
            assert not plane.get(POLICY)["spec"].get("rebalance")

            steps = page.run("[...document.querySelectorAll('dialog th[scope=rowgroup]')].map((one) => one.innerText)")
            freed = {step.removeprefix("Free ") for step in steps}
            assert len(freed) >= 2
            page.click("Start rebalancing")
            page.wait_text("Active strategy: bin-packing", seconds=120)
            page.wait_text("Balanced", ".rebalancing", seconds=180)
            eventually(lambda: not freed & nodes_in_use(plane))
            page.click("Stop rebalancing")
            page.wait("!document.querySelector('.rebalancing')")
            assert plane.get(POLICY)["spec"]["rebalance"]["mode"] == "Off"
    finally:
        plane.stop()


def add_gpu_node(cluster, name):
    room = {"cpu": "8", "memory": "32Gi", "pods": "110", "nvidia.com/gpu": "4"}
    status = {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
    cluster.must("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": status})


def add_gpu_pod(cluster, name, gpus, node=None):
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": True}
    container = {"name": "main", "image": "train", "resources": {"limits": {"cpu": "1", "nvidia.com/gpu": gpus}}}
    path = "/api/v1/namespaces/default/pods"
    spec = {"nodeName": node, "containers": [container]}
    cluster.must("POST", path, {"metadata": {"name": name, "ownerReferences": [owner]}, "spec": spec})
    if node:
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        cluster.must("PATCH", f"{path}/{name}/status", {"status": status})


@needs_kubernetes
def test_forecasts_are_computed_locally_on_kubernetes(page, tmp_path):
    cluster = MixedCluster(tmp_path)
    try:
        # There is no controller manager to create accounts and remove taints.
        cluster.use(SERVER, "kubernetes", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        cluster.until(lambda: not cluster.is_gone("/api/v1/namespaces/default"))
        for name in "abc":
            add_gpu_node(cluster, f"gpu-{name}")
            add_gpu_pod(cluster, f"train-{name}", 1, f"gpu-{name}")
        plugins = install_strategies(tmp_path / "plugins")
        with Console(str(tmp_path / "admin.conf"), "--read-only", "--plugin-dir", plugins) as console:
            page.show(console).go("strategies")
            page.wait_text("forecasts only")
            page.wait_text("12 → 4", CARD)
            page.click("Review the plan…")
            page.wait_text("2 evictions free 2 of 3 nodes", "dialog")
            assert page.text("dialog .buttons") == "Close"
            add_gpu_pod(cluster, "huge", 5)
            page.go("nodes?pod=default%2Fhuge")
            page.wait_text("It fits on no node", ".side")
            page.wait_text("Insufficient nvidia.com/gpu", ".side")
            page.wait_text("Computed by the console", ".side")
    finally:
        cluster.close()
