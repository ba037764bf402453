"""One member grows to five and shrinks again. Joiners that fail and cloned machines do no harm."""

import shutil
import socket

import pytest

from config_maps import create, wait_for_write
from disks import flip
from joining import STORE, address, failure, joiner, server, votes, wait_for_voters
from members import COLLECTION, Members, ask, connect
from plane import API_ONLY
from production import write_encryption
from released_data import RELEASED
from runbook import Shell
from store_commands import permit_new_keys
from waiting import PATIENCE_SECONDS, eventually


def contents(plane):
    return {item["metadata"]["uid"]: item.get("data") for item in eventually(lambda: plane.get(COLLECTION))["items"]}


def grow_and_shrink(folder, *flags):
    """Begins with the store in folder/data, and ends with the member that was added last."""
    planes = [server(folder, "--name", folder.name, "--peer-listen", address(), *flags).start()]
    original = contents(planes[0])
    assert original
    for names in (("m2", "m3"), ("m4", "m5")):
        for name in names:
            planes.append(joiner(planes[-1], name, *flags).start())
            wait_for_write(planes[-1], f"with-{name}")
        wait_for_voters(planes)
    while len(planes) > 1:
        leaving = planes.pop(0)
        status, answer = ask(connect(planes[-1]), "DELETE", f"{STORE}/members/{leaving.folder.name}")
        assert status == 200, answer
        assert leaving.process.wait(PATIENCE_SECONDS) == 0
        wait_for_voters(planes)
        wait_for_write(planes[-1], f"without-{leaving.folder.name}")
    assert planes[0].stop() == 0
    last = server(planes[0].folder, *flags).start()
    assert create(last, "alone", "x")[0] == 201
    found = contents(last)
    assert original.items() <= found.items() and len(found) == len(original) + 9


@pytest.mark.release
@pytest.mark.parametrize("origin", ["new", "restored", "imported", "recovered", "salvaged"])
def test_a_store_grows_and_shrinks(origin, tmp_path, etcd):
    run, flags = Shell(tmp_path).run, ("--encryption-provider-config", write_encryption(tmp_path))
    if origin == "recovered":
        planes = Members(tmp_path, 2, *API_ONLY, *flags).start().planes
    elif origin == "imported":
        source = etcd()
        planes = [server(tmp_path / "n1", "--etcd-servers", source.urls, *flags).start()]
    else:
        planes = [server(tmp_path / "n1", *flags).start()]
    for name in ("first-of-three", "second", "third"):
        wait_for_write(planes[0], name)
    if origin == "restored":
        run("martlet store snapshot backup.snap --kubeconfig n1/data/admin.kubeconfig")
    for plane in planes:
        assert plane.stop() == 0
    if origin == "restored":
        run("rm -r n1/data/log; martlet store restore backup.snap --data-dir n1/data")
    elif origin == "imported":
        run(f"martlet store import --etcd {source.urls} --data-dir n1/data {flags[0]} {flags[1]}")
    elif origin == "recovered":
        run("martlet store recover --yes --data-dir n1/data")
    elif origin == "salvaged":
        flip(planes[0], "first-of-three")
        run("martlet store salvage --yes --data-dir n1/data; test -d n1/data/log/before-salvage-1")
    grow_and_shrink(tmp_path / "n1", *flags)


@pytest.mark.release
@pytest.mark.parametrize("archive", RELEASED, ids=lambda path: path.name.removesuffix(".tar.xz"))
def test_a_released_store_grows_and_shrinks(archive, tmp_path):
    shutil.unpack_archive(archive, tmp_path / "n1/data")
    permit_new_keys(tmp_path / "n1/data")
    grow_and_shrink(tmp_path / "n1")


def test_a_joiner_that_fails_gets_no_vote_and_can_try_again(tmp_path):
    first = server(tmp_path / "n1", "--name", "n1", "--peer-listen", address()).start()
    second = joiner(first, "n2", "--listen", address())
    for flag in ("--listen", "--peer-listen"):
        host, port = second.flags[second.flags.index(flag) + 1].split(":")
        with socket.create_server((host, int(port))):
            assert failure(second).startswith(flag)
    shutil.rmtree(second.data / "log")
    (second.data / "log").touch()
    assert "/log" in failure(second)
    (second.data / "log").unlink()
    assert votes(first) == {"n1": True}

    # The kubeconfig is written after the member has caught up. Copied keys do not replace the admission.
    for name in ("ca.crt", "ca.key"):
        shutil.copy(first.data / "pki" / name, second.data / "pki")
    (second.data / "admin.kubeconfig").mkdir()
    assert "admin.kubeconfig" in failure(second)
    assert create(first, "alone", "x")[0] == 201
    assert votes(first) == {"n1": True, "n2": False}
    (second.data / "admin.kubeconfig").rmdir()
    wait_for_voters([first, second.start()])


def test_a_clone_never_votes_beside_its_original(tmp_path):
    first, second, third = Members(tmp_path, 3, *API_ONLY).start().planes
    assert third.stop() == 0
    early, late = (server(tmp_path / name, "--name", "n3", "--peer-listen", address()) for name in ("early", "late"))
    for clone in (early, late):
        shutil.copytree(third.data, clone.data)
    third.start()
    assert "another copy of this directory is the member n3" in failure(early)
    assert "a copy that was refused" in failure(early)

    # Only n1 and the original have this write. n2 and a clone would be a majority without it.
    assert second.stop() == 0
    wait_for_write(first, "acknowledged")
    first.kill()
    third.kill()
    for plane in (second, late):
        plane.launch()
    eventually(lambda: "waiting for a majority" in (late.folder / "stderr.txt").read_text())

    # With a quorum that does not need it, the clone counts as the member that has moved.
    first.start()
    assert late.process.stdout.readline().startswith("ready")
    eventually(lambda: first.get(f"{COLLECTION}/acknowledged"))
    assert "another copy of this directory is the member n3" in failure(third)
