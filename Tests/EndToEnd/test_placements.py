"""Questions to the scheduler: where a pod may run and why, and what would happen if."""
import json
import subprocess

from kubectl import KUBECTL_VERSIONS, Kubectl
from members import Members
from plane import BIN
from production import is_populated
from waiting import PATIENCE_SECONDS, eventually


def pod(name, **spec):
    container = {"name": "main", "image": "registry.example/main:1", "resources": {"requests": {"cpu": "1000"}}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container], **spec}}


def simulate(kubectl, **spec):
    simulation = {"apiVersion": "scheduling.martlet.dev/v1", "kind": "SchedulingSimulation", "spec": spec}
    return json.loads(kubectl("create", "-o", "json", "-f", "-", stdin=json.dumps(simulation)))["status"]


def test_a_pod_that_fits_nowhere_says_what_would_help(kubectl, namespace):
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod("large")))
    placement = kubectl.json("-n", namespace, "get", "podplacement", "large")
    assert placement["metadata"]["name"] == "large"
    status = placement["status"]
    assert (status["feasibleNodes"], status["totalNodes"]) == (0, 3)
    assert status["smallestChange"].endswith("less cpu")
    assert status["nodes"][0]["failed"][0]["name"] == "NodeResourcesFit"
    assert "cpu" in status["nodes"][0]["failed"][0]["missing"]

    table = kubectl("-n", namespace, "get", "podplacement", "large").splitlines()
    assert table[0].split() == ["NODE", "SCORE", "REASON", "FITS", "WITH"]
    assert len(table) == 4
    assert "Insufficient cpu" in table[1] and "less cpu" in table[1]

    missing = kubectl.run("-n", namespace, "get", "podplacement", "nobody")
    assert 'pods "nobody" not found' in missing.stderr
    assert "podplacements" in kubectl("api-resources", "--api-group", "scheduling.martlet.dev")


def test_a_finished_pod_has_no_placement(kubectl, namespace):
    kubectl("-n", namespace, "create", "job", "once", "--image", "once")
    [done] = eventually(lambda: kubectl.json(
        "-n", namespace, "get", "pods", "--field-selector", "status.phase=Succeeded")["items"])
    assert "has finished" in kubectl.run("-n", namespace, "get", "podplacement", done["metadata"]["name"]).stderr


def test_a_pod_of_another_scheduler_names_it(kubectl, namespace):
    foreign = pod("foreign")
    foreign["spec"]["schedulerName"] = "absent"
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(foreign))
    status = kubectl.json("-n", namespace, "get", "podplacement", "foreign")["status"]
    assert status["message"].startswith('the pod waits for the scheduler "absent"')


def test_simulations_and_replays_write_nothing(kubectl, namespace, tmp_path):
    kubectl("-n", namespace, "create", "deployment", "web", "--image=registry.example/web:1", "--replicas=3")
    eventually(lambda: len(found := kubectl.json("-n", namespace, "get", "pods")["items"]) == 3
               and all(one["spec"].get("nodeName") for one in found))
    nodes = {one["metadata"]["name"]: one["spec"]["nodeName"]
             for one in kubectl.json("-n", namespace, "get", "pods")["items"]}
    drained = next(iter(nodes.values()))
    template = {"spec": {"containers": [{"name": "main", "image": "registry.example/new:1"}]}}
    status = simulate(kubectl, drain=[drained], pods=[{"namespace": namespace, "count": 2, "template": template}])
    moved = {one["name"]: one for one in status["pods"] if one["namespace"] == namespace}
    for name, node in nodes.items():
        assert (name in moved) == (node == drained)
    assert all(one["node"] != drained for one in moved.values())
    assert {"simulated-0-0", "simulated-0-1"} <= moved.keys()

    refused = kubectl.run("create", "-f", "-", stdin=json.dumps({
        "apiVersion": "scheduling.martlet.dev/v1", "kind": "SchedulingSimulation", "spec": {"drain": ["nobody"]}}))
    assert "spec.drain[0]: Invalid value" in refused.stderr

    backup = tmp_path / "backup.snap"
    for words in (["store", "snapshot", backup, "--kubeconfig", kubectl.plane.kubeconfig],
                  ["scheduler", "replay", "--from", backup, "--strategy", "bin-packing", "--json"]):
        done = subprocess.run([BIN / "martlet", *words], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        assert done.returncode == 0, done.stderr
    replayed = json.loads(done.stdout)
    assert replayed["strategy"] == "bin-packing"
    summary = replayed["summary"]
    assert 1 <= summary["after"]["nodesInUse"] <= summary["before"]["nodesInUse"]
    assert nodes.keys() <= {one["name"] for one in replayed["pods"]}
    unchanged = kubectl.json("-n", namespace, "get", "pods")["items"]
    assert {one["metadata"]["name"]: one["spec"]["nodeName"] for one in unchanged} == nodes


def test_every_member_answers(tmp_path):
    members = Members(tmp_path, 3, "--simulated-nodes", "1").start()
    try:
        eventually(lambda: is_populated(members.planes[0], "default"))
        clients = [Kubectl(plane, version=version) for plane in members.planes for version in KUBECTL_VERSIONS]
        clients[0]("create", "-f", "-", stdin=json.dumps(pod("large")))
        for client in clients:
            assert eventually(lambda: client.json("get", "podplacement", "large")["status"]["totalNodes"]) >= 1
    finally:
        members.stop()
