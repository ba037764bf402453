"""What kubectl is told when the store takes no more, and what goes on then."""
import json
import re

import pytest

from kubectl import Kubectl
from plane import ControlPlane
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
