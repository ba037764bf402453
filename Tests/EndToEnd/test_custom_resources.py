"""Custom resources as users of kubectl and of the Python client have them."""
import json

import kubernetes

from kubectl import Kubectl
from plane import ControlPlane
from waiting import KUBECTL_TIMEOUT, eventually

SCHEMA = {
    "type": "object",
    "properties": {
        "spec": {"type": "object", "properties": {
            "size": {"type": "integer", "default": 1}, "color": {"type": "string"}}},
        "status": {"type": "object", "properties": {
            "size": {"type": "integer"}, "selector": {"type": "string"}}},
    },
}


def definition(group, **version):
    scale = {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size",
             "labelSelectorPath": ".status.selector"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": f"widgets.{group}"},
        "spec": {
            "group": group, "scope": "Namespaced",
            "names": {"plural": "widgets", "singular": "widget", "kind": "Widget",
                      "shortNames": ["wd"], "categories": ["all"]},
            "versions": [{
                "name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA},
                "subresources": {"status": {}, "scale": scale}, **version}],
        },
    }


def widget(group, name, **spec):
    return {"apiVersion": f"{group}/v1", "kind": "Widget", "metadata": {"name": name}, "spec": spec}


def define(kubectl, group, **version):
    kubectl("create", "-f", "-", stdin=json.dumps(definition(group, **version)))
    kubectl("wait", "--for=condition=established", f"crd/widgets.{group}", KUBECTL_TIMEOUT)


def test_kubectl_works_on_custom_objects(kubectl, namespace):
    group = f"{namespace}.example.com"
    define(kubectl, group)
    here = ("-n", namespace)
    kubectl("apply", *here, "-f", "-", stdin=json.dumps(widget(group, "w", color="red")))
    kubectl("apply", *here, "-f", "-", stdin=json.dumps(widget(group, "w", color="blue", size=2)))
    assert kubectl.json("get", f"wd.{group}", "w", *here)["spec"] == {"color": "blue", "size": 2}
    kubectl("scale", f"widgets.{group}/w", "--replicas=5", *here)
    kubectl("label", f"widgets.{group}", "w", "a=b", *here)
    found = kubectl.json("get", f"widgets.{group}", "-l", "a=b", *here)["items"]
    assert [item["spec"]["size"] for item in found] == [5]
    assert "widget" in kubectl("get", "all", *here)
    kubectl("delete", f"crd/widgets.{group}", KUBECTL_TIMEOUT)
    assert kubectl.run("get", f"widgets.{group}", *here).returncode != 0


def test_objects_survive_a_restart(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "scheduler").start()
    kubectl = Kubectl(plane)
    define(kubectl, "example.com")
    kubectl("create", "-f", "-", stdin=json.dumps(widget("example.com", "w", color="red")))
    before = kubectl.json("get", "widgets", "w")
    plane.stop()
    plane.start()
    assert kubectl.json("get", "widgets", "w") == before
    assert plane.stop() == 0


def test_the_python_client_watches_them(kubectl, plane, namespace):
    group = f"{namespace}.example.com"
    define(kubectl, group)
    client = kubernetes.config.new_client_from_config(plane.kubeconfig)
    objects = kubernetes.client.CustomObjectsApi(client)
    where = (group, "v1", namespace, "widgets")
    objects.create_namespaced_custom_object(*where, widget(group, "w"))
    objects.patch_namespaced_custom_object_status(*where, "w", {"status": {"size": 1}})
    events = kubernetes.watch.Watch().stream(
        objects.list_namespaced_custom_object, *where, timeout_seconds=60)
    assert next(events)["object"]["status"] == {"size": 1}
    eventually(lambda: objects.get_namespaced_custom_object(*where, "w")["spec"]["size"] == 1)
    kubectl("delete", f"crd/widgets.{group}", "--wait=false")
    assert [event["type"] for event in events] == ["DELETED"]


def test_a_read_has_the_defaults_of_the_stored_version_and_falls_back_to_json(plane):
    kubectl, group = Kubectl(plane), "defaults.example.com"
    crd = definition(group, storage=False)
    plain = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"size": {"type": "integer"}}}}}
    crd["spec"]["versions"].append({"name": "v2", "served": True, "storage": True, "schema": {"openAPIV3Schema": plain}})
    kubectl("create", "-f", "-", stdin=json.dumps(crd))
    kubectl("wait", "--for=condition=established", f"crd/widgets.{group}", KUBECTL_TIMEOUT)
    for version in ("v1", "v2"):
        kubectl("create", "-f", "-", stdin=json.dumps({**widget(group, version), "apiVersion": f"{group}/{version}"}))
    path, protobuf = f"/apis/{group}/v1/namespaces/default/widgets", "Accept: application/vnd.kubernetes.protobuf"
    items = json.loads(plane.curl(path, "-H", f"{protobuf},application/json")[1])["items"]
    assert [item["spec"] for item in items] == [{"size": 1}, {}]
    assert plane.curl(path, "-H", protobuf, "-o", "/dev/null")[0] == 406
