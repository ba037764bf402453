"""However the process dies, the log names the request or the object that it was working on.

A debug build overflows its stack, or sends itself SIGKILL, at the place that MARTLET_TRAP_AT names."""

import contextlib
import http.client
import json
import os
import signal
import ssl
import subprocess

import pytest

from metered_server import is_runnable
from plane import BIN, ControlPlane
from waiting import PATIENCE_SECONDS, eventually

MAPS = "/api/v1/namespaces/default/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
API_ONLY = ("--disable", "controllers,scheduler")
HEADERS = {"Authorization": "Bearer admin-token", "Content-Type": "application/json"}
SPEC = {"containers": [{"name": "a", "image": "a"}]}
SIGNALS = {"overflow": signal.SIGSEGV, "kill": signal.SIGKILL}
IN_PROGRESS = "in progress when the previous process ended: "
#: An offset in the file of work in progress.
BOOT_ID = 16


def connect(plane):
    address = plane.url.removeprefix("https://")
    return http.client.HTTPSConnection(address, context=ssl._create_unverified_context(), timeout=PATIENCE_SECONDS)


def ask(connection, method, path, body=None):
    connection.request(method, path, body and json.dumps(body), HEADERS)
    response = connection.getresponse()
    response.read()
    return response.status


def log(plane):
    return (plane.folder / "stderr.txt").read_text()


def doomed(folder, at, by):
    plane = ControlPlane(folder, *API_ONLY)
    plane.environment |= {"MARTLET_TRAP_AT": at, "MARTLET_TRAP_BY": by}
    return plane.start()


def with_objects(folder, at, by):
    plane = doomed(folder, at, by)
    connection = connect(plane)
    for name in ("fatal", "harmless"):
        template = {"metadata": {"labels": {"app": name}}, "spec": SPEC}
        spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
        assert ask(connection, "POST", DEPLOYMENTS, {"metadata": {"name": name}, "spec": spec}) == 201
    return plane


def die_at_start(plane, by):
    plane.flags = ()
    plane.launch()
    assert plane.process.wait(PATIENCE_SECONDS) == -SIGNALS[by]


def on_event_loop(plane):
    ask(connect(plane), "GET", f"{MAPS}/fatal?secret=hunter2")


def with_prepared_head(plane):
    connection = connect(plane)
    for name in "abcd":
        assert ask(connection, "POST", MAPS, {"metadata": {"name": name}}) == 201
    for name in [*"abcd", "fatal"]:
        assert ask(connection, "GET", f"{MAPS}/{name}") == 200


def in_thread_pool(plane):
    ask(connect(plane), "PUT", f"{MAPS}/fatal", {"metadata": {"name": "fatal"}, "data": {"a": "hunter2" * 9000}})


def in_bulk(plane):
    manifest = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "fatal", "namespace": "default"}}
    # With -o, it does not read the object first.
    words = [BIN / "martlet-wire", "apply", "--server-side", "-o", "name", "--kubeconfig", plane.kubeconfig, "-f", "-"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, text=True) as client:
        client.stdin.write(json.dumps(manifest))
        client.stdin.close()
        plane.process.wait(PATIENCE_SECONDS)
        client.kill()


@pytest.mark.parametrize("by", SIGNALS)
@pytest.mark.parametrize(
    ("send", "verb"),
    [(on_event_loop, "get"), (with_prepared_head, "get"), (in_thread_pool, "update"), (in_bulk, "patch")],
)
@pytest.mark.debug
def test_a_request_is_named(tmp_path, send, verb, by):
    plane = doomed(tmp_path, "request/configmaps/fatal", by)
    with contextlib.suppress(OSError, http.client.HTTPException):
        send(plane)
    assert plane.process.wait(PATIENCE_SECONDS) == -SIGNALS[by]
    record = (plane.data / "crashes.in-progress").read_text("latin-1")
    if by == "kill":
        plane.start()
    start = IN_PROGRESS if by == "kill" else "crash in "
    [line] = [line for line in log(plane).splitlines() if start + "request" in line]
    assert f"request {verb} configmaps default/fatal by user " in line and line.endswith("admin")
    assert "hunter2" not in log(plane) + record and "admin-token" not in log(plane) + record


def test_open_watches_take_no_slots_and_a_regular_exit_leaves_no_record(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    watch = connect(plane)
    watch.request("GET", f"{MAPS}?watch=1", headers=HEADERS)
    response = watch.getresponse()
    assert response.status == 200
    # The thread that sent the headers has a slot until it returns.
    eventually(lambda: not is_runnable(plane.process))
    plane.kill()
    for _ in range(2):
        assert plane.start().stop() == 0
    assert log(plane).count("the previous process was killed") == 1 and "request watch" not in log(plane)


@pytest.mark.debug
def test_an_object_that_overflows_a_controller_is_skipped(tmp_path):
    plane = with_objects(tmp_path, "deployment-controller//fatal", "overflow")
    assert plane.stop() == 0
    for _ in range(2):
        die_at_start(plane, "overflow")
    assert log(plane).count("crash in deployment-controller, working on default/fatal") == 2
    plane.start()
    eventually(lambda: "skips default/fatal" in log(plane) and plane.get(f"{DEPLOYMENTS}/harmless")["status"])


@pytest.mark.debug
def test_kills_are_logged_and_cause_no_skip(tmp_path):
    plane = with_objects(tmp_path, "deployment-controller//fatal", "kill")
    assert plane.stop() == 0
    for _ in range(3):
        die_at_start(plane, "kill")
    # To the next process, it looks as if the machine had restarted.
    with open(plane.data / "crashes.in-progress", "r+b") as file:
        os.pwrite(file.fileno(), b"z", BOOT_ID)
    del plane.environment["MARTLET_TRAP_AT"]
    plane.start()
    eventually(lambda: plane.get(f"{DEPLOYMENTS}/fatal")["status"])
    assert log(plane).count(IN_PROGRESS + "deployment-controller, working on default/fatal") == 3
    assert log(plane).count("the machine stopped") == 1


@pytest.mark.parametrize("by", SIGNALS)
@pytest.mark.debug
def test_a_separate_scheduler_names_its_pod(tmp_path, by):
    plane = ControlPlane(tmp_path, *API_ONLY, "--disable-admission-plugins=ServiceAccount").start()
    pod = {"metadata": {"name": "fatal"}, "spec": SPEC}
    assert ask(connect(plane), "POST", "/api/v1/namespaces/default/pods", pod) == 201
    words = [BIN / "martlet", "kube-scheduler", f"--kubeconfig={plane.kubeconfig}", "--secure-port=0"]
    words += ["--leader-elect=false", *([f"--crash-history-file={tmp_path}/history"] if by == "kill" else [])]
    environment = os.environ | plane.environment | {"MARTLET_TRAP_AT": "scheduler/Pod/fatal", "MARTLET_TRAP_BY": by}
    for _ in range(2 if by == "kill" else 1):
        done = subprocess.run(words, env=environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        assert done.returncode == -SIGNALS[by], done.stderr
    assert "scheduler, working on Pod default/fatal" in done.stderr


def test_the_server_runs_without_the_file(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    # The next write to the mapping raises SIGBUS, as on a failed disk.
    os.truncate(plane.data / "crashes.in-progress", 0)
    assert plane.curl(MAPS)[0] == 200 and plane.stop() == 0
    assert "work in progress is not recorded until the next start" in log(plane)
    (plane.data / "crashes.in-progress").mkdir()
    assert plane.start().curl(MAPS)[0] == 200
    assert "a kill will leave no trace" in log(plane)
