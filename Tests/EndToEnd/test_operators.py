"""Operators and clients of custom resources, as they are published."""
import os
import pathlib
import subprocess
import sys

import pytest

from kubectl import Kubectl
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually

PONDS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ponds.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Pond, plural: ponds, singular: pond}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, properties: {frogs: {type: integer, minimum: 0}}}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: v1
kind: Namespace
metadata: {name: garden}
"""


@pytest.fixture
def kubectl(plane):
    kubectl = Kubectl(plane)
    kubectl("apply", "-f", "-", stdin=PONDS)
    kubectl("wait", "--for=condition=established", "crd/ponds.example.com", KUBECTL_TIMEOUT)
    return kubectl


def test_an_operator_of_kopf_follows_its_objects(plane, kubectl, tmp_path):
    pytest.importorskip("kopf", reason="kopf could not be fetched")
    program = pathlib.Path(__file__).parent / "operator_of_ponds.py"
    with open(tmp_path / "operator.log", "w") as log:
        operator = subprocess.Popen(
            [sys.executable, "-m", "kopf", "run", "--namespace", "garden", "--standalone", program],
            env={**os.environ, "KUBECONFIG": plane.kubeconfig}, stdout=log, stderr=log)
    try:
        kubectl("apply", "-f", "-", stdin="""
            {"apiVersion": "example.com/v1", "kind": "Pond", "metadata": {"name": "small", "namespace": "garden"},
             "spec": {"frogs": 3}}""")

        def frogs():
            return kubectl.json("get", "pond", "small", "-n", "garden")["status"]["frogs"]

        eventually(lambda: frogs() == 3)
        pond = kubectl.json("get", "pond", "small", "-n", "garden")
        assert pond["metadata"]["finalizers"] == ["kopf.zalando.org/KopfFinalizerMarker"]
        kubectl("patch", "pond", "small", "-n", "garden", "--type=merge", "-p", '{"spec":{"frogs":5}}')
        eventually(lambda: frogs() == 5)
        kubectl("delete", "pond", "small", "-n", "garden", KUBECTL_TIMEOUT)
        assert "drained" in (tmp_path / "operator.log").read_text()
    finally:
        operator.terminate()
        operator.wait(PATIENCE_SECONDS)


def test_clients_that_read_discovery_find_custom_kinds(plane, kubectl):
    kr8s = pytest.importorskip("kr8s", reason="kr8s could not be fetched")
    api = kr8s.api(kubeconfig=plane.kubeconfig)
    pond = kr8s.objects.new_class("Pond", version="example.com/v1", namespaced=True)
    large = pond({"metadata": {"name": "large", "namespace": "garden"}, "spec": {"frogs": 40}}, api=api)
    large.create()
    assert [p.name for p in api.get("ponds.example.com", "large", namespace="garden")] == ["large"]
    large.patch({"spec": {"frogs": 41}})
    large.refresh()
    assert large.spec.frogs == 41
    large.delete()


def test_lightkube_uses_generic_resources(plane, kubectl):
    lightkube = pytest.importorskip("lightkube", reason="lightkube could not be fetched")
    from lightkube.generic_resource import create_namespaced_resource
    pond = create_namespaced_resource("example.com", "v1", "Pond", "ponds")
    client = lightkube.Client(lightkube.KubeConfig.from_file(plane.kubeconfig), namespace="garden",
                              field_manager="lightkube")
    client.apply(pond(metadata={"name": "old"}, spec={"frogs": 1}))
    client.apply(pond(metadata={"name": "old"}, spec={"frogs": 2}), force=True)
    assert client.get(pond, "old").spec["frogs"] == 2
    client.delete(pond, "old")
