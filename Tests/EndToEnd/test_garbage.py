"""The dependents of custom objects, when their CustomResourceDefinition goes away."""

from members import ask, connect
from tenants import CORE, DEFINITIONS, THINGS, definition
from waiting import eventually

DEFINITION = f"{DEFINITIONS}/things.example.com"


def must(plane, method, path, body=None):
    status, response = ask(connect(plane), method, path, body)
    assert status < 300, response
    return response


def create_owner(plane, name, dependents):
    identity = {"apiVersion": "example.com/v1", "kind": "Thing"}
    owner = eventually(lambda: must(plane, "POST", THINGS, identity | {"metadata": {"name": name}}))
    references = [identity | {"name": name, "uid": owner["metadata"]["uid"]}]
    for number in range(dependents):
        metadata = {"name": f"{name}-{number}", "labels": {"of": name}, "ownerReferences": references}
        must(plane, "POST", f"{CORE}secrets", {"metadata": metadata})


def dependents_of(plane, name):
    return [item["metadata"]["name"] for item in plane.get(f"{CORE}secrets?labelSelector=of%3D{name}")["items"]]


def test_dependents_are_collected_although_the_definition_is_gone_first(plane):
    must(plane, "POST", DEFINITIONS, definition({"type": "object"}))
    eventually(lambda: plane.curl(THINGS)[0] == 200)
    # Several times as many as the collector has workers, so that most wait until the kind is no longer served.
    create_owner(plane, "owner", 150)
    # Only a collector that watches the kind completes this deletion.
    create_owner(plane, "probe", 1)
    must(plane, "DELETE", f"{THINGS}/probe?propagationPolicy=Foreground")
    eventually(lambda: plane.curl(f"{THINGS}/probe")[0] == 404)
    must(plane, "DELETE", DEFINITION)
    eventually(lambda: dependents_of(plane, "owner") == [])
