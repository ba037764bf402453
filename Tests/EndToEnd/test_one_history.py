"""One CA never has two clusters, and one cluster never has two histories without an error."""

import shutil
import subprocess

from config_maps import wait_for_write
from joining import STORE, address, failure, joiner, server, wait_for_voters
from members import COLLECTION, Members
from plane import API_ONLY, BIN
from store_commands import succeed
from waiting import PATIENCE_SECONDS, eventually


def log(plane):
    return (plane.folder / "stderr.txt").read_text()


def test_members_with_the_keys_of_a_restored_cluster_create_no_other(tmp_path):
    lost = server(tmp_path / "lost").start()
    wait_for_write(lost, "orders")
    succeed("snapshot", tmp_path / "saved.snap", "--kubeconfig", lost.kubeconfig)
    lost.stop()
    members = Members(tmp_path, 3, *API_ONLY)
    first, *others = members.planes
    for plane in members.planes:
        shutil.copytree(lost.data / "pki", plane.data / "pki")
    succeed("restore", tmp_path / "saved.snap", "--data-dir", first.data)
    for plane in others:
        plane.launch()
    # Longer than a majority waits for the other initial members.
    eventually(lambda: all("needs all initial members" in log(plane) for plane in others))

    first.flags = (*API_ONLY, "--name", "n1", "--peer-listen", members.initial.split(",")[0].split("/")[-1])
    first.start()
    for plane in others:
        assert plane.process.wait(PATIENCE_SECONDS) == 64
        assert f"martlet store member add {plane.folder.name}" in log(plane).splitlines()[-1]
        shutil.rmtree(plane.data)
    command = [BIN / "martlet", "doctor", "--kubeconfig", first.kubeconfig]
    doctor = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "belongs to another cluster" in doctor.stdout
    assert joiner(first, "n2").start().get(f"{COLLECTION}/orders")


def test_two_members_that_lost_their_disks_create_no_other_cluster_after_a_restart(tmp_path):
    members = Members(tmp_path, 3, *API_ONLY).start()
    complete, *lost = members.planes
    wait_for_write(complete, "orders")
    for plane in lost:
        plane.kill()
        shutil.rmtree(plane.data)
    for plane in lost:
        plane.launch()
    eventually(lambda: all((plane.data / "pki/ca.key").exists() and (plane.data / "log").exists() for plane in lost))
    for plane in members.planes:
        plane.kill()
    for plane in lost:
        plane.launch()
    eventually(lambda: all("needs all initial members" in log(plane) for plane in lost))


def test_the_first_member_of_a_grown_cluster_founds_no_other_after_losing_its_disk(tmp_path):
    first = server(tmp_path / "n1", "--name", "n1", "--peer-listen", address()).start()
    planes = [first, joiner(first, "n2").start(), joiner(first, "n3").start()]
    wait_for_voters(planes)
    first.kill()
    for keys in (None, planes[1].data / "pki"):
        shutil.rmtree(first.data)
        if keys:
            shutil.copytree(keys, first.data / "pki")
        assert "martlet store member add n1" in failure(first)


def test_a_member_exits_with_writes_that_a_reverted_majority_lacks(tmp_path):
    members = Members(tmp_path, 3, *API_ONLY).start()
    complete, reverted, behind = members.planes
    assert reverted.stop() == 0
    shutil.copytree(reverted.data, tmp_path / "image")
    reverted.start()
    assert behind.stop() == 0
    for number in range(5):
        wait_for_write(complete, f"order-{number}")
    complete.kill()
    reverted.kill()
    shutil.rmtree(reverted.data)
    (tmp_path / "image").rename(reverted.data)
    members.planes = [reverted, behind]
    members.start()
    wait_for_write(behind, "later")

    assert "has acknowledged writes" in failure(complete)
    assert complete.process.returncode == 65
    assert "order-4" in succeed("dump", complete.data)
    succeed("undelete", "--from", complete.data, "--namespace", "default", "--kubeconfig", behind.kubeconfig)
    assert behind.get(f"{COLLECTION}/order-4")


def test_a_move_to_an_unreachable_address_can_be_reverted_and_a_removed_member_is_told(tmp_path):
    members = Members(tmp_path, 3, *API_ONLY, "--election-timeout=500").start()
    first, _, last = members.planes
    own, flags = members.initial.split("/")[-1], last.flags
    assert last.stop() == 0
    moved = members.initial.replace(own, address())
    last.flags = (*(moved if flag == members.initial else flag for flag in flags), "--peer-listen", own)
    last.launch()
    # Longer than the leader waits for the former address.
    eventually(lambda: "waiting for a majority" in log(last))
    last.kill()
    last.flags = flags
    assert last.start().stop() == 0

    succeed("member", "remove", "n3", "--kubeconfig", first.kubeconfig)
    eventually(lambda: len(first.get(f"{STORE}/status")["members"]) == 2)
    wait_for_write(first, "without-n3")
    last.launch()
    assert last.process.wait(PATIENCE_SECONDS) == 0
    assert "this member was removed" in log(last)
