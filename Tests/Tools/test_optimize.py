"""packaging/optimize.py waits for the children that write BOLT's profiles, but not forever."""

import pathlib
import subprocess
import sys

import pytest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "packaging"))
import optimize


def leave_child(lock, action, seconds):
    optimize.run_with_children(["sh", "-c", f'exec 9>"$0"; flock --shared 9; ({action}) &', lock], lock, seconds)


def test_a_child_may_finish(tmp_path):
    leave_child(tmp_path / "lock", 'sleep 0.2; echo whole >"$0"', seconds=600)
    assert (tmp_path / "lock").read_text() == "whole\n"


def test_a_child_that_hangs_is_ended(tmp_path, capsys):
    leave_child(tmp_path / "lock", "sleep infinity", seconds=0.1)
    assert "its writer hangs" in capsys.readouterr().err
    assert subprocess.run(["flock", "--timeout", "600", tmp_path / "lock", "true"], check=False).returncode == 0


def test_a_failed_training_ends_the_build(tmp_path):
    with pytest.raises(SystemExit, match="status 1"):
        optimize.run_with_children(["false"], tmp_path / "lock", 600)
