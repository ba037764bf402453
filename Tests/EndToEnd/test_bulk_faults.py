"""The bulk service and its clients while members fail. test_go_module.py has the same trial for Go."""
import collections
import json
import shutil
import signal
import subprocess
import sys

import bulk_service
from bulk_service import bulk as bulk
from bulk_trial import run_trial
from members import Members, is_leader
from plane import BIN, ROOT, ControlPlane
from waiting import eventually

API_ONLY = ("--disable", "controllers,scheduler")


def test_the_python_client_creates_each_job_once(tmp_path, monkeypatch):
    package = shutil.copytree(ROOT / "packaging/python", tmp_path / "python")
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "proto", f"--python_out={package}",
                    "martlet/bulk/v1/bulk.proto"], check=True)
    monkeypatch.setenv("PYTHONPATH", str(package))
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
