"""What the schema of a CustomResourceDefinition does for users of kubectl."""
import json

import pytest

from waiting import KUBECTL_TIMEOUT

SCHEMA = {
    "type": "object", "description": "Kites fly.",
    "properties": {
        "spec": {
            "type": "object", "required": ["length"],
            "x-kubernetes-validations": [
                {"rule": "self.length >= self.width", "message": "must be longer than wide"}],
            "properties": {
                "length": {"type": "integer", "minimum": 1, "description": "From nose to tail."},
                "width": {"type": "integer", "default": 1},
                "color": {"type": "string", "pattern": "^[a-z]+$"}}}},
}

pytestmark = pytest.mark.self_checks


def definition(group, schema=SCHEMA):
    columns = [{"name": "Color", "type": "string", "jsonPath": ".spec.color"}]
    return json.dumps({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": f"kites.{group}"},
        "spec": {
            "group": group, "scope": "Namespaced", "names": {"plural": "kites", "kind": "Kite"},
            "versions": [{"name": "v1", "served": True, "storage": True,
                          "schema": {"openAPIV3Schema": schema}, "additionalPrinterColumns": columns}]},
    })


def kite(group, **spec):
    return json.dumps({"apiVersion": f"{group}/v1", "kind": "Kite", "metadata": {"name": "k"}, "spec": spec})


def test_objects_are_held_against_their_schema(kubectl, namespace):
    group = f"{namespace}.example.com"
    kubectl("create", "-f", "-", stdin=definition(group))
    kubectl("wait", "--for=condition=established", f"crd/kites.{group}", KUBECTL_TIMEOUT)
    here = ("-n", namespace, "-f", "-")
    for spec, words in [
            ({"length": 0}, "spec.length in body should be greater than or equal to 1"),
            ({"length": 3, "width": 4}, "must be longer than wide"),
            ({"length": 3, "color": "Red"}, "should match '^[a-z]+$'"),
            ({}, "spec.length: Required value")]:
        refused = kubectl.run("create", "--validate=false", *here, stdin=kite(group, **spec))
        assert refused.returncode != 0 and words in refused.stderr, refused.stderr
    # An old kubectl finds it by the schema that the server publishes, a new one asks the server.
    refused = kubectl.run("create", *here, stdin=kite(group, length=3, weight=1))
    assert refused.returncode != 0 and "unknown field" in refused.stderr and "weight" in refused.stderr
    kubectl("apply", *here, stdin=kite(group, length=3, color="red"))
    table = kubectl("get", f"kites.{group}", "-n", namespace)
    assert table.split() == ["NAME", "COLOR", "k", "red"]
    assert "Kites fly." in kubectl("explain", "kites", f"--api-version={group}/v1")
    kubectl("delete", f"crd/kites.{group}", KUBECTL_TIMEOUT)


def test_definitions_must_be_right(kubectl, namespace):
    group = f"{namespace}.example.com"
    rule = {"rule": "self.size > 'a'"}
    wrong = {"type": "object", "properties": {"size": {"type": "integer"}, "any": {}},
             "x-kubernetes-validations": [rule]}
    refused = kubectl.run("create", "-f", "-", stdin=definition(group, wrong))
    assert refused.returncode != 0
    assert "properties[any].type: Required value: must not be empty for specified object fields" in refused.stderr
    wrong["properties"].pop("any")
    refused = kubectl.run("create", "-f", "-", stdin=definition(group, wrong))
    assert "found no matching overload for '_>_' applied to '(int, string)'" in refused.stderr
