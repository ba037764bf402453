"""Three members with the default settings share storage on which each sync takes 1.5 s."""

import subprocess

from config_maps import wait_for_write
from members import Members
from plane import ROOT, ControlPlane


def test_writes_go_on_and_a_killed_leader_is_replaced(tmp_path, monkeypatch):
    monkeypatch.setattr(ControlPlane, "member_flags", ())
    library, slow = tmp_path / "slow_syncs.so", tmp_path / "slow"
    source = ROOT / "Tests/EndToEnd/slow_syncs.c"
    subprocess.run(["cc", "-O1", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source], check=True)
    members = Members(tmp_path, 3, "--disable=controllers,scheduler")
    for plane in members.planes:
        plane.environment.update(LD_PRELOAD=str(library), SLOW_SYNCS=str(slow))
    members.start()
    slow.touch()
    for plane in members.planes:
        wait_for_write(plane, f"at-{plane.folder.name}")
    members.planes.pop(members.leader()).kill()
    for plane in members.planes:
        wait_for_write(plane, f"again-at-{plane.folder.name}")
    slow.unlink()
    assert members.stop() == [0, 0]
