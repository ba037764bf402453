"""MARTLET_SEEDS selects the seeds of Python tests, and a failed test prints the command that repeats it."""

import os
import pathlib
import re
import subprocess
import sys

import pytest

HARNESS = pathlib.Path(__file__).resolve().parents[1] / "EndToEnd"
TESTS = """
import pytest
from seeds import seeds
@pytest.mark.parametrize("name", ["it's two words"])
@pytest.mark.parametrize("seed", seeds([1, 2]))
def test_each(seed, name):
    print(f"<{seed}>")
    assert seed != 11
def test_loop():
    assert 21 not in seeds([1, 2])
"""


def run(folder: pathlib.Path, command: str) -> subprocess.CompletedProcess[str]:
    (folder / "conftest.py").write_text('pytest_plugins = ["seeds"]')
    (folder / "test_it.py").write_text(TESTS)
    variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(HARNESS), "PYTEST_ADDOPTS": "-s --tb=short"}
    return subprocess.run(command, shell=True, cwd=folder, env=variables, capture_output=True, text=True)


def run_with(folder: pathlib.Path, seeds: str) -> subprocess.CompletedProcess[str]:
    return run(folder, f"MARTLET_SEEDS={seeds} {sys.executable} -m pytest")


@pytest.mark.parametrize(("value", "seeds"), [("", "1 2"), ("all", "1 2"), ("0", "0"), ("7-9", "7 8 9")])
def test_it_selects_seeds(tmp_path: pathlib.Path, value: str, seeds: str) -> None:
    done = run_with(tmp_path, value)
    assert (done.returncode, re.findall(r"<(\d+)>", done.stdout)) == (0, seeds.split())


@pytest.mark.parametrize("value", ["All", "1-", "3-1", "1,2"])
def test_it_rejects_other_values(tmp_path: pathlib.Path, value: str) -> None:
    done = run_with(tmp_path, value)
    assert done.returncode == pytest.ExitCode.USAGE_ERROR and "MARTLET_SEEDS must be all, a seed" in done.stderr


@pytest.mark.parametrize(("value", "repeated"), [("10-12", "11"), ("20-22", "20-22")])
def test_the_printed_command_repeats_only_the_failure(tmp_path: pathlib.Path, value: str, repeated: str) -> None:
    [command] = re.findall(r"- to repeat this test -+\n(.*)", run_with(tmp_path, value).stdout)
    assert command.startswith(f"MARTLET_SEEDS={repeated} ")
    assert re.search(r"= 1 failed in ", run(tmp_path, command).stdout)
