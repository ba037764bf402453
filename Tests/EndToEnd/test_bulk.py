"""The bulk service, with Python's gRPC client and code that its own tools generate from the .proto file."""
import collections
import importlib
import json
import os
import socket
import subprocess
import threading

import pytest
import yaml

from api_requests import post
from bulk_service import batch, connect, grpc, selection, target
from bulk_service import bulk as bulk
from members import Members, ask
from members import connect as connect_https
from plane import BIN, ControlPlane
from waiting import PATIENCE_SECONDS, eventually

pytest.importorskip("grpc_tools")

pytestmark = pytest.mark.self_checks


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """An API server alone, so that nothing else writes."""
    plane = ControlPlane(tmp_path_factory.mktemp("bulk"), "--disable", "controllers,scheduler").start()
    yield plane
    assert plane.stop() == 0


@pytest.fixture
def channel(server):
    with connect(server) as channel:
        yield channel


@pytest.fixture
def stub(bulk, channel):
    return bulk.Stub(channel)


def config_map(name, value="1", **metadata):
    return yaml.safe_dump({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, **metadata},
                           "data": {"v": value}}).encode()


def creation(bulk, name, number=0, **metadata):
    return bulk.Operation(id=number, create=bulk.Create(object=config_map(name, **metadata)))


def test_every_action(bulk, stub):
    """Each outcome has the status that HTTPS has, and an object changes in the order of the operations."""
    named = target(bulk, "one")
    result = stub.Write(batch(bulk, [
        creation(bulk, "one", 1),
        creation(bulk, "one", 2),
        bulk.Operation(id=3, target=named, patch=bulk.Patch(patch=b"data: {w: '2'}")),
        bulk.Operation(id=4, update=bulk.Update(object=config_map("one", "3"))),
        bulk.Operation(id=5, apply=bulk.Apply(object=config_map("one", "4"))),
        bulk.Operation(id=6, apply=bulk.Apply(object=config_map("one", "4"), force=True)),
        bulk.Operation(id=7, target=named, delete=bulk.Delete(uid="other")),
        bulk.Operation(id=8, target=named, delete=bulk.Delete()),
        bulk.Operation(id=9, target=named, delete=bulk.Delete()),
    ], id=77, view=bulk.VIEW_OBJECT, field_manager="tests"))
    assert result.batch_id == 77 and result.last
    assert [(o.id, o.code) for o in result.outcomes] == [
        (1, 201), (2, 409), (3, 200), (4, 200), (5, 409), (6, 200), (7, 409), (8, 200), (9, 404)]
    created, taken, patched = result.outcomes[:3]
    assert (created.namespace, created.name) == ("default", "one") and created.uid and created.resource_version
    assert taken.reason == "AlreadyExists" and 'configmaps "one" already exists' in taken.message and taken.status
    assert yaml.safe_load(patched.object)["data"] == {"v": "1", "w": "2"}
    assert yaml.safe_load(result.outcomes[5].object)["data"] == {"v": "4"}


def test_stream(bulk, stub):
    """Batches are answered one by one, an unreadable object refuses only itself, and nothing overtakes a barrier."""
    many = [batch(bulk, [creation(bulk, f"s-{number}-{index}") for index in range(20)], id=number)
            for number in range(20)]
    bad = batch(bulk, [bulk.Operation(id=5, create=bulk.Create(object=b"{"))], id=20)
    last = batch(bulk, [creation(bulk, "s-last")], id=21, after_all_before=True)
    call = stub.Submit(iter([*many, bad, last]))
    assert int(dict(call.initial_metadata())["martlet-operations-in-flight"]) > 0
    results = {result.batch_id: result for result in call}
    assert sorted(results) == list(range(22))
    assert all(outcome.code == 201 for number in range(20) for outcome in results[number].outcomes)
    assert [outcome.code for outcome in results[20].outcomes] == [400]
    newest = max(int(o.resource_version) for number in range(20) for o in results[number].outcomes)
    assert int(results[21].outcomes[0].resource_version) > newest


def atomic(bulk, operations, namespace="default", **fields):
    return bulk.Batch(operations=operations, atomic=True, encoding=bulk.ENCODING_JSON,
                      defaults=bulk.Target(namespace=namespace), **fields)


def created(bulk, kind, name, number=0, request_id="", metadata=None, **fields):
    """The creation of an object of the core group."""
    body = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields}
    return bulk.Operation(id=number, create=bulk.Create(object=json.dumps(body).encode(), request_id=request_id))


def changed(bulk, resource, name, number=0, subresource="", **fields):
    """A merge patch of an object, or its deletion if there are no fields."""
    named = bulk.Target(api_version="v1", resource=resource, name=name, subresource=subresource)
    if not fields:
        return bulk.Operation(id=number, target=named, delete=bulk.Delete())
    return bulk.Operation(id=number, target=named, patch=bulk.Patch(patch=json.dumps(fields).encode()))


def names(server, namespace, resource="configmaps"):
    return [item["metadata"]["name"] for item in server.get(f"/api/v1/namespaces/{namespace}/{resource}")["items"]]


def test_atomic_batch(bulk, stub, server):
    """Operations find what earlier ones have written, and a watch that breaks between two objects gets the second."""
    outcomes = stub.Write(atomic(bulk, [
        created(bulk, "Namespace", "whole"),
        created(bulk, "ConfigMap", "one", data={"v": "1"}),
        created(bulk, "ConfigMap", "held", metadata={"finalizers": ["example.com/wait"]}),
        changed(bulk, "configmaps", "held"),
        changed(bulk, "configmaps", "held", metadata={"finalizers": None}),
        changed(bulk, "configmaps", "one", data={"v": "2"}),
        created(bulk, "Service", "web", spec={"ports": [{"port": 80}]}),
        created(bulk, "Service", "api", spec={"ports": [{"port": 80}]}),
    ], "whole")).outcomes
    assert [outcome.code for outcome in outcomes] == [201, 201, 201, 200, 200, 200, 201, 201], outcomes
    revisions = [int(outcome.resource_version) for outcome in outcomes]
    assert revisions == sorted(set(revisions)), "each has a version of its own, in their order"
    assert names(server, "whole") == ["one"]
    one = server.get("/api/v1/namespaces/whole/configmaps/one")
    assert one["data"] == {"v": "2"} and one["metadata"]["resourceVersion"] == str(revisions[5])
    addresses = [item["spec"]["clusterIP"] for item in server.get("/api/v1/namespaces/whole/services")["items"]]
    assert len(set(addresses)) == 2
    follow = stub.Follow(bulk.FollowRequest(
        selections=[bulk.Selection(target=bulk.Target(api_version="v1", resource="configmaps", namespace="whole"))],
        resource_version=str(revisions[1])))
    assert [kind for kind, _ in changes(follow, 4)[0]] == [
        bulk.Change.KIND_ADDED, bulk.Change.KIND_MODIFIED, bulk.Change.KIND_DELETED, bulk.Change.KIND_MODIFIED]
    follow.cancel()


def test_refused_atomic_batch(bulk, stub, server):
    """Nothing of it is there, and the outcomes name the operation for which it was refused. Quotas count inside it."""
    def write(*names, **fields):
        operations = [created(bulk, "ConfigMap", name, number) for number, name in enumerate(names, 1)]
        return [(o.code, o.blamed_id) for o in stub.Write(atomic(bulk, operations, "refused", **fields)).outcomes]

    def used():
        return server.get("/api/v1/namespaces/refused/resourcequotas/few")["status"]["used"]

    hard = {"count/configmaps": "4"}
    stub.Write(atomic(bulk, [
        created(bulk, "Namespace", "refused"), created(bulk, "ResourceQuota", "few", spec={"hard": hard}),
        changed(bulk, "resourcequotas", "few", subresource="status", status={"hard": hard, "used": {"count/configmaps": "0"}}),
        created(bulk, "ConfigMap", "first"),
    ], "refused"))
    assert used() == {"count/configmaps": "1"}
    assert write("a", "Wrong", "b") == [(424, 2), (422, 2), (424, 2)]
    assert write("a", "b", dry_run=True) == [(201, 0), (201, 0)]
    assert names(server, "refused") == ["first"]
    assert write("a", "b") == [(201, 0), (201, 0)]
    assert write("c", "a") == [(424, 2), (409, 2)]
    assert write("d", "e") == [(424, 2), (403, 2)]
    assert names(server, "refused") == ["a", "b", "first"] and used() == {"count/configmaps": "3"}
    with pytest.raises(grpc.RpcError) as refused:
        write(*[f"many-{number}" for number in range(1_001)])
    assert refused.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED and "the limit is 1000" in refused.value.details()


def test_concurrent_atomic_batches(bulk, server, stub):
    """Clients that change the same objects at once all succeed, and nobody ever sees half a batch."""
    objects = ["left", "middle", "right"]
    start = stub.Write(atomic(bulk, [created(bulk, "Namespace", "shared")] + [
        created(bulk, "ConfigMap", name, data={"v": "0"}) for name in objects], "shared")).outcomes
    selection = bulk.Selection(target=bulk.Target(api_version="v1", resource="configmaps", namespace="shared"))
    codes = []

    def write(writer):
        with connect(server) as channel:
            for number in range(10):
                patches = [changed(bulk, "configmaps", name, data={"v": f"{writer}-{number}"}) for name in objects]
                result = bulk.Stub(channel).Write(atomic(bulk, patches, "shared"))
                codes.extend(outcome.code for outcome in result.outcomes)

    writers = [threading.Thread(target=write, args=(writer,)) for writer in "ab"]
    for writer in writers:
        writer.start()
    request = bulk.ReadRequest(selections=[selection], view=bulk.VIEW_OBJECT, encoding=bulk.ENCODING_JSON)
    while any(writer.is_alive() for writer in writers):
        found = [json.loads(item.object)["data"]["v"] for result in stub.Read(request) for item in result.objects]
        assert len(found) == 3 and len(set(found)) == 1, found
    assert codes == [200] * 60
    call = stub.Follow(bulk.FollowRequest(
        selections=[selection], view=bulk.VIEW_OBJECT, encoding=bulk.ENCODING_JSON,
        resource_version=start[-1].resource_version))
    seen = []
    for result in call:
        seen += [(item.object.name, json.loads(item.object.object)["data"]["v"]) for item in result.changes]
        if len(seen) >= 60:
            break
    call.cancel()
    assert seen == [(name, seen[place][1]) for place in range(0, 60, 3) for name in objects]


def test_atomic_batches_and_a_lost_leader(bulk, tmp_path):
    """Each batch is there as a whole or not at all. The service repeats what has no certain outcome, and nothing is made twice."""
    members = Members(tmp_path, 3, "--disable", "controllers,scheduler").start()
    leader = members.leader()
    follower = members.planes[(leader + 1) % 3]
    halfway = threading.Event()

    def batches():
        for number in range(40):
            if number == 15:
                halfway.wait(PATIENCE_SECONDS)
            yield atomic(bulk, [
                created(bulk, "ConfigMap", f"{number}-{index}", index, f"{number}/{index}", {"labels": {"batch": str(number)}})
                for index in range(10)], id=number)

    def sizes():
        items = follower.get("/api/v1/namespaces/default/configmaps?labelSelector=batch")["items"]
        return collections.Counter(item["metadata"]["labels"]["batch"] for item in items)

    with connect(follower) as channel:
        call = bulk.Stub(channel).Submit(batches())
        results = [next(call)]
        members.planes[leader].kill()
        halfway.set()
        results += list(call)
        codes = {outcome.code for result in results for outcome in result.outcomes}
        assert len(results) == 40 and 201 in codes and codes <= {200, 201}, codes
        assert set(eventually(sizes).values()) == {10}
        again = list(bulk.Stub(channel).Submit(batches()))
        assert {outcome.code for result in again for outcome in result.outcomes} == {200}
        assert len(sizes()) == 40 and set(sizes().values()) == {10}
        first = {outcome.uid for outcome in results[0].outcomes}
        assert first == {outcome.uid for result in again if result.batch_id == results[0].batch_id for outcome in result.outcomes}
    assert all(status == 0 for status in members.stop())


def test_views(bulk, stub):
    """A client that wants nothing hears of refusals only."""
    result = stub.Write(batch(bulk, [creation(bulk, "v", 1), creation(bulk, "v", 2)], view=bulk.VIEW_NONE))
    assert [(o.id, o.code) for o in result.outcomes] == [(2, 409)]
    result = stub.Write(batch(bulk, [creation(bulk, "v2")], dry_run=True))
    assert result.outcomes[0].code == 201 and not result.outcomes[0].resource_version
    assert stub.Write(batch(bulk, [creation(bulk, "v2")])).outcomes[0].code == 201


def test_protobuf(bulk, stub):
    """What one client reads as Kubernetes protobuf, it can write again."""
    first = stub.Write(bulk.Batch(
        operations=[bulk.Operation(create=bulk.Create(object=b'{"kind":"Namespace","apiVersion":"v1","metadata":'
                                                             b'{"name":"proto"}}'))], view=bulk.VIEW_OBJECT))
    assert first.outcomes[0].object.startswith(b"k8s\0")
    again = stub.Write(bulk.Batch(operations=[bulk.Operation(update=bulk.Update(object=first.outcomes[0].object))]))
    assert again.outcomes[0].code == 200, again


def test_retry(bulk, stub):
    """A create that is sent again finds the object of the first time."""
    def once():
        operation = creation(bulk, None, generateName="retried-")
        operation.create.request_id = "request 1"
        return stub.Write(batch(bulk, [operation])).outcomes[0]
    first, second = once(), once()
    assert (first.code, second.code) == (201, 200)
    assert (first.name, first.uid, first.resource_version) == (second.name, second.uid, second.resource_version)


@pytest.mark.parametrize("similar", [0, 10])
def test_a_retry_finds_its_object_when_an_earlier_name_has_become_free(bulk, stub, similar):
    account = f"taken-{similar}"
    assert stub.Write(batch(bulk, [created(bulk, "ServiceAccount", account)])).outcomes[0].code == 201

    def create(name, request_id="", **fields):
        spec = {"serviceAccountName": account, "containers": [{"name": "c", "image": "i"}]}
        operation = created(bulk, "Pod", name, 0, request_id, {"generateName": f"taken-{similar}-"}, spec=spec)
        return stub.Write(batch(bulk, [operation], **fields)).outcomes[0].name

    def delete(name):
        assert stub.Write(batch(bulk, [changed(bulk, "pods", name)])).outcomes[0].code == 200

    first_choice = create("", "once", dry_run=True)
    create(first_choice)
    second_choice = create("", "once")
    delete(first_choice)
    # Similar creates make a recipe.
    for number in range(similar):
        create("", str(number))
    assert create("", "once") == second_choice != first_choice


def test_objects_have_the_same_results_as_over_https(bulk, stub, server):
    def over_https(path, body):
        return ask(connect_https(server), "POST", path, body)

    group = "admissionregistration.k8s.io/v1"
    patch = "[JSONPatch{op: 'add', path: '/data', value: {'named': string(has(object.metadata.name))}}]"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}
    for resource, spec in {
        "mutatingadmissionpolicies": {
            "matchConstraints": {"resourceRules": [rule], "objectSelector": {"matchLabels": {"mutated": "yes"}}},
            "reinvocationPolicy": "Never", "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": patch}}]},
        "mutatingadmissionpolicybindings": {"policyName": "named"},
    }.items():
        assert over_https(f"/apis/{group}/{resource}", {"metadata": {"name": "named"}, "spec": spec})[0] == 201
    maps = "/api/v1/namespaces/default/configmaps"
    mutated = {"generateName": "a-", "labels": {"mutated": "yes"}}
    eventually(lambda: over_https(f"{maps}?dryRun=All", {"metadata": mutated})[1]["data"])
    roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
    for path, version, kind, metadata in [
        (roles, "rbac.authorization.k8s.io/v1", "ClusterRole", {"name": "same", "namespace": "default"}),
        (roles, "rbac.authorization.k8s.io/v1", "ClusterRole", {"name": "admin", "namespace": "missing"}),
        ("/api/v1/namespaces", "v1", "Namespace", {"name": "same", "namespace": "other"}),
        ("/api/v1/namespaces/missing/configmaps", "v1", "ConfigMap", {"name": "same", "namespace": "missing"}),
        (maps, "v1", "ConfigMap", {"name": "a/b"}),
        (maps, "v1", "ConfigMap", {}),
        (maps, "v1", "ConfigMap", {"name": "same", "uid": "given", "deletionTimestamp": "2026-01-01T00:00:00Z"}),
        (maps, "v1", "ConfigMap", mutated),
    ]:
        body = {"apiVersion": version, "kind": kind, "metadata": metadata}
        status, expected = over_https(f"{path}?dryRun=All", body)
        operation = bulk.Operation(create=bulk.Create(object=json.dumps(body).encode(), request_id="same"))
        outcome, = stub.Write(batch(bulk, [operation], dry_run=True, view=bulk.VIEW_OBJECT)).outcomes
        assert (outcome.code, outcome.message) == (status, expected.get("message", "")), body
        assert outcome.effect == (bulk.EFFECT_DONE if status == 201 else bulk.EFFECT_NOT_DONE)
        if status == 201:
            assert outcome.namespace == expected["metadata"].get("namespace", "")
            assert yaml.safe_load(outcome.object) | {"metadata": None} == expected | {"metadata": None}


def test_permissions(bulk, server):
    """Each operation is authorized for the token's user; a wrong token has no user."""
    with connect(server, "nobody-token") as channel:
        outcome = bulk.Stub(channel).Write(batch(bulk, [creation(bulk, "x")])).outcomes[0]
        assert outcome.code == 403 and 'User "nobody" cannot create resource "configmaps"' in outcome.message
    with connect(server, "wrong") as channel, pytest.raises(grpc.RpcError) as error:
        bulk.Stub(channel).Write(batch(bulk, [creation(bulk, "x")]))
    assert error.value.code() == grpc.StatusCode.UNAUTHENTICATED


def test_limits(bulk, stub):
    """Too large a message is refused with the limit, and a call ends at its deadline."""
    big = bulk.Batch(operations=[bulk.Operation(create=bulk.Create(object=b" " * 4_200_000))])
    with pytest.raises(grpc.RpcError) as error:
        stub.Write(big)
    assert error.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED and "4194304" in error.value.details()
    over = threading.Event()
    with pytest.raises(grpc.RpcError) as error:
        list(stub.Submit(endless(over), timeout=0.5))
    over.set()
    assert error.value.code() == grpc.StatusCode.DEADLINE_EXCEEDED


def endless(over):
    """Requests that never come, until the call is over."""
    over.wait()
    yield from ()


def test_gzip(bulk, stub):
    value = "a" * 100_000
    result = stub.Write(batch(bulk, [bulk.Operation(create=bulk.Create(object=config_map("gzip", value)))],
                              view=bulk.VIEW_OBJECT), compression=grpc.Compression.Gzip)
    assert value.encode() in result.outcomes[0].object


def test_unknown_method(channel):
    call = channel.unary_unary("/martlet.bulk.v1.Bulk/Guess")
    with pytest.raises(grpc.RpcError) as error:
        call(b"")
    assert error.value.code() == grpc.StatusCode.UNIMPLEMENTED


def test_health_and_reflection(channel):
    health = pytest.importorskip("grpc_health.v1.health_pb2")
    stub = importlib.import_module("grpc_health.v1.health_pb2_grpc").HealthStub(channel)
    for service in ("", "martlet.bulk.v1.Bulk"):
        assert stub.Check(health.HealthCheckRequest(service=service)).status == health.HealthCheckResponse.SERVING
    reflection = pytest.importorskip("grpc_reflection.v1alpha.proto_reflection_descriptor_database")
    database = reflection.ProtoReflectionDescriptorDatabase(channel)
    assert "martlet.bulk.v1.Bulk" in database.get_services()
    described = database.FindFileContainingSymbol("martlet.bulk.v1.Bulk.Submit")
    assert [method.name for method in described.service[0].method] == ["Write", "WriteOnce", "Submit", "Read", "Follow"]


def test_client_that_never_reads(bulk, server):
    """It is stopped, and another client is served all the same."""
    sent = []

    def batches():
        for number in range(200):
            sent.append(number)
            object = json.dumps({"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": f"deaf-{number}"},
                                 "data": {"v": "x" * 500_000}})
            yield batch(bulk, [bulk.Operation(create=bulk.Create(object=object.encode()))], view=bulk.VIEW_OBJECT)

    with connect(server) as deaf, connect(server) as other:
        call = bulk.Stub(deaf).Submit(batches())
        counts = []
        # Two equal counts in a row: nothing more is taken.
        eventually(lambda: counts.append(len(sent)) or (len(counts) > 20 and len(set(counts[-20:])) == 1))
        assert 0 < len(sent) < 200
        assert bulk.Stub(other).Write(batch(bulk, [creation(bulk, "beside")])).outcomes[0].code == 201
        call.cancel()


def test_client_that_dies(bulk, server):
    """What it had sent is done or not, and the server goes on."""
    with connect(server) as channel:
        call = bulk.Stub(channel).Submit(
            batch(bulk, [creation(bulk, f"dead-{number}-{index}") for index in range(10)]) for number in range(1_000))
        next(call)
    with connect(server) as channel:
        assert bulk.Stub(channel).Write(batch(bulk, [creation(bulk, "after")])).outcomes[0].code == 201


def test_stop(bulk, tmp_path):
    """A stream that is open when the server stops gets its results, and UNAVAILABLE."""
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    more = threading.Event()

    def batches():
        yield batch(bulk, [creation(bulk, "x")])
        more.wait(PATIENCE_SECONDS)

    with connect(plane) as channel:
        call = bulk.Stub(channel).Submit(batches())
        assert next(call).outcomes[0].code == 201
        assert plane.stop() == 0
        with pytest.raises(grpc.RpcError) as error:
            next(call)
        more.set()
    assert error.value.code() == grpc.StatusCode.UNAVAILABLE


def test_stop_waits_for_slow_writes(bulk, tmp_path):
    """Like REST requests, they have more than the five seconds that streams get."""
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    with socket.create_server(("127.0.0.1", 0)) as silent, connect(plane) as one, connect(plane) as other:
        silent.settimeout(PATIENCE_SECONDS)
        rule = {"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
        webhook = {"name": "a.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "rules": [rule],
                   "timeoutSeconds": 7, "failurePolicy": "Ignore",
                   "clientConfig": {"url": f"https://127.0.0.1:{silent.getsockname()[1]}/"}}
        post(plane, "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
             {"metadata": {"name": "a"}, "webhooks": [webhook]})
        written = bulk.Stub(one).Write.future(batch(bulk, [creation(bulk, "x")]))
        submitted = bulk.Stub(other).Submit(iter([batch(bulk, [creation(bulk, "z")])]))
        with silent.accept()[0], silent.accept()[0]:
            assert plane.stop() == 0
        assert [result.outcomes[0].code for result in (written.result(), next(submitted))] == [201, 201]


def test_read(bulk, stub, server):
    """Several lists and named objects are from one revision, which a later call can ask for again."""
    stub.Write(batch(bulk, [creation(bulk, f"r-{index}", labels={"set": "read"}) for index in range(600)]))
    selections = [selection(bulk, "configmaps", label_selector="set=read"),
                  selection(bulk, "configmaps", names=["r-5", "missing"]),
                  bulk.Selection(target=bulk.Target(api_version="v1", resource="namespaces"))]
    results = list(stub.Read(bulk.ReadRequest(selections=selections, view=bulk.VIEW_OBJECT,
                                              encoding=bulk.ENCODING_JSON)))
    objects = [found for result in results for found in result.objects]
    assert [sum(o.selection == index for o in objects) for index in (0, 1)] == [600, 1]
    assert {"default", "kube-system"} <= {o.name for o in objects if o.selection == 2}
    assert yaml.safe_load(objects[0].object)["kind"] == "ConfigMap"
    revision, = {result.resource_version for result in results}
    stub.Write(batch(bulk, [bulk.Operation(target=target(bulk, "r-5"), delete=bulk.Delete())]))
    again = list(stub.Read(bulk.ReadRequest(selections=selections[1:2], resource_version=revision)))
    assert [o.name for o in again[0].objects] == ["r-5"] and not again[0].objects[0].object
    with connect(server, "nobody-token") as channel, pytest.raises(grpc.RpcError) as error:
        list(bulk.Stub(channel).Read(bulk.ReadRequest(selections=selections)))
    assert error.value.code() == grpc.StatusCode.PERMISSION_DENIED


def changes(call, count):
    """The kind and name of the next changes, and the last message."""
    seen = []
    for result in call:
        seen += [(change.kind, change.object.name) for change in result.changes]
        if len(seen) >= count and result.resource_version:
            return seen, result
    raise AssertionError(seen)


def test_follow(bulk, stub):
    """All objects, then their changes; and from where it ended, nothing is missed or told twice."""
    stub.Write(batch(bulk, [creation(bulk, name, labels={"set": "follow"}) for name in ("f-1", "f-2")]))
    request = bulk.FollowRequest(selections=[selection(bulk, "configmaps", label_selector="set=follow"),
                                             selection(bulk, "configmaps", names=["f-3"])])
    call = stub.Follow(request)
    first = []
    for result in call:
        first += [change.object.name for change in result.changes]
        if result.initial_list_complete:
            break
    assert sorted(first) == ["f-1", "f-2"]
    deletion = bulk.Operation(target=target(bulk, "f-1"), delete=bulk.Delete())
    stub.Write(batch(bulk, [creation(bulk, "f-3"), deletion]))
    seen, last = changes(call, 2)
    assert sorted(seen) == [(bulk.Change.KIND_ADDED, "f-3"), (bulk.Change.KIND_DELETED, "f-1")]
    call.cancel()
    stub.Write(batch(bulk, [bulk.Operation(target=target(bulk, "f-3"), patch=bulk.Patch(patch=b"data: {w: '1'}"))]))
    request.resource_version = last.resource_version
    call = stub.Follow(request)
    assert changes(call, 1)[0] == [(bulk.Change.KIND_MODIFIED, "f-3")]
    call.cancel()


def test_submit_and_export(server, tmp_path):
    """Files and folders go into a cluster whatever their order is, and come back."""
    def wire(*words, **options):
        return subprocess.run([BIN / "martlet-wire", *words, "--kubeconfig", server.kubeconfig],
                              capture_output=True, text=True, timeout=PATIENCE_SECONDS, **options)
    folder = tmp_path / "objects"
    folder.mkdir()
    (folder / "a.yaml").write_text(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: one, namespace: moved}\ndata: {v: '1'}\n---\n"
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: Wrong}\n")
    (folder / "b.json").write_text('{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"moved"}}')
    done = wire("submit", "-f", folder)
    assert done.returncode == 1, done.stderr
    assert f"{folder}/a.yaml, line 8: ConfigMap: " in done.stderr and "2 of 3 objects created" in done.stderr
    assert wire("apply", "-f", folder / "b.json", folder / "a.yaml").returncode == 1
    exported = wire("export", "-n", "moved", "v1/configmaps")
    assert yaml.safe_load(exported.stdout) == {
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "one", "namespace": "moved"}, "data": {"v": "1"}}
    # All that can be created, of what this server has; the cluster is the one of KUBECONFIG.
    everything = subprocess.run([BIN / "martlet-wire", "export", "-n", "moved"], capture_output=True, text=True,
                                timeout=PATIENCE_SECONDS, env={**os.environ, "KUBECONFIG": str(server.kubeconfig)})
    assert everything.returncode == 0, everything.stderr
    assert "one" in [one["metadata"]["name"] for one in yaml.safe_load_all(everything.stdout) if one["kind"] == "ConfigMap"]
    again = wire("apply", "-f", "-", input=exported.stdout)
    assert again.returncode == 0, again.stderr
    assert wire("submit", "-f", tmp_path / "none").returncode == 66
    refused = wire("apply", "--atomic", "-n", "moved", "-f", folder / "a.yaml", "-",
                   input=exported.stdout.replace("one", "two"))
    assert refused.returncode == 1 and "line 8: ConfigMap: " in refused.stderr and "0 of 3 objects applied" in refused.stderr
    assert names(server, "moved") == ["one"]


def test_apply_sends_the_versions_of_a_cluster_scoped_object_in_order(server):
    versions = [{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
                 "metadata": {"name": "of-chart", "namespace": f"chart-{number}", "labels": {"v": str(number)}}}
                for number in range(3)]
    done = subprocess.run([BIN / "martlet-wire", "apply", "-f", "-", "--kubeconfig", server.kubeconfig],
                          input=yaml.safe_dump_all(versions), capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert done.returncode == 0, done.stderr
    assert server.get("/apis/rbac.authorization.k8s.io/v1/clusterroles/of-chart")["metadata"]["labels"] == {"v": "2"}


def test_submit_definition_and_object(server):
    """An object whose definition is in the same file waits until that is served."""
    documents = [
        {"apiVersion": "example.com/v1", "kind": "Boat", "metadata": {"name": "ferry", "namespace": "default"}},
        {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
         "metadata": {"name": "boats.example.com"},
         "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "boats", "kind": "Boat"},
                  "versions": [{"name": "v1", "served": True, "storage": True,
                                "schema": {"openAPIV3Schema": {"type": "object"}}}]}}]
    done = subprocess.run([BIN / "martlet-wire", "submit", "-f", "-", "--kubeconfig", server.kubeconfig],
                          input=yaml.safe_dump_all(documents), capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert (done.returncode, done.stderr) == (0, "2 of 2 objects created\n")
