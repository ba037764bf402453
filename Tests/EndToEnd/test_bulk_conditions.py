"""What writes depend on, what a batch sees of itself, and how bulk writes share etcd and webhooks."""

import base64
import concurrent.futures
import itertools
import json
import subprocess
import threading
import time

import pytest

from bulk_operations import Operation
from bulk_service import bulk as bulk
from bulk_service import connect, selection
from bulk_site import DEFINITIONS, SLOW, Client, Site, create, delete, label, path
from disks import fill, small_disk
from plane import API_ONLY, BIN, ControlPlane
from waiting import eventually

POD = {"containers": [{"name": "c", "image": "i"}]}


@pytest.fixture(scope="module")
def site(tmp_path_factory, bulk):
    with Site(tmp_path_factory.mktemp("one"), bulk, "one") as site:
        yield site


@pytest.fixture(scope="module")
def on_etcd(tmp_path_factory, bulk):
    with Site(tmp_path_factory.mktemp("etcd"), bulk, "etcd") as site:
        yield site


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        yield pool


def codes(outcomes):
    return [code for code, _ in outcomes]


def transactions(site):
    return site.etcd.metric('grpc_server_started_total{grpc_method="Txn"')


def binding(name, kind, role):
    subjects = [{"kind": "User", "name": "nobody"}]
    return create("rolebindings", name, roleRef={"kind": kind, "name": role}, subjects=subjects)


def team(site, namespace):
    """Returns clients of the cluster's administrator, and of the new namespace's."""
    admin = site.clients[0]
    admin.add(create("namespaces", namespace), binding(f"{namespace}/team", "ClusterRole", "admin"))
    user = Client(admin.plane, admin.bulk, "nobody-token")
    eventually(lambda: user.get("serviceaccounts", f"{namespace}/default") and user.get("roles", f"{namespace}/"))
    return admin, user


def test_a_slow_write_does_not_reach_the_next_owner_of_its_namespace(site, pool):
    admin, user = team(site, "reused")
    user.add(create("secrets", "reused/old", {"labels": SLOW}))
    with site.gate.closed():
        began = time.monotonic()
        writes = [
            pool.submit(user.over_rest, create("secrets", "reused/a", {"labels": SLOW})),
            pool.submit(user.over_rest, label("secrets", "reused/old", "patched")),
            pool.submit(lambda: user.in_bulk([create("secrets", "reused/b", {"labels": SLOW})], atomic=True)[0]),
        ]
        eventually(lambda: len(site.gate.arrived) == 3)
        admin.add(delete("namespaces", "reused"))
        eventually(lambda: not admin.get("namespaces", "reused"))
        own = admin.add(create("namespaces", "reused"), create("secrets", "reused/old"))
        has_timed_out = time.monotonic() - began > 30
    assert codes(write.result() for write in writes) == [404, 403, 404] or has_timed_out
    assert [item["metadata"] for item in admin.get("secrets", "reused/")["items"]] == [own["metadata"]]


def webhook(site, namespace, **fields):
    """Returns a webhook for all that the namespace's administrator does."""
    own = {
        "objectSelector": {},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "matchConditions": [{"name": "user", "expression": 'request.userInfo.username == "nobody"'}],
        "rules": [{"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*/*"]}],
    }
    return site.gate.configuration | own | fields


@pytest.mark.parametrize("namespace", ["replaced", "relabeled"])
def test_held_requests_are_authorized_again_as_they_were_sent(site, namespace):
    def at(resource, name=""):
        return path(resource, f"{namespace}/{name}")

    def bound(name):
        return {"metadata": {"name": name}, "target": {"name": "node"}}

    def versions():
        return [admin.get(one.resource, one.name)["metadata"]["resourceVersion"] for one in objects[:-1]]

    admin = site.clients[0]
    user = Client(admin.plane, admin.bulk, "nobody-token")
    template = {"metadata": {"labels": {"a": "b"}}, "spec": POD}
    objects = [
        create("serviceaccounts", f"{namespace}/app"),
        create("secrets", f"{namespace}/a"),
        *(create("pods", f"{namespace}/{name}", spec=POD | {"serviceAccountName": "app"}) for name in "abcd"),
        create("replicationcontrollers", f"{namespace}/a", spec={"replicas": 0, "template": template}),
    ]
    # The status if the namespace stays. Pod d has no node to connect to.
    requests = [
        (201, "POST", at("serviceaccounts", "app") + "/token", {"spec": {}}),
        (200, "DELETE", at("secrets")),
        (201, "POST", at("pods", "a") + "/eviction", {"metadata": {"name": "a"}}),
        (201, "POST", at("pods", "b") + "/binding", bound("b")),
        (201, "POST", at("bindings"), bound("c")),
        (200, "PATCH", at("replicationcontrollers", "a") + "/scale", {"spec": {"replicas": 1}}, "merge-patch+json"),
        (400, "POST", at("pods", "d") + "/exec?command=ls&stdout=1"),
        (400, "GET", at("pods", "d") + "/attach?stdout=1"),
        (400, "GET", at("pods", "d") + "/portforward"),
    ]
    parts = ["*/token", "*/eviction", "*/binding", "bindings", "*/scale", "*/exec", "*/attach", "*/portforward"]
    rules = [
        {"apiGroups": [""], "resources": parts, "verbs": ["*"]},
        {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get", "deletecollection"]},
    ]
    admin.add(
        create("mutatingwebhookconfigurations", namespace, webhooks=[webhook(site, namespace)]),
        create("namespaces", namespace),
        *objects,
        create("roles", f"{namespace}/parts", rules=rules),
        binding(f"{namespace}/parts", "Role", "parts"),
    )
    eventually(lambda: user.get("secrets", f"{namespace}/a"))
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as pool, site.gate.closed():
        began = time.monotonic()
        held = [pool.submit(user.request, *request[1:]) for request in requests]
        eventually(lambda: len(site.gate.arrived) >= len(held))
        if namespace == "replaced":
            admin.add(delete("namespaces", namespace))
            eventually(lambda: not admin.get("namespaces", namespace))
            admin.add(create("namespaces", namespace), *objects)
        else:
            admin.add(label("namespaces", namespace, "new"), *(label(one.resource, one.name, "new") for one in objects))
        before = versions()
        has_timed_out = time.monotonic() - began > 30
    found = codes(one.result() for one in held)
    if namespace == "replaced":
        assert found == [403] * len(held) or has_timed_out
        assert versions() == before
    else:
        assert found == [request[0] for request in requests]


def test_the_deletion_of_a_collection_spares_a_successor(site, pool):
    admin, user = team(site, "successor")
    admin.add(create("validatingwebhookconfigurations", "successor", webhooks=[webhook(site, "successor")]))
    admin.add(create("secrets", "successor/a", {"labels": {"old": "yes"}}))
    with site.gate.closed():
        held = pool.submit(user.request, "DELETE", path("secrets", "successor/") + "?labelSelector=old")
        eventually(lambda: site.gate.arrived)
        admin.add(delete("secrets", "successor/a"), create("secrets", "successor/a"))
    assert held.result()[0] == 200
    assert admin.get("secrets", "successor/a")


@pytest.mark.parametrize("backend", ["one", "etcd"])
def test_a_busy_object_does_not_starve_a_batch_that_leaves_it_unchanged(site, on_etcd, backend):
    def write(first, name, meanwhile):
        site.gate.actions[name] = lambda: admin.add(meanwhile())
        return codes(admin.in_bulk([first, create("secrets", f"renewed/{name}", {"labels": SLOW})], atomic=True))

    def held_by(holder):
        return Operation("merge", "leases", "renewed/lock", {"spec": {"holderIdentity": holder}})

    site, numbers = on_etcd if backend == "etcd" else site, itertools.count()
    admin, _ = team(site, "renewed")
    admin.add(create("leases", "renewed/lock", spec={"holderIdentity": "a"}))
    test = Operation("json", "leases", "renewed/lock", [{"op": "test", "path": "/spec/holderIdentity", "value": "a"}])
    assert write(test, "kept", lambda: label("leases", test.name, f"v{next(numbers)}")) == [200, 201]
    assert site.gate.arrived.count("kept") == 1
    assert write(test, "lost", lambda: held_by("b")) == [422, 424]
    assert write(held_by("b"), "retaken", lambda: held_by("c")) == [200, 201]
    assert admin.get("leases", test.name)["spec"] == {"holderIdentity": "b"}


def test_a_batch_that_names_its_namespace_notices_the_deletion(site, pool):
    admin, _ = team(site, "named")
    unchanged = label("namespaces", "named", "same")
    admin.add(unchanged, create("secrets", "named/stays", {"finalizers": ["example.com/wait"]}))
    operations = [unchanged, create("secrets", "named/a"), create("secrets", "default/named", {"labels": SLOW})]
    with site.gate.closed():
        held = pool.submit(admin.in_bulk, operations, atomic=True)
        eventually(lambda: site.gate.arrived)
        admin.add(delete("namespaces", "named"))
    assert codes(held.result()) == [424, 403, 424]


def test_doctor_names_objects_without_a_namespace(site):
    def findings():
        words = [BIN / "martlet", "doctor", "--json", "--kubeconfig", admin.plane.kubeconfig]
        report = json.loads(subprocess.run(words, capture_output=True, check=False).stdout)
        return [found["message"] for found in report["findings"] if found["check"] == "objects"]

    admin, _ = team(site, "left")
    admin.add(create("secrets", "left/over", {"finalizers": ["example.com/wait"]}), delete("namespaces", "left"))
    eventually(lambda: admin.get("namespaces", "left")["status"]["conditions"])
    assert findings() == []
    assert admin.request("PUT", "/api/v1/namespaces/left/finalize", {"metadata": {"name": "left"}})[0] == 200
    assert findings() == ["the namespace of 1 object does not exist: core/secrets/left/over"]


@pytest.mark.parametrize("is_dry_run", [True, False])
def test_a_quota_limits_the_rest_of_its_batch(site, is_dry_run):
    def write(first, names):
        pods = [create("pods", f"{namespace}/{name}", spec=POD) for name in names]
        return codes(admin.in_bulk([first, *pods], atomic=True, dry_run=is_dry_run))

    namespace = f"quota-{is_dry_run}".lower()
    admin, _ = team(site, namespace)
    admin.add(create("pods", f"{namespace}/earlier", spec=POD))
    quota = create("resourcequotas", f"{namespace}/few", spec={"hard": {"pods": "3"}})
    assert write(quota, "abc") == [424, 424, 424, 403]
    assert write(quota, "ab") == [201, 201, 201]
    if not is_dry_run:
        assert admin.get("resourcequotas", quota.name)["status"] == {"hard": {"pods": "3"}, "used": {"pods": "3"}}
        raised = Operation("merge", "resourcequotas", quota.name, {"spec": {"hard": {"pods": "4"}}})
        assert write(raised, "cd") == [424, 424, 403]
        assert write(raised, "c") == [200, 201]


def test_a_binding_finds_the_role_of_its_batch(site):
    def role(name, resource):
        return create(
            "roles", f"roles/{name}", rules=[{"apiGroups": [""], "resources": [resource], "verbs": ["create"]}]
        )

    admin, user = team(site, "roles")
    admin.add(role("mighty", "resourcequotas"))
    for operations, expected in [
        ([role("a", "pods"), binding("roles/a", "Role", "a")], [201, 201]),
        ([delete("roles", "roles/a"), binding("roles/b", "Role", "a")], [424, 404]),
        ([label("roles", "roles/mighty", "mine"), binding("roles/c", "Role", "mighty")], [424, 403]),
        # The caller keeps its rights until the batch is stored.
        ([delete("rolebindings", "roles/team"), role("d", "secrets")], [200, 201]),
    ]:
        assert codes(user.in_bulk(operations, atomic=True)) == expected


def wait_until_windows_start_again():
    """The server keeps an idle window for two to four seconds."""
    time.sleep(4.5)


def test_bulk_writes_take_turns_at_a_webhook(site, pool):
    admin, user = team(site, "turns")
    wait_until_windows_start_again()
    with site.gate.closed():
        began = time.monotonic()
        many = pool.submit(admin.in_bulk, [create("secrets", f"turns/s{n}", {"labels": SLOW}) for n in range(150)])
        eventually(lambda: site.gate.arrived)
        one = pool.submit(user.in_bulk, [create("secrets", "turns/other", {"labels": SLOW})])
        eventually(lambda: "other" in site.gate.arrived)
        assert len(site.gate.arrived) == 2 or time.monotonic() - began > 30
    assert codes(many.result() + one.result()) == [201] * 151


def test_a_controller_begins_with_one_call_to_a_webhook(site):
    admin, _ = team(site, "herd")
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task"}]}
    job = {"metadata": {"generateName": "task-", "labels": {"app": "task"}}}
    job["spec"] = {"template": {"metadata": {"labels": SLOW}, "spec": pod}}
    with site.gate.closed():
        began = time.monotonic()
        for _ in range(20):
            assert admin.request("POST", "/apis/batch/v1/namespaces/herd/jobs", job)[0] == 201
        eventually(lambda: site.gate.arrived)
        time.sleep(1)
        assert len(site.gate.arrived) == 1 or time.monotonic() - began > 30
    eventually(lambda: len(admin.get("pods", "herd/")["items"]) == 20)


def test_the_webhooks_of_a_server_share_a_window(site, pool):
    admin, user = team(site, "shared")
    webhooks = [webhook(site, "shared", name=f"{name}.example.com", timeoutSeconds=5) for name in "abcd"]
    admin.add(create("validatingwebhookconfigurations", "shared", webhooks=webhooks))
    with site.gate.closed():
        began = time.monotonic()
        many = pool.submit(user.in_bulk, [create("secrets", f"shared/s{n}") for n in range(40)])
        eventually(lambda: site.gate.arrived)
        time.sleep(1)
        assert len(site.gate.arrived) == 1 or time.monotonic() - began > 5
    assert codes(many.result()) == [201] * 40


def test_a_retry_does_not_wait_for_its_turn_again(site, pool):
    admin, user = team(site, "retry")
    names = [f"retry/s{n}" for n in range(150)]
    admin.add(create("validatingwebhookconfigurations", "retry", webhooks=[webhook(site, "retry")]))
    admin.in_bulk([create("secrets", name) for name in names])
    released, count = threading.Semaphore(0), len(names)
    site.gate.arrived.clear()
    site.gate.actions |= {f"s{n}": released.acquire for n in range(count)}
    try:
        many = pool.submit(user.in_bulk, [label("secrets", name, "mine") for name in names])
        eventually(lambda: site.gate.arrived)
        admin.in_bulk([label("secrets", name, "other") for name in names])
        eventually(lambda: released.release() or len(set(site.gate.arrived)) < len(site.gate.arrived))
        assert len(set(site.gate.arrived)) < count
    finally:
        site.gate.actions.clear()
        released.release(2 * count)
    assert codes(many.result()) == [200] * count


def test_the_deletion_of_a_collection_calls_a_webhook_for_one_object_at_a_time(site, pool):
    admin, user = team(site, "serial")
    admin.add(create("validatingwebhookconfigurations", "serial", webhooks=[webhook(site, "serial")]))
    admin.add(*(create("secrets", f"serial/s{n}") for n in range(10)))
    with site.gate.closed():
        began = time.monotonic()
        held = pool.submit(user.request, "DELETE", path("secrets", "serial/"))
        eventually(lambda: site.gate.arrived)
        time.sleep(1)
        assert len(site.gate.arrived) <= 1 + (time.monotonic() - began) // 30
    assert held.result()[0] == 200
    assert not admin.get("secrets", "serial/")["items"]


def test_the_deletion_of_a_namespace_spares_its_successor(site):
    admin, kinds = site.clients[0], ["configmaps", "secrets", "leases", "roles"]
    admin.add(create("namespaces", "forced"), *(create(kind, "forced/old", {"labels": SLOW}) for kind in kinds))
    hook = webhook(site, "forced", matchConditions=[], objectSelector={"matchLabels": SLOW})
    admin.add(create("validatingwebhookconfigurations", "forced", webhooks=[hook]))
    with site.gate.closed():
        admin.add(delete("namespaces", "forced"))
        eventually(lambda: site.gate.arrived)
        assert admin.request("PUT", "/api/v1/namespaces/forced/finalize", {"metadata": {"name": "forced"}})[0] == 200
        admin.add(create("namespaces", "forced"), *(create(kind, "forced/new") for kind in kinds))
    eventually(lambda: not all(admin.get(kind, "forced/old") for kind in kinds))
    # This deletion takes as many steps as the held one has left.
    admin.add(create("namespaces", "later"), delete("namespaces", "later"))
    eventually(lambda: not admin.get("namespaces", "later"))
    assert all(admin.get(kind, "forced/new") for kind in kinds)


def versions(storage, served=("v1", "v2")):
    schema = {"openAPIV3Schema": {"type": "object"}}
    return [{"name": one, "served": one in served, "storage": one == storage, "schema": schema} for one in ("v1", "v2")]


def define(admin, plural, **spec):
    """Returns a function that replaces the versions."""
    name, names = f"{plural}.example.com", {"plural": plural, "kind": "Of" + plural}
    admin.add(create(DEFINITIONS, name, spec={"group": "example.com", "scope": "Namespaced", "names": names} | spec))
    eventually(lambda: admin.get(plural))
    return lambda new: admin.add(Operation("merge", DEFINITIONS, name, {"spec": {"versions": new}}))


def test_a_migration_takes_turns_at_the_conversion_webhook(site, pool):
    admin, names = site.clients[0], [f"default/o{n}" for n in range(60)]
    hook = {"conversionReviewVersions": ["v1"], "clientConfig": site.gate.configuration["clientConfig"]}
    serve = define(admin, "oaks", versions=versions("v2"), conversion={"strategy": "Webhook", "webhook": hook})
    assert codes(admin.in_bulk([create("oaks", name) for name in names])) == [201] * 60
    wait_until_windows_start_again()
    with site.gate.closed():
        began = time.monotonic()
        serve(versions("v1"))
        many = pool.submit(admin.in_bulk, [label("oaks", name, "migrated") for name in names])
        eventually(lambda: site.gate.arrived)
        time.sleep(1)
        # The controllers list them too.
        assert len(site.gate.arrived) < 20 or time.monotonic() - began > 30
    assert codes(many.result()) == [200] * 60
    admin.add(delete(DEFINITIONS, "oaks.example.com"))


def test_no_object_outlives_its_namespace_because_its_version_changes(site):
    admin = site.clients[0]
    serve = define(admin, "elms", versions=versions("v1", ["v1"]))
    admin.add(create("namespaces", "upgraded"), create("secrets", "upgraded/a", {"labels": SLOW}))
    assert codes(admin.in_bulk([create("elms", "upgraded/a")])) == [201]
    hook = webhook(site, "upgraded", matchConditions=[], objectSelector={"matchLabels": SLOW})
    admin.add(create("validatingwebhookconfigurations", "upgraded", webhooks=[hook]))
    with site.gate.closed():
        admin.add(delete("namespaces", "upgraded"))
        eventually(lambda: site.gate.arrived)
        serve(versions("v2", ["v2"]))
        eventually(lambda: admin.request("GET", "/apis/apiregistration.k8s.io/v1/apiservices/v2.example.com")[0] == 200)
        time.sleep(2)
    eventually(lambda: not admin.get("namespaces", "upgraded"))
    assert admin.request("GET", "/apis/example.com/v2/elms")[1]["items"] == []


def test_an_atomic_submit_keeps_a_quota_before_the_objects_that_follow_it(site):
    admin, _ = team(site, "ordered")
    secrets = [{"kind": "Secret", "metadata": {"name": name}} for name in "abc"]
    words = [BIN / "martlet-wire", "submit", "--kubeconfig", admin.plane.kubeconfig, "-n", "ordered", "--atomic"]
    for limit, count in [(2, 0), (3, 3)]:
        quota = {"kind": "ResourceQuota", "metadata": {"name": "q"}, "spec": {"hard": {"secrets": str(limit)}}}
        text = "\n---\n".join(json.dumps({"apiVersion": "v1"} | one) for one in [quota, *secrets])
        subprocess.run([*words, "-f", "-"], input=text, text=True, check=False)
        assert len(admin.get("secrets", "ordered/")["items"]) == count


def test_open_follows_do_not_end_a_write(site, bulk):
    admin, user = team(site, "follows")
    followed = selection(bulk, "secrets")
    followed.target.namespace = "follows"
    own = [("grpc.use_local_subchannel_pool", 1)]
    with connect(admin.plane, user.token, options=own) as one, connect(admin.plane, user.token, options=own) as other:
        calls = [bulk.Stub(channel).Follow(bulk.FollowRequest(selections=[followed])) for channel in [one, other] * 70]
        assert all(next(call).initial_list_complete for call in calls)
        assert codes(user.in_bulk([create("secrets", "follows/a")])) == [201]


def test_the_default_name_completes_a_target(site):
    ((code, body),) = site.clients[0].in_bulk([label("namespaces", "", "a")], defaults={"name": "default"})
    assert (code, body["metadata"]["name"]) == (200, "default")


def test_apply_leaves_the_fields_of_others_unless_it_is_forced(site):
    admin = site.clients[0]
    admin.add(create("configmaps", "default/owned", data={"by": "other"}))
    text = json.dumps(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "owned"}, "data": {"by": "apply"}}
    )
    for flags, status, owner in [(["--server-side"], 1, "other"), (["--force-conflicts"], 0, "apply")]:
        words = [BIN / "martlet-wire", "apply", "--kubeconfig", admin.plane.kubeconfig, *flags, "-f", "-"]
        assert subprocess.run(words, input=text, text=True, check=False).returncode == status
        assert admin.get("configmaps", "default/owned")["data"] == {"by": owner}


def test_an_atomic_batch_deletes_a_pod_on_a_full_disk(tmp_path, bulk):
    with small_disk(tmp_path / "disk", 32) as disk:
        plane = ControlPlane(tmp_path, *API_ONLY)
        plane.data = disk / "data"
        admin = Client(plane.start(), bulk)
        admin.add(create("serviceaccounts", "default/default"), create("pods", "default/a", spec=POD))
        fill(disk)
        large = (create("configmaps", f"default/m{number}", data={"a": "x" * 100_000}) for number in range(400))
        assert any(admin.over_rest(one)[0] == 500 for one in large)
        deletion = delete("pods", "default/a")
        assert codes(admin.in_bulk([deletion, create("secrets", "default/a")], atomic=True)) == [500, 500]
        assert codes(admin.in_bulk([deletion], atomic=True)) == [200]
        assert not admin.get("pods", "default/a")


@pytest.mark.parametrize("resource", ["pods", "services"])
def test_writes_that_share_a_key_take_few_transactions(on_etcd, resource):
    admin = on_etcd.clients[1]
    team(on_etcd, resource)
    admin.add(create("resourcequotas", f"{resource}/many", spec={"hard": {"pods": "1000"}}))
    eventually(lambda: admin.get("resourcequotas", f"{resource}/many")["status"]["used"])
    spec = POD if resource == "pods" else {"type": "NodePort", "ports": [{"port": 80}]}
    before = transactions(on_etcd)
    assert codes(admin.in_bulk([create(resource, f"{resource}/n{n}", spec=spec) for n in range(100)])) == [201] * 100
    assert transactions(on_etcd) - before <= 200


def test_creates_get_past_the_changes_of_their_namespace(on_etcd, pool):
    one, other = on_etcd.clients
    team(on_etcd, "busy")
    before = transactions(on_etcd)
    labels = pool.submit(other.in_bulk, [label("namespaces", "busy", f"v{number}") for number in range(50)])
    assert codes(one.in_bulk([create("secrets", f"busy/s{number}") for number in range(100)])) == [201] * 100
    assert codes(labels.result()) == [200] * 50
    assert transactions(on_etcd) - before <= 500


def test_a_batch_above_the_limit_of_etcd_gets_413(on_etcd):
    secrets = [create("secrets", f"default/s{number}") for number in range(128)]
    code, message = on_etcd.clients[0].in_bulk(secrets, atomic=True)[0]
    assert code == 413 and "--max-txn-ops" in message
    assert codes(on_etcd.clients[0].in_bulk(secrets[3:], atomic=True)) == [201] * 125


def test_a_port_that_a_batch_claims_and_releases_is_free(on_etcd):
    service = create("services", "default/brief", spec={"type": "NodePort", "ports": [{"port": 80, "nodePort": 30007}]})
    assert codes(on_etcd.clients[0].in_bulk([service, delete("services", service.name)], atomic=True)) == [201, 200]
    on_etcd.clients[0].add(service)


def test_an_owner_with_another_uid_loses_its_dependents(on_etcd):
    admin, key = on_etcd.clients[0], "/registry/secrets/default/owner"
    uid = admin.add(create("secrets", "default/owner"))["metadata"]["uid"]
    owners = [{"apiVersion": "v1", "kind": "Secret", "name": "owner", "uid": uid}]
    admin.add(create("secrets", "default/dependent", {"ownerReferences": owners}))
    stored = base64.b64decode(on_etcd.etcd.get(key)[0]["value"])
    on_etcd.etcd.put(key, stored.replace(uid.encode(), uid[::-1].encode()))
    eventually(lambda: not admin.get("secrets", "default/dependent"))
