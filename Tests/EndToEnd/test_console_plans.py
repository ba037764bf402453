"""The console's forecasts and plans: on the demo of tools/run, and on Kubernetes' own API server."""

import json
from collections import Counter

import pytest

from console import Console, Page, install_strategies, start_demo
from moving import Cluster
from plane import ControlPlane
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import eventually

pytestmark = pytest.mark.clients("chromium")
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
CARD = ".strategy[data-key=bin-packing]"
TARGETS = "dialog .plan > .scroll tbody td:last-child"


@pytest.fixture(scope="module")
def page():
    with Page() as page:
        yield page
        assert page.messages == []


def pods_by_node(plane):
    """The number of pods on each node in use."""
    pods = plane.get("/api/v1/pods?fieldSelector=status.phase%3DRunning")["items"]
    pods = [pod for pod in pods if pod["metadata"]["ownerReferences"][0]["kind"] != "DaemonSet"]
    return Counter(pod["spec"]["nodeName"] for pod in pods)


def pod_names(plane):
    return {"{namespace}/{name}".format(**pod["metadata"]) for pod in plane.get("/api/v1/pods")["items"]}


def allow_single_replicas(page):
    page.wait("document.querySelectorAll('.strategy .numbers').length === 6")
    page.click("Plan options…")
    page.click("Single replicas")
    page.click("Keep room for the pods")
    page.click("Update the forecasts")
    page.wait_text("Allowed: SingleReplicas", ".scope")


def patch(plane, path, **fields):
    header = "content-type: application/merge-patch+json"
    assert plane.curl(path, "-X", "PATCH", "-H", header, "-d", json.dumps(fields))[0] == 200


def planned_targets(page):
    return page.run("""import("/model/simulation.js")
        .then(({ simulate }) => simulate({ strategy: "bin-packing", consolidate: {} }))
        .then(({ moves }) => moves.map(({ to }) => to))""")


def displayed(page, selector):
    return page.run(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.innerText)")


def test_a_balancing_keeps_the_strategy_and_shows_usage(page, tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1").start()
    try:
        cluster = Cluster(plane)
        cluster.run("hot", "100m", annotations={"simulated.martlet.dev/cpu": "3"})
        cluster.rebalance(mode="Plan", options={"balance": True})
        with Console(plane.kubeconfig) as console:
            page.show(console).go("strategies")
            page.wait_text("Labels show usage")
            assert page.text(".strategy[aria-pressed=true]").startswith("spread")
            share = """import("/model/usage.js")
                .then(({ usage }) => usage.shareOf(usage.cluster.knownNodes[0], "cpu"))"""
            eventually(lambda: page.run(share) == 0.75)
    finally:
        plane.stop()


def test_the_plan_for_the_demo_is_reviewed_started_watched_and_stopped(page, tmp_path):
    plane = start_demo(tmp_path)
    try:
        assert len(pods_by_node(plane)) == 12
        with Console(plane.kubeconfig) as console:
            page.show(console).go("strategies")
            page.wait_text("12 → ", CARD)
            page.click("Review the plan…")
            page.wait_text("Free node-", "dialog")
            assert "a node loss" in page.text("dialog .risks")
            assert not plane.get(POLICY)["spec"].get("rebalance"), "a review changes nothing"

            # The plan that is displayed is no longer possible.
            target = displayed(page, TARGETS)[0]
            patch(plane, f"/api/v1/nodes/{target}", spec={"unschedulable": True})
            eventually(lambda: target not in planned_targets(page))
            page.click("Keep rebalancing")
            page.click("Start rebalancing")
            page.wait_text("nothing was started", "dialog")
            assert not plane.get(POLICY)["spec"].get("rebalance")

            *selected, left_out = displayed(page, "dialog td .toggle")
            assert selected
            page.click(left_out)
            page.wait_text("runs only the selected moves", "dialog")
            before = pod_names(plane)
            page.click("Start rebalancing")
            page.wait_text("Active strategy: bin-packing")
            patch(plane, POLICY, spec={"rebalance": {"probation": "0s"}})
            page.wait_text("Completed", ".rebalancing", seconds=300)
            eventually(lambda: before - pod_names(plane) == set(selected) and len(pod_names(plane)) == len(before))
            page.click("Strategy libraries")
            page.wait_text(plane.get(POLICY)["status"]["active"]["sha256"][:12], ".libraries")
            page.click("Stop rebalancing")
            page.wait("!document.querySelector('.rebalancing')")
            stopped = {"mode": "Off", "maxEvictionsPerHour": 60, "probation": "0s"}
            assert plane.get(POLICY)["spec"]["rebalance"] == stopped
    finally:
        plane.stop()


def test_a_pause_and_a_missing_library_are_shown(page, tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes=1", "--disable=scheduler").start()
    eventually(lambda: plane.curl(POLICY)[0] == 200)
    patch(plane, POLICY, spec={"rebalance": {"mode": "Apply", "options": {"headroomPercent": 10}}})
    patch(plane, f"{POLICY}/status", status={
        "rebalance": {"phase": "Paused", "message": "the replacement of shop/web-1 is not ready"},
        "libraries": [{"member": "n2", "strategy": "custom", "state": "Missing"}]})
    with Console(plane.kubeconfig) as console:
        page.show(console).go("strategies")
        page.wait_text("The replacement of shop/web-1 is not ready.", ".rebalancing")
        assert "no other move begins" in page.text(".rebalancing [role=alert]")
        assert page.text(".libraries tbody").split() == ["n2", "custom", "Missing"]
        assert "Headroom: 10" in page.text(".scope")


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
        status["containerStatuses"] = [{"name": "main", "ready": True}]
        cluster.must("PATCH", f"{path}/{name}/status", {"status": status})


@pytest.fixture(scope="module")
def kubernetes(tmp_path_factory):
    """kube-apiserver with three nodes, each of which uses one of its four GPUs."""
    cluster = MixedCluster(tmp_path_factory.mktemp("kubernetes"))
    try:
        # There is no controller manager to create accounts and remove taints.
        cluster.use(SERVER, "kubernetes", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        cluster.until(lambda: not cluster.is_gone("/api/v1/namespaces/default"))
        for name in "abc":
            add_gpu_node(cluster, f"gpu-{name}")
            add_gpu_pod(cluster, f"train-{name}", 1, f"gpu-{name}")
        add_gpu_pod(cluster, "huge", 5)
        install_strategies(cluster.folder / "plugins")
        yield cluster
    finally:
        cluster.close()


def console_of(cluster, user, resources, namespace=None):
    """The console of a user who may only read these resources, in one namespace or in all."""
    rbac = "/apis/rbac.authorization.k8s.io/v1"
    rule = {"apiGroups": ["*"], "resources": resources, "verbs": ["get", "list", "watch"]}
    cluster.must("POST", f"{rbac}/clusterroles", {"metadata": {"name": user}, "rules": [rule]})
    binding = {
        "metadata": {"name": user},
        "roleRef": {"kind": "ClusterRole", "name": user},
        "subjects": [{"kind": "User", "name": user}],
    }
    path = f"namespaces/{namespace}/rolebindings" if namespace else "clusterrolebindings"
    cluster.must("POST", f"{rbac}/{path}", binding)
    kubeconfig = cluster.folder / f"{user}.conf"
    kubeconfig.write_text((cluster.folder / "admin.conf").read_text().replace("user: {", f"user: {{as: {user}, "))
    return Console(str(kubeconfig), "--plugin-dir", str(cluster.folder / "plugins"))


@needs_kubernetes
def test_forecasts_are_computed_locally_on_kubernetes(page, kubernetes):
    with console_of(kubernetes, "reader", ["*"]) as console:
        page.show(console).go("strategies")
        page.wait_text("This cluster has no SchedulingPolicy")
        allow_single_replicas(page)
        page.wait_text("12 → 4", CARD)
        page.click("Review the plan…")
        page.wait_text("2 moves free 2 of 3 nodes", "dialog")
        assert page.text("dialog .risks").count("Downtime") == 2
        assert page.text("dialog .buttons") == "Close"
        page.go("nodes?pod=default%2Fhuge")
        page.wait_text("It fits on no node", ".side")
        page.wait_text("Insufficient nvidia.com/gpu", ".side")
        page.wait_text("Computed by the console", ".side")


@needs_kubernetes
def test_a_local_forecast_names_what_it_could_not_list(page, kubernetes):
    with console_of(kubernetes, "planner", ["nodes", "pods"]) as console:
        page.show(console).go("strategies")
        allow_single_replicas(page)
        page.wait_text("12 → 4", CARD)
        page.wait_text("poddisruptionbudgets", ".warn")


@needs_kubernetes
def test_a_user_of_one_namespace_on_kubernetes_gets_no_forecast(page, kubernetes):
    with console_of(kubernetes, "tenant", ["*"], "default") as console:
        page.show(console)
        page.wait_text("1 of 4 workloads needs attention")
        assert page.text("#header nav").split() == ["Workloads", "Resources", "Cluster"]
        page.go("pod/default/huge")
        page.wait_text("The scheduler has not handled it yet.", ".answer")
