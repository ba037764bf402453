"""What users see of devices: GPUs of simulated nodes, which claims and resources ask for."""
import json
from pathlib import Path

import pytest

from waiting import eventually

EXAMPLE = Path(__file__).parents[2] / "examples" / "devices" / "gpus.yaml"


@pytest.fixture
def gpus(kubectl):
    """Two GPUs on each of the three nodes."""
    kubectl("label", "nodes", "--all", "--overwrite", "simulated.martlet.dev/gpus=2")
    eventually(lambda: len(kubectl.json("get", "resourceslices")["items"]) == 3)
    yield
    kubectl("label", "nodes", "--all", "simulated.martlet.dev/gpus-")
    eventually(lambda: kubectl.json("get", "resourceslices")["items"] == [])
    kubectl("delete", "deviceclass", "gpu")


def test_pods_run_where_their_gpus_are(kubectl, namespace, gpus):
    def pods(*arguments):
        return kubectl.json("-n", namespace, "get", "pods", *arguments)["items"]

    def devices():
        """The node and the name of each device that a claim has."""
        claims = kubectl.json("-n", namespace, "get", "resourceclaims")["items"]
        return [(result["pool"], result["device"]) for claim in claims
                for result in claim["status"].get("allocation", {"devices": {"results": []}})["devices"]["results"]]

    kubectl("-n", namespace, "apply", "-f", str(EXAMPLE))
    # Each node has two processors with one GPU near each, so that no pod finds two near the same one.
    eventually(lambda: {
        condition["message"] for pod in pods("-l", "app=training")
        for condition in pod["status"].get("conditions", []) if condition.get("reason") == "Unschedulable"} == {
        "0/3 nodes are available: 3 cannot allocate all claims. still not schedulable, preemption: 0/3 nodes are "
        "available: 3 Preemption is not helpful for scheduling."})
    notebook = eventually(lambda: (found := pods("--field-selector=metadata.name=notebook")[0])["status"].get(
        "phase") == "Running" and found)
    made = notebook["status"]["extendedResourceClaimStatus"]
    assert made["requestMappings"] == [
        {"containerName": "notebook", "resourceName": "example.com/gpu", "requestName": "container-0-request-0"}]
    assert [node for node, _ in devices()] == [notebook["spec"]["nodeName"]]

    # Explanations come from other watches than the scheduler's.
    waiting = pods("-l", "app=training")[0]["metadata"]["name"]
    eventually(lambda: kubectl.json("-n", namespace, "get", "podplacement", waiting)["status"]["smallestChange"]
               == "free devices of class gpu")

    # With four GPUs, each node has two near each processor.
    kubectl("label", "nodes", "--all", "--overwrite", "simulated.martlet.dev/gpus=4")
    eventually(lambda: all(pod["status"]["phase"] == "Running" for pod in pods()))
    used = devices()
    assert len(used) == len(set(used)) == 9
    for pod in pods("-l", "app=training"):
        name = pod["status"]["resourceClaimStatuses"][0]["resourceClaimName"]
        claim = kubectl.json("-n", namespace, "get", "resourceclaim", name)
        assert [user["name"] for user in claim["status"]["reservedFor"]] == [pod["metadata"]["name"]]
        assert {result["pool"] for result in claim["status"]["allocation"]["devices"]["results"]} == {
            pod["spec"]["nodeName"]}

    kubectl("-n", namespace, "delete", "deployment,pod", "--all", "--wait=false")
    eventually(lambda: devices() == [])


def test_a_quota_counts_a_gpu_under_both_its_names(kubectl, namespace, gpus):
    named, implicit = "example.com/gpu", "deviceclass.resource.kubernetes.io/gpu"

    def used():
        found = kubectl.json("-n", namespace, "get", "quota", "gpus")["status"].get("used", {})
        return found.get(f"requests.{named}"), found.get(f"requests.{implicit}")

    def create_pod(name, resource):
        container = {"name": "a", "image": "registry.example/a", "resources": {"limits": {resource: "1"}}}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container]}}
        kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod))

    def status(name):
        return kubectl.json("-n", namespace, "get", "pod", name)["status"]

    kubectl("-n", namespace, "apply", "-f", str(EXAMPLE))
    kubectl("-n", namespace, "delete", "deployment,pod", "--all")
    eventually(lambda: not kubectl.json("-n", namespace, "get", "resourceclaims")["items"])
    kubectl("-n", namespace, "create", "quota", "gpus", f"--hard=requests.{named}=2,requests.{implicit}=5")
    eventually(lambda: used() == ("0", "0"))
    for name, resource in (("a", named), ("b", implicit)):
        create_pod(name, resource)
        eventually(lambda: status(name)["phase"] == "Running")
    eventually(lambda: used() == ("2", "2"))

    # The other name does not lead past the limit.
    create_pod("c", implicit)
    eventually(lambda: "exceeded quota: gpus" in kubectl("-n", namespace, "describe", "pod", "c"))
    [condition] = eventually(lambda: status("c")["conditions"])
    assert (condition["status"], condition["reason"]) == ("False", "SchedulerError")
    assert condition["message"].startswith('running PreBind plugin "DynamicResources": ')

    kubectl("-n", namespace, "delete", "pods", "--all")
    eventually(lambda: used() == ("0", "0"))


def test_a_simulation_allocates_devices(kubectl, namespace, gpus):
    kubectl("-n", namespace, "apply", "-f", str(EXAMPLE))
    kubectl("-n", namespace, "delete", "deployment,pod", "--all")
    spec = {"resourceClaims": [{"name": "gpus", "resourceClaimTemplateName": "one"}],
            "containers": [{"name": "a", "image": "registry.example/a", "resources": {"claims": [{"name": "gpus"}]}}]}
    template = {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaimTemplate", "metadata": {"name": "one"},
                "spec": {"spec": {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}}}
    kubectl("-n", namespace, "apply", "-f", "-", stdin=json.dumps(template))
    simulation = {"apiVersion": "scheduling.martlet.dev/v1", "kind": "SchedulingSimulation", "spec": {
        "pods": [{"namespace": namespace, "count": 7, "template": {"spec": spec}}]}}

    def placed():
        answer = kubectl("create", "-o", "json", "-f", "-", stdin=json.dumps(simulation))
        return json.loads(answer)["status"]["summary"]["placed"]

    assert eventually(lambda: placed() == 6)
