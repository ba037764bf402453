"""No number in a stored object ends the server, whose controllers, scheduler and simulated nodes compute with it."""

import base64
import functools
import http.client
import itertools
import json
import subprocess

import pytest

from extremes import BASES, NAMED, NEVER_STORED, find, numbers, schemas_of, variants, version_path
from members import ask, connect
from plane import ControlPlane
from readable import check_readable
from waiting import eventually

DEFAULT = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
SIMULATED = {"kubernetes.io/hostname": "node-1"}
ANY_POD = {"containers": [{"name": "a", "image": "c"}]}
TIMES = NAMED["Time"] + NAMED["MicroTime"]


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


def write(connection, base, stored):
    """Creates or replaces an object, and writes its subresources. Returns its path, and the first refusal."""
    path = f"{base['path']}/{stored['metadata']['name']}"
    created = json.loads(json.dumps(stored))
    subresources = ["status"] if "status" in stored else []
    if created.get("spec", {}).pop("ephemeralContainers", None):
        subresources.append("ephemeralcontainers")
    status, body = ask(connection, "POST", base["path"], created)
    if status == 409:
        status, body = patch(connection, path, created)
    assert status in (200, 201, 400, 403, 422), body
    if status > 201:
        return None, body["message"]
    for subresource in subresources:
        status, body = patch(connection, f"{path}/{subresource}", stored)
        assert status in (200, 400, 403, 422), body
        if status != 200:
            return path, body["message"]
    return path, None


def patch(connection, path, content):
    headers = {"Authorization": "Bearer admin-token", "Content-Type": "application/merge-patch+json"}
    connection.request("PATCH", path, json.dumps(content), headers)
    response = connection.getresponse()
    return response.status, json.loads(response.read())


def store(plane, connection, base, names, obstacles):
    """Writes the variants of a base. Returns the paths of those that were accepted.

    `obstacles` gets None for a field whose number was stored or rejected, and otherwise the error about the rest."""
    paths = []
    for field, variant in variants(plane, base):
        name = next(names)
        text = json.dumps([{**variant, "metadata": {"name": base.get("name", "NAME")}}, base.get("then")])
        stored, then = json.loads(text.replace("NAME", name).replace("REQUEST", signing_request()))
        path, refusal = write(connection, base, stored)
        assert field or not refusal, refusal
        if field:
            last = [key for key in field.split(".") if key not in ("*", "a")][-1]
            is_reached = not refusal or last.lower() in refusal.lower()
            key = f"{base['kind']} {field}"
            obstacles[key] = None if is_reached else obstacles.get(key, refusal)
        if path and then:
            assert ask(connection, "POST", then.pop("path"), {"metadata": {"name": name}, **then})[0] < 500
        if path and base.get("alone"):
            assert ask(connection, "DELETE", path)[0] == 200
        elif path and "NAME" in base.get("name", "NAME"):
            paths.append(path)
    return paths


@functools.cache
def signing_request():
    words = ["openssl", "req", "-new", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null", "-subj", "/CN=a"]
    return base64.b64encode(subprocess.run(words, check=True, capture_output=True).stdout).decode()


def start(folder):
    return ControlPlane(
        folder,
        *("--simulated-nodes", "3", "--unsafe-no-fsync=true"),
        *("--runtime-config", "api/all=true", "--feature-gates", "AllAlpha=true,AllBeta=true"),
    ).start()


@pytest.mark.parametrize("group", BASES)
def test_the_server_survives(tmp_path, group):
    plane = start(tmp_path)
    connection = connect(plane, 120)
    names = (f"extreme-{number}" for number in itertools.count())
    obstacles = {}
    try:
        prepare(connection, 2000 if group == "pods" else 100)
        paths = [path for base in BASES[group] for path in store(plane, connection, base, names, obstacles)]
        ask(connection, "POST", DEFAULT + "/pods", {"metadata": {"name": "on-any-node"}, "spec": ANY_POD})
        roll_out(connection, "second")
        check_readable(plane, paths)
        for path in paths:
            assert ask(connection, "DELETE", path, {"gracePeriodSeconds": 2**63 - 1})[0] in (200, 404)
        roll_out(connection, "third")
    except (OSError, http.client.HTTPException):
        pytest.fail(f"status {plane.process.poll()}: {(tmp_path / 'stderr.txt').read_text()[-2000:]}")
    assert plane.stop() == 0
    check_readable(plane.start(), paths)
    assert plane.stop() == 0
    untested = [f"{key}: {error}" for key, error in obstacles.items() if error and not NEVER_STORED.match(key)]
    assert not untested, "add a base or a skeleton for:\n" + "\n".join(untested)


def test_every_stored_kind_with_a_number_has_a_base(tmp_path):
    plane = start(tmp_path)
    covered = {(version_path(base), base["kind"]) for group in BASES.values() for base in group}
    missing = []
    groups = plane.get("/apis")["groups"]
    for path in ["/api/v1", *(f"/apis/{version['groupVersion']}" for group in groups for version in group["versions"])]:
        stored = [found["kind"] for found in plane.get(path)["resources"] if {"create", "list"} <= set(found["verbs"])]
        schemas = schemas_of(plane, path) if stored else {}
        for kind in stored:
            has_number = any(values[0] not in TIMES for _, values in numbers(schemas, find(schemas, kind), {}))
            if has_number and (path, kind) not in covered:
                missing.append((path, kind))
    assert missing == []
    assert plane.stop() == 0
