"""What happens to objects that are written with kubectl, beyond what one server in a test can show."""
import json

from conftest import eventually

LONGEST = 2**63 - 1


def pod(name, **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"containers": [{"name": "main", "image": "example.com/web:1"}], **spec}}


def test_a_pod_may_follow_its_namespace_at_once(kubectl, tmp_path):
    names = [f"young-{tmp_path.name[-20:].strip('-_').replace('_', '-')}-{n}" for n in range(5)]
    for name in names:
        young = pod("first")
        young["metadata"]["namespace"] = name
        both = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}, young]
        kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": both}))


def test_a_pod_with_the_longest_grace_does_not_hide_the_others(kubectl, namespace):
    patient = pod("patient", terminationGracePeriodSeconds=LONGEST)
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(patient))
    eventually(lambda: kubectl.json("-n", namespace, "get", "pod", "patient")["spec"]["nodeName"])
    # It goes as soon as its node has ended it, and until then can be read.
    kubectl("-n", namespace, "delete", "pod", "patient", "--wait=false")
    kubectl("get", "pods", "-A")
    eventually(lambda: not kubectl("-n", namespace, "get", "pods", "-o", "name"))
