"""The same amount in other units is no change for controllers. test_twin_api.py compares the API's responses."""

from members import ask, connect
from tenants import named, pod
from waiting import eventually

APPS = "/apis/apps/v1/namespaces/default/"


def test_a_deployment_keeps_its_replica_set(plane):
    for generation, (method, path, amount) in enumerate([("POST", "", "1Gi"), ("PUT", "/x", "1073741824")], 1):
        template = pod({"resources": {"limits": {"memory": amount}}}) | {"metadata": {"labels": {"a": "b"}}}
        spec = {"replicas": generation, "selector": {"matchLabels": {"a": "b"}}, "template": template}
        assert ask(connect(plane), method, f"{APPS}deployments{path}", named(spec=spec))[0] < 300
        eventually(lambda count=generation: plane.get(APPS + "deployments/x")["status"].get("updatedReplicas") == count)
    assert len(plane.get(APPS + "replicasets")["items"]) == 1


def test_a_default_with_a_fraction_of_zero_is_no_change(plane):
    schema = {"type": "object", "properties": {"ratio": {"type": "number", "default": 1.0}}}
    # Kubernetes takes no integer for a multiple of a fraction, so the default must be validated as it is written.
    step = {"type": "number", "multipleOf": 0.5, "default": 2.0}
    schema["properties"]["fine"] = {"type": "object", "properties": {"step": step}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"kind": "Dial", "plural": "dials"}
    spec = {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]}
    definition = {"metadata": {"name": "dials.example.com"}, "spec": spec}
    assert ask(connect(plane), "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)[0] == 201
    path, dial = "/apis/example.com/v1/dials", named(apiVersion="example.com/v1", kind="Dial")
    eventually(lambda: ask(connect(plane), "POST", path, dial)[0] == 201)
    created = plane.get(path + "/x")
    status, replaced = ask(connect(plane), "PUT", path + "/x", dial | {"metadata": created["metadata"]})
    assert (status, replaced["ratio"], replaced["metadata"]["generation"]) == (200, 1, 1)
