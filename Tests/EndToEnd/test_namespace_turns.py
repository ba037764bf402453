"""One namespace's workload does not make the others wait until it is complete."""

from members import ask, connect
from plane import ControlPlane
from waiting import eventually


def test_a_pod_starts_during_a_deployment_of_a_million(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes=2").start()

    def deploy(namespace, replicas, **spec):
        assert ask(connect(plane), "POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})[0] == 201
        container = {"name": "a", "image": "a", "env": [{"name": f"A{n}", "value": "a"} for n in range(200)]}
        template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [container], **spec}}
        spec = {"replicas": replicas, "selector": {"matchLabels": {"a": "b"}}, "template": template}
        path = f"/apis/apps/v1/namespaces/{namespace}/deployments"
        assert ask(connect(plane), "POST", path, {"metadata": {"name": "a"}, "spec": spec})[0] == 201
        return lambda: plane.get(path + "/a")["status"]

    large = deploy("typo", 1_000_000, nodeSelector={"kubernetes.io/hostname": "node-1"})
    eventually(lambda: large().get("replicas", 0) > 110)
    small = deploy("other", 1)
    eventually(lambda: small().get("readyReplicas"))
    plane.kill()
