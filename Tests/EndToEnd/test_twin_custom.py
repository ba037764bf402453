"""Generated CRDs get the same writes and schema changes on kube-apiserver and on Martlet.

MARTLET_TWIN_CRDS is the number of CRDs for each seed."""

import copy
import itertools
import json
import os
import random
import re

import pytest

import random_schemas
from seeds import seeds
from twins import APPLY, JSON, MERGE, Request, Twins, differences, send
from upstream import needs_kubernetes
from waiting import eventually

pytestmark = [needs_kubernetes, pytest.mark.debug]

COUNT = int(os.environ.get("MARTLET_TWIN_CRDS", "16"))
STEPS = 40
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class Sequence:
    """One CRD, and one of its objects at a time."""

    def __init__(self, twins, seed, number):
        self.twins, self.chance = twins, random.Random(f"{seed}/{number}")
        self.group, self.generation, self.name = f"g{number}.example.com", 0, "x"
        self.log, self.revisions = [], [None, None]
        self.has_status = self.chance.random() < 0.7
        while not self.define(self.first_schemas(), "v1"):
            pass

    def first_schemas(self):
        parts = {"spec": random_schemas.structure(self.chance, 2), "status": random_schemas.structure(self.chance, 1)}
        for part in parts.values():
            if self.chance.random() < 0.4:
                part["default"] = random_schemas.value(part, self.chance, mistakes=0)
        return {"v1": parts, "v2": self.changed(parts)} if self.chance.random() < 0.5 else {"v1": parts}

    def changed(self, parts):
        name = self.chance.choice(["spec", "spec", "status"])
        return {**parts, name: random_schemas.changed(parts[name], self.chance)}

    def define(self, schemas, storage):
        # The field `probe` shows which generation a server uses.
        probe = {"probe": {"type": "integer", "minimum": self.generation + 1}}
        versions = [
            {"name": name, "served": True, "storage": name == storage}
            | {"schema": {"openAPIV3Schema": {"type": "object", "properties": parts | probe}}}
            | ({"subresources": {"status": {}}} if self.has_status else {})
            for name, parts in schemas.items()
        ]
        names, name = {"kind": "Thing", "plural": "things"}, f"things.{self.group}"
        spec = {"group": self.group, "scope": "Cluster", "names": names, "versions": versions}
        body = {"metadata": {"name": name}, "spec": spec}
        change = Request("PATCH", f"{DEFINITIONS}/{name}", body, MERGE)
        theirs, ours = self.twins.send(change if self.generation else Request("POST", DEFINITIONS, body))
        if theirs.status == 200 and "factor MultipleOf" in ours.body.get("message", ""):
            # Only a patch makes 2 of 2.0 (docs/reference/api-differences.md).
            stored = send(self.twins.clusters[1], Request("GET", change.path)).body
            ours = send(self.twins.clusters[1], Request("PUT", change.path, stored | {"spec": stored["spec"] | spec}))
        assert theirs.status == ours.status, (json.dumps(schemas), theirs.body.get("message"), ours.body.get("message"))
        if theirs.status >= 300:
            return False
        self.schemas, self.storage, self.generation = schemas, storage, self.generation + 1
        self.log.append(f"define status={self.has_status} storage={storage} {json.dumps(schemas)}")
        return True

    def wait_for_schema(self):
        request = Request("POST", self.path("v1") + "?dryRun=All", self.document("v1", "probe", probe=0))
        wanted = f"probe in body should be greater than or equal to {self.generation}"
        eventually(lambda: all(wanted in str(response.body) for response in self.twins.send(request)))

    def change_schema(self):
        version = self.chance.choice(sorted(self.schemas))
        storage = version if self.chance.random() < 0.3 else self.storage
        if self.define({**self.schemas, version: self.changed(self.schemas[version])}, storage):
            self.wait_for_schema()

    def path(self, version):
        return f"/apis/{self.group}/{version}/things"

    def document(self, version, name, **content):
        return {"apiVersion": f"{self.group}/{version}", "kind": "Thing", "metadata": {"name": name}, **content}

    def content(self, version):
        parts = self.schemas[version].items()
        return {name: random_schemas.value(node, self.chance) for name, node in parts if self.chance.random() < 0.75}

    def requests(self):
        """The next request, for each server."""
        chance = self.chance
        version = chance.choice(sorted(self.schemas))
        every, one = self.path(version), f"{self.path(version)}/{self.name}"
        content, query = self.content(version), f"?fieldManager={chance.choice('mn')}"
        query += "&dryRun=All" * (chance.random() < 0.1)
        document = self.document(version, self.name, **content)
        ways = ["get", "list", "merge", "merge", "apply", "apply", "update", "rewrite", "nothing"]
        way = chance.choice(ways if self.revisions[0] else ["create", "apply"])
        target = one + "/status" * (self.has_status and bool(self.revisions[0]) and chance.random() < 0.25) + query
        if way == "rewrite":
            return [Request("PUT", target, response.body) for response in self.twins.send(Request("GET", one))]
        if way == "update":
            metadata = [{"name": self.name, "resourceVersion": revision} for revision in self.revisions]
            return [Request("PUT", target, {**document, "metadata": own}) for own in metadata]
        return 2 * [
            {
                "get": Request("GET", one),
                "list": Request("GET", f"{every}?fieldSelector=metadata.name={self.name}"),
                "create": Request("POST", every + query, document),
                "merge": Request("PATCH", target, content, MERGE),
                "nothing": Request("PATCH", target, {}, MERGE),
                "apply": Request("PATCH", target + "&force=true" * (chance.random() < 0.7), document, APPLY),
            }[way]
        ]

    def step(self):
        requests = self.requests()
        theirs, ours = (send(*pair) for pair in zip(self.twins.clusters, requests, strict=True))
        request = requests[0]
        what = f"{request.method} {request.content_type.partition('/')[2]} {request.path} {brief(request.body)}"
        self.log.append(f"{what}\n    {theirs.status} {brief(theirs.body)}")
        if theirs.status != ours.status:
            messages = " / ".join(one.body.get("message", "") for one in (theirs, ours))
            found = [f"{theirs.status} in Kubernetes, {ours.status} in Martlet: {messages}"]
        elif theirs.status >= 300:
            found = []
        else:
            found = differences(self.outcome(0, request, theirs), self.outcome(1, request, ours))
        known = (is_pruned_to_null, self.is_pruned_to_default)
        if found and not any(is_known(request, theirs, ours) for is_known in known):
            pytest.fail("\n".join([*self.log, f"    Martlet: {brief(ours.body)}", *found]), pytrace=False)
        if found:
            self.name, self.revisions = self.name + "x", [None, None]

    def is_pruned_to_default(self, request, theirs, ours):
        """Whether the null of `is_pruned_to_null` has been dropped, or replaced by the emptied object's default."""
        if request.content_type != APPLY or theirs.status != 200 or ours.status not in (200, 422):
            return False

        def is_default(path, node, applied, their, our):
            fields, default = node.get("properties", {}), node.get("default")
            # Only a field without a type can be null until it is stored.
            if their is None:
                return "type" not in node and not applied and our in ({}, [])
            if not isinstance(their, dict) or their == our:
                return False
            if ours.status == 422:
                is_emptied = re.search(rf'[ \["]{re.escape(path)}\b', ours.body["message"])
            else:
                is_emptied = isinstance(our, dict) and all("default" in fields.get(key, {}) for key in our)
            applied, our = applied or {}, our if isinstance(our, dict) else {}
            return (is_emptied and not applied and bool(default) and default.keys() <= their.keys()) or any(
                is_default(f"{path}.{key}".lstrip("."), inner, applied.get(key), their.get(key), our.get(key))
                for key, inner in fields.items()
            )

        root = {"properties": self.schemas[request.body["apiVersion"][-2:]]}
        return is_default("", root, request.body, theirs.body, ours.body if ours.status == 200 else {})

    def outcome(self, server, request, response):
        """A response's object, and whether the request has stored anything."""
        [body] = response.body.get("items", [response.body])
        before = self.revisions[server]
        if "dryRun" not in request.path:
            self.revisions[server] = body["metadata"]["resourceVersion"]
        return {**body, "isStored": self.revisions[server] != before, "warnings": len(response.warnings)}


def is_pruned_to_null(request, theirs, ours):
    """Whether an apply has emptied a list or map, which only Kubernetes makes null (api-differences.md)."""
    if request.content_type != APPLY or ours.status >= 500:
        return False
    rejected = re.findall(r'([\w.\[\]]+): Invalid value: "null"', theirs.body.get("message", ""))
    return bool({*rejected, *nulls(theirs.body)} - {*nulls(request.body), *nulls(ours.body)})


def nulls(value, path=""):
    if isinstance(value, dict):
        return [found for key, inner in value.items() for found in nulls(inner, f"{path}.{key}".lstrip("."))]
    if isinstance(value, list):
        return [found for index, inner in enumerate(value) for found in nulls(inner, f"{path}[{index}]")]
    return [path] if value is None else []


def has_duplicates(node, value):
    if isinstance(value, dict):
        fields, other = node.get("properties", {}), node.get("additionalProperties", {})
        return any(has_duplicates(fields.get(key, other), inner) for key, inner in value.items())
    if not isinstance(value, list):
        return False
    kind = node.get(random_schemas.LIST_TYPE)
    keys = [item.get("k") if kind == "map" else item for item in value] if kind else []
    return len(set(keys)) < len(keys) or any(has_duplicates(node.get("items", {}), item) for item in value)


def brief(body):
    body = copy.deepcopy((body or {}).get("items", [body or {}])[0])
    owners = body.get("metadata", {}).get("managedFields", [])
    shown = {key: body[key] for key in ("spec", "status", "message") if key in body}
    return json.dumps(shown) + "".join(
        f" {one['manager']}/{one['operation']}/{one['apiVersion'][-2:]}{one.get('subresource', '')}={one['fieldsV1']}"
        for one in owners
    )


@pytest.fixture(scope="module", params=seeds([1]))
def seed(request):
    return request.param


@pytest.fixture(scope="module")
def sequences(tmp_path_factory, seed):
    twins = Twins(tmp_path_factory.mktemp("twins"))
    try:
        # kube-apiserver delays the creates of a new CRD, so all CRDs come first.
        yield [Sequence(twins, seed, number) for number in range(COUNT)]
    finally:
        twins.close()


@pytest.mark.parametrize("number", range(COUNT))
def test_writes_and_schema_changes(sequences, number):
    sequence = sequences[number]
    sequence.wait_for_schema()
    for _ in range(STEPS):
        if sequence.revisions[0] and sequence.chance.random() < 0.1:
            sequence.change_schema()
        else:
            sequence.step()


def test_an_update_is_valid_exactly_if_its_create_is(sequences):
    verdicts = set()
    for sequence in sequences:
        martlet, version, stored = sequence.twins.clusters[1], sequence.storage, None
        for _ in range(STEPS):
            spec = random_schemas.value(sequence.schemas[version]["spec"], sequence.chance)
            if stored and isinstance(spec, dict) and isinstance(stored.get("spec"), dict):
                spec = stored["spec"] | spec
            path, document = sequence.path(version), sequence.document(version, "new" if stored else "old", spec=spec)
            created = send(martlet, Request("POST", path + "?dryRun=All" * bool(stored), document, JSON))
            if not stored:
                stored = created.body if created.status == 201 else None
                continue
            # As in Kubernetes, 2.0 is a multiple of 0.5, but the stored 2 is not. The rule is about valid objects.
            again = {**document, "spec": stored.get("spec")}
            # A default can give the status duplicates, which a create does not check.
            if has_duplicates(sequence.schemas[version]["status"], stored.get("status")) or (
                "spec" in stored and send(martlet, Request("POST", path + "?dryRun=All", again, JSON)).status != 201
            ):
                assert send(martlet, Request("DELETE", f"{path}/old")).status == 200
                stored = None
                continue
            updated = send(martlet, Request("PUT", f"{path}/old", {**stored, "spec": spec}))
            assert (created.status == 201) == (updated.status == 200), (sequence.schemas[version], stored, spec)
            stored = updated.body if updated.status == 200 else stored
            verdicts.add(updated.status)
    assert verdicts == {200, 422}


@pytest.mark.parametrize("is_nullable", [False, True])
def test_an_applied_null_replaces_what_its_manager_has_applied(sequences, is_nullable):
    text, group = {"type": "string"}, f"nulls-{is_nullable}.example.com".lower()
    item = {"type": "object", "required": ["name"], "properties": {"name": text}}
    keys = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}
    shapes = {
        "object": (item, {"name": "a"}),
        "map": ({"type": "object", "additionalProperties": text}, {"a": "b"}),
        "atomic": ({"type": "array", "items": text}, ["a"]),
        "set": ({"type": "array", "items": text, "x-kubernetes-list-type": "set"}, ["a"]),
        "keyed": ({"type": "array", "items": item, **keys}, [{"name": "a"}]),
    }
    fields = {name: {**schema, "nullable": is_nullable} for name, (schema, _) in shapes.items()}
    root = {"type": "object", "properties": {"spec": {"type": "object", "properties": {"other": text, **fields}}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": root}}
    spec = {"group": group, "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"}, "versions": [version]}
    twins, things = sequences[0].twins, f"/apis/{group}/v1/things"
    twins.send(Request("POST", DEFINITIONS, {"metadata": {"name": f"things.{group}"}, "spec": spec}))
    eventually(lambda: all(response.status == 200 for response in twins.send(Request("GET", things))))
    for (name, (_, value)), others in itertools.product(shapes.items(), [{}, {"other": "x"}]):
        metadata = {"name": f"{name}-{len(others)}"}
        for applied in value, None:
            body = {"apiVersion": f"{group}/v1", "kind": "Thing", "metadata": metadata}
            body["spec"] = others | {name: applied}
            theirs, ours = twins.send(Request("PATCH", f"{things}/{metadata['name']}?fieldManager=m", body, APPLY))
            assert (ours.status, ours.body.get("spec")) == (theirs.status, theirs.body.get("spec")), body


def test_a_new_constraint_rejects_the_same_unchanged_objects(sequences):
    number, free = {"type": "integer"}, {"x-kubernetes-preserve-unknown-fields": True}
    keys = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"]}

    def schemas(broken):
        closed = {"type": "object", "properties": {"k": number, "v": number}, **broken}
        parts = {
            "closed": closed,
            "free": closed | free,
            "atomic": {"type": "array", "items": closed | free},
            "keyed": {"type": "array", "items": closed | {"required": ["k"]}, **(keys if broken else {})},
        }
        return {"parts": {"properties": parts}, "root": {"properties": parts, **broken}}

    contents = [{"closed": {"k": 1}}, {"free": {"k": 1}}, {"free": {"other": 1}}, {"atomic": [{"other": 1}]}]
    contents += [{"keyed": [{"k": 1}, {"k": 2}]}, {"keyed": [{"k": 1}, {"k": 1, "v": 1}]}, {}]
    constraints = {"schema": {"minProperties": 9}, "rule": {"x-kubernetes-validations": [{"rule": "false"}]}}
    twins, verdicts = sequences[0].twins, set()
    for (sort, broken), place in itertools.product(constraints.items(), ["parts", "root"]):
        group = f"{sort}-{place}.example.com"
        things, names = f"/apis/{group}/v1/things", {"plural": "things", "kind": "Thing"}

        def versions(schema):
            root = {"openAPIV3Schema": {"type": "object", **schema}}
            return {"versions": [{"name": "v1", "served": True, "storage": True, "schema": root}]}

        def create(name, content, query="", group=group, things=things):
            body = {"apiVersion": f"{group}/v1", "kind": "Thing", "metadata": {"name": name}, **content}
            return [response.status for response in twins.send(Request("POST", things + query, body))]

        spec = {"group": group, "scope": "Cluster", "names": names, **versions(schemas({})[place])}
        twins.send(Request("POST", DEFINITIONS, {"metadata": {"name": f"things.{group}"}, "spec": spec}))
        eventually(lambda: create("probe", contents[0], "?dryRun=All") == [201, 201])
        for index, content in enumerate(contents):
            assert create(f"n{index}", content) == [201, 201]
        twins.send(Request("PATCH", f"{DEFINITIONS}/things.{group}", {"spec": versions(schemas(broken)[place])}, MERGE))
        eventually(lambda: create("probe", contents[0], "?dryRun=All") == [422, 422])
        for index, content in enumerate(contents):
            label = Request("PATCH", f"{things}/n{index}", {"metadata": {"labels": {"a": ""}}}, MERGE)
            theirs, ours = twins.send(label)
            assert ours.status == theirs.status, (group, content)
            verdicts.add(ours.status)
    assert verdicts == {200, 422}
