"""Claims that bind to existing volumes, and where the built-in provisioner puts a new volume."""
import collections
import re

import pytest

from members import ask, connect
from plane import ControlPlane
from production import is_populated
from waiting import eventually

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
VOLUMES = "/api/v1/persistentvolumes"
PODS = "/api/v1/namespaces/default/pods"
COUNT = 90


def create(plane, objects):
    connection = connect(plane)
    for path, body in objects:
        status, response = ask(connection, "POST", path, body)
        assert status == 201, response


def storage_class(provisioner, mode):
    return ("/apis/storage.k8s.io/v1/storageclasses",
            {"metadata": {"name": "disks"}, "provisioner": provisioner, "volumeBindingMode": mode})


def claim(name):
    return CLAIMS, {"metadata": {"name": name}, "spec": {
        "accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": {"requests": {"storage": "1Gi"}}}}


def volume(name, node):
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    return VOLUMES, {"metadata": {"name": name}, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "disks",
        "local": {"path": f"/disks/{name}"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}


def pod(name):
    return PODS, {"metadata": {"name": name}, "spec": {
        "containers": [{"name": "main", "image": "example.com/app:1"}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]}}


def total(plane, series):
    values = re.findall(rf"^{series} (\S+)$", plane.curl("/metrics")[1], re.MULTILINE)
    return sum(map(float, values))


@pytest.mark.parametrize("first", ["volumes", "claims"])
@pytest.mark.parametrize("mode", ["Immediate", "WaitForFirstConsumer"])
def test_each_claim_gets_its_own_volume_with_a_few_reconciles(tmp_path, mode, first):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "3").start()
    eventually(lambda: is_populated(plane, "default") and len(plane.get("/api/v1/nodes")["items"]) == 3)
    nodes = [node["metadata"]["name"] for node in plane.get("/api/v1/nodes")["items"]]
    # One node has most of the volumes, so a scheduler that spreads the pods runs out of them on the others.
    places = {f"disk-{number}": nodes[min(number % 6, 2)] for number in range(COUNT)}
    volumes = [volume(name, node) for name, node in places.items()]
    users = [make(f"app-{number}") for number in range(COUNT) for make in (claim, pod)]
    create(plane, [storage_class("kubernetes.io/no-provisioner", mode)])
    create(plane, volumes + users if first == "volumes" else users + volumes)
    eventually(lambda: not plane.get(PODS + "?fieldSelector=spec.nodeName%3D")["items"])
    bound = {one["metadata"]["name"]: one["spec"]["volumeName"] for one in plane.get(CLAIMS)["items"]}
    assert collections.Counter(bound.values()) == collections.Counter(places.keys())
    assert {one["metadata"]["name"]: one["spec"]["nodeName"] for one in plane.get(PODS)["items"]} \
        == {name: places[disk] for name, disk in bound.items()}
    assert 0 < total(plane, 'workqueue_adds_total{name="persistentvolume-controller"}') <= 30 * COUNT
    assert total(plane, r'scheduler_schedule_attempts_total{.*result="error".*}') == 0


def test_a_volume_waits_for_a_node_and_is_tied_to_it(tmp_path):
    plane = ControlPlane(tmp_path).start()
    eventually(lambda: is_populated(plane, "default"))
    create(plane, [storage_class("martlet.dev/host-path", "Immediate"), claim("data")])
    eventually(lambda: any("no node yet" in event["message"]
                           for event in plane.get("/api/v1/namespaces/default/events")["items"]))
    assert plane.get(VOLUMES)["items"] == []
    create(plane, [("/api/v1/nodes", {"metadata": {"name": "worker"}})])
    [made] = eventually(lambda: plane.get(VOLUMES)["items"])
    [term] = made["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
    assert term["matchExpressions"][0]["values"] == ["worker"]


def test_a_real_node_never_gets_an_empty_directory_for_a_simulated_volume(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1").start()
    eventually(lambda: is_populated(plane, "default") and plane.get("/api/v1/nodes")["items"])
    create(plane, [storage_class("martlet.dev/host-path", "Immediate"), claim("simulated")])
    [made] = eventually(lambda: plane.get(VOLUMES)["items"])
    assert made["spec"]["hostPath"]["type"] == "Directory"
    ready = {"conditions": [{"type": "Ready", "status": "True"}]}
    create(plane, [("/api/v1/nodes", {"metadata": {"name": "worker"}, "status": ready})])
    # The controllers know the node once it has this annotation.
    eventually(lambda: plane.get("/api/v1/nodes/worker")["metadata"]["annotations"]["node.alpha.kubernetes.io/ttl"])
    create(plane, [claim("real")])
    [made] = eventually(lambda: [one for one in plane.get(VOLUMES)["items"] if "local" in one["spec"]])
    assert made["metadata"]["annotations"]["martlet.dev/node"] == "worker"
