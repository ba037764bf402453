"""A server that gets extreme numbers, and the requests that show whether it still works."""

import contextlib
import http.client
import json

import pytest

from members import ask
from plane import ControlPlane
from waiting import eventually

DEFAULT = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
SIMULATED = {"kubernetes.io/hostname": "node-1"}
ANY_POD = {"containers": [{"name": "a", "image": "c"}]}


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


def patch(connection, path, content):
    headers = {"Authorization": "Bearer admin-token", "Content-Type": "application/merge-patch+json"}
    connection.request("PATCH", path, json.dumps(content), headers)
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def start(folder):
    return ControlPlane(
        folder,
        *("--simulated-nodes", "3", "--unsafe-no-fsync=true"),
        *("--runtime-config", "api/all=true", "--feature-gates", "AllAlpha=true,AllBeta=true"),
    ).start()


@contextlib.contextmanager
def reporting_crashes(plane, folder):
    try:
        yield
    except (OSError, http.client.HTTPException):
        pytest.fail(f"status {plane.process.poll()}: {(folder / 'stderr.txt').read_text()[-2000:]}")


def read(connection, path):
    return ask(connection, "GET", path)[1]


def status_when(connection, path, check):
    """Waits until the status of an object passes a check."""
    return eventually(lambda: check(status := read(connection, path)["status"]) and status)


def deploy(connection, name, pod, annotations=None, **spec):
    template = {"metadata": {"labels": {"app": name}, "annotations": annotations}, "spec": pod}
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    create(connection, DEPLOYMENTS, name, spec=spec)
