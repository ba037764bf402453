"""No number in a stored object ends the server, whose controllers, scheduler and simulated nodes compute with it."""

import http.client

import pytest

from conftest import eventually
from extremes import BASES, variants
from members import ask, connect
from plane import ControlPlane

DEFAULT = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
SIMULATED = {"kubernetes.io/hostname": "node-1"}


def create(connection, path, name, **fields):
    status, body = ask(connection, "POST", path, {"metadata": {"name": name}, **fields})
    assert status == 201, body


def roll_out(connection, name):
    """Returns when a new Deployment runs. Controllers, scheduler and nodes have then seen what was stored before."""
    container = {"name": "a", "image": "c", "resources": {"requests": {"cpu": "1m"}}}
    pod = {"containers": [container], "priorityClassName": "important", "nodeSelector": SIMULATED}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    create(connection, DEPLOYMENTS, name, spec={"selector": {"matchLabels": {"app": name}}, "template": template})
    eventually(lambda: ask(connection, "GET", f"{DEPLOYMENTS}/{name}")[1]["status"]["readyReplicas"], 300)


def prepare(connection, pods_max):
    create(connection, "/apis/scheduling.k8s.io/v1/priorityclasses", "important", value=1000)
    create(
        connection, "/apis/resource.k8s.io/v1/deviceclasses", "gpu", spec={"extendedResourceName": "example.com/gpu"}
    )
    eventually(lambda: ask(connection, "GET", "/api/v1/nodes/node-1")[0] == 200)
    node = ask(connection, "GET", "/api/v1/nodes/node-1")[1]
    node["metadata"]["labels"]["simulated.martlet.dev/gpus"] = "4"
    del node["metadata"]["resourceVersion"]
    assert ask(connection, "PUT", "/api/v1/nodes/node-1", node)[0] == 200
    # Limits what workloads with two billion replicas create.
    unimportant = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "DoesNotExist"}]}
    create(
        connection,
        DEFAULT + "/resourcequotas",
        "pods",
        spec={"hard": {"pods": str(pods_max)}, "scopeSelector": unimportant},
    )
    eventually(lambda: ask(connection, "GET", DEFAULT + "/resourcequotas/pods")[1]["status"]["used"])
    roll_out(connection, "first")


def store(connection, base, objects):
    """Creates the objects, writes their status, and deletes them with the longest grace period.

    Returns how many were accepted."""
    paths = []
    for stored in objects:
        name = stored["metadata"]["name"]
        status, body = ask(connection, "POST", base["path"], stored)
        assert status in (201, 400, 403, 422), body
        if status != 201:
            continue
        paths.append(f"{base['path']}/{name}")
        if "status" in stored:
            assert ask(connection, "PUT", paths[-1] + "/status", stored)[0] in (200, 403, 422)
        if base["kind"] == "ResourceClaim":
            spec = {
                "resourceClaims": [{"name": "c", "resourceClaimName": name}],
                "containers": [{"name": "a", "image": "c"}],
            }
            create(connection, DEFAULT + "/pods", name, spec=spec)
    create(connection, DEFAULT + "/pods", "on-any-node", spec={"containers": [{"name": "a", "image": "c"}]})
    roll_out(connection, "second")
    for path in paths:
        assert ask(connection, "DELETE", path, {"gracePeriodSeconds": 2**63 - 1})[0] in (200, 404)
    roll_out(connection, "third")
    return len(paths)


@pytest.mark.parametrize("base", BASES, ids=lambda base: base["kind"])
def test_the_server_survives(tmp_path, base):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "3", "--unsafe-no-fsync=true").start()
    connection = connect(plane, 120)
    try:
        prepare(connection, 1000 if base["kind"] == "Pod" else 100)
        assert store(connection, base, [variant for _, variant in variants(plane, base)]) > 0
    except (OSError, http.client.HTTPException):
        pytest.fail(f"status {plane.process.poll()}: {(tmp_path / 'stderr.txt').read_text()[-2000:]}")
    assert plane.stop() == 0
