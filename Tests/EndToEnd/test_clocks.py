"""What happens to a cluster when somebody sets the clocks of its machines."""
import datetime
import json
import subprocess

import pytest

from clocks import DAY_SECONDS, HOUR_SECONDS, Clocks
from clocks import library as library
from config_maps import create
from members import COLLECTION, ask, connect, is_leader
from plane import BIN
from production import is_populated
from waiting import eventually


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, library):
    clocks = Clocks(tmp_path_factory.mktemp("clocks"), library, "--simulated-nodes", "2")
    clocks.members.start()
    eventually(lambda: is_populated(clocks.members.planes[0], "default"))
    yield clocks
    clocks.members.stop()


@pytest.fixture
def clocks(cluster):
    """Members whose clocks are right, whatever they were before."""
    for plane in cluster.members.planes:
        cluster.set(plane, 0)
    return cluster


def created(plane, name):
    """What time it is for the member that creates an object."""
    status, made = create(plane, name)
    assert status == 201, made
    text = made["metadata"]["creationTimestamp"].replace("Z", "+00:00")
    return datetime.datetime.fromisoformat(text).timestamp()


def term_of(plane):
    done = subprocess.run([BIN / "martlet", "store", "status", "--json", "--kubeconfig", plane.kubeconfig],
                          capture_output=True, text=True, check=True)
    return json.loads(done.stdout)["term"]


def node_conditions(plane):
    status, nodes = ask(connect(plane), "GET", "/api/v1/nodes")
    assert status == 200, nodes
    return {node["metadata"]["name"]: {condition["type"]: condition["status"]
            for condition in node["status"]["conditions"]}.get("Ready") for node in nodes["items"]}


@pytest.mark.parametrize("seconds", [DAY_SECONDS, -DAY_SECONDS, 30 * DAY_SECONDS, -30 * DAY_SECONDS])
def test_a_leader_whose_clock_jumps_leads_on_and_loses_nothing(clocks, seconds):
    members, pod = clocks.members, f"pod{seconds}"
    names = [f"{word}{seconds}" for word in ("before", "after", "other")]
    place = members.leader()
    leader, others = members.planes[place], [p for p in members.planes if p is not members.planes[place]]
    eventually(lambda: set(node_conditions(leader).values()) == {"True"})
    before = created(leader, names[0])
    term = term_of(leader)
    clocks.set(leader, seconds)
    after = created(leader, names[1])
    assert abs(after - before - seconds) < HOUR_SECONDS, "the clock has jumped for it"
    # The others' time is what it was; all take writes, and read what any has written.
    assert abs(created(others[0], names[2]) - before) < HOUR_SECONDS
    for plane in members.planes:
        status, listed = ask(connect(plane), "GET", COLLECTION)
        assert status == 200
        assert set(names) <= {item["metadata"]["name"] for item in listed["items"]}
    assert is_leader(leader)
    assert term_of(leader) == term, "nobody has stood for election"
    # Nodes are not lost for that: what counts is how long nothing was heard of them.
    status, made = ask(connect(leader), "POST", "/api/v1/namespaces/default/pods", {
        "metadata": {"name": pod}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
    assert status == 201, made
    eventually(lambda: ask(connect(leader), "GET", f"/api/v1/namespaces/default/pods/{pod}")[1]["status"].get(
        "phase") == "Running")
    assert set(node_conditions(leader).values()) == {"True"}


def change(plane, method, path, body=None):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    status, response = plane.curl(path, "-X", method, "-H", f"Content-Type: {kind}", "-d", json.dumps(body or {}))
    assert status < 300, response


def test_a_jump_does_not_end_the_window_of_an_autoscaler(clocks):
    plane = clocks.members.planes[clocks.members.leader()]
    autoscalers = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
    template = {"metadata": {"labels": {"app": "idle"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    change(plane, "POST", "/apis/apps/v1/namespaces/default/deployments", {
        "metadata": {"name": "idle"},
        "spec": {"replicas": 3, "selector": {"matchLabels": {"app": "idle"}}, "template": template}})
    eventually(lambda: plane.get("/apis/apps/v1/namespaces/default/deployments/idle")["status"]["readyReplicas"] == 3)

    def metrics(resource):
        target = {"type": "AverageValue", "averageValue": "1T"}
        return {"metrics": [{"type": "Resource", "resource": {"name": resource, "target": target}}]}

    def desired(resource):
        status = plane.get(f"{autoscalers}/idle")["status"]
        return status["currentMetrics"][0]["resource"]["name"] == resource and status["desiredReplicas"]

    change(plane, "POST", autoscalers, {"metadata": {"name": "idle"}, "spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "idle"}, "maxReplicas": 5,
        "behavior": {"scaleDown": {"stabilizationWindowSeconds": HOUR_SECONDS}}, **metrics("cpu")}})
    assert eventually(lambda: desired("cpu")) == 3
    clocks.set(plane, DAY_SECONDS)
    change(plane, "PATCH", f"{autoscalers}/idle", {"spec": metrics("memory")})
    assert eventually(lambda: desired("memory")) == 3


def test_a_jump_does_not_end_the_wait_for_an_extension_server(clocks):
    plane = clocks.members.planes[clocks.members.leader()]
    services, namespace = "/apis/apiregistration.k8s.io/v1/apiservices", "/api/v1/namespaces/waiting"

    def holds(kind):
        return {one["type"]: one["status"] for one in plane.get(namespace)["status"]["conditions"]}[kind] == "True"

    change(plane, "POST", services, {"metadata": {"name": "v1.down.example.com"}, "spec": {
        "group": "down.example.com", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1,
        "insecureSkipTLSVerify": True, "service": {"namespace": "default", "name": "missing"}}})
    change(plane, "POST", "/api/v1/namespaces", {"metadata": {"name": "waiting"}})
    change(plane, "POST", f"{namespace}/configmaps", {"metadata": {"name": "held", "finalizers": ["example.com/a"]}})
    change(plane, "DELETE", namespace)
    eventually(lambda: holds("NamespaceDeletionDiscoveryFailure") and holds("NamespaceContentRemaining"))
    clocks.set(plane, DAY_SECONDS)
    change(plane, "PATCH", f"{namespace}/configmaps/held", {"metadata": {"finalizers": None}})
    eventually(lambda: not holds("NamespaceContentRemaining"))
    assert holds("NamespaceDeletionDiscoveryFailure")
    change(plane, "DELETE", f"{services}/v1.down.example.com")
    eventually(lambda: plane.curl(namespace)[0] == 404)


def test_members_whose_clocks_differ_elect_a_leader_and_agree(clocks):
    members = clocks.members
    for plane, seconds in zip(members.planes, (-7 * DAY_SECONDS, 0, 7 * DAY_SECONDS)):
        clocks.set(plane, seconds)
    for number in range(3):
        place = members.leader()
        old = members.planes[place]
        assert create(old, f"n{number}")[0] == 201
        old.kill()
        eventually(lambda: members.leader() != place)
        new = members.planes[members.leader()]
        assert create(new, f"m{number}")[0] == 201
        old.start()
    for plane in members.planes:
        listed = ask(connect(plane), "GET", COLLECTION)[1]
        names = {item["metadata"]["name"] for item in listed["items"]}
        assert {f"{letter}{number}" for letter in "nm" for number in range(3)} <= names
