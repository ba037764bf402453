"""What the tests with real clients share: a control plane, and how to call kubectl.

MARTLET_CLIENTS is the folder with the clients; tools/test sets it.
"""
import json
import os
import re
import subprocess
import zlib

import pytest

import evidence
import scratch
import skips
from etcd import Etcd
from members import ask, connect
from plane import CLIENTS, ELECTION_TIMEOUT, ControlPlane
from production import is_populated, shared_plane
from waiting import PATIENCE_SECONDS, eventually

KUBECTLS = {"1.20": CLIENTS / "kubectl-1.20/kubectl", "new": CLIENTS / "kubectl-new/kubectl"}


def pytest_configure(config):
    config.addinivalue_line("markers", "release: needs the optimized binary or its packages")
    config.addinivalue_line("markers", "self_checks: also runs on a debug build, which checks its shortcuts")
    config.addinivalue_line("markers", "debug: needs the fault injection of a debug build")
    config.pluginmanager.register(scratch)
    config.pluginmanager.register(skips)
    # The backtrace of a crash takes so long in a debug build that it looks like a hang.
    os.environ["SWIFT_BACKTRACE"] = "enable=no"
    ControlPlane.member_flags = (ELECTION_TIMEOUT,)
    os.environ["KUBERC"] = "off"
    # kubectl spends up to a quarter of its CPU time on garbage collection.
    os.environ["GOGC"] = "300"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    report = yield
    if report.failed:
        report.sections += evidence.sections()
    return report


class Kubectl:
    def __init__(self, program, plane):
        self.program, self.plane = program, plane

    def run(self, *words, stdin=None):
        # kubectl 1.20 does not read the variable.
        done = subprocess.run(
            [self.program, "--kubeconfig", self.plane.kubeconfig, "--cache-dir", os.environ["KUBECACHEDIR"], *words],
            input=stdin, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)
        evidence.note_response(f"kubectl {' '.join(map(str, words))}", done.stdout + done.stderr)
        return done

    def __call__(self, *words, stdin=None):
        """Standard output of a call that succeeds."""
        done = self.run(*words, stdin=stdin)
        assert done.returncode == 0, f"kubectl {' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def json(self, *words):
        return json.loads(self(*words, "-o", "json"))


def end_servers_afterwards():
    shared, logs = len(ControlPlane.made), len(evidence.LOGS)
    evidence.RESPONSES.clear()
    yield
    for plane in ControlPlane.made[shared:]:
        if plane.process and plane.process.poll() is None:
            plane.kill()
    del ControlPlane.made[shared:], evidence.LOGS[logs:]


@pytest.fixture(autouse=True)
def no_servers_are_left():
    """Ends the test's own servers, which would take time from all further tests."""
    yield from end_servers_afterwards()


@pytest.fixture(autouse=True, scope="module")
def files_share_nothing(temporary_files, tmp_path_factory):
    # kubectl and Helm cache discovery by address, which an earlier server may have had.
    os.environ["KUBECACHEDIR"] = str(tmp_path_factory.mktemp("kube-cache"))
    yield from end_servers_afterwards()


@pytest.fixture
def etcd(tmp_path):
    made = []

    def make(**options):
        made.append(Etcd(tmp_path, **options))
        return made[-1]

    yield make
    for one in made:
        one.stop()


@pytest.fixture(scope="module")
def plane(tmp_path_factory):
    """A server with production settings. A test that needs other settings starts its own ControlPlane."""
    with shared_plane(tmp_path_factory.mktemp("plane")) as plane:
        yield plane


@pytest.fixture(params=list(KUBECTLS))
def kubectl(request, plane, tmp_path):
    program = KUBECTLS[request.param]
    if not program.exists():
        pytest.skip(f"kubectl {request.param} could not be fetched")
    return Kubectl(program, plane)


@pytest.fixture
def namespace(kubectl, request):
    # Long names differ only in their parameters, and the previous namespace may still be terminating.
    start = re.sub(r"[^a-z0-9]+", "-", request.node.name.lower())[:41].strip("-")
    name = f"{start}-{zlib.crc32(request.node.name.encode()):08x}"
    status, response = ask(connect(kubectl.plane), "POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    assert status == 201, response
    eventually(lambda: is_populated(kubectl.plane, name))
    yield name
    status, response = ask(connect(kubectl.plane), "DELETE", f"/api/v1/namespaces/{name}")
    assert status == 200, response
