"""A quota follows its spec, and is corrected, while its usage changes without a pause."""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import threading
import time

import pytest

from etcd import serve
from members import Members, ask, connect
from plane import ControlPlane
from production import is_populated
from waiting import eventually

BASE = "/api/v1/namespaces/default"
QUOTA, SECRETS = f"{BASE}/resourcequotas/team", f"{BASE}/secrets"
WRITERS, KEPT_PER_WRITER = 9, 3
IDLE = 20


@pytest.fixture(params=["one member", "three members", "etcd"])
def planes(request, tmp_path, etcd):
    if request.param == "three members":
        return Members(tmp_path).start().planes
    return [serve(tmp_path / "server", etcd()) if request.param == "etcd" else ControlPlane(tmp_path).start()]


def write(plane, writer: int, done: threading.Event) -> None:
    """Creates Secrets, and deletes the oldest of them."""
    connection, kept = connect(plane), collections.deque()
    for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count()):
        status, response = ask(connection, "POST", SECRETS, {"metadata": {"name": f"s{writer}-{number}"}})
        assert status == 201 or "exceeded quota" in response["message"], response
        if status == 201:
            kept.append(response["metadata"]["name"])
        if len(kept) > KEPT_PER_WRITER:
            assert ask(connection, "DELETE", f"{SECRETS}/{kept.popleft()}")[0] == 200


@contextlib.contextmanager
def busy(planes):
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, planes[number % len(planes)], number, done) for number in range(WRITERS)]
        try:
            yield
        finally:
            done.set()
        for writer in writers:
            writer.result()


def patch(plane, path: str, body: dict) -> None:
    flags = ("-X", "PATCH", "-H", "Content-Type: application/merge-patch+json", "-d", json.dumps(body))
    status, response = plane.curl(path, *flags)
    assert status == 200, response


def error(plane, resource: str) -> int:
    """What the quota counts too much, at one revision."""
    secrets = plane.get(SECRETS)
    at = f"resourceVersion={secrets['metadata']['resourceVersion']}&resourceVersionMatch=Exact"
    [quota] = plane.get(f"{BASE}/resourcequotas?{at}")["items"]
    return int(quota["status"]["used"][resource]) - len(secrets["items"])


def test_only_one_writer_of_the_usage_wins(tmp_path):
    plane = ControlPlane(tmp_path, "--controllers=*,-resourcequota-controller").start()
    quota = {"metadata": {"name": "team"}, "spec": {"hard": {"secrets": "1k"}}}
    assert ask(connect(plane), "POST", f"{BASE}/resourcequotas", quota)[0] == 201
    patch(plane, f"{QUOTA}/status", {"status": {"hard": {"secrets": "1k"}, "used": {"secrets": "0"}}})
    connections = [connect(plane) for _ in range(WRITERS)]
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        for used in range(1, 11):
            quota = plane.get(QUOTA)
            quota["status"]["used"]["secrets"] = str(used)
            writes = [pool.submit(ask, connection, "PUT", f"{QUOTA}/status", quota) for connection in connections]
            assert sorted(write.result()[0] for write in writes) == [200] + [409] * (WRITERS - 1)


def test_a_busy_quota_is_changed_and_stays_exact(planes):
    plane = planes[-1]
    eventually(lambda: is_populated(plane, "default"))
    for number in range(IDLE):
        assert ask(connect(plane), "POST", SECRETS, {"metadata": {"name": f"idle-{number}"}})[0] == 201
    quota = {"metadata": {"name": "team"}, "spec": {"hard": {"secrets": "100"}}}
    assert ask(connect(plane), "POST", f"{BASE}/resourcequotas", quota)[0] == 201
    eventually(lambda: error(plane, "secrets") == 0)

    def change(hard: dict[str, str]) -> None:
        began = time.monotonic()
        patch(plane, QUOTA, {"spec": {"hard": hard}})
        eventually(lambda: hard.items() <= plane.get(QUOTA)["status"]["hard"].items())
        print(f"{hard} applies after {time.monotonic() - began:.2f} s")

    with busy(planes):
        for limit in range(101, 106):
            change({"secrets": str(limit)})
            assert error(plane, "secrets") == 0
        patch(plane, f"{QUOTA}/status", {"status": {"used": {"secrets": "70"}}})
        change({"count/secrets": "200"})
        eventually(lambda: error(plane, "secrets") == error(plane, "count/secrets") == 0)
        # The writers can still reach their deletions, but not all at once.
        limit = IDLE + WRITERS * KEPT_PER_WRITER + 1
        change({"secrets": str(limit)})
        eventually(lambda: len(plane.get(SECRETS)["items"]) <= limit)
        assert max(len(plane.get(SECRETS)["items"]) for _ in range(10)) <= limit
    assert error(plane, "secrets") == error(plane, "count/secrets") == 0
