"""What a user causes outside of the seats is charged to that user: bulk calls, unread bodies and outgoing calls."""

import contextlib
import itertools
import json
import re
import resource
import socket
import struct
import threading

import pytest

from api_requests import post
from bulk_service import bulk as bulk
from bulk_service import connect, credentials, grpc, selection, target
from plane import API_ONLY, ControlPlane
from raw_client import BULK, DATA, GRPC, HEADERS, SETTINGS, Client, frame
from waiting import eventually

CORE = "/api/v1/namespaces/default/"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/"
FLOWS = "/apis/flowcontrol.apiserver.k8s.io/v1/"
JSON = {"content-type": "application/json"}
WINDOW_UPDATE = 8


@pytest.fixture
def plane(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    rule = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}
    post(plane, RBAC + "roles", {"metadata": {"name": "all"}, "rules": [rule]})
    post(
        plane,
        RBAC + "rolebindings",
        {
            "metadata": {"name": "all"},
            "roleRef": {"kind": "Role", "name": "all"},
            "subjects": [{"kind": "Group", "name": "system:authenticated"}],
        },
    )
    yield plane
    plane.kill()


@pytest.fixture
def stub(plane, bulk):
    with connect(plane, "nobody-token", options=[("grpc.max_receive_message_length", 32 << 20)]) as channel:
        yield bulk.Stub(channel)


def peak_megabytes(plane):
    with open(f"/proc/{plane.process.pid}/status") as status:
        return int(re.search(r"VmHWM:\s*(\d+)", status.read())[1]) >> 10


def count_of(plane, code):
    return sum(
        map(int, re.findall(rf'^apiserver_request_total{{code="{code}".*}} (\d+)$', plane.curl("/metrics")[1], re.M))
    )


def add_maps(bulk, stub, count, text="x" * 1_000_000):
    for number in range(count):
        body = json.dumps({"metadata": {"name": f"m{number}"}, "data": {"a": text}}).encode()
        create = bulk.Operation(target=target(bulk, "", namespace="default"), create=bulk.Create(object=body))
        assert stub.Write(bulk.Batch(operations=[create])).outcomes[0].code == 201


def patches(bulk, count, patch, **fields):
    operations = [
        bulk.Operation(
            id=number,
            target=target(bulk, f"m{number % 4}", namespace="default"),
            patch=bulk.Patch(patch=json.dumps(patch(number)).encode()),
        )
        for number in range(count)
    ]
    return bulk.Batch(operations=operations, **fields)


@pytest.mark.parametrize(
    "patch", [lambda number: {"data": {"b": str(number)}}, lambda number: {}], ids=["changes", "none"]
)
@pytest.mark.parametrize("is_dry_run", [False, True])
def test_an_atomic_batch_ends_as_soon_as_it_is_too_large(bulk, plane, stub, patch, is_dry_run):
    add_maps(bulk, stub, 4)
    outcomes = stub.Write(patches(bulk, 1000, patch, atomic=True, dry_run=is_dry_run)).outcomes
    assert {outcome.code for outcome in outcomes} == {413} and count_of(plane, 413) < 40


def test_large_results_are_sent_or_left_out_as_they_grow(bulk, plane, stub):
    add_maps(bulk, stub, 4)
    before = peak_megabytes(plane)
    batch = patches(bulk, 400, lambda number: {}, view="VIEW_OBJECT")
    outcomes = stub.Write(batch).outcomes
    assert [outcome.code for outcome in outcomes] == [200] * 400 and 0 < sum(bool(one.object) for one in outcomes) < 5
    results = [
        (result.last, [one.id for one in result.outcomes if one.object]) for result in stub.Submit(iter([batch]))
    ]
    assert sorted(number for _, numbers in results for number in numbers) == list(range(400))
    assert [is_last for is_last, _ in results] == [False] * (len(results) - 1) + [True]
    assert peak_megabytes(plane) < before + 200


def test_an_anonymous_call_causes_little_work(bulk, plane):
    aliases = "a0: &a0 [x,x,x,x,x,x,x,x,x,x]\n" + "".join(f"a{n}: &a{n} [{f'*a{n - 1},' * 9}]\n" for n in range(1, 6))
    merges = "a0: &a0 {a: b}\n" + "".join(f"a{n}: &a{n} {{<<: [{f'*a{n - 1},' * 7}]}}\n" for n in range(1, 7))
    address = plane.url.removeprefix("https://")
    with grpc.secure_channel(address, grpc.ssl_channel_credentials(credentials(plane)[0])) as channel:

        def codes(text, **fields):
            operations = [bulk.Operation(create=bulk.Create(object=text.encode()))] * 1000
            batch = bulk.Batch(operations=operations, encoding="ENCODING_YAML", **fields)
            return {outcome.code for outcome in bulk.Stub(channel).Write(batch).outcomes}

        assert codes(aliases, defaults=target(bulk, "", namespace="default")) == {403}
        assert count_of(plane, 403) <= 64
        assert codes(merges, defaults=target(bulk, "", namespace="default")) == {400}
        with pytest.raises(grpc.RpcError, match="exceeds 1024 bytes"):
            codes("{}", defaults=target(bulk, "", namespace="x" * 100_000))


def test_unread_reads_take_turns(bulk, plane, stub):
    add_maps(bulk, stub, 4)
    request = bulk.FollowRequest(selections=[selection(bulk, "configmaps")], view="VIEW_OBJECT").SerializeToString()
    with contextlib.closing(Client(plane, "ann", window=0)) as client:
        for _ in range(100):
            client.send(BULK + "Follow", GRPC, "POST")
            client.link.sendall(frame(DATA, 1, client.stream, struct.pack(">BI", 0, len(request)) + request))
        next(client.frames())
        read = bulk.ReadRequest(selections=[selection(bulk, "configmaps")])
        assert sum(len(result.objects) for result in stub.Read(read)) == 4
        watches = re.findall(
            r'^apiserver_longrunning_requests{.*"configmaps".*} (\d+)$', plane.curl("/metrics")[1], re.M
        )
        assert 0 < sum(map(int, watches)) <= 16


def test_an_object_is_read_although_its_json_exceeds_a_usual_message(bulk, stub):
    add_maps(bulk, stub, 2, "<" * 800_000)
    request = bulk.ReadRequest(selections=[selection(bulk, "configmaps")], encoding="ENCODING_JSON", view="VIEW_OBJECT")
    assert [len(json.loads(one.object)["data"]["a"]) for result in stub.Read(request) for one in result.objects] == [
        800_000
    ] * 2


def test_an_error_comes_without_headers_and_keeps_its_code(bulk, plane, stub):
    with pytest.raises(grpc.RpcError) as failure:
        list(
            stub.Read(bulk.ReadRequest(selections=[selection(bulk, "configmaps", label_selector="é" * 20_000 + " (")]))
        )
    assert failure.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    with contextlib.closing(Client(plane, "ann", window=1 << 16)) as client:
        assert next(client.write_batch(authorization="Bearer wrong").frames()) == (HEADERS, True)


def test_health_watches_block_no_health_check(plane):
    with connect(plane) as channel:
        watches = [channel.unary_stream("/grpc.health.v1.Health/Watch")(b"") for _ in range(128)]
        assert {next(watch) for watch in watches} == {b"\x08\x01"}
        assert channel.unary_unary("/grpc.health.v1.Health/Check")(b"") == b"\x08\x01"


def test_grpc_web_goes_through_the_proxy_of_a_service(plane):
    status, body = plane.curl(
        CORE + "services/web:80/proxy/shop.Orders/List",
        "--http1.1",
        "-d",
        "x",
        "-H",
        "content-type: application/grpc-web+proto",
    )
    assert status == 404 and "web" in body


def test_queued_bodies_block_no_other_stream_and_are_limited(plane):
    queues = {"type": "Queue", "queuing": {"queues": 1, "handSize": 1, "queueLengthLimit": 1000}}
    post(
        plane,
        FLOWS + "prioritylevelconfigurations",
        {
            "metadata": {"name": "full"},
            "spec": {
                "type": "Limited",
                "limited": {"nominalConcurrencyShares": 0, "borrowingLimitPercent": 0, "limitResponse": queues},
            },
        },
    )
    rule = {"verbs": ["create"], "apiGroups": [""], "resources": ["secrets"], "namespaces": ["*"]}
    post(
        plane,
        FLOWS + "flowschemas",
        {
            "metadata": {"name": "full"},
            "spec": {
                "priorityLevelConfiguration": {"name": "full"},
                "matchingPrecedence": 500,
                "rules": [{"subjects": [{"kind": "User", "user": {"name": "ann"}}], "resourceRules": [rule]}],
            },
        },
    )
    large = JSON | {"content-length": "300000"}
    with (
        contextlib.closing(Client(plane, "ann", window=1 << 16)) as client,
        contextlib.closing(Client(plane, "ann", 0)) as other,
    ):

        def wait_for_window():
            while (head := struct.unpack(">IBBI", b"\0" + client.input.read(9)))[1::2] != (WINDOW_UPDATE, 0):
                client.input.read(head[0])
            client.input.read(head[0])

        wait_for_window()
        client.link.sendall(frame(SETTINGS, 1, 0, b""))
        for _ in range(4):
            client.send(CORE + "secrets", large, "POST")
            client.link.sendall(frame(DATA, 0, client.stream, bytes(1 << 14)) * 16)
        client.send(CORE + "configmaps", JSON, "POST")
        wait_for_window()
        client.link.sendall(frame(DATA, 1, client.stream, b'{"metadata":{"name":"small"}}'))
        eventually(lambda: plane.curl(CORE + "configmaps/small")[0] == 200)

        for sender in [client] * 100 + [other] * 200:
            sender.send(CORE + "secrets", large, "POST")
        # Without the limit, 429 would only come with the time-outs of the queue.
        timeouts = re.compile(r'priority_level="full",reason="time-out"} (\d+)')
        eventually(lambda: count_of(plane, 429) - sum(map(int, timeouts.findall(plane.curl("/metrics")[1]))) >= 40)


@pytest.mark.parametrize("is_webhook", [True, False], ids=["webhook", "logs"])
def test_one_user_cannot_take_all_connections_to_another_server(plane, is_webhook):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with contextlib.ExitStack() as stack:
        silent = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=2048))
        port, calls = silent.getsockname()[1], []

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    calls.append(stack.enter_context(silent.accept()[0]))

        threading.Thread(target=accept, daemon=True).start()
        post(plane, CORE + "serviceaccounts", {"metadata": {"name": "default"}})
        post(
            plane,
            CORE + "pods",
            {"metadata": {"name": "a"}, "spec": {"nodeName": "n", "containers": [{"name": "a", "image": "a"}]}},
        )
        post(
            plane,
            "/api/v1/nodes",
            {
                "metadata": {"name": "n"},
                "status": {
                    "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
                    "daemonEndpoints": {"kubeletEndpoint": {"Port": port}},
                },
            },
        )
        post(
            plane,
            "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
            {
                "metadata": {"name": "a"},
                "webhooks": [
                    {
                        "name": "a.example.com",
                        "admissionReviewVersions": ["v1"],
                        "sideEffects": "None",
                        "timeoutSeconds": 30,
                        "failurePolicy": "Ignore",
                        "clientConfig": {"url": f"https://127.0.0.1:{port}/"},
                        "rules": [
                            {
                                "operations": ["CREATE"],
                                "apiGroups": [""],
                                "apiVersions": ["v1"],
                                "resources": ["secrets"],
                            }
                        ],
                    }
                ],
            },
        )

        def send(user, count):
            client, expected = (
                stack.enter_context(contextlib.closing(Client(plane, user, window=0))),
                len(calls) + count,
            )
            for _ in itertools.repeat(None, count):
                if is_webhook:
                    client.send(CORE + "secrets", JSON, "POST")
                    client.link.sendall(frame(DATA, 1, client.stream, b'{"metadata":{"generateName":"a"}}'))
                else:
                    client.send(CORE + "pods/a/log?follow=true", {})
            return expected

        for _ in range(8):
            expected = send("ann", 128)
            eventually(lambda expected=expected: len(calls) == expected)
        send("ann", 10)
        eventually(lambda: count_of(plane, 429) == 10)
        send("bob", 1)
        eventually(lambda: len(calls) == 1025)
        assert plane.get(CORE + "secrets")["items"] == []


def test_a_shutdown_lets_a_slow_client_finish_its_list(bulk, plane, stub):
    add_maps(bulk, stub, 12)
    with contextlib.closing(Client(plane, "ann")) as client:
        assert client.send(CORE + "configmaps", {}).status() == 200
        plane.process.terminate()
        # Longer than the grace period of other connections.
        assert not threading.Event().wait(6)
        assert client.input.read().endswith(b"\r\n0\r\n\r\n")
    assert plane.process.wait() == 0
