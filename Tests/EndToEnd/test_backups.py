"""Scheduled snapshots, the files of snapshots, and the runbooks for backup and restore."""

import gzip
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from config_maps import configmaps, put, watch_status
from disks import small_disk
from members import COLLECTION, Members, ask, connect
from plane import BIN, ControlPlane
from production import write_encryption, write_settings
from runbook import Runbook, Shell
from store_commands import fail, martlet, succeed, verified
from waiting import PATIENCE_SECONDS, eventually

PAGE = "docs/backup.md"
QUIET = "--disable=controllers,scheduler"


def metric(plane, name):
    return float(re.search(rf"(?m)^martlet_snapshot_{name} (\S+)", plane.curl("/metrics")[1])[1])


def snapshots(folder, member="*"):
    return sorted(folder.glob(f"2*Z-{member}-*.snap.gz"))


def script(path, text):
    path.write_text(text)
    path.chmod(0o755)
    return path


def test_the_runbook_from_backup_to_restore(tmp_path):
    serve = f"martlet serve {write_settings(tmp_path)} --listen 127.0.0.1:0 {QUIET}"
    replace = {"martlet serve": serve, "/var/backups/martlet": "scheduled"}
    with Shell(tmp_path, replace, KUBECONFIG="martlet-data/admin.kubeconfig") as shell:
        with Runbook(shell, PAGE, "Off-site copies") as book:
            script(tmp_path / "upload", book.take({"rsync": "cp", "vault.example.com:martlet/": "uploaded"}))
        with Runbook(shell, PAGE, "Scheduled snapshots") as book:
            server = book.serve({" 48": " 48 --snapshot-hook upload"})
        eventually((tmp_path / "uploaded").exists)
        eventually(lambda: verified(tmp_path / "uploaded"))
        shell.run("kubectl create secret generic db --from-literal password=x")
        with Runbook(shell, PAGE, "Take a snapshot") as book:
            assert "-: whole" in book.run()
            book.run()
            shell.run("kubectl --as backup get --raw /martlet/store/snapshot | martlet store verify -")
        with Runbook(shell, PAGE, "Keys") as book:
            book.run()
            report = book.run()
            assert "secretbox/key1" in report and re.search(rf"pki/sa.key +{book.run().split()[0]}", report)
        server.stop()
        with Runbook(shell, PAGE, "Restore a cluster") as book:
            server = book.serve()
        assert shell.run(f"kubectl -s {server.url} get secret db -o jsonpath={{.data.password}}") == "eA=="
        assert "copy the cluster's pki/" in shell.run("martlet store restore monday.snap.gz --data-dir other")
        with pytest.raises(AssertionError, match="--encryption-provider-config is missing"):
            shell.serve("martlet serve --listen 127.0.0.1:0 --data-dir other")


def test_a_second_restore_with_the_package_has_other_revisions(tmp_path):
    plane = ControlPlane(tmp_path, QUIET, *write_settings(tmp_path / "settings").split()).start()
    succeed("snapshot", tmp_path / "monday.snap.gz", "--kubeconfig", plane.kubeconfig)
    for _ in range(2):
        seen = put(plane, "lost", "x")
        plane.stop()
        with Runbook(Shell(tmp_path), PAGE, "With the Debian package") as book:
            book.run({"sudo systemctl": "true", "sudo ": "", "/var/lib/martlet": plane.data})
        assert {path.stat().st_uid for path in plane.data.rglob("*")} == {plane.data.stat().st_uid}
        shutil.rmtree(plane.data / "log.old")
        plane.start()
        assert watch_status(plane, seen) == 410
    assert int(put(plane, "new", "x")) > int(seen) + 1000
    assert watch_status(plane, int(seen) * 2) == 410


def test_a_forgotten_member_of_an_earlier_restore_cannot_undo_the_next(tmp_path):
    file = tmp_path / "monday.snap.gz"
    source = ControlPlane(tmp_path, QUIET).start()
    succeed("snapshot", file, "--kubeconfig", source.kubeconfig)
    source.stop()
    members = Members(tmp_path, 3, QUIET)
    forgotten = members.planes[2]
    shutil.copytree(source.data / "pki", members.planes[0].data / "pki")

    def restore():
        for member in members.planes:
            shutil.rmtree(member.data / "log", ignore_errors=True)
            succeed("restore", file, "--data-dir", member.data, "--name", member.folder.name,
                    "--initial-cluster", members.initial)

    restore()
    put(members.start().planes[2], "discarded", "x")
    members.stop()
    members.planes.remove(forgotten)
    restore()
    forgotten.launch()
    members.start()
    assert forgotten.process.wait(PATIENCE_SECONDS) != 0
    assert "comes from another restore than the leader" in (forgotten.folder / "stderr.txt").read_text()
    assert ask(connect(members.planes[0]), "GET", f"{COLLECTION}/discarded")[0] == 404
    members.stop()


def test_three_members_are_restored_twice_and_save_nothing_stale(tmp_path):
    file, shared = tmp_path / "monday.snap.gz", tmp_path / "shared"
    source = ControlPlane(tmp_path, QUIET).start()
    succeed("snapshot", file, "--kubeconfig", source.kubeconfig)
    source.stop()
    flags = ("--snapshot-interval=2s", f"--snapshot-dir={shared}", "--snapshot-retention=1")
    members = Members(tmp_path, 3, QUIET, *flags)
    shutil.copytree(source.data / "pki", members.planes[0].data / "pki")

    def restore():
        for member in members.planes:
            succeed("restore", file, "--data-dir", member.data, "--name", member.folder.name,
                    "--initial-cluster", members.initial)
        return int(put(members.start().planes[0], "new", "x"))

    alone = ControlPlane(tmp_path, QUIET)
    shutil.rmtree(alone.data / "log")
    succeed("restore", file, "--data-dir", alone.data)
    earlier = int(put(alone.start(), "new", "x"))
    alone.stop()
    first = restore()
    assert first > earlier
    members.stop()
    for member in members.planes:
        shutil.rmtree(member.data / "log")
    assert restore() > first + 1000
    assert [watch_status(member, first) for member in members.planes] == [410] * 3
    eventually(lambda: [len(snapshots(shared, name)) for name in ("n1", "n2", "n3")] == [1, 1, 1])

    alone, *others = members.planes
    for member in others:
        member.kill()
    good = file.read_bytes()
    assert "may be stale" in fail("snapshot", tmp_path / "new.snap", "--kubeconfig", alone.kubeconfig)
    eventually(lambda: metric(alone, "failing"))
    kept = snapshots(shared)
    assert "may be stale" in fail("snapshot", file, "--allow-stale", "--kubeconfig", alone.kubeconfig)
    assert (file.read_bytes(), snapshots(shared), list(tmp_path.glob("*new*"))) == (good, kept, [])


def test_retention_spares_foreign_files_and_the_last_snapshot_before_a_loss(tmp_path):
    folder = tmp_path / "backups"
    folder.write_text("no directory")
    flags = ("--name=a", "--snapshot-interval=1s", "--snapshot-retention=2", f"--snapshot-dir={folder}")
    plane = ControlPlane(tmp_path, QUIET, *flags).start()
    # The smallest loss that counts, so that no snapshot from the middle of the deletion is held.
    for number in range(10):
        put(plane, f"c{number}", "x")
    eventually(lambda: metric(plane, "failing"))
    assert metric(plane, "last_success_timestamp_seconds") == 0
    folder.unlink()
    first = eventually(lambda: snapshots(folder))[0]
    foreign = folder / "19990101T000000Z-a-1.snap.gz"
    foreign.write_text("mine")
    eventually(lambda: not first.exists())
    ask(connect(plane), "DELETE", COLLECTION)
    eventually(lambda: metric(plane, "held_files"))
    held, second, *_ = snapshots(folder)
    plane.kill()
    plane.start()
    eventually(lambda: not second.exists() and len(os.listdir(folder)) == 4)
    assert foreign.exists() and held.stat().st_mode & 0o777 == 0o600 and not metric(plane, "failing")
    succeed("undelete", "--from", held, "--namespace=default", "--kubeconfig", plane.kubeconfig)
    assert len(configmaps(plane)) == 10


def test_a_missing_hook_is_reported_like_a_failing_one(tmp_path):
    plane = ControlPlane(tmp_path, QUIET, "--snapshot-interval=1h", f"--snapshot-hook={tmp_path}/absent").start()
    eventually(lambda: metric(plane, "hook_failing"))
    assert "is not an executable file" in (tmp_path / "stderr.txt").read_text()


def test_snapshots_expire_after_the_data_directory_has_moved(tmp_path):
    plane = ControlPlane(tmp_path, QUIET, "--snapshot-interval=1s", "--snapshot-retention=1").start()
    eventually(lambda: snapshots(plane.data / "snapshots"))
    assert plane.stop() == 0
    plane.data = plane.data.rename(tmp_path / "moved")
    earlier = snapshots(plane.data / "snapshots")
    plane.start()
    eventually(lambda: not any(file.exists() for file in earlier))


def test_a_restore_into_a_mount_point(tmp_path):
    plane = ControlPlane(tmp_path, QUIET).start()
    put(plane, "kept", "x")
    succeed("snapshot", tmp_path / "monday.snap", "--kubeconfig", plane.kubeconfig)
    assert plane.stop() == 0
    shutil.rmtree(plane.data / "log")
    with small_disk(plane.data / "log", 64):
        succeed("restore", tmp_path / "monday.snap", "--data-dir", plane.data)
        assert plane.start().curl(f"{COLLECTION}/kept")[0] == 200
        assert plane.stop() == 0


def test_a_hanging_hook_is_killed_and_continued_after_a_restart(tmp_path):
    hook = script(tmp_path / "hook", f"#!/bin/sh\nsleep 1000 &\necho $! >> {tmp_path}/children\nwait\n")
    flags = (QUIET, "--snapshot-interval=1h", f"--snapshot-hook={hook}")
    plane = ControlPlane(tmp_path, *flags, "--snapshot-hook-timeout=1s").start()
    eventually(lambda: metric(plane, "hook_failing") and (tmp_path / "children").read_text())
    assert plane.stop() == 0
    command = pathlib.Path("/proc", (tmp_path / "children").read_text().split()[0], "cmdline")
    eventually(lambda: not command.exists() or not command.read_text())
    [file] = snapshots(plane.data / "snapshots")

    script(hook, f'#!/bin/sh\nln -s "$1" {tmp_path}/copy\n')
    plane.flags = flags
    plane.start()
    eventually(lambda: (tmp_path / "copy").resolve() == file)
    assert metric(plane, "last_success_timestamp_seconds") > 0 and snapshots(file.parent) == [file]


def test_a_removed_encryption_key_is_reported(tmp_path):
    keys = write_encryption(tmp_path)
    template = keys.read_text().replace("secrets, configmaps", "secrets")
    keys.write_text(template)
    flag, secrets = f"--encryption-provider-config={keys}", "/api/v1/namespaces/default/secrets"
    plane = ControlPlane(tmp_path, QUIET, flag, "--snapshot-interval=1s", "--snapshot-retention=999").start()
    ask(connect(plane), "POST", secrets, {"metadata": {"name": "db"}, "data": {"a": "eA=="}})
    folder = plane.data / "snapshots"
    [file] = eventually(lambda: [one for one in snapshots(folder)[-1:] if verified(one)["encryptionKeys"]])
    row = json.loads(succeed("dump", file, flag, "--values", "--json", "--prefix=/registry/default/core/secrets/"))
    assert row["object"]["data"] == {"a": "eA=="} and metric(plane, "missing_keys") == 0
    ask(connect(plane), "DELETE", f"{secrets}/db")
    new = f"keys: [{{name: key2, secret: {'A' * 43}=}}"
    for text in (template.replace("keys: [", f"{new}, "), re.sub("keys: .*", f"{new}]", template)):
        plane.stop()
        keys.write_text(text)
        plane.start()
    eventually(lambda: metric(plane, "missing_keys") == 1)
    assert "cannot be decrypted: secretbox/key1" in fail("verify", file, flag)
    done = martlet("undelete", "--from", file, "secret/db", "--kubeconfig", plane.kubeconfig)
    assert done.returncode == 1 and 'key "key1"' in done.stdout


def test_pipes_links_and_compressed_files(plane, tmp_path):
    shell = Shell(tmp_path, KUBECONFIG=plane.kubeconfig)
    shell.run("mkfifo pipe.gz; cat pipe.gz > a.snap.gz & martlet store snapshot pipe.gz; wait; test -p pipe.gz")
    shell.run("touch b.snap; ln -s b.snap link; martlet store snapshot link; test -L link -a -s b.snap")
    assert metric(plane, "last_download_timestamp_seconds") > 0
    assert "3 nodes" in shell.run("martlet scheduler advise --from a.snap.gz")
    assert shell.run("martlet dev --from a.snap.gz -- kubectl get nodes -o name").count("node/") == 3
    whole = (tmp_path / "a.snap.gz").read_bytes()
    for content, reason in (
        (whole[:-3], "damaged or cut off"),
        (whole[:-8] + bytes(8), "damaged or cut off"),
        (whole + whole, "something follows"),
        (gzip.compress(bytes(10**7)), "no snapshot"),
    ):
        (tmp_path / "broken").write_bytes(content)
        assert reason in fail("verify", tmp_path / "broken")


@pytest.mark.parametrize("flag", ["interval=1ms", "retention=0", "hook-timeout=1m", "dir=d/log"])
def test_unusable_flags_are_rejected(flag, tmp_path):
    words = [BIN / "martlet", "serve", "--data-dir=d", "--listen=127.0.0.1:0", "--snapshot-interval=1h"]
    done = subprocess.run([*words, f"--snapshot-{flag}"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 64 and f"--snapshot-{flag.split('=')[0]}" in done.stderr


def test_verify_needs_the_provider_identity_for_plain_objects(tmp_path):
    plane = ControlPlane(tmp_path, QUIET).start()
    ask(connect(plane), "POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "db"}})
    succeed("snapshot", tmp_path / "plain.snap", "--kubeconfig", plane.kubeconfig)
    keys = tmp_path / "keys.json"

    def flag(*others):
        providers = [{"secretbox": {"keys": [{"name": "one", "secret": "A" * 43 + "="}]}}, *others]
        head = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration"}
        keys.write_text(json.dumps({**head, "resources": [{"resources": ["secrets"], "providers": providers}]}))
        return f"--encryption-provider-config={keys}"

    assert "cannot be decrypted: identity" in fail("verify", tmp_path / "plain.snap", flag())
    succeed("verify", tmp_path / "plain.snap", flag({"identity": {}}))


def test_a_restore_on_etcd_is_not_silently_ignored(tmp_path, etcd):
    flag = f"--etcd-servers={etcd().urls}"
    plane = ControlPlane(tmp_path, QUIET, flag).start()
    succeed("snapshot", tmp_path / "etcd.snap", "--kubeconfig", plane.kubeconfig)
    plane.stop()
    succeed("restore", tmp_path / "etcd.snap", "--data-dir", plane.data)
    with pytest.raises(AssertionError, match="martlet store export"):
        plane.start()
    assert ControlPlane(tmp_path, QUIET).start().get("/api/v1/namespaces/default")
