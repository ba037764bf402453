"""What makes a run's result depend only on the commit, and a failure explain itself."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
HARNESS = {"PYTHONPATH": str(ROOT / "Tests/EndToEnd")}


def run(*words, cwd=ROOT, **variables):
    return subprocess.run(words, cwd=cwd, env=os.environ | variables, capture_output=True, text=True)


def test_only_the_store_and_the_simulator_change_the_simulation_seed(tmp_path):
    (tmp_path / "tools/faults").mkdir(parents=True)
    tool = shutil.copy(ROOT / "tools/faults/plant-defects", tmp_path / "tools/faults")
    seeds = []
    for directory in ("Sources/Store/Raft", "docs", "Sources/Wire/Wire", "Tests/Support/StoreSimulator"):
        (tmp_path / directory).mkdir(parents=True)
        (tmp_path / directory / "a.swift").write_text(directory)
        seeds.append(int(run(tool, "--seed").stdout))
    assert seeds[0] == seeds[1] == seeds[2] != seeds[3]


@pytest.mark.parametrize("file", ["Tests/EndToEnd/requirements.txt", "tools/checks/lint-config/requirements.txt"])
def test_python_packages_are_pinned(file):
    for line in (ROOT / file).read_text().splitlines():
        assert re.fullmatch(r"#.*|[\w.-]+==[\w.]+", line)


@pytest.mark.parametrize(
    ("line", "is_listed", "passes_in_ci"),
    [
        ('➜ Suite "Round trips" skipped: "MARTLET_SHARED is not set"', True, False),
        ('➜ Suite SlowTests skipped: "too slow"', True, False),
        ("➜ Test hangs() skipped.", True, False),
        ('✔ Test "a node is skipped: it is full" passed after 0.001 seconds.', False, True),
    ],
)
def test_skipped_swift_tests_are_listed(tmp_path, line, is_listed, passes_in_ci):
    (tmp_path / "log").write_text(line + "\n")
    script = 'set -euo pipefail; . tools/lib/dependencies.sh; . tools/lib/stages.sh; report_skipped_tests "$0"'
    for ci, passes in (("", True), ("true", passes_in_ci)):
        done = run("bash", "-c", script, tmp_path / "log", CI=ci)
        assert (done.returncode == 0, "SKIPPED: " in done.stderr) == (passes, is_listed)


def test_concurrent_processes_get_different_ports_below_the_ephemeral_range():
    words = [sys.executable, "-uc", "import ports, sys; print(*ports.free_ports(150)); sys.stdin.read()"]
    options = {"env": os.environ | HARNESS, "stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(words, **options) as one, subprocess.Popen(words, **options) as other:
        ports = {int(port) for process in (one, other) for port in process.stdout.readline().split()}
    assert len(ports) == 300 and max(ports) < 32768


def test_grpc_starts_no_threads_in_a_child_that_becomes_a_server():
    script = """
import grpc, os, plane, subprocess
with grpc.insecure_channel("127.0.0.1:0"):
    subprocess.run(["true"], preexec_fn=lambda: os.write(1, b"%d" % len(os.listdir("/proc/self/task"))), check=True)
"""
    done = run(sys.executable, "-c", script, GRPC_ENABLE_FORK_SUPPORT="1", **HARNESS)
    assert (done.returncode, done.stdout) == (0, "1"), done.stderr


def test_a_timeout_shows_the_last_value_the_last_response_and_the_log(tmp_path):
    (tmp_path / "test_late.py").write_text("""
import pytest
from plane import ControlPlane
from waiting import eventually
def test_late(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    eventually(lambda: plane.get("/api/v1/pods")["items"], seconds=0)
def test_skipped():
    pytest.skip("no client")
""")
    words = [sys.executable, "-m", "pytest", "-p", "conftest", f"--basetemp={tmp_path}/inner"]
    report = run(*words, cwd=tmp_path, CI="true", **HARNESS).stdout
    for text in ("still [] after 0 s", "PodList", "made a new CA", "CI must not skip"):
        assert text in report, report


def test_only_a_file_with_a_failure_keeps_its_temporary_files(tmp_path):
    for name, passes in (("first", True), ("second", False), ("third", True)):
        (tmp_path / f"test_{name}.py").write_text(f"""
import pytest
@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    directory = tmp_path_factory.mktemp("shared")
    yield
    (directory / "{name}.kept").touch()
def test_{name}(shared, tmp_path):
    (tmp_path / "{name}.kept").touch()
    assert {passes}
""")
    words = [sys.executable, "-m", "pytest", "-n", "1", "-p", "conftest", f"--basetemp={tmp_path}/inner"]
    report = run(*words, cwd=tmp_path, **HARNESS).stdout
    assert "1 failed, 2 passed in" in report, report
    assert [path.name for path in tmp_path.rglob("*.kept")] == ["second.kept"] * 2
