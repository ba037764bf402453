"""What kubectl is told when the store takes no more, and what goes on then."""
import json
import re

import pytest

from api_requests import request
from kubectl import Kubectl
from plane import API_ONLY, ControlPlane
from waiting import eventually


@pytest.fixture(scope="module")
def full(tmp_path_factory):
    """kubectl for a store that has reached its quota, with config maps of 200 KB."""
    plane = ControlPlane(tmp_path_factory.mktemp("quota"), "--quota-backend-bytes", "2000000").start()
    kubectl = Kubectl(plane)
    number = 0
    while (done := create(kubectl, f"large-{number}")).returncode == 0:
        number += 1
        assert number < 20
    assert "etcdserver: mvcc: database space exceeded" in done.stderr
    yield kubectl
    assert plane.stop() == 0


def create(kubectl, name, size=200_000):
    labels, finalizers = {"size": "large"}, ["example.com/held"] if name == "large-0" else []
    return kubectl.run("create", "-f", "-", stdin=json.dumps({
        "apiVersion": "v1", "kind": "ConfigMap", "data": {"text": "x" * size},
        "metadata": {"name": name, "labels": labels, "finalizers": finalizers}}))


def is_full(kubectl):
    return re.search(r"^martlet_store_full (\d)$", kubectl("get", "--raw", "/metrics"), re.M)[1] == "1"


def test_a_full_store_is_read_and_emptied_and_takes_more_at_once(full):
    assert is_full(full)
    said = (full.plane.folder / "stderr.txt").read_text()
    assert "the store is full" in said and "--quota-backend-bytes" in said
    assert "large-1" in full("get", "configmaps", "-l", "size=large", "-o", "name")
    # Leases go on: nodes and leaders are not taken for dead.
    full("create", "-f", "-", stdin='{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"l"}}')
    full("delete", "configmap", "large-0", "--wait=false")
    assert full.json("get", "configmap", "large-0")["metadata"]["deletionTimestamp"]
    full("patch", "configmap", "large-0", "--type=merge", "-p", '{"metadata":{"finalizers":null}}')
    assert not is_full(full)
    assert create(full, "again", 1_000).returncode == 0
    eventually(lambda: "the store takes everything again" in (full.plane.folder / "stderr.txt").read_text())


@pytest.mark.parametrize("backend", ["log", "etcd"])
def test_a_name_that_is_too_long_for_a_key_is_a_client_error(tmp_path, etcd, backend):
    plane = ControlPlane(tmp_path, *API_ONLY, *(("--etcd-servers", etcd().urls) if backend == "etcd" else ())).start()
    group = "/apis/rbac.authorization.k8s.io/v1"
    for path in (f"{group}/clusterroles", f"{group}/namespaces/default/roles"):
        assert request(plane, "POST", path, {"metadata": {"name": "x" * 16_000}})[0] == 201
        name = "x" * 20_000
        for method, target in (("POST", path), ("PUT", f"{path}/{name}")):
            status, response = request(plane, method, target, {"metadata": {"name": name}})
            assert status == 413 and "the name is too long" in response["message"]
        assert [request(plane, method, f"{path}/{name}")[0] for method in ("GET", "DELETE")] == [404, 404]
