"""Groups of pods that are placed together or not at all, which the API has only if it is told so."""
import json
import subprocess

import pytest

from kubectl import Kubectl
from plane import BIN, ControlPlane
from production import has_settled, is_populated
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually

VERSION = "scheduling.k8s.io/v1alpha2"


@pytest.fixture
def kubectl_with_groups(tmp_path):
    """kubectl for a control plane of its own, with one node and the features for groups."""
    plane = ControlPlane(
        tmp_path, "--simulated-nodes", "1", "--runtime-config", f"{VERSION}=true",
        "--feature-gates", "GenericWorkload=true,GangScheduling=true").start()
    eventually(lambda: is_populated(plane, "default"))
    yield Kubectl(plane)
    assert plane.stop() == 0


def create_group(kubectl, name, count, milli_cpu):
    """A PodGroup that requires all of its pods, and these pods."""
    group = {"apiVersion": VERSION, "kind": "PodGroup", "metadata": {"name": name},
             "spec": {"schedulingPolicy": {"gang": {"minCount": count}}}}
    container = {"name": "main", "image": "registry.example/main:1",
                 "resources": {"requests": {"cpu": f"{milli_cpu}m"}}}
    pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"{name}-{number}", "labels": {"group": name}},
             "spec": {"schedulingGroup": {"podGroupName": name}, "containers": [container]}} for number in range(count)]
    kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [*pods, group]}))


def pods_of(kubectl, group):
    return kubectl.json("get", "pods", "-l", f"group={group}")["items"]


def state(kubectl, group):
    """What kubectl shows of a group, without its age."""
    return kubectl("get", "podgroup", group, "--no-headers").split()[:-1]


def test_pods_of_a_group_get_nodes_together_or_none(kubectl_with_groups):
    kubectl = kubectl_with_groups
    node = eventually(lambda: kubectl.json("get", "nodes")["items"][0])
    half = int(node["status"]["allocatable"]["cpu"]) * 500

    create_group(kubectl, "small", 2, half)
    eventually(lambda: all(pod["spec"].get("nodeName") for pod in pods_of(kubectl, "small")))
    eventually(lambda: state(kubectl, "small") == ["small", "Gang", "<none>", "Scheduled"])

    # A group stays as long as it has pods.
    kubectl("delete", "podgroup", "small", "--wait=false")
    assert kubectl.json("get", "podgroup", "small")["metadata"]["deletionTimestamp"]
    kubectl("delete", "pods", "-l", "group=small")
    eventually(lambda: "NotFound" in kubectl.run("get", "podgroup", "small").stderr)

    # Two of the three would fit.
    create_group(kubectl, "large", 3, half)
    eventually(lambda: [condition["reason"] for pod in pods_of(kubectl, "large")
                        for condition in pod["status"]["conditions"]] == ["Unschedulable"] * 3)
    eventually(lambda: state(kubectl, "large") == ["large", "Gang", "<none>", "Unschedulable"])
    assert not any(pod["spec"].get("nodeName") for pod in pods_of(kubectl, "large"))

    nodes = subprocess.Popen([BIN / "martlet-nodes", "--kubeconfig", kubectl.plane.kubeconfig, "--count", "1",
                              "--prefix", "late-"])
    try:
        eventually(lambda: all(pod["spec"].get("nodeName") for pod in pods_of(kubectl, "large")))
        eventually(lambda: state(kubectl, "large") == ["large", "Gang", "<none>", "Scheduled"])
    finally:
        nodes.terminate()
        nodes.wait(PATIENCE_SECONDS)


def test_jobs_form_groups_in_one_domain(tmp_path):
    gates = ["GenericWorkload", "GangScheduling", "WorkloadWithJob", "TopologyAwareWorkloadScheduling",
             "WorkloadAwarePreemption"]
    plane = ControlPlane(
        tmp_path, "--simulated-nodes", "4", "--runtime-config", f"{VERSION}=true",
        "--feature-gates", ",".join(f"{gate}=true" for gate in gates)).start()
    kubectl = Kubectl(plane)
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "registry.example/main:1"}]}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "train"},
           "spec": {"parallelism": 3, "completions": 3, "completionMode": "Indexed", "template": template}}
    kubectl("create", "-f", "-", stdin=json.dumps(job))
    eventually(lambda: len(kubectl.json("get", "workloads")["items"]) == 1)
    group = eventually(lambda: kubectl.json("get", "podgroups")["items"][0]["metadata"]["name"])
    pods = eventually(lambda: kubectl.json("get", "pods", "-l", "job-name=train")["items"])
    assert {pod["spec"]["schedulingGroup"]["podGroupName"] for pod in pods} == {group}
    kubectl("wait", "--for=condition=Complete", "job/train", KUBECTL_TIMEOUT)

    kubectl("create", "priorityclass", "high", "--value=1000")
    zones = {node["metadata"]["name"]: node["metadata"]["labels"]["topology.kubernetes.io/zone"]
             for node in kubectl.json("get", "nodes")["items"]}
    group = {"apiVersion": VERSION, "kind": "PodGroup", "metadata": {"name": "near"},
             "spec": {"schedulingPolicy": {"gang": {"minCount": 2}}, "priorityClassName": "high",
                      "schedulingConstraints": {"topology": [{"key": "topology.kubernetes.io/zone"}]}}}
    kubectl("create", "-f", "-", stdin=json.dumps(group))
    assert kubectl.json("get", "podgroup", "near")["spec"]["priority"] == 1000
    for name in ("one", "two"):
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"group": "near"}},
               "spec": {"schedulingGroup": {"podGroupName": "near"}, "containers": template["spec"]["containers"]}}
        kubectl("create", "-f", "-", stdin=json.dumps(pod))
    eventually(lambda: all(pod["spec"].get("nodeName") for pod in pods_of(kubectl, "near")))
    assert len({zones[pod["spec"]["nodeName"]] for pod in pods_of(kubectl, "near")}) == 1
    assert "scheduler_podgroup_schedule_attempts_total" in plane.curl("/metrics")[1]
    assert plane.stop() == 0


def test_there_are_no_groups_unless_asked_for(kubectl):
    assert "podgroups" not in kubectl("api-resources", "--api-group", "scheduling.k8s.io")
    assert kubectl.plane.curl(f"/apis/{VERSION}")[0] == 404


def test_pods_share_the_devices_of_their_group(tmp_path):
    plane = ControlPlane(
        tmp_path, "--simulated-nodes", "3", "--runtime-config", f"{VERSION}=true",
        "--feature-gates", "GenericWorkload=true,GangScheduling=true,DRAWorkloadResourceClaims=true").start()
    kubectl = Kubectl(plane)
    eventually(lambda: has_settled(plane))
    kubectl("label", "nodes", "--all", "simulated.martlet.dev/gpus=4")
    refused = kubectl.run("create", "-f", "-", stdin=json.dumps({
        "apiVersion": VERSION, "kind": "PodGroup", "metadata": {"name": "wrong"},
        "spec": {"schedulingPolicy": {"basic": {}}, "resourceClaims": [{"name": "a"}, {"name": "a", "resourceClaimName": "b"}]}}))
    assert "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`" in refused.stderr
    assert 'spec.resourceClaims[1].name: Duplicate value: "a"' in refused.stderr
    shared, own = ({"name": name, "resourceClaimTemplateName": "gpu"} for name in ("shared", "own"))
    pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"train-{number}", "labels": {"group": "train"}},
             "spec": {"schedulingGroup": {"podGroupName": "train"}, "resourceClaims": [shared, own],
                      "containers": [{"name": "main", "image": "registry.example/main:1"}]}} for number in range(2)]
    kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [
        *pods,
        {"apiVersion": VERSION, "kind": "PodGroup", "metadata": {"name": "train"},
         "spec": {"schedulingPolicy": {"gang": {"minCount": 2}}, "resourceClaims": [shared]}},
        {"apiVersion": "resource.k8s.io/v1", "kind": "DeviceClass", "metadata": {"name": "gpu"}, "spec": {}},
        {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaimTemplate", "metadata": {"name": "gpu"},
         "spec": {"spec": {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}}}]}))

    def users():
        return sorted(f"{user['resource']}/{user['name']}" for claim in kubectl.json("get", "resourceclaims")["items"]
                      for user in claim["status"].get("reservedFor", []))

    eventually(lambda: all(pod["spec"].get("nodeName") for pod in pods_of(kubectl, "train")))
    assert len({pod["spec"]["nodeName"] for pod in pods_of(kubectl, "train")}) == 1
    assert users() == ["podgroups/train", "pods/train-0", "pods/train-1"]
    (made,) = kubectl.json("get", "podgroup", "train")["status"]["resourceClaimStatuses"]
    assert all(made in pod["status"]["resourceClaimStatuses"] for pod in pods_of(kubectl, "train"))

    kubectl("delete", "pods", "-l", "group=train")
    eventually(lambda: users() == ["podgroups/train"])
    kubectl("delete", "podgroup", "train")
    eventually(lambda: kubectl.json("get", "resourceclaims")["items"] == [])
    assert plane.stop() == 0
