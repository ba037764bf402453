"""The bulk client against a server that can be restarted."""
import base64
import datetime
import decimal
import itertools
import json
import pathlib
import queue
import re
import select
import signal
import socket
import socketserver
import subprocess
import sys
import threading
from contextlib import closing

import grpc
import kubernetes.client as models
import martlet
import pytest
import yaml
from martlet.bulk import (
    Apply, BulkError, Client, Create, Delete, KubeconfigError, Patch, RejectedError, Selection, Snapshot, Target,
    UnknownOutcomeError, Update, load_yaml,
)
from martlet.bulk.connection import Backoff
from martlet.bulk.sender import Sender
from martlet.bulk.v1 import bulk_pb2

WIDGETS = yaml.safe_load("""
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
""")


class Server:
    """`martlet serve`, which keeps its address and its data."""

    def __init__(self, directory):
        self.directory = directory
        self.kubeconfig = directory / "data/admin.kubeconfig"
        self.address = "127.0.0.1:0"
        (directory / "tokens.csv").write_text("admin-token,admin,1,system:masters\n")
        self.launch()
        self.address = re.match(r"ready https://(\S+)", self.process.stdout.readline())[1]

    def launch(self):
        self.process = subprocess.Popen(
            ["martlet", "serve", "--data-dir=data", "--token-auth-file=tokens.csv", "--listen", self.address],
            cwd=self.directory, stdout=subprocess.PIPE, text=True)

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def restart(self):
        """Returns before the server is ready."""
        self.kill()
        self.launch()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("server"))
    yield server
    server.kill()


@pytest.fixture
def client(server, request):
    """Its objects are in a new namespace."""
    with Client(server.kubeconfig, batch_size=10, retry_seconds=120) as client:
        client.namespace = re.sub("[^a-z0-9]+", "-", request.node.name)[:50].strip("-")
        client.create([{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": client.namespace}}])
        yield client


def config_map(name=None, **data):
    metadata = {"name": name} if name else {"generateName": "map-"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {**metadata, "labels": {"test": "yes"}}, "data": data}


def maps(client):
    return Selection("v1", "configmaps", client.namespace, label_selector="test")


def names(client):
    return sorted(found["metadata"]["name"] for found in client.read(maps(client)).objects)


# Writing

def test_operations_on_one_object_keep_their_order(client):
    target = Target("v1", "configmaps", "a")
    outcomes = client.write([
        Create(config_map("a", n="1")), Delete(target), Create(config_map("a", n="2")), Update(config_map("a", n="3")),
        Patch(target, {"data": {"m": "ü"}}),
        Patch(target, [{"op": "test", "path": "/data/n", "value": "3"}], "json")])
    assert [outcome.code for outcome in outcomes] == [201, 200, 201, 200, 200, 200]
    assert client.read(maps(client)).objects[0]["data"] == {"n": "3", "m": "ü"}


def test_batches_stay_below_the_limit_of_a_message(client):
    client.create(config_map(text="x" * 900_000) for _ in range(10))
    assert len(names(client)) == 10


@pytest.mark.parametrize("operation, code", [
    (Create(config_map(text="x" * (4 << 20))), 413), (Create(config_map(number=decimal.Decimal(1))), 400),
    (Create(config_map(number=float("nan"))), 400), (Create("text"), 400),
    (Delete(Target("v1", "configmaps", "\ud800")), 400), (Patch(Target("v1", "configmaps", "a"), {}, "other"), 400),
], ids=["large", "decimal", "nan", "text", "surrogate", "patch-type"])
def test_unsendable_operations_fail_alone(client, operation, code):
    operations = [Create(config_map()), operation, Create(config_map())]
    assert [outcome.code for outcome in client.submit(operations, atomic=True)] == [424, code, 424]
    assert names(client) == []
    assert [outcome.code for outcome in client.submit(operations)] == [201, code, 201]
    assert len(names(client)) == 2
    outcome, = client.submit([operation], first_index=7)
    assert outcome.index == 7 and outcome.rejected


def test_objects_can_follow_their_namespace_and_definition(client):
    metadata = {"name": "a", "namespace": "widgets"}
    objects = [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "widgets"}}, WIDGETS,
        {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": metadata},
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata,
         "spec": {"containers": [{"name": "a", "image": "a"}]}}]
    assert [outcome.code for outcome in client.apply(objects)] == [201] * 4
    assert len(client.read(Selection("example.com/v1", "widgets"), Selection("v1", "pods", "widgets")).objects) == 2


def test_pods_get_the_account_and_the_limits_that_precede_them(client):
    spec = {"serviceAccountName": "worker", "containers": [{"name": "a", "image": "a"}]}
    client.create([
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "worker"}},
        {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "defaults"},
         "spec": {"limits": [{"type": "Container", "default": {"memory": "8Mi"}}]}},
        *({"apiVersion": "v1", "kind": "Pod", "metadata": {"generateName": "a-"}, "spec": spec} for _ in range(50))])
    pods = client.read(Selection("v1", "pods", client.namespace)).objects
    assert [pod["spec"]["containers"][0]["resources"]["limits"] for pod in pods] == [{"memory": "8Mi"}] * 50


def test_the_documents_of_a_file_are_accepted(client):
    documents = [
        None, config_map("a"), {"apiVersion": "v1", "kind": "List", "items": None},
        {"apiVersion": "v1", "kind": "List", "items": [config_map("b"), {"kind": "List", "items": [config_map("c")]}]},
        {"apiVersion": "v1", "kind": "ConfigMapList", "items": [{"metadata": config_map("d")["metadata"]}]}, None]
    text = yaml.safe_dump_all(documents)
    assert [outcome.name for outcome in client.create(yaml.safe_load_all(text))] == list("abcd") == names(client)
    assert [outcome.code for outcome in client.apply(yaml.safe_load_all(text))] == [200] * 4
    for outcome in client.submit([Create(None), Create(documents[3])]):
        assert outcome.rejected and "pass the documents to `create` or `apply`" in outcome.message


def test_the_times_of_a_file_stay_as_they_are_written(client):
    times = ["2026-01-02", "2026-01-02 03:04:05", "2026-01-02T03:04:05.50Z", "2026-01-02t03:04:05+00:00"]
    data = "".join(f"  key-{number}: {time}\n" for number, time in enumerate(times))
    text = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a, labels: {{test: 'yes'}}}}\ndata:\n{data}"
    client.create(load_yaml(text + "  2026-01-02: a\n"))
    assert list(client.read(maps(client)).objects[0]["data"].values()) == ["a", *times]
    with pytest.raises(RejectedError, match="has no time zone: add one, or read YAML with `martlet.bulk.load_yaml`"):
        client.apply(yaml.safe_load_all(text))


def test_a_binary_value_of_yaml_is_its_text(client):
    text = yaml.safe_dump(config_map("a", word="grün".encode()))
    client.create(load_yaml(text))
    assert client.read(maps(client)).objects[0]["data"] == {"word": "grün"}
    with pytest.raises(RejectedError, match="pass text, or read YAML with `martlet.bulk.load_yaml`"):
        client.apply(yaml.safe_load_all(text))
    with pytest.raises(yaml.YAMLError, match=r"not UTF-8 text: remove the tag.*\n.*line 2"):
        list(load_yaml("data:\n  key: !!binary /w=="))


def test_the_result_of_to_dict_is_rejected_with_its_cause(client):
    model = models.V1ConfigMap(api_version="v1", kind="ConfigMap", metadata=models.V1ObjectMeta(name="a"))
    with pytest.raises(RejectedError, match=r"pass the model itself, not the result of its `to_dict\(\)`"):
        client.create([model.to_dict()])


def test_rejected_objects_are_named(client):
    objects = [config_map("a"), config_map("B"), {**config_map("c"), "dta": {}}]
    with pytest.raises(RejectedError, match="3 of 3 operations"):
        client.create(objects, atomic=True)
    client.create(objects[:1], dry_run=True)
    assert names(client) == []
    with pytest.raises(RejectedError, match=r'(?s)operation 1: .*"B" is invalid.*operation 2: .*"dta"') as raised:
        client.create(objects)
    assert [outcome.index for outcome in raised.value.rejected] == [1, 2]
    assert names(client) == ["a"]


def test_warnings_of_the_server_are_not_lost(server, client):
    with Client(server.kubeconfig, field_validation="Warn") as lenient, pytest.warns(match='unknown field "dta"'):
        lenient.create([{**config_map("a"), "dta": {}}], namespace=client.namespace)


def test_a_run_is_resumed_without_duplicates(client):
    first = client.create([config_map()] * 15, run_id="run")
    second = client.create([config_map()] * 25, run_id="run")
    assert [outcome.uid for outcome in second[:15]] == [outcome.uid for outcome in first]
    assert len(names(client)) == 25


def test_a_resumed_run_does_not_create_deleted_objects(client):
    first = client.create([config_map()] * 3, run_id="resumed")
    client.write([Delete(Target("v1", "configmaps", first[1].name))])
    resumed = client.create([config_map()] * 3, run_id="resumed", first_index=1)
    assert [outcome.code for outcome in resumed] == [200, 200, 201] and resumed[0].uid == first[1].uid
    assert len(names(client)) == 3
    with pytest.raises(ValueError, match="first_index"):
        client.create([], first_index=-1)


def test_a_queue_gets_each_outcome_before_its_next_operation(client):
    operations = queue.Queue()
    operations.put(Create(config_map()))
    for outcome in client.submit(iter(operations.get, None)):
        assert len(names(client)) == outcome.index + 1
        operations.put(Create(config_map()) if outcome.index < 2 else None)
    assert len(names(client)) == 3


def test_write_iterates_in_the_callers_thread_and_sends_meanwhile(client):
    def objects(caller):
        assert threading.current_thread() is caller
        with closing(client.follow(maps(client), timeout=300)) as events:
            next(events)
            yield config_map("a")
            assert next(events).type == "ADDED"
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        client.create(objects(threading.current_thread()))


def intercept(monkeypatch, handle):
    """`handle(operations, send)` returns the result of each call."""
    call = Sender._call
    monkeypatch.setattr(Sender, "_call", lambda self, batch, *rest: handle(batch, lambda: call(self, batch, *rest)))


def test_creates_and_their_patches_share_batches(client, monkeypatch):
    queued = threading.Event()
    sizes = []

    def operations():
        for number in range(20):
            yield Create(config_map(f"map-{number}"))
            yield Patch(Target("v1", "configmaps", f"map-{number}", client.namespace), {})
        queued.set()

    def handle(batch, send):
        queued.wait()
        sizes.append(len(batch))
        return send()

    intercept(monkeypatch, handle)
    assert [outcome.code for outcome in client.write(operations())] == [201, 200] * 20
    assert len(sizes) < 20


class LostConnection(grpc.RpcError):
    def code(self):
        return grpc.StatusCode.UNAVAILABLE

    def details(self):
        return "Socket closed"


class ResetStream(grpc.RpcError):
    def code(self):
        return grpc.StatusCode.INTERNAL

    def details(self):
        return "Received RST_STREAM with error code 2"


class UnknownMethod(grpc.RpcError):
    def code(self):
        return grpc.StatusCode.UNIMPLEMENTED

    def details(self):
        return "unknown method"


@pytest.mark.parametrize("members, code", [("old", 201), ("old-lost", 504), ("new-lost old old new", 200)])
def test_repeats_in_an_upgrade(client, monkeypatch, members, code):
    """A create is repeated only between members that record it."""
    invoke = Sender._invoke
    left = members.split()
    executions = []

    def as_member(self, method, request):
        if not request.operations:
            return bulk_pb2.BatchResult()
        if left[0].startswith("old") and method is self._connection.stub.WriteOnce:
            if executions:
                left.pop(0)
            raise UnknownMethod
        executions.append(left[0])
        result = invoke(self, method, request)
        if left.pop(0).endswith("lost"):
            raise LostConnection
        return result

    monkeypatch.setattr(Sender, "_invoke", as_member)
    outcome, = client.submit([Create(config_map())])
    assert (outcome.code, left) == (code, []) and "old" not in executions[1:]


def test_a_resumable_run_is_not_sent_to_a_member_that_does_not_record_it(client, monkeypatch):
    invoke = Sender._invoke

    def as_old_member(self, method, request):
        if method is self._connection.stub.WriteOnce:
            raise UnknownMethod
        return invoke(self, method, request)

    monkeypatch.setattr(Sender, "_invoke", as_old_member)
    with pytest.raises(BulkError, match="upgrade all its members"):
        client.create([config_map()], run_id="run")
    assert not client.read(maps(client)).objects


def test_a_repeated_apply_does_not_create_a_deleted_object_again(client, monkeypatch):
    results = []

    def handle(batch, send):
        results.append(result := send())
        if len(results) == 1:
            client.write([Delete(Target("v1", "configmaps", "a"))])
            raise LostConnection
        return result

    intercept(monkeypatch, handle)
    outcome, = client.apply([config_map("a")])
    assert (outcome.code, outcome.uid) == (200, results[0].outcomes[0].uid) and not client.read(maps(client)).objects


@pytest.mark.parametrize("is_lost", [True, False], ids=["lost", "unknown"])
@pytest.mark.parametrize("action", ["patch", "update", "delete"])
def test_spares(client, monkeypatch, action, is_lost):
    """An interrupted write spares what another client writes meanwhile."""
    named = Target("v1", "configmaps", "a")
    operations = {"patch": Patch(named, {"data": {"key": "own"}}), "update": Update(config_map("a", key="own")),
                  "delete": Delete(named)}
    client.create([config_map("a")])
    calls = itertools.count()

    def handle(batch, send):
        result = send()
        if next(calls) > 0:
            return result
        client.write([(Create if action == "delete" else Update)(config_map("a", key="other"))])
        if is_lost:
            raise LostConnection
        return bulk_pb2.BatchResult(outcomes=[{"code": 504, "effect": "EFFECT_UNKNOWN", "retry_after_seconds": 1}])

    intercept(monkeypatch, handle)
    outcome, = client.submit([operations[action]])
    assert outcome.unknown if action == "delete" else outcome.ok
    assert [one["data"] for one in client.read(maps(client)).objects] == [{"key": "other"}]


def test_a_change_that_an_old_member_may_have_executed_is_not_repeated(client, monkeypatch):
    sent = []

    def as_old_member(self, method, request):
        if not request.operations:
            return bulk_pb2.BatchResult()
        if method is self._connection.stub.WriteOnce:
            raise UnknownMethod
        sent.append(request)
        raise LostConnection

    monkeypatch.setattr(Sender, "_invoke", as_old_member)
    outcome, = client.submit([Apply(config_map("a"))])
    assert outcome.unknown and len(sent) == 1


@pytest.mark.parametrize("run_id", [None, "run"])
def test_a_missing_service_is_one_sentence(client, monkeypatch, run_id):
    def refuse(*_):
        raise UnknownMethod

    monkeypatch.setattr(Sender, "_invoke", refuse)
    with pytest.raises(BulkError, match=r"^[\d.:]+ does not have Martlet's bulk service: use a Martlet server, or a"):
        client.create([config_map()], run_id=run_id)


def test_outcomes_are_true_after_a_lost_result(client, monkeypatch):
    versioned = config_map("c", key="new")
    created = client.create(map(config_map, "abcde"))
    versioned["metadata"]["resourceVersion"] = created[2].resource_version
    calls = []

    def handle(batch, send):
        calls.append(result := send())
        if len(calls) > 1:
            return result
        raise LostConnection

    def effect(operation, **options):
        calls.clear()
        try:
            client.write([operation], **options)
        except (RejectedError, UnknownOutcomeError) as error:
            outcome, = error.outcomes
            assert isinstance(error, RejectedError) == outcome.rejected != outcome.unknown
            return "rejected" if outcome.rejected else "unknown"
        return "ok"

    intercept(monkeypatch, handle)
    a, b, d, e = (Target("v1", "configmaps", name) for name in "abde")
    assert effect(Create(config_map())) == "ok"
    assert effect(Create(config_map("a"))) == effect(Create(config_map("Invalid"))) == "unknown"
    assert effect(Delete(a, uid=created[0].uid)) == effect(Update(versioned)) == "ok"
    assert effect(Patch(b, {"metadata": {"finalizers": ["example.com/a"]}}), atomic=True) == "ok"
    append = [{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/b"}]
    assert effect(Patch(b, append, "json")) == "unknown"
    assert effect(Delete(e)) == effect(Delete(d), atomic=True) == "unknown"
    stored = client.read(maps(client)).objects
    assert len(stored) == 3 and stored[0]["metadata"]["finalizers"] == ["example.com/a", "example.com/b"]


@pytest.mark.parametrize("operation, code", [
    (Create(config_map("a")), 400), (Create(config_map("a")), 422),
    (Delete(Target("v1", "configmaps", "a"), uid="given"), 404)])
def test_a_denial_after_a_loss_is_unknown(client, monkeypatch, operation, code):
    losses = [LostConnection()]

    def handle(batch, send):
        if losses:
            raise losses.pop()
        denial = {"code": code, "effect": "EFFECT_NOT_DONE", "cause": "CAUSE_WEBHOOK",
                  "message": 'admission webhook "a" denied the request'}
        return bulk_pb2.BatchResult(outcomes=[denial])

    intercept(monkeypatch, handle)
    after_loss, = client.submit([operation])
    assert after_loss.unknown and "denied the request" in after_loss.message
    assert next(client.submit([operation])).rejected


def retry_cases():
    """test_wheel.py copies the file here."""
    lines = pathlib.Path(__file__).with_name("retries.txt").read_text().splitlines()
    return [line.split(" | ") for line in lines if line and not line.startswith("#")]


@pytest.mark.parametrize("words, attempts, expected", retry_cases())
def test_the_shared_retry_cases(client, monkeypatch, words, attempts, expected):
    named = Target("v1", "configmaps", "a")
    operations = {"create": Create(config_map("a")), "apply": Apply(config_map("a")), "update": Update(config_map("a")),
                  "merge-patch": Patch(named, {}), "json-patch": Patch(named, [], "json"), "delete": Delete(named),
                  "delete-unseen": Delete(named), "delete-by-uid": Delete(named, uid="given")}
    codes = {"ok": 200, "denied": 403, "missing": 404, "webhook-404": 404, "exists": 409, "conflict": 409}
    causes = {"ok": "UNSPECIFIED", "busy": "STORE_INTERRUPTED", "webhook-404": "WEBHOOK"}
    left = attempts.split()

    def handle(batch, send):
        if not batch:
            return bulk_pb2.BatchResult()
        if (attempt := left.pop(0)) in ("lost", "reset"):
            raise LostConnection() if attempt == "lost" else ResetStream()
        return bulk_pb2.BatchResult(outcomes=[{
            "code": codes.get(attempt, 500), "effect": "EFFECT_DONE" if attempt == "ok" else "EFFECT_NOT_DONE",
            "cause": "CAUSE_" + causes.get(attempt, "OTHER"), "retry_after_seconds": int(attempt == "busy")}])

    intercept(monkeypatch, handle)
    try:
        outcome, = client.write([operations[words.split()[-1]]], atomic="atomic" in words, dry_run="dry-run" in words)
    except (RejectedError, UnknownOutcomeError) as error:
        outcome, = error.outcomes
    assert ("done" if outcome.ok else "unknown" if outcome.unknown else "rejected", left) == (expected, [])


def test_an_object_is_read_although_its_json_exceeds_a_usual_message(client):
    client.create([config_map("a", text="<" * 800_000)])
    assert names(client) == ["a"]


def test_writing_continues_after_a_restart(server, client):
    def objects():
        yield from [config_map()] * 25
        server.restart()
        yield from [config_map()] * 25

    assert sorted(outcome.name for outcome in client.create(objects())) == names(client)
    assert len(names(client)) == 50


def test_batches_are_sent_while_the_server_does_not_respond(server, client):
    def objects():
        server.process.send_signal(signal.SIGSTOP)
        try:
            yield from [config_map()] * 40
        finally:
            server.process.send_signal(signal.SIGCONT)

    assert [outcome.index for outcome in client.create(objects())] == list(range(40))
    assert len(names(client)) == 40


def test_batches_in_flight_finish_before_an_error_of_the_input(client):
    outcomes = []
    with pytest.raises(TypeError, match="operation 25"):
        outcomes.extend(client.submit([*[Create(config_map())] * 25, None]))
    assert len(outcomes) == len(names(client)) == 25
    with pytest.raises(TypeError, match="operation 1"):
        client.write([Create(config_map()), None], atomic=True)
    assert len(names(client)) == 25


def test_models_of_the_official_client_are_accepted(client):
    metadata = models.V1ObjectMeta(name="a", labels={"test": "yes"})
    time = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)
    client.write([
        Create(models.V1ConfigMap(metadata=metadata, binary_data={"snake_case": "YQ=="})),
        Patch(Target("v1", "configmaps", "a"), models.V1ConfigMap(immutable=False)),
        Create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}),
        Create(models.V1Lease(metadata=metadata, spec=models.V1LeaseSpec(renew_time=time)))])
    stored, lease = client.read(maps(client), Selection("coordination.k8s.io/v1", "leases", client.namespace)).objects
    assert (stored["binaryData"], stored["immutable"]) == ({"snake_case": "YQ=="}, False)
    assert lease["spec"] == {"renewTime": "2026-01-02T00:00:00.000000Z"}
    with pytest.raises(RejectedError, match="set its api_version and kind"):
        client.create([metadata])
    with pytest.raises(TypeError, match="pass a list"):
        client.create(models.V1ConfigMap())


def test_retries_end(server, client):
    with Client(server.kubeconfig, retry_seconds=0.2) as impatient:
        impatient.read(maps(client))
        server.kill()
        try:
            with pytest.raises(BulkError, match="UNAVAILABLE"):
                impatient.write([Patch(Target("v1", "configmaps", "a"), [], "json")])
            with pytest.raises(BulkError) as raised:
                impatient.read(maps(client))
            assert raised.value.status == "UNAVAILABLE"
        finally:
            server.launch()
    assert names(client) == []


# Following

def test_following_continues_after_a_restart(server, client):
    client.create([config_map("a")])
    with closing(client.follow(maps(client), timeout=300)) as events:
        assert [found["metadata"]["name"] for found in next(events).objects] == ["a"]
        server.restart()
        client.write([Create(config_map("b")), Delete(Target("v1", "configmaps", "b"))])
        assert [(change.type, change.object["metadata"]["name"]) for change in itertools.islice(events, 2)] == [
            ("ADDED", "b"), ("DELETED", "b")]


def test_each_change_is_a_position(client):
    version = client.read(maps(client)).resource_version
    client.create([config_map(name) for name in "abc"])
    seen = set()
    for _ in range(3):
        change = next(client.follow(maps(client), resource_version=version, timeout=300))
        seen.add(change.object["metadata"]["name"])
        version = change.resource_version
    assert seen == set("abc")


def test_following_begins_at_a_version_or_with_a_new_snapshot(server, client):
    version = client.read(maps(client)).resource_version
    client.create([config_map("a"), config_map("b")])
    assert next(client.follow(maps(client), resource_version=version, timeout=300)).type == "ADDED"
    subprocess.run(["martlet", "store", "compact", "--kubeconfig", server.kubeconfig], check=True)
    server.restart()
    event = next(client.follow(maps(client), resource_version=version, timeout=300))
    assert isinstance(event, Snapshot) and len(event.objects) == 2
    with pytest.raises(TimeoutError):
        next(client.follow(maps(client), resource_version=event.resource_version, timeout=0.1))


# Kubeconfigs

def cluster_of(server):
    return yaml.safe_load(server.kubeconfig.read_text())["clusters"][0]["cluster"]


def kubeconfig(server, **user):
    return {
        "current-context": "test", "contexts": [{"name": "test", "context": {
            "cluster": "test", "user": "test", "namespace": "kube-public"}}],
        "clusters": [{"name": "test", "cluster": cluster_of(server)}],
        "users": [{"name": "test", "user": user}]}


def save(directory, document):
    (directory / "kubeconfig").write_text(yaml.safe_dump(document))
    return directory / "kubeconfig"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("dump", [yaml.safe_dump, lambda document: json.dumps(document, indent="\t")])
def test_kubeconfigs_are_read_as_editors_save_them(server, tmp_path, encoding, dump):
    (tmp_path / "config").write_text(dump(kubeconfig(server, token="admin-token")), encoding, newline="\r\n")
    with Client(tmp_path / "config") as client:
        assert client.create([config_map()])[0].namespace == "kube-public"


def test_files_are_merged_and_paths_are_relative(server, tmp_path, monkeypatch):
    document = kubeconfig(server, tokenFile="token")
    cluster = document["clusters"][0]["cluster"]
    (tmp_path / "ca.crt").write_bytes(base64.b64decode(cluster.pop("certificate-authority-data")))
    cluster["certificate-authority"] = "ca.crt"
    (tmp_path / "token").write_text("admin-token\n")
    (tmp_path / "users").write_text(json.dumps({"users": document.pop("users")}))
    monkeypatch.setenv("KUBECONFIG", f"{save(tmp_path, document)}:{tmp_path}/missing:{tmp_path}/users")
    with Client() as client:
        assert client.read(Selection("v1", "namespaces", names=["default"])).objects


def test_a_credential_plugin_runs_again_when_its_token_is_rejected(server, tmp_path):
    (tmp_path / "token").write_text("expired")
    script = f"import json; print(json.dumps({{'status': {{'token': open('{tmp_path}/token').read()}}}}))"
    plugin = {"apiVersion": "client.authentication.k8s.io/v1", "command": sys.executable, "args": ["-c", script]}
    with Client(save(tmp_path, kubeconfig(server, exec=plugin))) as client:
        with pytest.raises(BulkError, match="UNAUTHENTICATED"):
            client.create([config_map()])
        (tmp_path / "token").write_text("admin-token")
        assert client.create([config_map()])[0].code == 201


def test_impersonation_applies(server, tmp_path):
    with Client(save(tmp_path, kubeconfig(server, token="admin-token", **{"as": "nobody"}))) as client:
        with pytest.raises(RejectedError, match='User "nobody" cannot create'):
            client.create([config_map()])


@pytest.mark.parametrize("user, context, message", [
    ({"auth-provider": {"name": "oidc"}}, None, "does not support auth-provider"),
    ({"client-key-data": "?"}, None, "client-key-data is not valid base64"),
    ({"tokenFile": "missing"}, None, "cannot read .*missing"),
    ({"exec": {"command": "./missing", "installHint": "Install it."}}, None, "credential plugin .* Install it."),
    ({"exec": {"command": "true", "env": {"A": "b"}}}, None, "env must be a list"),
    ({"token": "admin-token", "as": "nobody", "as-groups": "admins"}, None, "as-groups must be a list"),
    ({}, "other", "there is no context 'other'"),
])
def test_unusable_kubeconfigs_are_rejected(server, tmp_path, user, context, message):
    with pytest.raises(KubeconfigError, match=message):
        Client(save(tmp_path, kubeconfig(server, **user)), context=context)


def kubeconfig_with_port(server, port):
    document = kubeconfig(server, token="admin-token")
    document["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{port}"
    return document


def test_a_first_connection_that_is_closed_is_retried(server, tmp_path):
    connections = itertools.count()

    def forward(caller, *_):
        if next(connections) == 0:
            return
        with socket.create_connection(server.address.split(":")) as member:
            while data := (source := select.select([caller, member], [], [])[0][0]).recv(65536):
                (member if source is caller else caller).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), forward) as balancer:
        balancer.daemon_threads = True
        threading.Thread(target=balancer.serve_forever, args=(0.05,), daemon=True).start()
        with Client(save(tmp_path, kubeconfig_with_port(server, balancer.server_address[1]))) as client:
            # The first attempt was not sent, so it leaves no doubt.
            outcomes = client.submit([Create(config_map()), Create(config_map("B"))])
            assert [outcome.code for outcome in outcomes] == [201, 422]
        balancer.shutdown()


def test_a_server_that_dies_during_the_first_call_is_awaited(server, tmp_path, monkeypatch):
    listener = socket.create_server(("127.0.0.1", 0))
    config = save(tmp_path, kubeconfig_with_port(server, listener.getsockname()[1]))

    def forward_half():
        with listener:
            caller, _ = listener.accept()
        with caller, socket.create_connection(server.address.split(":")) as member:
            count = 0
            while count < 100_000 and (data := (source := select.select([caller, member], [], [])[0][0]).recv(4096)):
                (member if source is caller else caller).sendall(data)
                count += len(data)

    threading.Thread(target=forward_half, daemon=True).start()
    has_time = [True, True, False]
    monkeypatch.setattr(Backoff, "wait", lambda *_, **__: has_time.pop(0))
    with Client(config) as client, pytest.raises(BulkError, match="Connection refused"):
        client.create([{**config_map(), "data": {"a": "x" * 200_000}}])
    assert has_time == []


@pytest.fixture
def no_retries(monkeypatch):
    monkeypatch.setattr(Backoff, "wait", lambda *_, **__: pytest.fail("the call is retried"))


def test_a_wrong_address_is_not_retried(server, tmp_path, no_retries):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        with Client(save(tmp_path, kubeconfig_with_port(server, unused.getsockname()[1]))) as client:
            with pytest.raises(BulkError, match="Connection refused"):
                client.read(Selection("v1", "pods"))


def test_a_wrong_ca_is_not_retried(server, tmp_path, no_retries):
    document = kubeconfig(server, token="admin-token")
    with martlet.Cluster(nodes=0) as other:
        cluster = cluster_of(other)
    document["clusters"][0]["cluster"] = {**cluster, "server": f"https://{server.address}"}
    with Client(save(tmp_path, document), retry_seconds=10**6) as client, pytest.raises(BulkError, match="UNAVAILABLE"):
        client.read(Selection("v1", "pods"))
