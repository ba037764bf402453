"""A test adds simulated nodes, and makes nodes and pods fail."""

import json

import pytest

from members import ask, connect
from plane import ControlPlane
from waiting import eventually

NODES = "/api/v1/nodes"
PODS = "/api/v1/namespaces/default/pods"
KWOK = {"kwok.x-k8s.io/node": "fake"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Without controllers, only the nodes write a status, however slow the machine is."""
    flags = ["--simulated-nodes", "1", "--disable", "controllers,scheduler"]
    return ControlPlane(tmp_path_factory.mktemp("nodes"), *flags, "--disable-admission-plugins=ServiceAccount").start()


def create(server, path, name, annotations, **fields):
    body = {"metadata": {"name": name, "annotations": annotations}, **fields}
    status, response = ask(connect(server), "POST", path, body)
    assert status == 201, response
    return f"{path}/{name}"


def run(server, name, node, annotations=None, **spec):
    containers = [{"name": "main", "image": "web"}]
    return create(server, PODS, name, annotations or {}, spec={"nodeName": node, "containers": containers, **spec})


def annotate(server, path, name, value):
    patch = json.dumps({"metadata": {"annotations": {f"simulated.martlet.dev/{name}": value}}})
    status, response = server.curl(path, "-XPATCH", "-HContent-Type: application/merge-patch+json", "-d", patch)
    assert status == 200, response


def wait_for_ready(server, value, *paths):
    def ready(path):
        return {each["type"]: each["status"] for each in server.get(path)["status"]["conditions"]}["Ready"]

    eventually(lambda: all(ready(path) == value for path in paths))


def test_a_created_node_keeps_its_size_and_runs_the_pods_that_wait_for_it(server):
    pod = run(server, "early", "added")
    node = create(server, NODES, "added", KWOK, status={"capacity": {"cpu": "64", "example.com/gpu": "2"}})
    wait_for_ready(server, "True", node, pod)
    status = server.get(node)["status"]
    assert status["allocatable"].items() >= {"cpu": "64", "example.com/gpu": "2", "pods": "110"}.items()
    assert {"type": "InternalIP", "address": server.get(pod)["status"]["hostIP"]} in status["addresses"]
    assert server.get(node)["metadata"]["annotations"]["simulated.martlet.dev/node"] == "true"
    eventually(lambda: server.get("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/added"))

    assert server.curl(node, "-XDELETE")[0] == 200
    create(server, NODES, "added", KWOK)
    wait_for_ready(server, "True", node, run(server, "late", "added"))


def test_failures_last_over_a_restart_until_their_annotations_are_removed(server):
    node = create(server, NODES, "failing", KWOK)
    hosted, unready = run(server, "hosted", "failing"), run(server, "unready", "node-1")
    wait_for_ready(server, "True", node, hosted, unready)
    address = server.get(hosted)["status"]["podIP"]
    for path in (node, unready):
        annotate(server, path, "ready", "false")
    wait_for_ready(server, "False", node, hosted, unready)

    assert server.stop() == 0
    server.start()
    wait_for_ready(server, "True", run(server, "witness", "node-1"))
    wait_for_ready(server, "False", node, hosted, unready)
    for path in (node, unready):
        annotate(server, path, "ready", None)
    wait_for_ready(server, "True", node, hosted, unready)
    assert server.get(hosted)["status"]["podIP"] == address


def test_an_invalid_annotation_of_a_node_is_reported(server):
    create(server, NODES, "typo", {**KWOK, "simulated.martlet.dev/unreachable": "yes"})
    events = eventually(lambda: server.get("/api/v1/events?fieldSelector=reason%3DInvalidAnnotation")["items"])
    assert events[0]["involvedObject"]["name"] == "typo" and 'not "yes"' in events[0]["message"]


def test_the_pod_of_an_argo_cd_hook_ends(server):
    pod = run(server, "hook", "node-1", {"argocd.argoproj.io/hook": "PreSync"}, restartPolicy="Never")
    eventually(lambda: server.get(pod)["status"]["phase"] == "Succeeded")
