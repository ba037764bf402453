"""Custom objects that are written again in another version, as a StorageVersionMigration asks."""
import json

import pytest

from kubectl import Kubectl
from plane import ControlPlane
from waiting import KUBECTL_TIMEOUT, eventually

VERSION = "storagemigration.k8s.io/v1beta1"


@pytest.fixture
def kubectl_with_migrations(tmp_path):
    plane = ControlPlane(
        tmp_path, "--runtime-config", f"{VERSION}=true", "--feature-gates", "StorageVersionMigrator=true").start()
    yield Kubectl(plane)
    assert plane.stop() == 0


def definition(stored):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "ponds.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "ponds", "kind": "Pond"},
                     "versions": [{"name": name, "served": True, "storage": name == stored, "schema": schema}
                                  for name in ("v1", "v2")]}}


def test_objects_are_stored_in_the_new_version(kubectl_with_migrations):
    kubectl = kubectl_with_migrations
    kubectl("apply", "-f", "-", stdin=json.dumps(definition("v1")))
    kubectl("wait", "--for=condition=Established", "crd/ponds.example.com", KUBECTL_TIMEOUT)
    pond = {"apiVersion": "example.com/v1", "kind": "Pond", "metadata": {"name": "deep"}, "depth": 3}
    kubectl("create", "-f", "-", stdin=json.dumps(pond))
    kubectl("apply", "-f", "-", stdin=json.dumps(definition("v2")))
    assert kubectl.json("get", "crd", "ponds.example.com")["status"]["storedVersions"] == ["v1", "v2"]
    before = kubectl.json("get", "pond", "deep")

    migration = {"apiVersion": VERSION, "kind": "StorageVersionMigration", "metadata": {"name": "ponds"},
                 "spec": {"resource": {"group": "example.com", "resource": "ponds"}}}
    kubectl("create", "-f", "-", stdin=json.dumps(migration))
    kubectl("wait", "--for=condition=Succeeded", "storageversionmigration/ponds", KUBECTL_TIMEOUT)
    eventually(lambda: kubectl.json("get", "crd", "ponds.example.com")["status"]["storedVersions"] == ["v2"])
    after = kubectl.json("get", "pond", "deep")
    assert after["metadata"]["resourceVersion"] != before["metadata"]["resourceVersion"]
    assert after["depth"] == 3

    migration["metadata"]["name"], migration["spec"]["resource"] = "unknown", {"resource": "Ponds"}
    refused = kubectl.run("create", "-f", "-", stdin=json.dumps(migration))
    assert "spec.resource.resource: Invalid value" in refused.stderr
