"""Runs a copy of tools/format in a temporary checkout."""

import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def test_it_checks_more_files_than_a_user_can_open(tmp_path):
    for directory in ("Sources", "Tests", "tools"):
        (tmp_path / directory).mkdir()
    shutil.copy(ROOT / "tools/format", tmp_path / "tools")
    for name in ("Package", *(f"Sources/File{number}" for number in range(1500))):
        (tmp_path / f"{name}.swift").write_text("let number = 1\n")

    def check():
        command = ["bash", "-c", "ulimit -n 1024 && tools/format --check"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)

    done = check()
    assert (done.returncode, done.stderr) == (0, "")
    (tmp_path / "tools/Last.swift").write_text("let number  = 1\n")
    done = check()
    assert done.returncode != 0 and "tools/Last.swift" in done.stderr
