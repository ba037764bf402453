"""Custom objects that are stored in a version that their definition has lost: as in Kubernetes, they cannot be read."""

import json

import pytest

from api_requests import send
from plane import ControlPlane
from ports import free_ports
from waiting import eventually

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
DEFINITION = f"{DEFINITIONS}/dbs.example.com"
OLD = "/apis/example.com/v1alpha1/namespaces/shop/dbs"
NEW = "/apis/example.com/v1/namespaces/shop/dbs"
MAPS = "/api/v1/namespaces/shop/configmaps"
PROBLEM = "request to convert CR from an invalid group/version: example.com/v1alpha1"
NONE = {"strategy": "None", "webhook": None}


def version(name, field, is_stored):
    properties = {"spec": {"type": "object", "properties": {field: {"type": "integer"}, "note": {"type": "string"}}}}
    return {
        "name": name,
        "served": True,
        "storage": is_stored,
        "selectableFields": [{"jsonPath": ".spec.note"}, {"jsonPath": f".spec.{field}"}],
        "schema": {"openAPIV3Schema": {"type": "object", "properties": properties}},
    }


class Cluster:
    """Has the object `old` in v1alpha1, and stores others in v1."""

    def __init__(self, plane, field):
        self.plane = plane
        self.versions = [version("v1alpha1", "size", False), version("v1", field, True)]
        self.must("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        spec = {"group": "example.com", "scope": "Namespaced", "names": {"plural": "dbs", "kind": "Db"}}
        spec["versions"] = [version("v1alpha1", "size", True)]
        self.must("POST", DEFINITIONS, {"metadata": {"name": "dbs.example.com"}, "spec": spec})
        eventually(lambda: self.ask("GET", OLD)[0] == 200)
        self.old = self.must("POST", OLD, db("v1alpha1", "old", size=5))
        self.restore_version()

    def ask(self, method, path, body=None):
        return send(self.plane.url, method, path, {"Authorization": "Bearer admin-token"}, body)

    def must(self, method, path, body=None):
        status, response = self.ask(method, path, body)
        assert status < 300, response
        return response

    def remove_version(self, conversion=None):
        self.must("PATCH", f"{DEFINITION}/status", {"status": {"storedVersions": ["v1"]}})
        self.must("PATCH", DEFINITION, {"spec": {"versions": self.versions[1:], "conversion": conversion or NONE}})

    def restore_version(self):
        self.must("PATCH", DEFINITION, {"spec": {"versions": self.versions, "conversion": NONE}})


def db(version_name, name, **spec):
    return {"apiVersion": f"example.com/{version_name}", "kind": "Db", "metadata": {"name": name}, "spec": spec}


@pytest.fixture
def plane(tmp_path):
    plane = ControlPlane(tmp_path).start()
    yield plane
    assert plane.stop() == 0


@pytest.mark.parametrize("strategy, field", [("None", "replicas"), ("None", "size"), ("Webhook", "replicas")])
def test_an_object_cannot_be_read_or_written_until_its_version_is_back(plane, strategy, field):
    cluster = Cluster(plane, field)
    # The list's response would begin before it reaches the old object.
    for index in range(4):
        cluster.must("POST", NEW, db("v1", f"new-{index}", note="a" * 100_000))
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": {"url": f"https://127.0.0.1:{free_ports(1)[0]}"}}
    cluster.remove_version({"strategy": strategy, "webhook": webhook if strategy == "Webhook" else None})

    replacement = db("v1", "old")
    replacement["metadata"]["resourceVersion"] = cluster.old["metadata"]["resourceVersion"]
    for request in [
        ("GET", f"{NEW}/old"),
        ("GET", NEW),
        ("GET", f"{NEW}?fieldSelector=spec.note="),
        ("GET", f"{NEW}?fieldSelector=spec.note=&limit=1"),
        ("PUT", f"{NEW}/old", replacement),
        ("PATCH", f"{NEW}/old", {"metadata": {"labels": {"a": "b"}}}),
        ("DELETE", f"{NEW}/old"),
        ("DELETE", NEW),
    ]:
        status, response = cluster.ask(*request)
        assert status == 500 and response["message"].startswith(PROBLEM), request
    assert cluster.ask("POST", NEW, db("v1", "old"))[0] == 409
    assert PROBLEM in plane.curl(f"{NEW}?watch=1&timeoutSeconds=1&resourceVersion=0")[1]
    cluster.must("PATCH", f"{NEW}/new-0", {"metadata": {"labels": {"a": "b"}}})
    cluster.must("GET", "/apis/example.com/v1/namespaces/default/dbs")

    cluster.restore_version()
    assert cluster.must("GET", f"{OLD}/old") == cluster.old
    assert len(cluster.must("GET", NEW)["items"]) == 5


def test_a_watch_from_before_a_migration_lists_again(plane):
    cluster = Cluster(plane, "size")
    cluster.must("PUT", f"{NEW}/old", cluster.must("GET", f"{NEW}/old"))
    cluster.remove_version()
    event = json.loads(plane.curl(f"{NEW}?watch=1&resourceVersion={cluster.old['metadata']['resourceVersion']}")[1])
    assert (event["type"], event["object"]["code"]) == ("ERROR", 410)
    assert [item["spec"] for item in cluster.must("GET", NEW)["items"]] == [{"size": 5}]


def test_dependents_stay_and_deletions_wait_for_the_version(plane):
    cluster = Cluster(plane, "replicas")
    cluster.remove_version()
    assert plane.stop() == 0
    plane.start()
    owner = {"apiVersion": "example.com/v1", "kind": "Db", "name": "old", "uid": cluster.old["metadata"]["uid"]}
    missing = {"apiVersion": "v1", "kind": "Secret", "name": "missing", "uid": "missing"}
    for name, reference in [("owned", owner), ("garbage", missing)]:
        cluster.must("POST", MAPS, {"metadata": {"name": name, "ownerReferences": [reference]}})
    eventually(lambda: cluster.ask("GET", f"{MAPS}/garbage")[0] == 404)
    cluster.must("GET", f"{MAPS}/owned")

    cluster.must("DELETE", "/api/v1/namespaces/shop")
    cluster.must("DELETE", DEFINITION)
    eventually(lambda: PROBLEM in str(cluster.must("GET", "/api/v1/namespaces/shop")["status"]))
    eventually(lambda: f"definition dbs.example.com: {PROBLEM}" in (plane.folder / "stderr.txt").read_text())
    cluster.restore_version()
    eventually(lambda: cluster.ask("GET", DEFINITION)[0] == cluster.ask("GET", "/api/v1/namespaces/shop")[0] == 404)
