"""What the tests with real clients share: the fixtures that every file can use.

MARTLET_CLIENTS is the folder with the clients, which clients.py fetches.
"""
import os
import re
import zlib

import pytest

import clients
import evidence
import order
import scratch
import seeds
import skips
from etcd import Etcd
from kubectl import KUBECTL_VERSIONS, Kubectl
from members import ask, connect
from plane import ELECTION_TIMEOUT, ControlPlane
from production import is_populated, shared_plane
from waiting import eventually


def pytest_configure(config):
    config.addinivalue_line("markers", "release: needs the optimized binary or its packages")
    config.addinivalue_line("markers", "self_checks: also runs on a debug build, which checks its shortcuts")
    config.addinivalue_line("markers", "debug: runs only on a debug build, for its fault injection or self-checks")
    config.pluginmanager.register(clients)
    config.pluginmanager.register(order)
    config.pluginmanager.register(scratch)
    config.pluginmanager.register(seeds)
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


@pytest.fixture(params=KUBECTL_VERSIONS)
def kubectl(request, plane):
    return Kubectl(plane, version=request.param)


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
