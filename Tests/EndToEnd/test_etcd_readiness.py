"""A server on etcd is ready while it can confirm reads."""

import pytest

from api_requests import post
from config_maps import CONFIGMAPS, configmap
from etcd import VERSIONS, serve
from members import connect
from plane import API_ONLY
from waiting import eventually


def watch(plane):
    connection = connect(plane, 300)
    path = f"{CONFIGMAPS}?watch=1&resourceVersion=0"
    connection.request("GET", path, headers={"Authorization": "Bearer admin-token"})
    return connection.getresponse()


@pytest.mark.parametrize("members", [1, 2], ids=["unreachable", "without quorum"])
def test_a_server_without_etcd_is_not_ready_and_ends_its_watches(tmp_path, etcd, members):
    etcd = etcd(members=members)
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    events = watch(plane)
    assert events.status == 200
    etcd.pause() if members == 1 else etcd.kill()
    events.read()
    assert (plane.curl("/readyz")[0], watch(plane).status) == (500, 429)
    etcd.resume() if members == 1 else etcd.start()
    eventually(lambda: plane.curl("/readyz")[0] == 200)
    assert watch(plane).status == 200


@pytest.mark.parametrize("version", VERSIONS)
def test_a_full_etcd_serves_reads_after_a_revision_of_other_keys(tmp_path, etcd, version):
    etcd = etcd(version=version, flags=["--quota-backend-bytes", str(4 << 20)])
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    post(plane, CONFIGMAPS, configmap("a"))
    events = watch(plane)
    assert b"ADDED" in events.readline()
    eventually(lambda: b"space exceeded" in etcd.run("put", "/other", stdin=b"x" * 900_000).stderr)
    # An entry whose lease ends later would be a watched revision.
    for prefix in ("/registry/masterleases/", "/registry/martlet/", "/other"):
        etcd.ctl("del", "--prefix", prefix)
    assert eventually(lambda: plane.get(CONFIGMAPS))["metadata"]["resourceVersion"] == str(etcd.revision)
    assert plane.curl("/readyz")[0] == 200
    eventually(lambda: "\nmartlet_store_full 1\n" in plane.curl("/metrics")[1])
    assert "etcd is full" in plane.curl("/readyz/storage-space")[1]
    assert plane.curl(f"{CONFIGMAPS}/a", "-X", "DELETE")[0] == 200
    assert b"DELETED" in events.readline()
    assert plane.stop() == 0
    assert plane.start().curl("/readyz")[0] == 200
