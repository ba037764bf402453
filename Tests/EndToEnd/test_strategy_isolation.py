"""Custom strategies run in a confined process, and the status compares the members' libraries."""
import hashlib
import json
import shutil
import socket
import subprocess
from contextlib import closing, suppress
from pathlib import Path

import pytest

from members import Members, ask, connect
from plane import ROOT, STRATEGIES, ControlPlane
from waiting import eventually

GROUP = "/apis/scheduling.martlet.dev/v1"
POLICY = f"{GROUP}/schedulingpolicies/default"
PODS = "/api/v1/namespaces/default/pods"
PLAIN_OBJECTS = ["--disable-admission-plugins", "ServiceAccount,TaintNodesByCondition"]
SCHEDULER_ONLY = ["--disable", "controllers", *PLAIN_OBJECTS]


def request(plane, method, path, body=None):
    with closing(connect(plane)) as connection:
        code, response = ask(connection, method, path, body)
    assert code < 300, response
    return response


def select(plane, strategy):
    patch = json.dumps({"spec": {"strategy": strategy}})
    assert plane.curl(POLICY, "-XPATCH", "-HContent-Type: application/merge-patch+json", "-d", patch)[0] == 200
    return True


def status(plane):
    return request(plane, "GET", POLICY)["status"]


def condition(plane, kind):
    return {one["type"]: one for one in status(plane)["conditions"]}[kind]


def create_pod(plane, name, millicores):
    container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": f"{millicores}m"}}}
    request(plane, "POST", PODS, {"metadata": {"name": name}, "spec": {"containers": [container]}})


def place(plane, name, millicores):
    create_pod(plane, name, millicores)
    eventually(lambda: request(plane, "GET", f"{PODS}/{name}")["spec"]["nodeName"])


def permit(plane, text, mode=0o644):
    file = plane.folder / "plugins/libmartlet-faulty.permissions"
    file.write_text(text)
    file.chmod(mode)


def workers(plane):
    found = []
    for command in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):  # The process has exited.
            found += [command] if f"\0worker\0{plane.folder}/".encode() in command.read_bytes() else []
    return found


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """A stopped server whose policy names the faulty strategy."""
    folder = tmp_path_factory.mktemp("isolation")
    (folder / "plugins").mkdir()
    (folder / "output").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        subprocess.run(
            ["clang", "-shared", "-fPIC", f"-I{ROOT}/Sources/SchedulerPlugins/CSchedulerABI/include",
             f'-DKEY="{folder}/data/pki/ca.key"', f'-DOUTPUT="{folder}/output/file"',
             f"-DPORT={listener.getsockname()[1]}", Path(__file__).with_name("faulty_strategy.c"),
             "-o", folder / "plugins/libmartlet-faulty.so"], check=True, umask=0o022)
        plane = ControlPlane(folder, "--disable", "controllers,scheduler", *PLAIN_OBJECTS).start()
        for name in "abc":
            room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
            request(plane, "POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {"allocatable": room}})
        select(plane, "faulty")
        assert plane.stop() == 0
        plane.flags = (*SCHEDULER_ONLY, "--plugin-dir", folder / "plugins")
        plane.environment["TEST_SECRET"] = "secret"
        yield plane


@pytest.fixture
def server(installed):
    """A restart loads the strategy again, without the time that a trial takes."""
    permit(installed, "memory 100Mi")
    installed.start()
    eventually(lambda: status(installed)["active"]["version"] == "1.0 beta")
    yield installed
    assert installed.stop() == 0


@pytest.mark.parametrize(("millicores", "fault"), [
    (11, "crashes with signal 11"), (12, "ends its process"), (13, "does not answer"), (14, "does not answer"),
    (15, "uses more than 100 MiB of memory")])
def test_a_fault_affects_only_its_pod(server, millicores, fault):
    eventually(lambda: condition(server, "Active")["status"] == "True")
    first = eventually(lambda: workers(server))
    place(server, f"trigger-{millicores}", millicores)
    assert eventually(lambda: condition(server, "Active")["message"]) == (
        f"strategy faulty {fault} for pod default/trigger-{millicores}; the pod gets the scores of spread")
    eventually(lambda: len(found := workers(server)) == 1 and found != first)
    place(server, f"after-{millicores}", 1)
    assert status(server)["active"]["id"] == "faulty" and status(server)["active"]["failedCalls"] == 1


def test_overwritten_input_does_not_reach_the_server(server):
    for number in range(3):
        place(server, f"overwriting-{number}", 16)
    assert "gives scores that are not between" in eventually(lambda: condition(server, "Active")["message"])


def test_a_crash_affects_only_one_explanation(server):
    def explain(pod):
        return request(server, "GET", f"{GROUP}/namespaces/default/podplacements/{pod}")["status"]

    place(server, "inexplicable", 17)
    place(server, "plain", 100)
    assert "strategy faulty crashes with signal 6" in explain("inexplicable")["message"]
    assert explain("plain")["nodes"][0]["scores"] == {"Lucky number": 7}
    assert status(server)["active"]["id"] == "faulty"


def test_a_strategy_has_only_its_permissions(server):
    def report(permissions, mode=0o644):
        permit(server, permissions, mode)
        simulation = {"spec": {"strategy": "faulty", "config": {"report": True}}}
        with closing(connect(server)) as connection:
            return ask(connection, "POST", f"{GROUP}/schedulingsimulations", simulation)[1]["message"]

    assert "it has threads." in report("")
    assert "it has threads read." in report(f"read {server.folder}")
    assert "it has threads write." in report(f"write {server.folder}/output")
    assert "it has threads network env." in report("# Prices\nnetwork\nenv TEST_SECRET\n")
    assert "it has threads read write network signals." in report("unconfined")
    assert "line 2 of" in report("network\nread relative")
    assert "No such file or directory" in report(f"read {server.folder}/absent")
    assert "may be written to by others" in report("network", 0o666)


def test_no_worker_is_left_behind(server):
    def logged(text):
        return (server.folder / "stderr.txt").read_text().count(text)

    destroyed = logged("is destroyed")
    request(server, "POST", f"{GROUP}/schedulingsimulations", {"spec": {"nodes": [{"like": "a", "count": 1}]}})
    eventually(lambda: logged("is destroyed") > destroyed and len(workers(server)) == 1)
    spins = logged("spins")
    create_pod(server, "orphan", 13)
    eventually(lambda: logged("spins") > spins)
    server.kill()
    eventually(lambda: not workers(server))
    server.start()
    request(server, "DELETE", f"{PODS}/orphan?gracePeriodSeconds=0")


def test_the_status_compares_the_libraries_of_all_members(tmp_path):
    library = STRATEGIES / "libmartlet-bin-packing.so"

    def install(plane, suffix=b""):
        new = plane.folder / "new.so"
        new.write_bytes(library.read_bytes() + suffix)
        new.chmod(0o755)
        shutil.move(new, plane.folder / library.name)

    def digests():
        reported = [one for one in status(first)["libraries"] if one["state"] != "Unknown"]
        return {one["member"]: one.get("sha256") for one in reported}

    members = Members(tmp_path, 3, *SCHEDULER_ONLY)
    first, second, third = members.planes
    for plane in members.planes:
        plane.flags += ("--plugin-dir", plane.folder)
    install(first)
    install(second, b"\0")
    # Without a file, the included library would count. One that anybody can write is rejected.
    install(third)
    (third.folder / library.name).chmod(0o777)
    members.start()
    eventually(lambda: select(first, "bin-packing"))
    right, other = (hashlib.sha256(library.read_bytes() + suffix).hexdigest() for suffix in (b"", b"\0"))
    eventually(lambda: digests() == {"n1": right, "n2": other, "n3": None})
    warning = eventually(lambda: condition(first, "LibrariesMatch")["message"])
    assert f"{library.name} differs on n" in warning
    assert f"{library.name} is missing on n3" in warning

    for plane in members.planes:
        install(plane)
    eventually(lambda: select(first, "spread"))
    eventually(lambda: "libraries" not in status(first))
    eventually(lambda: select(first, "bin-packing"))
    eventually(lambda: condition(first, "LibrariesMatch")["status"] == "True")
    members.stop()
