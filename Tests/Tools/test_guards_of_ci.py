"""What keeps a run from passing or hanging although something is wrong."""

import json
import os
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, **options)


@pytest.mark.parametrize(
    ("test", "passes_in_ci"),
    [
        ("def test_it(): pytest.skip('no kubectl')", False),
        ("pytest.importorskip('no_such_client')", False),
        ("@pytest.mark.skipif(True, reason='no browser')\ndef test_it(): pass", False),
        ("@pytest.fixture\ndef etcd(): pytest.skip('no etcd')\ndef test_it(etcd): pass", False),
        ("def test_it(): skips.skip_on_this_machine('has no root')", True),
    ],
)
def test_ci_fails_for_a_skipped_test(tmp_path, test, passes_in_ci):
    (tmp_path / "test_skipped.py").write_text(f"import pytest, skips\n{test}\n")
    (tmp_path / "test_other.py").write_text("def test_other(): pass\n")
    for ci, passes in (("", True), ("true", passes_in_ci)):
        environment = {**os.environ, "CI": ci, "PYTHONPATH": str(ROOT / "Tests/EndToEnd")}
        done = run(sys.executable, "-m", "pytest", "-p", "skips", cwd=tmp_path, env=environment)
        assert (done.returncode == 0) == passes, done.stdout
        assert ("CI must not skip" in done.stdout) != passes


def test_a_stage_stops_at_its_first_error_and_prints_its_times():
    script = """set -euo pipefail; . tools/lib/dependencies.sh; . tools/lib/stages.sh
        broken() { false; echo continued; }
        stage good true; start_stage bad broken; finish_stage broken; echo continued"""
    done = run("bash", "-c", script, cwd=ROOT)
    assert done.returncode == 1 and "continued" not in done.stdout + done.stderr
    summary = [line.split()[1:3] + line.split()[4:] for line in done.stderr.splitlines()[-2:]]
    assert summary == [["s", "wall", "s", "CPU", "good"], ["s", "wall", "s", "CPU", "bad:", "FAILED"]]


def test_the_watchdog_passes_output_and_status_on():
    done = run(ROOT / "tools/lib/watchdog", "600", "sh", "-c", "echo one; echo two >&2; exit 3")
    assert (done.returncode, done.stdout) == (3, "one\ntwo\n")


def test_the_watchdog_names_the_test_that_hangs():
    lines = '◇ Test "ends" started.\n◇ Test hangs() started.\n✔ Test "ends" passed after 1 seconds.'
    done = run(ROOT / "tools/lib/watchdog", "10", "sh", "-c", 'echo "$0"; setsid sleep 1000; echo woke', lines)
    assert done.returncode == 124
    assert done.stdout.endswith("was killed\nerror: the test hangs() did not end\n")


@pytest.mark.parametrize(
    ("low", "high", "problem"),
    [
        (("", []), ("public import Low", ["Low"]), ""),
        (("", []), ("@testable import Low", []), "High imports Low: add it"),
        (("", []), ("import Glibc", ["Low"]), "High does not import Low: remove it"),
        (("import High", ["High"]), ("", []), "Low uses High, which is in a higher layer"),
    ],
)
def test_modules_declare_their_imports_and_keep_their_layer(tmp_path, low, high, problem):
    targets = []
    for name, (source, uses) in (("Low", low), ("High", high)):
        (tmp_path / name).mkdir()
        (tmp_path / name / "a.swift").write_text(source)
        dependencies = [{"target": [used, None]} for used in uses]
        targets.append({"name": name, "path": name, "type": "regular", "dependencies": dependencies})
    done = run(ROOT / "tools/checks/check-modules", tmp_path, input=json.dumps({"targets": targets}))
    assert done.returncode == (1 if problem else 0) and problem in done.stderr


def test_the_longest_files_start_first(tmp_path):
    longest = [line for line in (ROOT / "Tests/EndToEnd/longest.txt").read_text().splitlines() if line[0] != "#"]
    assert set(longest) <= {file.name for file in ROOT.glob("Tests/*/test_*.py")}
    for name in ("test_a.py", longest[1], longest[0]):
        count = 3 if name == "test_a.py" else 1
        (tmp_path / name).write_text("".join(f"def test_{number}(): pass\n" for number in range(count)))
    words = ["-p", "order", "-v", "-n", "1", "--dist", "loadfile", "--no-loadscope-reorder"]
    # Otherwise pytest makes its shared directory private again, which locks out the servers of other tests.
    words.append(f"--basetemp={tmp_path}/inner")
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "Tests/EndToEnd")}
    lines = run(sys.executable, "-m", "pytest", *words, cwd=tmp_path, env=environment).stdout.splitlines()
    passed = [line.split()[-1].partition("::")[0] for line in lines if "PASSED" in line]
    assert passed == [*longest[:2], *["test_a.py"] * 3]
