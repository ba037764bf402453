"""Load balancers of the local cloud, and room for clouds with a program of their own."""
import json

from kubectl import Kubectl
from plane import ControlPlane
from waiting import KUBECTL_TIMEOUT, eventually


def service(name, **spec):
    return json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
                       "spec": {"type": "LoadBalancer", "ports": [{"port": 80}], **spec}})


def address(kubectl, namespace, name):
    """The external address in kubectl's table."""
    return kubectl("-n", namespace, "get", "service", name, "--no-headers").split()[3]


def test_a_service_gets_an_address_and_gives_it_back(kubectl, namespace):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=service("web"))
    eventually(lambda: address(kubectl, namespace, "web").startswith("172.31.255."))
    given = address(kubectl, namespace, "web")
    events = eventually(lambda: (said := kubectl("-n", namespace, "get", "events")) and "EnsuredLoadBalancer" in said
                        and said)
    assert "Ensuring load balancer" in events
    kubectl("-n", namespace, "patch", "service", "web", "-p", '{"spec":{"type":"ClusterIP"}}')
    eventually(lambda: address(kubectl, namespace, "web") == "<none>")
    kubectl("-n", namespace, "apply", "-f", "-", stdin=service("heir", loadBalancerIP=given))
    eventually(lambda: address(kubectl, namespace, "heir") == given)
    kubectl("-n", namespace, "delete", "service", "heir", "web", KUBECTL_TIMEOUT)


def test_a_service_with_a_class_is_left_to_others(kubectl, namespace):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=service("metal", loadBalancerClass="example.com/metal"))
    kubectl("-n", namespace, "apply", "-f", "-", stdin=service("plain"))
    eventually(lambda: address(kubectl, namespace, "plain") != "<pending>")
    metal = kubectl.json("-n", namespace, "get", "service", "metal")
    assert metal["status"]["loadBalancer"] == {} and "finalizers" not in metal["metadata"]


def test_the_node_of_a_machine_that_is_gone_is_deleted(kubectl, namespace):
    """Nobody reports for it, and its annotation says what became of the machine."""
    node = f"lost-{namespace}"
    kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": node}}))
    kubectl("annotate", "node", node, "cloud.martlet.dev/machine=shut-down")
    eventually(lambda: "node.cloudprovider.kubernetes.io/shutdown" in kubectl("get", "node", node, "-o", "yaml"))
    kubectl("annotate", "node", node, "cloud.martlet.dev/machine=gone", "--overwrite")
    eventually(lambda: "NotFound" in kubectl.run("get", "node", node).stderr)


def test_only_simulated_nodes_get_routes_and_provider_ids(tmp_path):
    plane = ControlPlane(tmp_path, "--load-balancer-cidr", "192.0.2.0/24", "--allocate-node-cidrs=true",
                         "--cluster-cidr=10.244.0.0/16", "--configure-cloud-routes=true", "--simulated-nodes=1").start()
    try:
        kubectl = Kubectl(plane, version="1.20")

        def node(name):
            return json.dumps(kubectl.json("get", "node", name))

        for name, annotations in [("real", {}), ("simulated", {"simulated.martlet.dev/node": "true"})]:
            kubectl("create", "-f", "-", stdin=json.dumps(
                {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "annotations": annotations}}))
            eventually(lambda name=name: all(word in node(name) for word in ("10.244.", "kubernetes.io/zone")))
        eventually(lambda: all(word in node("simulated") for word in ("RouteCreated", "local://simulated")))
        eventually(lambda: all(word in node("node-1") for word in ("RouteCreated", '"podCIDR": "10.244.')))
        assert "RouteCreated" not in node("real") and "providerID" not in node("real")
    finally:
        plane.stop()


def test_an_external_cloud_controller_has_services_and_nodes_to_itself(tmp_path):
    """What it writes stays, and pods wait until it has taken the taint away."""
    plane = ControlPlane(tmp_path, "--cloud-provider", "external").start()
    try:
        kubectl = Kubectl(plane, version="1.20")
        taint = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
        kubectl("create", "-f", "-", stdin=json.dumps(
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}, "spec": {"taints": [taint]}}))
        ready = {"status": {"conditions": [{"type": "Ready", "status": "True"}],
                            "capacity": {"cpu": "2", "memory": "4Gi", "pods": "10"}}}
        status, body = plane.curl("/api/v1/nodes/n1/status", "-X", "PATCH", "-d", json.dumps(ready),
                                  "-H", "Content-Type: application/merge-patch+json")
        assert status == 200, body
        eventually(lambda: kubectl("get", "serviceaccount", "default"))
        kubectl("run", "web", "--image", "example.com/web")
        eventually(lambda: "untolerated taint" in json.dumps(kubectl.json("get", "pod", "web")["status"]))
        kubectl("apply", "-f", "-", stdin=service("web"))
        mine = {"spec": {"providerID": "cloud://1", "taints": None},
                "metadata": {"labels": {"topology.kubernetes.io/zone": "z1"}}}
        kubectl("patch", "node", "n1", "--type", "merge", "-p", json.dumps(mine))
        eventually(lambda: kubectl.json("get", "pod", "web")["spec"].get("nodeName") == "n1")
        given = {"status": {"loadBalancer": {"ingress": [{"hostname": "web.example.com"}]}}}
        status, body = plane.curl("/api/v1/namespaces/default/services/web/status", "-X", "PATCH",
                                  "-d", json.dumps(given), "-H", "Content-Type: application/merge-patch+json")
        assert status == 200, body
        assert address(kubectl, "default", "web") == "web.example.com"
        assert kubectl.json("get", "node", "n1")["spec"]["providerID"] == "cloud://1"
    finally:
        plane.stop()
