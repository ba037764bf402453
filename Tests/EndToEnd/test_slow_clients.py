"""A client that stops reading or sending harms only its own user, and its requests end with it."""

import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from plane import ControlPlane
from raw_client import BULK, DATA, GRPC, HEADERS, RESET, Client
from waiting import eventually

MAPS = "/api/v1/namespaces/default/configmaps"
FLOWS = "/apis/flowcontrol.apiserver.k8s.io/v1"
PROTOBUF = {"accept": "application/vnd.kubernetes.protobuf"}
WEB_SOCKET = {
    "connection": "Upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
}


def ask(plane, user, path, *flags):
    return plane.curl(path, "-H", f"Impersonate-User: {user}", "-o", "/dev/null", *flags)[0]


def create(plane, path, name, **fields):
    body = plane.folder / "body.json"
    body.write_text(json.dumps({"metadata": {"name": name}, **fields}))
    status, text = plane.curl(path + "?pretty=0", "-H", "Content-Type: application/json", "-d", f"@{body}")
    assert status == 201, text


def gauge(plane, name, level="global-default"):
    pattern = rf'^apiserver_flowcontrol_{name}{{.*priority_level="{level}".*}} (\S+)$'
    return sum(map(float, re.findall(pattern, plane.curl("/metrics")[1], re.M)))


def start(folder, *flags):
    plane = ControlPlane(folder, *flags).start()
    role = {"kind": "ClusterRole", "name": "cluster-admin"}
    subjects = [{"kind": "Group", "name": "system:authenticated"}]
    create(plane, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", "all", roleRef=role, subjects=subjects)
    return plane


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Has more data than a socket's buffers hold. The requests of the user `parked` wait for a seat forever."""
    plane = start(tmp_path_factory.mktemp("slow"), "--disable", "controllers,scheduler", "--request-timeout", "1h")
    for number in range(8):
        create(plane, MAPS, f"large-{number}", data={"a": "x" * 1_000_000})
    response = {"type": "Queue", "queuing": {}}
    limited = {"nominalConcurrencyShares": 0, "borrowingLimitPercent": 0, "limitResponse": response}
    create(plane, FLOWS + "/prioritylevelconfigurations", "none", spec={"type": "Limited", "limited": limited})
    everything = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}
    rule = {"subjects": [{"kind": "User", "user": {"name": "parked"}}], "resourceRules": [everything]}
    spec = {"priorityLevelConfiguration": {"name": "none"}, "matchingPrecedence": 5, "rules": [rule]}
    create(plane, FLOWS + "/flowschemas", "none", spec=spec)
    eventually(lambda: ask(plane, "parked", MAPS + "/absent?timeout=1s") == 429)
    yield plane
    assert plane.stop() == 0


@pytest.fixture
def connect(server):
    with contextlib.ExitStack() as stack:
        yield lambda *words, **options: stack.enter_context(contextlib.closing(Client(server, *words, **options)))


@pytest.mark.parametrize("window", [None, 0], ids=["socket", "window"])
@pytest.mark.parametrize("query", ["", "?watch=1"], ids=["list", "watch"])
def test_a_stalled_reader_keeps_no_seat(server, connect, query, window):
    client = connect("ann", window=window).send(MAPS + query, PROTOBUF)
    assert client.status() == 200 if window is None else next(client.frames()) == (HEADERS, False)
    eventually(lambda: gauge(server, "current_executing_seats") == 0, seconds=50)


def test_a_stalled_web_socket_keeps_no_seat(server, connect):
    assert connect("ann").send(MAPS + "?watch=1", WEB_SOCKET).status() == 101
    eventually(lambda: gauge(server, "current_executing_seats") == 0, seconds=50)


@pytest.mark.parametrize("suffix", ["", "?watch=1", "/large-0"], ids=["lists", "watches", "gets"])
def test_stalled_readers_are_dropped_and_delay_no_other_user(server, connect, suffix):
    clients = []

    def reaches_limit():
        clients.append(connect("ben", window=0))
        for _ in range(150):
            clients[-1].send(MAPS + suffix, PROTOBUF)
        next(clients[-1].frames())
        return ask(server, "ben", "/api/v1/nodes?timeout=4s") == 429

    eventually(reaches_limit)
    assert ask(server, "other", "/api/v1/nodes") == 200
    assert server.curl("/api/v1/nodes")[0] == 200
    assert (RESET, False) in clients[0].frames()
    for client in clients:
        client.close()
    eventually(lambda: ask(server, "ben", "/api/v1/nodes") == 200)


def test_more_lists_than_fit_into_memory_take_turns(server):
    flags = ("-H", "Accept: " + PROTOBUF["accept"], "--compressed", "--retry", "10")
    with ThreadPoolExecutor(40) as pool:
        assert set(pool.map(lambda _: ask(server, "eve", MAPS + "?limit=2", *flags), range(40))) == {200}


def test_slow_bodies_keep_no_seats_and_are_limited_by_user(server, connect):
    def upload(user, size):
        headers = {"content-type": "application/json", "content-length": size}
        return connect(user).send(MAPS + "?dryRun=All", headers, "POST")

    def are_paused(count):
        return gauge(server, "current_executing_requests") == count and gauge(server, "current_executing_seats") == 0

    for _ in range(32):
        upload("cat", 2 << 20)
    eventually(lambda: are_paused(32))
    assert upload("cat", 100).status() == 429
    other = upload("other", 100)
    eventually(lambda: are_paused(33))
    other.link.sendall(b'{"metadata":{"name":"slow"}}'.ljust(100))
    assert other.status() == 201


def test_many_open_bulk_calls_block_no_write(connect):
    client = connect("dan", window=65535)
    for _ in range(129):
        client.send(BULK + "Submit", GRPC, "POST")
    for user in ("dan", "other"):
        frames = connect(user, window=65535).write_batch().frames()
        assert [next(frames), next(frames)] == [(HEADERS, False), (DATA, False)]


@pytest.mark.parametrize("method", ["Write", "Submit"])
def test_bulk_operations_are_cancelled_with_their_call(server, connect, method):
    client = connect("parked", window=65535).write_batch(method)
    eventually(lambda: gauge(server, "current_inqueue_requests", "none") == 1)
    client.close()
    eventually(lambda: gauge(server, "current_inqueue_requests", "none") == 0)
    client = connect("parked", window=65535).write_batch(method, **{"grpc-timeout": "500m"})
    assert (HEADERS, True) in client.frames()
    eventually(lambda: gauge(server, "current_inqueue_requests", "none") == 0)


def test_simulations_on_a_server_with_few_seats(tmp_path):
    plane = start(
        tmp_path, "--simulated-nodes", "2", "--max-requests-inflight", "8", "--max-mutating-requests-inflight", "4"
    )
    eventually(lambda: plane.curl("/api/v1/namespaces/default/serviceaccounts/default")[0] == 200)
    body = json.dumps({"spec": {"pods": [{"template": {"spec": {"containers": [{"name": "a", "image": "a"}]}}}]}})
    path = "/apis/scheduling.martlet.dev/v1/schedulingsimulations"
    words = (path, "-H", "Content-Type: application/json", "-d", body)
    with ThreadPoolExecutor(16) as pool:
        assert set(pool.map(lambda _: ask(plane, "ann", *words), range(16))) == {201}
    assert plane.stop() == 0
