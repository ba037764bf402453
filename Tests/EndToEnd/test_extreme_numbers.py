"""No number in a stored object ends the server, whose controllers, scheduler and simulated nodes compute with it."""

import base64
import functools
import itertools
import json
import random
import subprocess

import pytest

from extreme_cluster import (
    ANY_POD,
    DEFAULT,
    DEPLOYMENTS,
    create,
    deploy,
    patch,
    prepare,
    read,
    reporting_crashes,
    roll_out,
    start,
    status_when,
)
from extremes import (
    BASES,
    NAMED,
    NEVER_STORED,
    NUMBERS,
    assign,
    changed,
    changes,
    find,
    numbers,
    schemas_of,
    version_path,
)
from members import ask, connect
from readable import check_readable
from seeds import seeds
from waiting import eventually

TIMES = NAMED["Time"] + NAMED["MicroTime"]
#: Objects with several extreme values, for each base.
COMBINATIONS = 3
INT32_MAX, INT64_MAX = 2**31 - 1, 2**63 - 1
HUGE = ["17179869184Mi", "5Ei", str(INT64_MAX), "1e100"]
AUTOSCALERS = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"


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


def test_controllers_compute_with_the_64_bit_numbers_of_templates(tmp_path):
    plane = start(tmp_path)
    connection = connect(plane, 120)
    workloads = [base for base in itertools.chain(*BASES.values()) if "template" in base.get("spec", {})]
    names = (f"extreme-{number}" for number in itertools.count())
    with reporting_crashes(plane, tmp_path):
        prepare(connection, 2000)
        wide = [
            (steps, value)
            for field, steps, value in changes(plane, BASES["pods"][0])
            if value in NUMBERS["int64"] and field.startswith("spec.") and not any(key in (0, 1) for key, _ in steps)
        ]
        for base in workloads:
            paths = []
            for steps, value in wide:
                workload = {**changed(base, []), "metadata": {"name": "NAME"}}
                assign(workload["spec"]["template"], steps, value)
                paths.append(write(connection, base, json.loads(json.dumps(workload).replace("NAME", next(names))))[0])
            assert any(paths), base["kind"]
            for path in filter(None, paths):
                status_when(connection, path, lambda status: any(status.values()))
                assert ask(connection, "DELETE", path, {"propagationPolicy": "Foreground"})[0] == 200
        roll_out(connection, "last")
    assert plane.stop() == 0


def define(connection, group, fields, **version):
    """Stores a CustomResourceDefinition whose `spec` has these fields. Returns its objects' path, unless rejected."""
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": fields}}}
    schema["properties"]["status"] = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version |= {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    spec = {"group": group, "scope": "Namespaced", "names": {"plural": "ponds", "kind": "Pond"}, "versions": [version]}
    name = f"ponds.{group}"
    body = {"metadata": {"name": name}, "spec": spec}
    path, _ = write(connection, {"path": "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"}, body)
    if not path:
        return None
    established = {"type": "Established", "status": "True"}.items()
    status_when(connection, path, lambda status: any(established <= one.items() for one in status["conditions"] or []))
    return f"/apis/{group}/v1/namespaces/default/ponds"


def test_each_number_of_a_schema_meets_extreme_custom_objects(tmp_path):
    extremes = [*NUMBERS["int64"], *NUMBERS["double"], 5e-324, 0, -1]
    shapes = {
        "integer": {},
        "number": {},
        "string": {},
        "array": {"items": {"type": "number"}},
        "object": {"additionalProperties": {"type": "number"}},
    }
    specs = [{name: value} for name in ("integer", "number") for value in extremes]
    specs += [{"string": "a"}, {"array": extremes}, {"object": {str(value): value for value in extremes}}]
    columns = [{"name": a + b, "type": b, "jsonPath": f".spec.{a}"} for a in shapes for b in ("integer", "number")]
    plane = start(tmp_path)
    connection = connect(plane, 120)
    with reporting_crashes(plane, tmp_path):
        keywords = find(schemas_of(plane, "/apis/apiextensions.k8s.io/v1"), "JSONSchemaProps")["properties"]
        limits = [
            {keyword: value}
            for keyword, schema in keywords.items()
            if schema.get("type") in ("integer", "number")
            for value in [*NUMBERS[schema["format"]], 0, *([5e-324] if schema["type"] == "number" else [])]
        ]
        assert limits
        for number, limit in enumerate(limits):
            group = f"g{number}.example.com"
            fields = {name: {"type": name, **shape, **limit} for name, shape in shapes.items()}
            rules = {"x-kubernetes-validations": [{"rule": "self == self"}]}
            ruled = {name: field | rules for name, field in fields.items()}
            # A huge limit makes a rule too expensive.
            path = define(connection, group, ruled, additionalPrinterColumns=columns)
            path = path or define(connection, group, fields, additionalPrinterColumns=columns)
            assert path, limit
            for index, spec in enumerate(specs):
                pond = {"apiVersion": f"{group}/v1", "kind": "Pond", "metadata": {"name": f"p{index}"}, "spec": spec}
                write(connection, {"path": path}, pond)
            headers = {"Authorization": "Bearer admin-token", "Accept": "application/json;as=Table;g=meta.k8s.io;v=v1"}
            connection.request("GET", path, headers=headers)
            assert json.load(connection.getresponse())["kind"] == "Table"
    assert plane.stop() == 0


def test_the_scale_of_a_custom_object_has_32_bits(cluster):
    """Its replicas are not limited until its definition gets the subresource."""
    fields = {"replicas": {"type": "integer"}}
    path = define(cluster, "example.com", fields)
    for index, count in enumerate(NUMBERS["int64"]):
        content = {"spec": {"replicas": count}, "status": {"replicas": count}}
        create(cluster, path, f"p{index}", apiVersion="example.com/v1", kind="Pond", **content)
    scale = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
    define(cluster, "example.com", fields, subresources={"scale": scale})
    for index, count in enumerate(NUMBERS["int32"]):
        eventually(lambda index=index: ask(cluster, "GET", f"{path}/p{index}/scale")[0] == 200)
        found = read(cluster, f"{path}/p{index}/scale")
        assert (found["spec"]["replicas"], found["status"]["replicas"]) == (count, count)


def requesting(*amounts, **spec):
    """A pod's spec with a container for each amount of memory."""
    containers = [
        {"name": f"c{index}", "image": "c", "resources": {"requests": {"memory": amount}}}
        for index, amount in enumerate(amounts)
    ]
    return {"containers": containers, **spec}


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
