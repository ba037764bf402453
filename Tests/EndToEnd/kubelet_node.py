"""Fixtures for a node with the tests' own kubelet, and for a pod on it."""

import json

import pytest

from kubelet import Kubelet
from plane import make_key_and_certificate


def patch(plane, path, change):
    return plane.curl(
        path, "-X", "PATCH", "-H", "Content-Type: application/merge-patch+json", "-d", json.dumps(change))[0]


@pytest.fixture(scope="module")
def kubelet(plane, tmp_path_factory):
    """A node with a kubelet at 127.0.0.1."""
    key, certificate = make_key_and_certificate(tmp_path_factory.mktemp("kubelet"), "kubelet")
    kubelet = Kubelet(key, certificate, plane.data / "pki/ca.crt")
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "of-the-test"}}
    plane.curl("/api/v1/nodes", "-H", "Content-Type: application/json", "-d", json.dumps(node))
    status = {"status": {"addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                         "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet.server_port}}}}
    assert patch(plane, "/api/v1/nodes/of-the-test/status", status) == 200
    yield kubelet
    plane.curl("/api/v1/nodes/of-the-test", "-X", "DELETE")
    kubelet.shutdown()


@pytest.fixture
def pod(kubelet, kubectl, namespace):
    """A running pod, `web`, on that node. Returns kubectl for its namespace."""
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"},
           "spec": {"nodeName": "of-the-test",
                    "containers": [{"name": "main", "image": "example.com/web", "stdin": True}]}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod))
    state = {"name": "main", "image": "", "imageID": "", "ready": True, "restartCount": 0, "state": {"running": {}}}
    path = f"/api/v1/namespaces/{namespace}/pods/web/status"
    assert patch(kubectl.plane, path, {"status": {"phase": "Running", "containerStatuses": [state]}}) == 200
    yield lambda *words, **rest: kubectl.run("-n", namespace, *words, **rest)
    kubectl("-n", namespace, "delete", "pod", "web", "--grace-period=0", "--force")
