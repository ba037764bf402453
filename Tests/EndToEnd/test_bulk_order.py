"""One batch of a generated client does what its operations would do one request at a time."""

import concurrent.futures

import pytest

from bulk_service import bulk as bulk
from bulk_site import SLOW, Client, Site, create, delete, label
from waiting import eventually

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


def test_a_slow_webhook_delays_no_unrelated_operation(site, admin):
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
