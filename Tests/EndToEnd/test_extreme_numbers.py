"""No number in a stored object ends the server, whose controllers, scheduler and simulated nodes compute with it."""

import base64
import contextlib
import functools
import http.client
import itertools
import json
import random
import subprocess

import pytest

from extremes import BASES, NAMED, NEVER_STORED, changed, changes, find, numbers, schemas_of, version_path
from members import ask, connect
from plane import ControlPlane
from readable import check_readable
from seeds import seeds
from waiting import eventually

DEFAULT = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
SIMULATED = {"kubernetes.io/hostname": "node-1"}
ANY_POD = {"containers": [{"name": "a", "image": "c"}]}
TIMES = NAMED["Time"] + NAMED["MicroTime"]
#: Objects with several extreme values, for each base.
COMBINATIONS = 3
INT32_MAX, INT64_MAX = 2**31 - 1, 2**63 - 1
HUGE = ["17179869184Mi", "5Ei", str(INT64_MAX), "1e100"]
AUTOSCALERS = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"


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


def store(plane, connection, base, names, obstacles, seed):
    """Writes a base with each extreme value, and then with random sets of the accepted ones. Returns the stored paths.

    `obstacles` gets None for a field whose number was stored or rejected, and otherwise the error about the rest."""
    paths = []

    def refusal_of(chosen):
        name = next(names)
        text = json.dumps([{**changed(base, chosen), "metadata": {"name": base.get("name", "NAME")}}, base.get("then")])
        stored, then = json.loads(text.replace("NAME", name).replace("REQUEST", signing_request()))
        path, refusal = write(connection, base, stored)
        if path and then:
            assert ask(connection, "POST", then.pop("path"), {"metadata": {"name": name}, **then})[0] < 500
        if path and base.get("alone"):
            assert ask(connection, "DELETE", path)[0] == 200
        elif path and "NAME" in base.get("name", "NAME"):
            paths.append(path)
        return refusal

    assert refusal_of([]) is None
    accepted = []
    for change in changes(plane, base):
        field, refusal = change[0], refusal_of([change])
        last = [key for key in field.split(".") if key not in ("*", "a")][-1]
        is_reached = not refusal or last.lower() in refusal.lower()
        key = f"{base['kind']} {field}"
        obstacles[key] = None if is_reached else obstacles.get(key, refusal)
        accepted += [] if refusal else [change]
    chance = random.Random(f"{seed} {base['kind']}")
    for _ in range(COMBINATIONS):
        chosen = chance.sample(accepted, len(accepted))
        while len(chosen) > 1 and refusal_of(chosen):
            del chosen[len(chosen) // 2 :]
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


@contextlib.contextmanager
def reporting_crashes(plane, folder):
    try:
        yield
    except (OSError, http.client.HTTPException):
        pytest.fail(f"status {plane.process.poll()}: {(folder / 'stderr.txt').read_text()[-2000:]}")


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("group", BASES)
def test_the_server_survives(tmp_path, group, seed):
    plane = start(tmp_path)
    connection = connect(plane, 120)
    names = (f"extreme-{number}" for number in itertools.count())
    obstacles = {}
    with reporting_crashes(plane, tmp_path):
        prepare(connection, 2000 if group == "pods" else 100)
        paths = [path for base in BASES[group] for path in store(plane, connection, base, names, obstacles, seed)]
        ask(connection, "POST", DEFAULT + "/pods", {"metadata": {"name": "on-any-node"}, "spec": ANY_POD})
        roll_out(connection, "second")
        check_readable(plane, paths)
        for path in paths:
            assert ask(connection, "DELETE", path, {"gracePeriodSeconds": 2**63 - 1})[0] in (200, 404)
        roll_out(connection, "third")
    assert plane.stop() == 0
    check_readable(plane.start(), paths)
    assert plane.stop() == 0
    untested = [f"{key}: {error}" for key, error in obstacles.items() if error and not NEVER_STORED.match(key)]
    assert not untested, "add a base or a skeleton for:\n" + "\n".join(untested)


@pytest.fixture
def cluster(tmp_path):
    """A connection to a server, which must still work after the test."""
    plane = start(tmp_path)
    connection = connect(plane, 120)
    with reporting_crashes(plane, tmp_path):
        prepare(connection, 100)
        yield connection
        roll_out(connection, "last")
    assert plane.stop() == 0


def read(connection, path):
    return ask(connection, "GET", path)[1]


def status_when(connection, path, check):
    """Waits until the status of an object passes a check."""
    return eventually(lambda: check(status := read(connection, path)["status"]) and status)


def requesting(*amounts, **spec):
    """A pod's spec with a container for each amount of memory."""
    containers = [
        {"name": f"c{index}", "image": "c", "resources": {"requests": {"memory": amount}}}
        for index, amount in enumerate(amounts)
    ]
    return {"containers": containers, **spec}


def deploy(connection, name, pod, annotations=None, **spec):
    template = {"metadata": {"labels": {"app": name}, "annotations": annotations}, "spec": pod}
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    create(connection, DEPLOYMENTS, name, spec=spec)


def autoscaler(name, chance):
    average = {"type": "AverageValue", "averageValue": chance.choice(["1m", *HUGE])}
    utilization = {"type": "Utilization", "averageUtilization": chance.choice([1, INT32_MAX])}
    metrics = [
        {"type": "Resource", "resource": {"name": "memory", "target": average}},
        {"type": "Resource", "resource": {"name": "memory", "target": utilization}},
        {"type": "ContainerResource", "containerResource": {"name": "memory", "container": "c0", "target": average}},
    ]
    policy = {"type": chance.choice(["Pods", "Percent"]), "value": INT32_MAX, "periodSeconds": 1800}
    rules = {"policies": [policy], "stabilizationWindowSeconds": 0, "tolerance": chance.choice(["0", "0", "1e100"])}
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    behavior = chance.choice([None, {"scaleUp": rules, "scaleDown": rules}])
    return {"scaleTargetRef": target, "maxReplicas": INT32_MAX, "metrics": metrics, "behavior": behavior}


@pytest.mark.parametrize("seed", seeds([1]))
def test_autoscalers_compute_with_extreme_requests_usage_and_targets(cluster, seed):
    chance = random.Random(seed)
    usages = ["0", "1n", "-1", *HUGE, *(f"-{amount}" for amount in HUGE)]
    names = [f"web-{number}" for number in range(len(usages))]
    for name, usage in zip(names, usages, strict=True):
        annotations = {"simulated.martlet.dev/memory": usage, "simulated.martlet.dev/cpu": chance.choice(usages)}
        deploy(cluster, name, requesting("1", chance.choice(["0", "1Mi"])), annotations, replicas=2)
        pending = {"metadata": {"name": name, "labels": {"app": name}}, "spec": requesting(*chance.sample(HUGE, 2))}
        assert ask(cluster, "POST", DEFAULT + "/pods", pending)[0] == 201
    for name in names:
        status_when(cluster, f"{DEPLOYMENTS}/{name}", lambda status: status["readyReplicas"] == 2)
    for name in names:
        create(cluster, AUTOSCALERS, name, spec=autoscaler(name, chance))
    for name in names:
        status = status_when(cluster, f"{AUTOSCALERS}/{name}", lambda status: status["conditions"])
        assert "ValidMetricFound" in [condition["reason"] for condition in status["conditions"]]
        assert status["desiredReplicas"] >= 1


def test_huge_pods_fill_a_node_until_they_are_deleted(cluster):
    node = {"metadata": {"name": "small", "labels": {"size": "small"}}}
    node["status"] = {"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "10"}}
    assert ask(cluster, "POST", "/api/v1/nodes", node)[0] == 201
    for name in ("one", "two"):
        create(cluster, DEFAULT + "/pods", name, spec=requesting("5Ei", nodeName="small"))
    selection = {"nodeSelector": {"size": "small"}, "tolerations": [{"operator": "Exists"}]}
    for name, amount in ("large", "100Gi"), ("fitting", "1Gi"):
        create(cluster, DEFAULT + "/pods", name, spec=requesting(amount, **selection))
        status_when(cluster, f"{DEFAULT}/pods/{name}", lambda status: "Insufficient memory" in json.dumps(status))
    for name in ("one", "two"):
        assert ask(cluster, "DELETE", f"{DEFAULT}/pods/{name}", {"gracePeriodSeconds": 0})[0] == 200
    eventually(lambda: read(cluster, DEFAULT + "/pods/fitting")["spec"]["nodeName"] == "small")
    assert "nodeName" not in read(cluster, DEFAULT + "/pods/large")["spec"]


def test_a_saturated_request_fits_no_node(cluster):
    node = {"metadata": {"name": "huge", "labels": {"size": "huge"}}}
    node["status"] = {"allocatable": {"cpu": "1", "memory": "10E", "pods": "10"}}
    assert ask(cluster, "POST", "/api/v1/nodes", node)[0] == 201
    selection = {"nodeSelector": {"size": "huge"}, "tolerations": [{"operator": "Exists"}]}
    create(cluster, DEFAULT + "/pods", "larger", spec=requesting("50E", **selection))
    status_when(cluster, DEFAULT + "/pods/larger", lambda status: "Insufficient memory" in json.dumps(status))


def test_the_last_generation_stays(cluster):
    metadata = {"name": "last", "generation": INT64_MAX, "finalizers": ["example.com/wait"]}
    drivers = "/apis/storage.k8s.io/v1/csidrivers"
    assert ask(cluster, "POST", drivers, {"metadata": metadata, "spec": {}})[0] == 201
    driver = read(cluster, drivers + "/last")
    driver["spec"]["requiresRepublish"] = True
    assert ask(cluster, "PUT", drivers + "/last", driver)[0] == 200
    assert ask(cluster, "DELETE", drivers + "/last")[0] == 200
    assert read(cluster, drivers + "/last")["metadata"]["generation"] == INT64_MAX


def test_a_budget_over_huge_deployments_saturates(cluster):
    for name in ("one", "two"):
        deploy(cluster, name, ANY_POD)
        status_when(cluster, f"{DEPLOYMENTS}/{name}", lambda status: status["readyReplicas"])
    for name in ("one", "two"):
        assert patch(cluster, f"{DEPLOYMENTS}/{name}", {"spec": {"replicas": INT32_MAX}})[0] == 200
    budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
    selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["one", "two"]}]}
    create(cluster, budgets, "both", spec={"selector": selector, "maxUnavailable": 1})
    eventually(lambda: read(cluster, budgets + "/both")["status"]["expectedPods"] == INT32_MAX)
    assert read(cluster, budgets + "/both")["status"]["disruptionsAllowed"] == 0


def test_simulated_devices_replace_a_slice_of_the_last_generation(cluster):
    slices = "/apis/resource.k8s.io/v1/resourceslices"
    path = f"{slices}/{eventually(lambda: read(cluster, slices)['items'])[0]['metadata']['name']}"
    assert patch(cluster, path, {"spec": {"pool": {"generation": INT64_MAX}}})[0] == 200
    labels = {"simulated.martlet.dev/gpus": "2"}
    assert patch(cluster, "/api/v1/nodes/node-1", {"metadata": {"labels": labels}})[0] == 200
    eventually(lambda: len(read(cluster, path)["spec"]["devices"]) == 2)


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
