"""One batch of a generated client does what its operations would do one request at a time."""

import concurrent.futures
import json
import random

import pytest

from bulk_service import bulk as bulk
from bulk_service import connect
from bulk_site import DEFINITIONS, SLOW, Client, Site, create, delete, label
from waiting import PATIENCE_SECONDS, eventually

pytestmark = pytest.mark.self_checks

POD = {"containers": [{"name": "c", "image": "i"}]}


@pytest.fixture(scope="module")
def site(tmp_path_factory, bulk):
    with Site(tmp_path_factory.mktemp("order"), bulk, "one") as site:
        yield site


@pytest.fixture
def admin(site):
    return site.clients[0]


def codes(outcomes):
    return [code for code, _ in outcomes]


def pods(namespace, names, **spec):
    return [create("pods", f"{namespace}/{name}", spec=POD | spec) for name in names]


def test_pods_get_the_account_and_the_limits_that_precede_them(admin):
    limits = {"limits": [{"type": "Container", "default": {"memory": "8Mi"}}]}
    outcomes = admin.in_bulk(
        [
            create("namespaces", "run"),
            create("serviceaccounts", "run/worker"),
            *pods("run", [f"before-{n}" for n in range(20)], serviceAccountName="worker"),
            create("limitranges", "run/defaults", spec=limits),
            *pods("run", [f"after-{n}" for n in range(20)], serviceAccountName="worker"),
            delete("serviceaccounts", "run/worker"),
            *pods("run", ["late"], serviceAccountName="worker"),
        ]
    )
    assert codes(outcomes) == [201] * 43 + [200, 403]
    for pod in admin.get("pods", "run/")["items"]:
        assert ("limits" in pod["spec"]["containers"][0]["resources"]) == pod["metadata"]["name"].startswith("after")


def test_each_pod_finds_its_own_account(admin):
    operations = [create("namespaces", "pairs")]
    for number in range(100):
        operations.append(create("serviceaccounts", f"pairs/task-{number}"))
        operations += pods("pairs", [f"task-{number}"], serviceAccountName=f"task-{number}")
    assert codes(admin.in_bulk(operations)) == [201] * 201


def test_a_new_quota_limits_the_operations_that_follow_it(admin):
    quota = create("resourcequotas", "limited/few", spec={"hard": {"secrets": "5"}})
    secrets = [create("secrets", f"limited/s{number}") for number in range(40)]
    outcomes = admin.in_bulk([create("namespaces", "limited"), quota, *secrets])
    assert sorted(codes(outcomes)) == [201] * 7 + [403] * 35
    assert all("exceeded quota: few" in message for code, message in outcomes if code == 403)


def test_a_webhook_gets_the_operations_that_follow_its_configuration(site, admin):
    webhook = site.gate.configuration | {"objectSelector": {"matchLabels": {"second": "yes"}}}
    maps = [create("configmaps", f"default/second-{n}", {"labels": {"second": "yes"}}) for n in range(40)]
    site.gate.arrived.clear()
    configuration = create("validatingwebhookconfigurations", "second", webhooks=[webhook])
    assert codes(admin.in_bulk([*maps[:20], configuration, *maps[20:]])) == [201] * 41
    assert sorted(site.gate.arrived) == [f"second-{n}" for n in range(20, 40)]


def test_a_binding_gives_rights_to_the_operations_that_follow_it(admin):
    rules = [
        {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["rolebindings"], "verbs": ["create"]},
        {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["clusterroles"], "verbs": ["bind"]},
    ]
    subjects = [{"kind": "User", "name": "nobody"}]
    admin.add(
        create("namespaces", "own"),
        create("roles", "own/binder", rules=rules),
        create("rolebindings", "own/binder", roleRef={"kind": "Role", "name": "binder"}, subjects=subjects),
    )
    eventually(lambda: admin.request("GET", "/apis/rbac.authorization.k8s.io/v1/clusterroles/edit")[1].get("rules"))
    binding = create("rolebindings", "own/edit", roleRef={"kind": "ClusterRole", "name": "edit"}, subjects=subjects)
    user = Client(admin.plane, admin.bulk, "nobody-token")
    assert codes(user.in_bulk([binding, *(create("secrets", f"own/s{n}") for n in range(40))])) == [201] * 41


def test_a_slow_webhook_delays_no_neighbor_of_the_same_kind(site, admin):
    operations = [create("namespaces", "slow")]
    for number in range(10):
        operations.append(create("secrets", f"slow/held-{number}", {"labels": SLOW}))
        for name in (f"slow/free-{number}-{other}" for other in range(10)):
            operations += [create("secrets", name), label("secrets", name, "changed")]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with site.gate.closed():
            written = pool.submit(admin.in_bulk, operations)
            eventually(lambda: site.gate.arrived)
            eventually(lambda: len(admin.get("secrets", "slow/?labelSelector=value")["items"]) == 100)
            assert not written.done()
        assert set(codes(written.result())) == {200, 201}


def test_a_webhook_is_called_once_for_a_write_that_the_store_refuses(site, admin):
    taken = create("secrets", "default/taken", {"labels": SLOW})
    admin.add(taken)
    site.gate.arrived.clear()
    assert codes(admin.in_bulk([taken])) == [409]
    assert site.gate.arrived == ["taken"]


def test_concurrent_batches_lose_no_change(admin):
    names = [f"default/shared-{number}" for number in range(20)]
    admin.add(*(create("configmaps", name) for name in names))

    def change(key):
        patches = [label("configmaps", name, "") for name in names]
        for patch in patches:
            patch.body["metadata"]["labels"] = {key: "set"}
        return admin.in_bulk(patches)

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        outcomes = [outcome for outcomes in pool.map(change, "abcdefgh") for outcome in outcomes]
    assert codes(outcomes) == [200] * 160
    versions = {found["metadata"]["resourceVersion"] for _, found in outcomes}
    assert len(versions) == 160
    for name in names:
        metadata = admin.get("configmaps", name)["metadata"]
        assert set(metadata["labels"]) == set("abcdefgh") and metadata["resourceVersion"] in versions


def job(name, labels=None):
    spec = {"suspend": True, "template": {"spec": POD | {"restartPolicy": "Never"}}}
    return create("jobs", name, {"labels": labels or {}}, spec=spec)


def versions(outcomes):
    return [int(found["metadata"]["resourceVersion"]) for code, found in outcomes if code < 300]


def policy(namespace, group, resource):
    """Admits the objects whose label `run` is the label `value` of the ConfigMap `allowed`."""
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": [resource]}
    constraints = {"resourceRules": [rule],
                   "objectSelector": {"matchExpressions": [{"key": "run", "operator": "Exists"}]},
                   "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}
    spec = {"paramKind": {"apiVersion": "v1", "kind": "ConfigMap"}, "matchConstraints": constraints,
            "validations": [{"expression": "object.metadata.labels.run == params.metadata.labels.value"}]}
    binding = {"policyName": namespace, "validationActions": ["Deny"],
               "paramRef": {"name": "allowed", "parameterNotFoundAction": "Deny"}}
    return [create("namespaces", namespace), create("configmaps", f"{namespace}/allowed", {"labels": {"value": "0"}}),
            create("validatingadmissionpolicies", namespace, spec=spec),
            create("validatingadmissionpolicybindings", namespace, spec=binding)]


@pytest.mark.parametrize("resource", ["jobs", "configmaps"])
def test_a_policy_sees_its_parameters_as_the_earlier_operations_have_left_them(admin, resource):
    namespace, chance = f"parameters-{resource}", random.Random(1)
    operations = policy(namespace, "batch" if resource == "jobs" else "", resource)
    expected = [201] * len(operations)
    for _ in range(20):
        allowed = chance.choice("01")
        operations.append(label("configmaps", f"{namespace}/allowed", allowed))
        expected.append(200)
        for _ in range(chance.choice([1, 1, 3, 20])):
            name, labels = f"{namespace}/n{len(operations)}", {"run": chance.choice("01")}
            operations.append(job(name, labels) if resource == "jobs" else create(resource, name, {"labels": labels}))
            expected.append(201 if labels["run"] == allowed else 422)
    assert codes(admin.in_bulk(operations)) == expected


def test_a_webhook_finds_the_earlier_objects_and_no_later_one(site, admin):
    operations, found = [create("namespaces", "lookup")], []
    for number in range(20):
        operations += [create("secrets", f"lookup/s{number}"), job(f"lookup/j{number}", SLOW)]
        site.gate.actions[f"j{number}"] = lambda: found.append(len(admin.get("secrets", "lookup/")["items"]))
    assert codes(admin.in_bulk(operations)) == [201] * 41
    assert found == list(range(1, 21))


def test_pairs_take_effect_in_order_across_the_batches_of_a_stream(admin, bulk):
    admin.add(create("namespaces", "stream"))
    operations = []
    for number in range(300):
        for version, one in (("v1", create("secrets", f"stream/n{number}")), ("batch/v1", job(f"stream/n{number}"))):
            target = {"api_version": version, "resource": one.resource, "namespace": "stream"}
            body = json.dumps(one.body).encode()
            operations.append({"id": len(operations), "target": target, "create": {"object": body}})
    batches = (bulk.Batch(operations=operations[start:start + 75]) for start in range(0, 600, 75))
    with connect(admin.plane) as channel:
        results = bulk.Stub(channel).Submit(batches, timeout=PATIENCE_SECONDS)
        outcomes = sorted((outcome for result in results for outcome in result.outcomes), key=lambda one: one.id)
    assert [outcome.code for outcome in outcomes] == [201] * 600
    revisions = [int(outcome.resource_version) for outcome in outcomes]
    assert revisions == sorted(set(revisions))
    assert [int(admin.get("secrets", f"stream/n{n}")["metadata"]["resourceVersion"]) for n in (0, 100)] == [
        revisions[0], revisions[200]]


def test_a_rejected_write_leaves_the_order_of_the_others(admin):
    quota = create("resourcequotas", "refused/few", spec={"hard": {"count/jobs.batch": "7"}})
    operations = [create("namespaces", "refused"), quota, create("secrets", "refused/n3")]
    expected = [201] * 3
    for number in range(10):
        operations += [create("secrets", f"refused/n{number}"), job(f"refused/n{number}")]
        expected += [409 if number == 3 else 201, 201 if number < 7 else 403]
    outcomes = admin.in_bulk(operations)
    assert codes(outcomes) == expected
    assert versions(outcomes) == sorted(versions(outcomes))


def test_mixed_operations_on_few_objects_equal_their_requests(admin):
    def operations(namespace):
        chance = random.Random(2)
        yield create("namespaces", namespace)
        for number in range(200):
            resource = ("secrets", "configmaps", "leases")[number % 3]
            name = f"{namespace}/n{chance.randrange(4)}"
            yield chance.choice([create(resource, name), label(resource, name, str(number)), delete(resource, name)])

    def state(namespace):
        return [(resource, one["metadata"]["name"], one["metadata"].get("labels"))
                for resource in ("secrets", "configmaps", "leases")
                for one in admin.get(resource, f"{namespace}/?fieldSelector=metadata.name!=kube-root-ca.crt")["items"]]

    assert codes(admin.in_bulk(list(operations("mixed")))) == codes(map(admin.over_rest, operations("single")))
    assert state("mixed") == state("single")


def test_only_the_first_default_class_is_admitted(admin):
    classes = [create("priorityclasses", f"default-{n}", value=n, globalDefault=True) for n in range(20)]
    assert codes(admin.in_bulk([*classes, delete("priorityclasses", "default-0")])) == [201] + [403] * 19 + [200]


def test_objects_can_follow_their_definition(admin, bulk):
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"plural": "elms", "kind": "Elm"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}
    objects = [{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec,
                "metadata": {"name": "elms.example.com"}}]
    objects += [{"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": "a"}} for kind in ("Elm", "Ash")]
    operations = [{"id": id, "create": {"object": json.dumps(one).encode()}} for id, one in enumerate(objects)]
    with connect(admin.plane) as channel:
        result = bulk.Stub(channel).Write(bulk.Batch(operations=operations, defaults={"namespace": "default"}))
    assert [(outcome.id, outcome.code) for outcome in result.outcomes] == [(0, 201), (1, 201), (2, 404)]
    admin.add(delete(DEFINITIONS, "elms.example.com"))
