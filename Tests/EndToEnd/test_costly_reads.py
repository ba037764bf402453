"""Reads, reviews and deletions whose cost could be a product of lengths.

CPU time is compared with that of a harmless request of the same size. `pytest -s` prints both.
"""

import contextlib
import json
import urllib.parse

import pytest
import yaml
from members import ask, connect
from tenants import CORE, RBAC, THINGS, named, names, pod, start_tenant, thing
from waiting import eventually

pytestmark = pytest.mark.release

MAPS = CORE + "configmaps"
META = ";g=meta.k8s.io;v=v1"
REVIEWS = "/apis/authorization.k8s.io/v1/"
FREE = {"x-kubernetes-preserve-unknown-fields": True}
NOBODY = {"kind": "User", "name": "nobody"}


@pytest.fixture
def tenant(tmp_path):
    tenant = start_tenant(tmp_path)
    yield tenant
    kept = tenant.megabytes("RssAnon")
    print(f" {kept} MB kept, {tenant.megabytes()} MB at the peak")
    assert kept < 250


def assert_costs_alike(tenant, work, harmless, costly):
    usual, found = (tenant.cost(lambda argument=argument: work(argument)) for argument in (harmless, costly))
    print(f" {found:.2f} s of CPU against {usual:.2f} s")
    assert found < 10 * usual + 1


SELECTORS = {
    "keys": "labelSelector=" + ",".join(names(10_000, "!n")),
    "one key": "labelSelector=" + ",".join(names(10_000, "l1!=n")),
    "values": f"labelSelector=l1+notin+({','.join(names(100_000))})",
    "fields": "fieldSelector=" + ",".join(names(40_000, "metadata.name!=x")),
}


def labeled(count, prefix="n"):
    return (named(name, {"labels": dict.fromkeys(names(20, "l"), "nv")}) for name in names(count, prefix))


@pytest.mark.parametrize("selector", SELECTORS.values(), ids=SELECTORS)
def test_a_list_with_a_long_selector(tenant, selector):
    tenant.fill(MAPS, labeled(2000))
    assert_costs_alike(tenant, lambda path: tenant.read(f"{path}?{selector}"), CORE + "secrets", MAPS)


@pytest.mark.parametrize("selector", SELECTORS.values(), ids=SELECTORS)
def test_watches_with_a_long_selector_do_not_slow_writes(tenant, selector):
    def write(kind):
        tenant.fill(CORE + kind, labeled(300))
        for watch in watches if kind == "secrets" else []:
            assert [json.loads(watch.readline())["type"] for _ in range(300)] == ["ADDED"] * 300

    watches = []
    headers = {"Authorization": "Bearer nobody-token"}
    with contextlib.ExitStack() as stack:
        for _ in range(5):
            connection = stack.enter_context(contextlib.closing(connect(tenant.plane)))
            connection.request("GET", f"{CORE}secrets?watch=1&{selector}", headers=headers)
            watches.append(connection.getresponse())
        assert_costs_alike(tenant, write, "configmaps", "secrets")


def test_a_long_list_is_never_in_memory(tenant):
    tenant.fill(MAPS, (named(name, {"annotations": {"a": "x" * 250_000}}) for name in names(400)))
    metadata = ";as=PartialObjectMetadataList" + META
    forms = ["json", "json;as=Table" + META, "yaml", "yaml;as=Table" + META, "yaml" + metadata]

    def read():
        for accept in (*forms, "vnd.kubernetes.protobuf", "vnd.kubernetes.protobuf" + metadata):
            assert len(tenant.read(MAPS, "application/" + accept)) > 100_000_000

    # A whole copy has 95 MB.
    assert tenant.growth(read) < 40
    assert tenant.megabytes() < 400


def test_deleting_a_collection_of_large_objects(tenant):
    tenant.fill(CORE + "secrets", (named(name, stringData={"a": "x" * 1_000_000}) for name in names(200)))
    accept = "Accept: application/json;as=PartialObjectMetadataList" + META

    def delete():
        assert tenant.plane.curl(CORE + "secrets", "-X", "DELETE", "-H", accept, token="nobody-token")[0] == 200

    assert tenant.growth(delete) < 100
    assert tenant.plane.get(CORE + "secrets")["items"] == []
    assert tenant.megabytes() < 400


@pytest.mark.parametrize(
    "value", [[0] * 200_000, "a " * 400_000 + "a", "a\n" * 400_000], ids=["list", "words", "lines"]
)
def test_indentation_does_not_multiply_a_deep_object(tenant, value):
    for _ in range(90):
        value = [value]
    tenant.define(FREE)
    tenant.set_up(THINGS, thing(value))
    for path in (THINGS, THINGS + "/x"):
        for encoding, load in (("json", json.loads), ("yaml", lambda text: yaml.load(text, yaml.CSafeLoader))):
            body = tenant.read(path + "?pretty=true", "application/" + encoding)
            assert len(body) < 16 << 20
            tree = load(body)
            assert tree.get("items", [tree])[0]["spec"] == value


@pytest.mark.parametrize(
    "spec",
    [["1:1"] * 200_000, [{"1" * 500_000: 0, **dict.fromkeys(names(50_000, ""), 0)}]],
    ids=["colons", "a long key among many"],
)
def test_the_cost_of_yaml_follows_the_size(tenant, spec):
    tenant.define(FREE)
    tenant.fill(THINGS, [thing(["abc"] * 200_000, name="harmless"), thing(spec, name="costly")])
    assert_costs_alike(tenant, lambda name: tenant.read(f"{THINGS}/{name}", "application/yaml"), "harmless", "costly")


def test_long_runs_of_combining_marks(tenant):
    def send(text):
        tenant.read("/apis/" + urllib.parse.quote(text), status=404)
        assert tenant.send("POST", MAPS, named(data={text: "", text + "b": ""}))[0] == 422
        assert tenant.send("POST", CORE + "pods", pod(volumes=[{"name": text}] * 2))[0] == 422

    assert_costs_alike(tenant, send, "a" + "ж" * 40_000, "a" + "\u0301" * 20_000 + "\u0316" * 20_000)


def bind(tenant, roles, bindings, subjects):
    """Binds roles with 5,000 rules each."""
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}] * 5000
    tenant.fill(RBAC + "roles", (named(role, rules=rules) for role in names(roles)))
    for role in names(roles):
        binding = {"roleRef": {"kind": "Role", "name": role}, "subjects": subjects}
        tenant.fill(RBAC + "rolebindings", (named(name, **binding) for name in names(bindings, role + "-")))


@pytest.mark.parametrize(
    ("outcome", "roles", "bindings", "subjects"), [(201, 1, 1, 300), (201, 1, 300, 1), ("derived data", 40, 1, 1)]
)
def test_a_review_of_many_rules(tenant, outcome, roles, bindings, subjects):
    bind(tenant, roles, bindings, [NOBODY] * subjects)
    tenant.expect(outcome, "POST", REVIEWS + "selfsubjectrulesreviews", {"spec": {"namespace": "default"}})


def test_an_access_review_that_repeats_a_group(tenant):
    def review(group):
        attributes = {"namespace": "default", "verb": "get", "resource": "secrets"}
        body = {"spec": {"groups": [group] * 100_000, "resourceAttributes": attributes}}
        assert tenant.send("POST", REVIEWS + "namespaces/default/localsubjectaccessreviews", body)[0] == 201

    bind(tenant, 1, 1, [{"kind": "Group", "name": "bound"}])
    assert_costs_alike(tenant, review, "other", "bound")


def test_a_token_review_with_many_audiences(tenant):
    def review(prefix):
        request = {"spec": {"audiences": names(50_000, prefix) if prefix else ["n0"]}}
        _, issued = ask(connect(tenant.plane), "POST", CORE + "serviceaccounts/default/token", request)
        body = {"spec": {"token": issued["status"]["token"], "audiences": names(50_000)}}
        status = ask(connect(tenant.plane), "POST", "/apis/authentication.k8s.io/v1/tokenreviews", body)[1]["status"]
        assert status.get("audiences") == (None if prefix else ["n0"])

    assert_costs_alike(tenant, review, None, "other")


def test_the_garbage_collector_does_not_keep_long_owner_references(tenant):
    for batch in names(50):
        for name in names(12, batch + "-"):
            owner = {"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": name + "x" * 500_000}
            tenant.fill(CORE + "secrets", [named(name, {"ownerReferences": [owner]})])
        eventually(lambda: tenant.plane.get(CORE + "secrets")["items"] == [])


def test_the_scheduler_does_not_keep_long_image_names(tenant):
    tenant.set_up("/api/v1/nodes", named())
    with contextlib.closing(connect(tenant.plane)) as connection:
        for name in names(500):
            node = named(status={"images": [{"names": [name + "x" * 600_000]}]})
            assert ask(connection, "PUT", "/api/v1/nodes/x/status", node)[0] == 200
