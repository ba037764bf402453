"""What happens to objects that are written with kubectl, beyond what one server in a test can show."""
import json

from waiting import eventually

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


def test_a_patch_names_the_limit_if_the_json_of_its_object_is_too_large(plane, tmp_path):
    collection = "/api/v1/namespaces/default/configmaps"
    # Each of these characters takes six bytes in the server's JSON.
    page = {"metadata": {"name": "escaped"}, "data": {"page": "<" * 600_000}}
    (tmp_path / "page.json").write_text(json.dumps(page))
    assert plane.curl(collection, "--json", f"@{tmp_path}/page.json")[0] == 201

    def patch(body):
        flags = ("-X", "PATCH", "-H", "Content-Type: application/merge-patch+json", "-d", json.dumps(body))
        return plane.curl(f"{collection}/escaped", *flags)

    assert patch({"metadata": {"labels": {"a": "b"}}})[0] == 200
    status, text = patch({"metadata": {"labels": 3}})
    assert status == 422 and "larger than 3145728 bytes" in text
