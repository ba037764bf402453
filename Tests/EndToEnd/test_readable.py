"""Extreme times, depths, numbers and sizes get a 4xx, or stay readable on every member."""

import json
import pathlib
import random
import tarfile

import pytest

from etcd import Etcd
from members import Members, connect
from plane import ControlPlane
from production import audit_and_encryption
from readable import check_collection, check_readable, delete_all, send
from seeds import seeds
from store_commands import permit_new_keys
from tenants import CORE, DEFINITIONS, THINGS, definition
from waiting import eventually

FLAGS = ("--disable=controllers,scheduler", "--disable-admission-plugins=ServiceAccount")
REVISIONS = "/apis/apps/v1/namespaces/default/controllerrevisions"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
FREE = {"x-kubernetes-preserve-unknown-fields": True}
TIMES = ["9999-12-31T23:59:59{}-05:00", "0000-01-01T00:00:00{}+24:00", "0001-01-01T00:00:00{}Z"]
AMOUNTS = ["1e2147483647", "1000e2147483647", "1e-2147483648", "9" * 60, "9" * 30 + "Ei", "0." + "0" * 40 + "1"]
#: JSON that Python cannot write.
LITERALS = ["1e999", "-0.0", "1e308", "18446744073709551616", "1e-999", r'"\ud800"', r'"\u0000"']


def nested(depth, wrap, inner):
    for _ in range(depth):
        inner = wrap(inner)
    return inner


def owner(fields, time=None):
    entry = {"manager": "m", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1"}
    return {"managedFields": [entry | {"time": time, "fieldsV1": {"f:status": fields}}]}


def extremes(chance, name):
    """One object of each sort, with its collection."""
    time, depth = chance.choice(TIMES), chance.choice([*range(94, 106), 120, 126, 127, 200])
    free = nested(depth, chance.choice([lambda inner: {"a": inner}, lambda inner: [inner]]), 1)
    resources = {"limits": {"memory": chance.choice(AMOUNTS)}}
    thing = {"apiVersion": "example.com/v1", "kind": "Thing"}
    spec = {"containers": [{"name": "c", "image": "i"}], "nodeName": "n"}
    yield CORE + "pods", {"metadata": owner({}, time.format("")), "spec": spec}
    yield CORE + "pods", {"spec": {"containers": [{"name": "c", "image": "i", "resources": resources}]}}
    yield CORE + "configmaps", {"metadata": owner(nested(depth, lambda inner: {"f:a": inner}, {}))}
    yield CORE + "events", {"involvedObject": {"namespace": "default"}, "lastTimestamp": time.format("")}
    yield LEASES, {"spec": {"renewTime": time.format(".000000")}}
    yield REVISIONS, {"revision": 1, "data": {"a": chance.choice([free, "LITERAL"])}}
    yield THINGS, thing | {"spec": free}
    yield THINGS, thing | {"spec": {"a": "LITERAL"}}
    if chance.random() < 0.2:
        # JSON has six bytes for each of these.
        metadata = {"annotations": {"a": "<" * 250_000}}
        yield THINGS, thing | {"metadata": metadata, "spec": "<" * chance.randrange(150_000, 400_000)}
    kind, key = chance.choice([("array", "items"), ("object", "additionalProperties")])
    deep = definition(nested(depth // 2 - 2, lambda inner: {"type": kind, key: inner}, FREE))
    deep["metadata"]["name"], deep["spec"]["group"] = f"things.{name}.example.com", f"{name}.example.com"
    yield DEFINITIONS, deep


def store_extremes(plane, seed, rounds):
    chance, connection, paths, statuses = random.Random(str(seed)), connect(plane), [], set()
    assert send(connection, "POST", DEFINITIONS, json.dumps(definition(FREE)))[0] == 201
    eventually(lambda: send(connection, "GET", THINGS)[0] == 200)
    for number in range(rounds):
        for index, (collection, body) in enumerate(extremes(chance, f"x{number}")):
            name = body.setdefault("metadata", {}).setdefault("name", f"x{number}-{index}")
            text = json.dumps(body).replace('"LITERAL"', chance.choice(LITERALS))
            status, response = send(connection, "POST", collection + "?fieldManager=test", text)
            assert status < 500, (text[:300], response[:500])
            statuses.add(status)
            paths += [f"{collection}/{name}"] * (status == 201)
    assert {201, 400} <= statuses
    assert send(connection, "DELETE", paths[0], json.dumps({"gracePeriodSeconds": 2**63 - 1}))[0] == 200
    return paths


@pytest.mark.self_checks
@pytest.mark.parametrize("seed", seeds([1]))
def test_on_another_member_and_after_a_restart(tmp_path, seed):
    cluster = Members(tmp_path, 3, *FLAGS).start()
    paths = store_extremes(cluster.planes[0], seed, rounds=12)
    check_readable(cluster.planes[1], paths)
    assert cluster.planes[0].stop() == 0
    check_readable(cluster.planes[0].start(), paths)
    delete_all(cluster.planes[2], paths)


@pytest.mark.parametrize("seed", seeds([1]))
def test_on_etcd(tmp_path, seed):
    etcd = Etcd(tmp_path)
    try:
        plane = ControlPlane(tmp_path, *FLAGS, f"--etcd-servers={etcd.urls}", *audit_and_encryption(tmp_path)).start()
        paths = store_extremes(plane, seed, rounds=30)
        assert plane.stop() == 0
        check_readable(plane.start(), paths)
        delete_all(plane, paths)
    finally:
        etcd.kill()


@pytest.mark.self_checks
def test_what_a_release_has_stored_and_could_not_read(tmp_path):
    """726c9304 has written a time in the year 10000, deep managed fields, a deep schema, and no default status."""
    plane = ControlPlane(tmp_path, *FLAGS)
    with tarfile.open(pathlib.Path(__file__).parent / "released/extremes.tar.xz") as files:
        files.extraction_filter = lambda member, _: member
        files.extractall(plane.data)
    permit_new_keys(plane.data)
    paths = [CORE + "pods/never", THINGS + "/deep", THINGS + "/plain", DEFINITIONS + "/things.deep.example.com"]
    assert [one["status"] for one in check_collection(plane.start(), THINGS)] == [{"seen": -1}] * 2
    check_readable(plane, paths)
    for path in paths:
        label = '{"metadata": {"labels": {"a": "b"}}}'
        assert send(connect(plane), "PATCH", path, label, "application/merge-patch+json")[0] == 200, path
    delete_all(plane, paths)
