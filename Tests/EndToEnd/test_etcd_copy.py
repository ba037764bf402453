"""The local copy of etcd is proven or rebuilt after every gap, and etcd's errors are handled as by its own client."""

import base64
import contextlib
import http.client
import json
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api_requests import post, request
from config_maps import CONFIGMAPS, configmap
from disks import fill, small_disk
from etcd import serve
from evidence import open_log
from members import connect, free_ports
from plane import API_ONLY, BIN, ControlPlane
from server_output import said
from store_commands import fail, succeed
from waiting import eventually

BUMP = ("--bump-revision", "1000000000", "--mark-compacted")


def texts(plane):
    return {item["metadata"]["name"]: item["data"]["text"] for item in request(plane, "GET", CONFIGMAPS)[1]["items"]}


def first_event(plane, version):
    connection = connect(plane)
    path = f"{CONFIGMAPS}?watch=1&resourceVersion={version}"
    connection.request("GET", path, headers={"Authorization": "Bearer admin-token"})
    return json.loads(connection.getresponse().readline())


@pytest.mark.parametrize("server", ["running", "stopped"])
@pytest.mark.parametrize("revision", ["bumped", "lower", "passed"])
def test_a_restore_replaces_what_the_copy_has(tmp_path, etcd, server, revision):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    for name in ("changed", "removed"):
        post(plane, CONFIGMAPS, configmap(name, "old"))
    etcd.ctl("snapshot", "save", tmp_path / "backup.db")
    assert request(plane, "PUT", f"{CONFIGMAPS}/changed", configmap("changed", "new"))[0] == 200
    assert request(plane, "DELETE", f"{CONFIGMAPS}/removed")[0] == 200
    post(plane, CONFIGMAPS, configmap("later"))
    if server == "stopped":
        assert plane.stop() == 0
    else:
        plane.process.send_signal(signal.SIGSTOP)
    before = etcd.revision
    etcd.restore(tmp_path / "backup.db", *(BUMP if revision == "bumped" else ()))
    while revision == "passed" and etcd.revision <= before:
        etcd.put("/other", b"x")
    if server == "stopped":
        plane.start()
    else:
        plane.process.send_signal(signal.SIGCONT)
    assert eventually(lambda: texts(plane)) == {"changed": "old", "removed": "old"}
    assert request(plane, "PUT", f"{CONFIGMAPS}/changed", configmap("changed", "again"))[0] == 200


@pytest.mark.parametrize("revision", ["bumped", "lower", "passed"])
def test_a_restore_is_noticed_behind_a_proxy(tmp_path, etcd, revision):
    etcd = etcd()
    address = f"127.0.0.1:{free_ports(1)[0]}"
    words = ["grpc-proxy", "start", "--endpoints", etcd.urls, "--listen-addr", address]
    words += ["--advertise-client-url", address, "--data-dir", tmp_path / "proxy"]
    with open_log(tmp_path / "proxy.txt") as log:
        proxy = subprocess.Popen([etcd.programs / "etcd", *words], stdout=log, stderr=log)
    try:
        plane = ControlPlane(tmp_path, "--etcd-servers", f"http://{address}", *API_ONLY).start()
        post(plane, CONFIGMAPS, configmap("changed", "old"))
        etcd.ctl("snapshot", "save", tmp_path / "backup.db")
        assert request(plane, "PUT", f"{CONFIGMAPS}/changed", configmap("changed", "new"))[0] == 200
        # The server renews its record every few seconds, so the backup is then older than an audit.
        written = etcd.revision
        eventually(lambda: etcd.revision > written + 1)
        # The server sees neither the outage nor the lower revision.
        plane.process.send_signal(signal.SIGSTOP)
        before = etcd.revision
        etcd.restore(tmp_path / "backup.db", *(BUMP if revision == "bumped" else ()))
        while revision == "passed" and etcd.revision <= before:
            etcd.put("/other", b"x")
        eventually(lambda: etcd.run("get", "/other", urls=address).returncode == 0)
        plane.process.send_signal(signal.SIGCONT)
        eventually(lambda: texts(plane) == {"changed": "old"})
        assert "another history" in said(plane)
        assert request(plane, "PUT", f"{CONFIGMAPS}/changed", configmap("changed", "again"))[0] == 200
    finally:
        proxy.kill()
        proxy.wait()


def test_a_start_waits_for_etcd(tmp_path, etcd):
    etcd = etcd()
    etcd.kill()
    plane = ControlPlane(tmp_path, "--etcd-servers", etcd.urls, *API_ONLY)
    began = time.monotonic()
    with pytest.raises(AssertionError, match="etcd is not available"):
        plane.start()
    assert plane.process.wait() == 75 and time.monotonic() - began >= 20
    (tmp_path / "stderr.txt").write_text("")
    plane.launch()
    eventually(lambda: "waiting for etcd" in said(plane))
    etcd.start()
    assert plane.process.stdout.readline().startswith("ready")


def test_an_unchanged_copy_is_kept(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd)
    post(plane, CONFIGMAPS, configmap("a"))
    assert plane.stop() == 0
    assert plane.start().get(f"{CONFIGMAPS}/a")
    assert "rebuilt" not in (plane.folder / "stderr.txt").read_text()


def test_one_revision_may_be_huge(tmp_path, etcd):
    """One transaction writes 12 MB, and another one deletes 20,000 keys."""
    limits = ["--max-txn-ops", "20000", "--max-request-bytes", str(32 << 20)]
    # etcd gives a request five seconds and two election timeouts.
    etcd = etcd(flags=[*limits, "--election-timeout=10000", "--unsafe-no-fsync"])
    plane = serve(tmp_path / "a", etcd, *API_ONLY)

    def put_at_once(prefix, count, text):
        def put(name):
            stored = {"apiVersion": "v1", "kind": "ConfigMap", **configmap(name, text)}
            entry = {"key": f"/registry/configmaps/default/{name}", "value": json.dumps(stored)}
            return {"requestPut": {field: base64.b64encode(value.encode()).decode() for field, value in entry.items()}}

        gateway = http.client.HTTPConnection("127.0.0.1", etcd.clients[0])
        gateway.request("POST", "/v3/kv/txn", json.dumps({"success": [put(f"{prefix}-{n}") for n in range(count)]}))
        assert gateway.getresponse().status == 200

    put_at_once("large", 12, "x" * 1_000_000)
    for part in range(10):
        put_at_once(f"small-{part}", 2000, "x")
    eventually(lambda: request(plane, "GET", f"{CONFIGMAPS}/small-9-1999")[0] == 200, 300)
    assert request(plane, "GET", f"{CONFIGMAPS}/large-11")[0] == 200
    assert etcd.ctl("del", "--prefix", "/registry/configmaps/default/").strip() == "20012"
    eventually(lambda: texts(plane) == {}, 300)
    post(plane, CONFIGMAPS, configmap("a"))


def test_the_copy_continues_after_a_full_disk(tmp_path, etcd):
    etcd = etcd()
    other = serve(tmp_path / "other", etcd, *API_ONLY)
    (tmp_path / "a").mkdir()
    with small_disk(tmp_path / "a/data", 96) as data:
        shutil.copytree(other.data / "pki", data / "pki")
        plane = serve(tmp_path / "a", etcd, *API_ONLY)
        ballast = fill(data)
        for number in range(100):
            assert request(other, "POST", CONFIGMAPS, configmap(f"c{number}", "x" * 900_000))[0] == 201
            status, answer = request(plane, "GET", f"{CONFIGMAPS}/c{number}")
            if status != 200:
                break
        assert status == 500 and "disk" in answer["message"], "never 404"
        eventually(lambda: plane.curl("/readyz")[0] == 500)
        ballast.unlink()
        eventually(lambda: request(plane, "GET", f"{CONFIGMAPS}/c{number}")[0] == 200)
        eventually(lambda: plane.curl("/readyz")[0] == 200)
        assert texts(plane) == texts(other)
        assert plane.stop() == 0


def test_clients_miss_no_change_after_an_export(tmp_path, etcd):
    etcd = etcd()
    own = ControlPlane(tmp_path, *API_ONLY).start()
    version = post(own, CONFIGMAPS, configmap("a"))["metadata"]["resourceVersion"]
    assert own.stop() == 0
    subprocess.run([BIN / "martlet", "store", "export", own.data, "--etcd", etcd.urls], check=True)
    assert etcd.revision > int(version)
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    assert first_event(plane, version)["object"]["code"] == 410
    assert first_event(plane, 10**9)["object"]["code"] == 410, "nor does a watch wait for a revision of another history"


def test_an_export_names_the_last_step_if_it_cannot_raise_the_revision(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    assert plane.stop() == 0
    moved = tmp_path / "moved"
    subprocess.run([BIN / "martlet", "store", "import", "--etcd", etcd.urls, "--data-dir", moved], check=True)
    words = [BIN / "martlet", "store", "export", moved, "--etcd", etcd.urls, "--etcd-prefix", "/back"]
    done = subprocess.run(words, check=False, capture_output=True, text=True)
    assert done.returncode == 1 and "not finished" in done.stderr
    [command] = [line.split() for line in done.stdout.splitlines() if "snapshot restore" in line]
    etcd.ctl("snapshot", "save", tmp_path / "exported.db")
    etcd.restore(tmp_path / "exported.db", *command[4:])
    assert etcd.revision > 10**9


def test_an_export_checks_the_limits_of_etcd_before_it_writes(tmp_path, etcd):
    etcd = etcd(flags=["--max-request-bytes=200000", "--max-txn-ops=16"])
    own = ControlPlane(tmp_path, *API_ONLY).start()
    # The second is also above gRPC's limit.
    for name, size in {"large": 250_000, "larger": 1_000_000, "fitting": 190_000}.items():
        assert request(own, "POST", CONFIGMAPS, configmap(name, "x" * size))[0] == 201
    assert own.stop() == 0
    message = fail("export", own.data, "--etcd", etcd.urls)
    assert "default/large has" in message and "default/larger has" in message and "fitting" not in message
    assert etcd.keys("/") == []
    own.start()
    for name in ("large", "larger"):
        assert request(own, "DELETE", f"{CONFIGMAPS}/{name}")[0] == 200
    assert own.stop() == 0
    count = int(succeed("export", own.data, "--etcd", etcd.urls).split()[0])
    assert len(etcd.keys("/")) == count and "/registry/configmaps/default/fitting" in etcd.keys("/")


def test_a_user_of_the_prefix_logs_in_again_whenever_users_change(tmp_path, etcd):
    key, public = tmp_path / "jwt.key", tmp_path / "jwt.pub"
    subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key], check=True)
    subprocess.run(["openssl", "ec", "-in", key, "-pubout", "-out", public], check=True, capture_output=True)
    tokens = f"jwt,pub-key={public},priv-key={key},sign-method=ES256,ttl=3s"
    etcd = etcd(flags=["--bcrypt-cost", "4", "--auth-token", tokens])
    for command in (
        "user add root:r", "user grant-role root root", "user add cluster:c", "role add cluster",
        "role grant-permission cluster --prefix readwrite /registry/", "user grant-role cluster cluster", "auth enable",
    ):
        etcd.ctl(*command.split())
    (tmp_path / "user").write_text("cluster:c\n")
    plane = serve(tmp_path / "a", etcd, "--etcd-user-file", tmp_path / "user", *API_ONLY)
    for number in range(5):
        etcd.ctl("--user", "root:r", "user", "add", f"other-{number}:o")
        post(plane, CONFIGMAPS, configmap(f"changed-{number}"))
    # Without a change of users, the next login is for an expired token.
    logins = 'grpc_server_started_total{grpc_method="Authenticate"'
    before = etcd.metric(logins)
    while etcd.metric(logins) == before:
        post(plane, CONFIGMAPS, {"metadata": {"generateName": "expired-"}})


def test_a_learner_among_the_servers_is_passed_over(tmp_path, etcd):
    etcd = etcd()
    etcd.add_learner()
    voter, learner = etcd.urls.split(",")
    eventually(lambda: etcd.run("endpoint", "status", urls=learner).returncode == 0)
    # The first server is a random one.
    plane = ControlPlane(tmp_path, "--etcd-servers", ",".join([learner] * 20 + [voter]), *API_ONLY).start()
    post(plane, CONFIGMAPS, configmap("a"))


@contextlib.contextmanager
def proxy_that_sends_goaway(etcd):
    """Yields the URL of a gRPC proxy that closes each connection gracefully after ten seconds.

    The server must prove its copy on each connection, which takes seconds on a busy machine."""
    grpc = pytest.importorskip("grpc")
    channel = grpc.insecure_channel(etcd.urls.removeprefix("http://"))

    class Forwarder(grpc.GenericRpcHandler):
        def service(self, details):
            def forward(requests, context):
                call = channel.stream_stream(details.method)(requests)
                context.add_callback(call.cancel)
                try:
                    yield from call
                except grpc.RpcError as error:
                    context.abort(error.code(), error.details())

            return grpc.stream_stream_rpc_method_handler(forward)

    server = grpc.server(ThreadPoolExecutor(32), [Forwarder()], options=[("grpc.max_connection_age_ms", 10_000)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield f"http://127.0.0.1:{port}"
    finally:
        server.stop(None)
        channel.close()


def test_no_write_fails_because_of_goaway(tmp_path, etcd):
    etcd = etcd()
    watches = 'grpc_server_started_total{grpc_method="Watch"'
    # On a busy machine, the proxy is too slow for the concurrent writes of a first start.
    assert ControlPlane(tmp_path, "--etcd-servers", etcd.urls, *API_ONLY).start().stop() == 0
    with proxy_that_sends_goaway(etcd) as url:
        plane = ControlPlane(tmp_path, "--etcd-servers", url, *API_ONLY).start()
        last, number = etcd.metric(watches) + 2, 0
        while etcd.metric(watches) < last:
            number += 1
            assert request(plane, "POST", CONFIGMAPS, configmap(f"c{number}"))[0] == 201
            time.sleep(0.05)
        assert len(texts(plane)) == number


def test_a_restore_is_noticed_although_it_has_the_same_last_deletion(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    for name in "ab":
        post(plane, CONFIGMAPS, configmap(name))
    plane.process.send_signal(signal.SIGSTOP)
    etcd.ctl("snapshot", "save", tmp_path / "backup.db")
    etcd.put("/other", b"x")
    etcd.ctl("del", "/registry/configmaps/default/a")
    plane.process.send_signal(signal.SIGCONT)
    eventually(lambda: texts(plane) == {"b": "x"})
    plane.process.send_signal(signal.SIGSTOP)
    etcd.restore(tmp_path / "backup.db")
    for name in "ba":
        etcd.ctl("del", f"/registry/configmaps/default/{name}")
    plane.process.send_signal(signal.SIGCONT)
    assert eventually(lambda: [texts(plane)]) == [{}]
