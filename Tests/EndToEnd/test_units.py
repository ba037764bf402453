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
