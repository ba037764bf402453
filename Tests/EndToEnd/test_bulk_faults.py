"""The bulk service and its clients while members fail. test_go_module.py has the same trial for Go."""
import collections
import contextlib
import itertools
import json
import pathlib
import select
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import urllib.parse

import pytest
import yaml

import bulk_service
from bulk_programs import python_environment
from bulk_service import bulk as bulk
from bulk_trial import run_trial
from members import Members, ask, connect, is_leader
from plane import BIN, ROOT, ControlPlane
from waiting import eventually

API_ONLY = ("--disable", "controllers,scheduler")


def test_the_python_client_creates_each_job_once(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", python_environment(tmp_path)["PYTHONPATH"])
    program = ROOT / "Tests/EndToEnd/create_jobs.py"
    run_trial(tmp_path, lambda *arguments: [sys.executable, program, *map(str, arguments)])


def test_submit_creates_each_job_once(tmp_path):
    def command(kubeconfig, namespace, count):
        job = """---
apiVersion: batch/v1
kind: Job
metadata: {generateName: task-}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: task, args: ["%d"]}]}}}
"""
        file = tmp_path / "jobs.yaml"
        file.write_text("".join(job % number for number in range(count)))
        return [BIN / "martlet-wire", "submit", "--kubeconfig", kubeconfig, "-n", namespace, "-f", file]

    run_trial(tmp_path, command)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    plane = ControlPlane(tmp_path_factory.mktemp("submit"), *API_ONLY).start()
    yield plane
    assert plane.stop() == 0


def submit_through_balancer(plane, folder, objects, *flags, is_cut=lambda number: False):
    done = run_through_balancer(plane, folder, objects, "submit", *flags, is_cut=is_cut)
    return done.returncode, done.stderr


def run_through_balancer(plane, folder, objects, *words, is_cut):
    """`is_cut(number)` is asked before each piece of data from the server, and closes the connection of that number."""
    config = yaml.safe_load(pathlib.Path(plane.kubeconfig).read_text())
    cluster = config["clusters"][0]["cluster"]
    url = urllib.parse.urlsplit(cluster["server"])
    numbers = itertools.count()

    def forward(caller, *_):
        number = next(numbers)
        with socket.create_connection((url.hostname, url.port)) as member, contextlib.suppress(ConnectionError):
            while data := (source := select.select([caller, member], [], [])[0][0]).recv(65536):
                if source is member and is_cut(number):
                    return
                (member if source is caller else caller).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), forward) as balancer:
        threading.Thread(target=balancer.serve_forever, args=(0.05,), daemon=True).start()
        cluster["server"] = f"https://127.0.0.1:{balancer.server_address[1]}"
        (folder / "config").write_text(json.dumps(config))
        (folder / "objects.json").write_text("\n".join(map(json.dumps, objects)))
        done = subprocess.run([BIN / "martlet-wire", *words, "--kubeconfig", "config", "-f", "objects.json"],
                              cwd=folder, capture_output=True, text=True)
        balancer.shutdown()
    return done


def secret(name, **fields):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, **fields}


def test_submit_finds_the_bulk_service_although_its_first_connections_fail(server, tmp_path):
    result = submit_through_balancer(server, tmp_path, [secret("first")], "--atomic", is_cut=lambda number: number < 2)
    assert result == (0, "1 of 1 objects created\n")


def test_submit_continues_after_an_object_or_an_error_that_is_too_large(server, tmp_path):
    large = secret("large", stringData={"a": "x" * (4 << 20)})
    # The error repeats the name several times.
    status, text = submit_through_balancer(server, tmp_path, [secret("a"), large, secret("X" * 10**6), secret("b")])
    assert status == 1 and "2 of 4 objects created" in text, text[:1000]
    assert "objects.json, line 2: Secret: Request entity too large" in text and "objects.json, line 3: Secret: " in text


def test_submit_finds_a_lost_create_whose_object_is_replaced(server, tmp_path):
    secrets = "/api/v1/namespaces/default/secrets"

    def replace_and_cut(number):
        if number != 1 or ask(connect(server), "DELETE", f"{secrets}/lost")[0] != 200:
            return False
        return ask(connect(server), "POST", secrets, secret("lost"))[0] == 201

    result = submit_through_balancer(server, tmp_path, [secret("lost")], is_cut=replace_and_cut)
    assert result == (0, "1 of 1 objects created\n")


def test_an_atomic_apply_whose_response_is_lost_brings_back_no_deleted_object(server, tmp_path):
    secrets = "/api/v1/namespaces/default/secrets"
    same = secret("same", stringData={"a": "b"})
    assert run_through_balancer(server, tmp_path, [same], "apply", "--atomic", is_cut=lambda _: False).returncode == 0
    cuts = []

    def delete_and_cut(number):
        if cuts or ask(connect(server), "DELETE", f"{secrets}/finished")[0] != 200:
            return False
        cuts.append(number)
        return True

    objects = [secret("finished"), same]
    done = run_through_balancer(server, tmp_path, objects, "apply", "--atomic", is_cut=delete_and_cut)
    assert cuts and (done.returncode, done.stdout) == (0, "secret/finished created\nsecret/same unchanged\n"), done
    assert ask(connect(server), "GET", f"{secrets}/finished")[0] == 404


@pytest.mark.parametrize("transport", ["bulk", "rest"])
@pytest.mark.parametrize("action", ["create", "patch", "server-side", "delete"])
def test_a_write_whose_response_is_lost_takes_effect_once(server, tmp_path, action, transport):
    """Another client undoes the write before the connection closes."""
    name = f"{action}-{transport}"
    secrets = "/api/v1/namespaces/default/secrets"
    others = secret(name, data={"key": "b3RoZXI="})
    cuts = []

    def data():
        code, stored = ask(connect(server), "GET", f"{secrets}/{name}")
        return stored["data"] if code == 200 else None

    own = secret(name, data={"key": "b3du"})
    before = others["data"] if action in ("patch", "delete") else None
    if before:
        assert ask(connect(server), "POST", secrets, others)[0] == 201

    def undo_and_cut(number):
        if cuts or data() == before:
            return False
        cuts.append(number)
        method = {"patch": "PUT", "delete": "POST"}.get(action, "DELETE")
        target = secrets if method == "POST" else f"{secrets}/{name}"
        assert ask(connect(server), method, target, others if before else None)[0] < 300
        return True

    words = {"delete": ["delete"], "server-side": ["apply", "--server-side"]}.get(action, ["apply"])
    flags = ["--request-timeout=2m"] * (transport == "rest")
    done = run_through_balancer(server, tmp_path, [own], *words, *flags, is_cut=undo_and_cut)
    is_unknown = transport == "rest" or action == "delete"
    assert cuts and data() == before
    assert (done.returncode, "unknown outcome" in done.stderr, not done.stdout) == (is_unknown,) * 3, done


def test_a_repeated_apply_still_takes_over_the_client_side_fields(server, tmp_path):
    path = "/api/v1/namespaces/default/secrets/taken"
    first = secret("taken", data={"old": "YQ=="})
    assert run_through_balancer(server, tmp_path, [first], "apply", is_cut=lambda _: False).returncode == 0
    cuts = []

    def cut(number):
        if cuts or "new" not in server.get(path)["data"]:
            return False
        cuts.append(number)
        return True

    second = secret("taken", data={"new": "YQ=="})
    done = run_through_balancer(server, tmp_path, [second], "apply", "--server-side", is_cut=cut)
    assert cuts and (done.returncode, done.stdout) == (0, "secret/taken configured\n"), done
    assert server.get(path)["data"] == second["data"]


def check_effects(bulk, plane, interrupt):
    """Interrupts a stream with every kind of operation, and compares each effect with the stored objects."""
    kinds = ("create", "update", "apply", "merge", "json", "delete")
    work = [(kind, f"{kind}-{number}") for number in range(150) for kind in kinds]

    def config_map(value, **metadata):
        body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"v": value}}
        return json.dumps(body).encode()

    def operation(number, kind, name):
        target = bulk_service.target(bulk, name)
        append = b'[{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/new"}]'
        return bulk.Operation(id=number, **{
            "create": {"create": bulk.Create(object=config_map("new", generateName=f"{name}.x"))},
            "update": {"update": bulk.Update(object=config_map("new", name=name, resourceVersion=versions.get(name)))},
            "apply": {"apply": bulk.Apply(object=config_map("new", name=name), force=True)},
            "merge": {"target": target, "patch": bulk.Patch(patch=b'{"data": {"v": "new"}}')},
            "json": {"target": target, "patch": bulk.Patch(type=bulk.PATCH_TYPE_JSON, patch=append)},
            "delete": {"target": target, "delete": bulk.Delete()},
        }[kind])

    with bulk_service.connect(plane) as channel:
        stub = bulk.Stub(channel)
        versions = {outcome.name: outcome.resource_version for outcome in stub.Write(bulk_service.batch(bulk, [
            bulk.Operation(create=bulk.Create(
                object=config_map("old", name=name, finalizers=["example.com/old"] * (kind == "json"))))
            for kind, name in work if kind != "create"])).outcomes}
        operations = [operation(number, *one) for number, one in enumerate(work)]
        call = stub.Submit(bulk_service.batch(bulk, operations[start:start + 6], field_manager="test")
                           for start in range(0, len(work), 6))
        results = [next(call)]
        interrupt()
        outcomes = {outcome.id: outcome for result in [*results, *call] for outcome in result.outcomes}
    times = collections.Counter(name for kind, name in work if kind == "delete")
    for item in eventually(lambda: plane.get("/api/v1/namespaces/default/configmaps"))["items"]:
        name = item["metadata"]["name"].split(".")[0]
        times[name] += item["metadata"].get("finalizers", []).count("example.com/new")
        times[name] += (item.get("data") == {"v": "new"}) - name.startswith("delete-")
    for number, (kind, name) in enumerate(work):
        outcome = outcomes[number]
        if outcome.effect == bulk.EFFECT_UNKNOWN:
            assert kind in ("update", "json") and outcome.code == 504 and times[name] <= 1, (name, outcome)
        else:
            assert (outcome.effect, outcome.code // 100, times[name]) == (bulk.EFFECT_DONE, 2, 1), (name, outcome)
    print(sum(outcome.effect == bulk.EFFECT_UNKNOWN for outcome in outcomes.values()), "unknown")


def test_effects_are_true_when_the_leader_stalls(bulk, tmp_path):
    members = Members(tmp_path, 3, *API_ONLY).start()
    leader = members.planes[members.leader()]
    followers = [plane for plane in members.planes if plane is not leader]

    def stall():
        leader.process.send_signal(signal.SIGSTOP)
        eventually(lambda: any(map(is_leader, followers)))
        leader.process.send_signal(signal.SIGCONT)

    check_effects(bulk, followers[0], stall)


def test_effects_are_true_when_etcd_is_killed(bulk, tmp_path, etcd):
    store = etcd()

    def restart():
        store.kill()
        store.start()

    check_effects(bulk, ControlPlane(tmp_path, "--etcd-servers", store.urls, *API_ONLY).start(), restart)
