"""What users see of the scheduler: rules between pods, the exchange of its strategy, and strategies that fail."""
import json
import shutil
import subprocess

import pytest

from kubectl import Kubectl
from plane import ROOT, STRATEGIES, ControlPlane
from production import has_settled
from waiting import eventually

SELF = {"matchLabels": {"app": "web"}}


def deployment(name, replicas, requests=None, **spec):
    labels = {"app": name}
    container = {"name": "main", "image": "registry.example/main:1", "resources": {"requests": requests or {}}}
    return json.dumps({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
        "spec": {"replicas": replicas, "selector": {"matchLabels": labels},
                 "template": {"metadata": {"labels": labels}, "spec": {"containers": [container], **spec}}}})


def nodes_of(kubectl, namespace, app):
    """The node of each pod of a Deployment; None for one that waits."""
    pods = kubectl.json("-n", namespace, "get", "pods", "-l", f"app={app}")["items"]
    return [pod["spec"].get("nodeName") for pod in pods if "deletionTimestamp" not in pod["metadata"]]


def waiting(kubectl, namespace, app):
    """Why the pods of a Deployment that have no node wait."""
    pods = kubectl.json("-n", namespace, "get", "pods", "-l", f"app={app}")["items"]
    return [condition["message"] for pod in pods if not pod["spec"].get("nodeName")
            for condition in pod["status"].get("conditions", []) if condition.get("reason") == "Unschedulable"]


def test_rules_between_pods_are_kept_and_explained(kubectl, namespace):
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"topologyKey": "kubernetes.io/hostname", "labelSelector": SELF}]}}
    kubectl("-n", namespace, "apply", "-f", "-", stdin=deployment("web", 4, affinity=apart))
    assert eventually(lambda: waiting(kubectl, namespace, "web")) == [
        "0/3 nodes are available: 3 node(s) didn't match pod anti-affinity rules. no new claims to deallocate, "
        "preemption: 0/3 nodes are "
        "available: 3 No preemption victims found for incoming pod."]
    # The bindings may be written after the fourth pod's condition.
    eventually(lambda: nodes_of(kubectl, namespace, "web").count(None) == 1)
    placed = [node for node in nodes_of(kubectl, namespace, "web") if node]
    assert len(placed) == len(set(placed)) == 3

    beside = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "leader"}}}]}}
    kubectl("-n", namespace, "apply", "-f", "-", stdin=deployment("follower", 3, affinity=beside))
    assert len(eventually(lambda: len(found := waiting(kubectl, namespace, "follower")) == 3 and found)) == 3
    kubectl("-n", namespace, "apply", "-f", "-", stdin=deployment("leader", 1))
    followers = eventually(lambda: all(found := nodes_of(kubectl, namespace, "follower")) and found)
    eventually(lambda: set(followers) == set(nodes_of(kubectl, namespace, "leader")))


def test_a_more_important_pod_makes_room(kubectl, namespace):
    """Two pods want the same port of the same node; the more important one gets it."""
    important, patient = f"important-{namespace}", f"patient-{namespace}"
    kubectl("create", "priorityclass", important, "--value=1000")
    kubectl("create", "priorityclass", patient, "--value=1000", "--preemption-policy=Never")
    node = kubectl.json("get", "nodes")["items"][0]["metadata"]["name"]

    def create(name, **spec):
        container = {"name": "main", "image": "registry.example/main:1", "ports": [{"containerPort": 80, "hostPort": 80}]}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
               "spec": {"containers": [container], "nodeSelector": {"kubernetes.io/hostname": node}, **spec}}
        kubectl("-n", namespace, "apply", "-f", "-", stdin=json.dumps(pod))

    def pod(name):
        return next((pod for pod in kubectl.json("-n", namespace, "get", "pods")["items"]
                     if pod["metadata"]["name"] == name), None)

    try:
        create("low")
        eventually(lambda: pod("low")["spec"].get("nodeName") == node)
        create("patient", priorityClassName=patient)
        said = eventually(lambda: [condition["message"] for condition in pod("patient")["status"].get("conditions", [])
                                   if condition.get("reason") == "Unschedulable"])
        assert said[0].endswith("preemption: not eligible due to preemptionPolicy=Never.")
        kubectl("-n", namespace, "delete", "pod", "patient")
        create("high", priorityClassName=important)
        eventually(lambda: pod("high")["spec"].get("nodeName") == node)
        assert pod("low") is None
        assert "nominatedNodeName" not in pod("high")["status"]
        uid = pod("high")["metadata"]["uid"]
        eventually(lambda: f"Preempted by pod {uid} on node {node}" in kubectl(
            "-n", namespace, "get", "events", "--field-selector", "reason=Preempted,involvedObject.name=low"))
    finally:
        kubectl("delete", "priorityclass", important, patient)


def use(kubectl, strategy, config=None):
    """Chooses a strategy, and returns when it decides."""
    patch = {"spec": {"strategy": strategy, "config": config}}
    kubectl("patch", "schedulingpolicy", "default", "--type", "merge", "-p", json.dumps(patch))
    eventually(lambda: status(kubectl)["active"]["id"] == strategy)


def status(kubectl):
    return kubectl.json("get", "schedulingpolicy", "default")["status"]


@pytest.fixture
def plane_with_strategies(tmp_path):
    """A control plane of its own, whose strategies include one that misbehaves."""
    plugins = tmp_path / "plugins"
    plugins.mkdir(mode=0o755)
    for strategy in ["spread", "bin-packing"]:
        library = f"libmartlet-{strategy}.so"
        shutil.copyfile(STRATEGIES / library, plugins / library)
        (plugins / library).chmod(0o755)
    # SwiftPM links this library to Swift's runtime, which the confined worker of a release build cannot open.
    subprocess.run(
        ["clang", "-shared", "-fPIC", f"-I{ROOT}/Sources/SchedulerPlugins/CSchedulerABI/include",
         ROOT / "Tests/Support/CMisbehavingPlugin/misbehaving.c",
         "-o", plugins / "libmartlet-misbehaving.so"], check=True, umask=0o022)
    plane = ControlPlane(tmp_path, "--simulated-nodes", "3", "--plugin-dir", plugins).start()
    eventually(lambda: has_settled(plane))
    yield plane, Kubectl(plane)
    if plane.process.poll() is None:
        plane.stop()


def test_strategies_are_exchanged_and_replaced_when_they_fail(plane_with_strategies):
    plane, kubectl = plane_with_strategies

    def place(app, cpu="100m"):
        kubectl("apply", "-f", "-", stdin=deployment(app, 6, {"cpu": cpu, "memory": "64Mi"}))
        nodes = eventually(lambda: len(found := nodes_of(kubectl, "default", app)) == 6 and all(found) and found)
        kubectl("delete", "deployment", app, "--cascade=foreground")
        eventually(lambda: not kubectl.json("get", "pods", "-l", f"app={app}")["items"])
        return len(set(nodes))

    assert place("spread") == 3
    use(kubectl, "bin-packing")
    assert place("packed") == 2, "no workload is left on one node"

    # One that crashes in a simulation, or when it is tried before it decides, ends a process of its own.
    simulation = {
        "apiVersion": "scheduling.martlet.dev/v1", "kind": "SchedulingSimulation",
        "spec": {"strategy": "misbehaving", "config": {"do": "crash"}, "pods": [{"template": json.loads(deployment("new", 1))["spec"]["template"]}]}}
    refused = kubectl.run("create", "-f", "-", stdin=json.dumps(simulation))
    assert refused.returncode != 0 and "strategy misbehaving crashes with signal 6" in refused.stderr
    # This crash happens only on the nodes of the real cluster.
    patch = {"spec": {"strategy": "misbehaving", "config": {"do": "crash-here"}}}
    kubectl("patch", "schedulingpolicy", "default", "--type", "merge", "-p", json.dumps(patch))
    eventually(lambda: "crashes with signal 6 when it is tried" in status(kubectl)["conditions"][0]["message"])
    assert status(kubectl)["active"]["id"] == "bin-packing"
    assert plane.process.poll() is None

    # The pods for which it crashes later are placed all the same.
    use(kubectl, "misbehaving", {"do": "crash-later"})
    place("steady", cpu="123m")
    said = "strategy misbehaving crashes with signal 6 for pod default/steady-"
    eventually(lambda: status(kubectl)["conditions"][0]["message"].startswith(said))
    eventually(lambda: said in kubectl("get", "events", "--field-selector", "reason=StrategyNotUsed"))
    use(kubectl, "spread")
