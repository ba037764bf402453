"""Small or valid-looking requests that stand for much work. Each is rejected with its limit, or is cheap.

`pytest -s` prints the CPU time and the peak memory of each.
"""

import json

import pytest

from tenants import CORE, DEFINITIONS, RBAC, THINGS, definition, named, names, pod, start_tenant, thing
from waiting import eventually

pytestmark = pytest.mark.release

STEPS, BYTES, DEPTH = "steps of work", "MiB of derived data", "levels of nesting"
WORK = f"{STEPS}|{BYTES}"


@pytest.fixture
def tenant(tmp_path):
    return start_tenant(tmp_path)


def array(items, **more):
    return {"type": "array", "items": items, **more}


def ruled(rule, **schema):
    return {"type": "string", **schema, "x-kubernetes-validations": [{"rule": rule}]}


def add(path, value):
    return {"op": "add", "path": path, "value": value}


def move(source, path, op="move"):
    return {"op": op, "from": source, "path": path}


def cases(table):
    return pytest.mark.parametrize(("outcome", "make"), table.values(), ids=table.keys())


@cases(
    {
        "copies": (DEPTH, lambda: [add("/x", {})] + [move("/x", "/x" + "/a" * 2**i, "copy") for i in range(17)]),
        "wrapping": (DEPTH, lambda: [add("/x", {})] + [add("/y", {}), move("/x", "/y/a"), move("/y", "/x")] * 3000),
        "additions": (DEPTH, lambda: [add("/a" * depth, {}) for depth in range(1, 1500)]),
        "moves": (WORK, lambda: [add("/x", [0] * 500_000)] + [move("/x", "/y"), move("/y", "/x")] * 4000),
        "insertions": (STEPS, lambda: [add("/x", [0] * 1_000_000)] + [add("/x/0", 0)] * 9000),
        "slashes": (422, lambda: [{"op": "remove", "path": "/" * 3_000_000}]),
    }
)
def test_json_patches(tenant, outcome, make):
    tenant.set_up(CORE + "configmaps", named())
    tenant.expect(outcome, "PATCH", CORE + "configmaps/x", make(), "json-patch+json")


def test_a_strategic_merge_patch_that_names_one_container_many_times(tenant):
    tenant.set_up(CORE + "pods", pod({"env": [{"name": name} for name in names(5000)]}))
    patch = {"spec": {"containers": [{"name": "c", "env": [{"name": "n0"}]}] * 50_000}}
    tenant.expect(STEPS, "PATCH", CORE + "pods/x", patch, "strategic-merge-patch+json")


@pytest.mark.parametrize("kind", ["merge-patch+json", "strategic-merge-patch+json"])
def test_patches_of_long_maps_and_lists_are_accepted(tenant, kind):
    metadata = {"finalizers": names(25_000, "a/")}
    tenant.set_up(CORE + "configmaps", named(metadata=metadata, data=dict.fromkeys(names(35_000, "z"), "")))
    patch = named(metadata={"finalizers": names(25_000, "b/")}, data=dict.fromkeys(names(35_000), ""))
    tenant.expect(200, "PATCH", CORE + "configmaps/x", patch, kind)


def spreading(key, **more):
    return {"maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}, **more}


def label_keys(labels, keys):
    return pod(metadata={"labels": labels}, topologySpreadConstraints=[spreading("zone", matchLabelKeys=keys)])


def mounts_and_devices():
    mounts = [{"name": "m", "mountPath": name} for name in names(10_000)]
    devices = [{"name": name, "devicePath": name} for name in names(10_000, "d")]
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": "c"}} for name in ["m", *names(10_000, "d")]]
    return pod({"volumeMounts": mounts, "volumeDevices": devices}, volumes=volumes)


def controllers():
    owner = {"apiVersion": "v1", "kind": "K", "name": "n", "controller": True}
    return pod(metadata={"ownerReferences": [{**owner, "uid": uid} for uid in names(30_000)]})


def managers():
    entry = {"operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1"}
    entries = [{**entry, "manager": name, "fieldsV1": {f"f:{name}": {}}} for name in names(25_000)]
    return pod(metadata={"managedFields": entries})


@cases(
    {
        "empty containers": (WORK, lambda: pod(containers=[{}] * 900_000)),
        "fewer empty containers": (WORK, lambda: pod(containers=[{}] * 80_000)),
        "empty variables": (WORK, lambda: pod({"env": [{}] * 900_000})),
        "empty tolerations": (WORK, lambda: pod(tolerations=[{}] * 900_000)),
        "empty volumes": (WORK, lambda: pod(volumes=[{}] * 900_000)),
        "empty finalizers": (WORK, lambda: pod(metadata={"finalizers": [""] * 900_000})),
        "errors that each show all owners": (WORK, controllers),
        "copies of a long label": (BYTES, lambda: label_keys({"a": "x" * 1_000_000}, ["a"] * 100_000)),
        "label keys": (201, lambda: label_keys(dict.fromkeys(names(20_000), "v"), names(20_000))),
        "mounts and devices": (201, mounts_and_devices),
        "spread constraints": (201, lambda: pod(topologySpreadConstraints=list(map(spreading, names(20_000))))),
        "field managers": (201, managers),
    }
)
def test_pods(tenant, outcome, make):
    tenant.expect(outcome, "POST", CORE + "pods?dryRun=All", make())


def test_a_limit_range_that_is_copied_into_many_containers(tenant):
    limits = [{"type": "Container", "default": dict.fromkeys(names(5000, "example.com/r"), "1")}]
    tenant.set_up(CORE + "limitranges", named(spec={"limits": limits}))
    tenant.expect(BYTES, "POST", CORE + "pods", pod(containers=[{"name": name, "image": "i"} for name in names(5000)]))


def test_an_error_that_shows_the_difference_of_two_long_pods(tenant):
    tenant.set_up(CORE + "pods", pod(volumes=[{"name": name} for name in names(50_000)]))
    tenant.expect(STEPS, "PATCH", CORE + "pods/x", {"spec": {"hostname": "other"}}, "merge-patch+json")


def test_duplicate_fields_below_a_long_key(tenant):
    tenant.set_up(CORE + "configmaps", named())
    body = '{"' + "k" * 2_900_000 + '":{' + '"a":1,' * 200 + '"a":1}}'
    tenant.expect(BYTES, "PATCH", CORE + "configmaps/x", body, "merge-patch+json")


def test_a_schema_that_repeats_its_required_fields_is_accepted(tenant):
    schema = {"type": "string"}
    for _ in range(30):
        schema = {"type": "object", "required": ["a"] * 8, "properties": {"a": schema}}
    tenant.expect(201, "POST", DEFINITIONS, definition(array(ruled("true", **schema))), token="admin-token")


def test_yaml_aliases_of_a_long_key(tenant):
    body = f"a: &a {'x' * 1_000_000}\nb: [{'{*a : 1},' * 200_000}]"
    tenant.expect(400, "POST", CORE + "configmaps", body, "yaml")


@cases(
    {
        "missing": (STEPS, lambda: dict.fromkeys(["apiGroups", "resources", "verbs", "resourceNames"], names(100))),
        "held": (STEPS, lambda: {"apiGroups": [""] * 2000, "resources": ["pods"] * 2000, "verbs": ["get"] * 2000}),
        "long": (STEPS, lambda: {"apiGroups": ["x" * 1_000_000], "resources": names(10_000), "verbs": ["get"]}),
    }
)
def test_roles(tenant, outcome, make):
    tenant.expect(outcome, "POST", RBAC + "roles", named(rules=[make()]))


def test_an_access_review_with_many_errors(tenant):
    review = {"spec": {"resourceAttributes": {"labelSelector": {"requirements": [{}] * 900_000}}}}
    tenant.expect(WORK, "POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review)


@cases(
    {
        "doubling type": (WORK, lambda: "[1]" + ".map(x,{x:x})" * 30 + ".size()>0"),
        "deep type": (f"{DEPTH}|{WORK}", lambda: "[1]" + f".map(x,{'[' * 40}x{']' * 40})" * 100 + ".size()>0"),
    }
)
def test_device_selectors(tenant, outcome, make):
    request = {"name": "r", "exactly": {"deviceClassName": "x", "selectors": [{"cel": {"expression": make()}}]}}
    path = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
    tenant.expect(outcome, "POST", path, named(spec={"devices": {"requests": [request]}}))


DOUBLED = "[dyn(1)]" + ".map(x,dyn([x,x]))" * 60
LONG_DEFAULT = array({"type": "object", "properties": {"a": {"type": "string", "default": "x" * 100_000}}})
STRING_SET = array({"type": "string"}, **{"x-kubernetes-list-type": "set"})
LONG_KEYS = {"type": "object", "additionalProperties": array(STRING_SET)}
LONG_SET = array({"type": "integer"}, maxItems=50_000, **{"x-kubernetes-list-type": "set"})


@cases(
    {
        "comparing a doubled value": (STEPS, lambda: (ruled(f"{DOUBLED} == {DOUBLED}"), "")),
        "printing a doubled value": (WORK, lambda: (ruled(f"'%s'.format({DOUBLED}) == ''"), "")),
        "deep value": (DEPTH, lambda: (ruled("[1]" + f".map(x,dyn({'[' * 40}x{']' * 40}))" * 100 + ".size()>0"), "")),
        "defaults": (BYTES, lambda: (LONG_DEFAULT, [{}] * 100_000)),
        "pattern": (STEPS, lambda: ({"type": "string", "pattern": "(a?){1000}" * 10 + "b"}, "a" * 1_000_000)),
        "enum": (STEPS, lambda: (array({"type": "string", "enum": names(50_000)}), ["n49999"] * 100_000)),
        "allOf": (STEPS, lambda: (array({"type": "integer", "allOf": [{"minimum": 0}] * 5000}), [1] * 100_000)),
        "paths below a long key": (STEPS, lambda: (LONG_KEYS, {"k" * 1_000_000: [[]] * 500_000})),
        "comparing sets": (201, lambda: (ruled("self == self", **LONG_SET), list(range(50_000)))),
    }
)
def test_custom_objects(tenant, outcome, make):
    schema, spec = make()
    tenant.define(schema)
    tenant.expect(outcome, "POST", THINGS, thing(spec))


@cases(
    {
        "doubled value": (STEPS, lambda: [f"{DOUBLED} != {DOUBLED}"]),
        "chain of variables": (DEPTH, lambda: ["false"] + [f"variables.{name}" for name in names(5000)]),
        "recursive variable": (DEPTH, lambda: ["dyn(variables).n0 == true"]),
    }
)
def test_a_policy_that_ignores_failures_is_not_bypassed(tenant, outcome, make):
    group = "/apis/admissionregistration.k8s.io/v1/"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}
    spec = {"failurePolicy": "Ignore", "matchConstraints": {"resourceRules": [rule]}}
    spec["variables"] = [{"name": f"n{index}", "expression": text} for index, text in enumerate(make())]
    spec["validations"] = [{"expression": "variables." + spec["variables"][-1]["name"]}]
    tenant.set_up(group + "validatingadmissionpolicies", named(spec=spec))
    binding = named(spec={"policyName": "x", "validationActions": ["Deny"]})
    tenant.set_up(group + "validatingadmissionpolicybindings", binding)
    tenant.expect(outcome, "POST", CORE + "secrets", named())
    assert tenant.plane.curl(CORE + "secrets/x")[0] == 404


def test_a_policy_that_only_audits_does_not_reject_for_its_budget(tenant):
    group = "/apis/admissionregistration.k8s.io/v1/"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}
    spec = {"validations": [{"expression": f"{DOUBLED} != {DOUBLED}"}], "matchConstraints": {"resourceRules": [rule]}}
    tenant.set_up(group + "validatingadmissionpolicies", named(spec=spec))
    binding = named(spec={"policyName": "x", "validationActions": ["Audit"]})
    tenant.set_up(group + "validatingadmissionpolicybindings", binding)
    tenant.expect(201, "POST", CORE + "secrets", named())
    eventually(lambda: "/validation_failure" in (tenant.plane.folder / "audit.log").read_text())


def test_each_binding_has_its_own_budget(tenant):
    group = "/apis/admissionregistration.k8s.io/v1/"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}
    validation = {"expression": "!object.data.a.matches('(?i)secret|token')"}
    spec = {"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]}
    tenant.set_up(group + "validatingadmissionpolicies", named(spec=spec))
    bindings = (named(name, spec={"policyName": "x", "validationActions": ["Deny"]}) for name in names(30))
    tenant.fill(group + "validatingadmissionpolicybindings", bindings)
    tenant.expect(201, "POST", CORE + "configmaps", named(data={"a": "set " * 200_000}))


def test_a_user_can_bind_her_own_large_role(tenant):
    rules = [{"apiGroups": [name], "resources": [name], "verbs": ["get", "list"]} for name in names(4000)]
    tenant.set_up(RBAC + "roles", named("large", rules=rules))
    binding = {"roleRef": {"kind": "Role", "name": "large"}, "subjects": [{"kind": "User", "name": "nobody"}]}
    tenant.set_up(RBAC + "rolebindings", named("first", **binding))
    tenant.expect(201, "POST", RBAC + "rolebindings", named("second", **binding))


@pytest.mark.parametrize(
    "schema",
    [LONG_DEFAULT, array({"type": "object", "allOf": [{"maxProperties": 1}] * 5000})],
    ids=["defaults", "allOf"],
)
def test_a_stored_object_past_the_limits_is_readable_and_deletable(tenant, schema):
    tenant.define(array({"type": "object"}))
    tenant.set_up(THINGS, thing([{}] * 100_000, finalizers=["example.com/keep"]))
    changed = tenant.send(
        "PATCH", DEFINITIONS + "/things.example.com", definition(schema), "merge-patch+json", "admin-token"
    )
    assert changed == (200, "")
    tenant.expect(WORK, "PATCH", THINGS + "/x", {"spec": [{}] * 100_001}, "merge-patch+json")
    assert len(tenant.plane.get(THINGS + "/x")["spec"]) == 100_000
    assert len(tenant.plane.get(THINGS)["items"]) == 1
    tenant.expect(200, "DELETE", THINGS + "/x")
    tenant.expect(200, "PATCH", THINGS + "/x", {"metadata": {"finalizers": None}}, "merge-patch+json")
    assert tenant.plane.curl(THINGS + "/x")[0] == 404


def many_versions(**version):
    made = definition({"type": "object"})
    [first] = made["spec"]["versions"]
    made["spec"]["versions"] += [{**first, "name": f"v{n}", "storage": False, **version} for n in range(2, 500)]
    return made


@pytest.mark.parametrize("field", ["shortNames", "categories"])
def test_the_names_of_a_definition_count_for_each_version(tenant, field):
    names = {field: [f"a{number}" for number in range(500)]}
    made = many_versions()
    tenant.set_up(DEFINITIONS, made)
    eventually(lambda: tenant.plane.curl(THINGS)[0] == 200)
    path = DEFINITIONS + "/things.example.com"
    for part, patch in (("", {"spec": {"names": names}}), ("/status", {"status": {"acceptedNames": names}})):
        tenant.expect(STEPS, "PATCH", path + part, patch, "merge-patch+json", "admin-token")


def test_deprecated_versions_count_for_each_version(tenant):
    tenant.expect(STEPS, "POST", DEFINITIONS, many_versions(deprecated=True), token="admin-token")


def test_a_printer_column_that_multiplies_its_values_is_empty(tenant):
    column = {"name": "Many", "type": "string", "jsonPath": ".spec" + "[0,0]" * 40}
    tenant.define({"x-kubernetes-preserve-unknown-fields": True}, additionalPrinterColumns=[column])
    tenant.set_up(THINGS, thing(json.loads("[" * 40 + "1" + "]" * 40)))
    status, table = tenant.plane.curl(THINGS, "-H", "Accept: application/json;as=Table;v=v1;g=meta.k8s.io")
    assert (status, json.loads(table)["rows"][0]["cells"]) == (200, ["x", None])


def test_the_next_reconcile_creates_what_exceeds_the_limit_of_one(tenant):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod({"args": ["x" * 500_000]})["spec"]}
    spec = {"replicas": 40, "selector": {"a": "b"}, "template": template}
    tenant.set_up(CORE + "replicationcontrollers", named(spec=spec))
    eventually(lambda: tenant.plane.get(CORE + "replicationcontrollers/x")["status"]["replicas"] == 40)
