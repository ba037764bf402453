"""What a run of tools/test builds, fetches and leaves to other runs."""

import json
import os
import pathlib
import subprocess
import sys

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
#: Records its packages, and installs an empty kubectl.
MICROMAMBA = """#!/bin/sh
echo "$*" | grep -o '[^ ]*==[^ ]*' >>"$CALLS"
[ -z "$FAILURE" ] || { echo "$FAILURE" >&2; exit 1; }
mkdir -p "$5/bin" && touch "$5/bin/kubectl"
"""
TESTS = """
import pytest
from kubectl import kubectl_program
def test_kubectl(): assert kubectl_program().exists() and kubectl_program().exists()
@pytest.mark.clients("coredns")
def test_coredns(): pass
@pytest.mark.clients("renderers")
def test_unselected(): pass
"""


def targets(tmp_path, module=""):
    words = ["swift", "package", "--scratch-path", tmp_path, "dump-package"]
    text = subprocess.check_output(words, cwd=ROOT, env=os.environ | {"MARTLET_TESTED_MODULE": module})
    return json.loads(text)["targets"]


def test_a_module_of_the_product_builds_one_test_target(tmp_path):
    everything = targets(tmp_path)
    tests = {target["name"].lower(): target for target in everything if target["type"] == "test"}
    imported = {use["target"][0] for test in tests.values() for use in test["dependencies"] if "target" in use}
    without_own_tests = [
        target["name"]
        for target in everything
        if target["name"] in imported
        and f"{target['name'].lower()}tests" not in tests
        and target["path"].startswith(("Sources/", "tools/programs/"))
        and any((ROOT / target["path"]).rglob("*.swift"))
    ]
    selected = {
        module: [target["name"] for target in targets(tmp_path, module) if target["type"] == "test"]
        for module in ["Wire", *without_own_tests]
    }
    assert (selected["Wire"], selected["Registry"]) == (["WireTests"], ["APITests"])
    assert {module: names for module, names in selected.items() if len(names) != 1} == {}, "add them to testedBy"


@pytest.fixture
def run_tests(tmp_path):
    """Returns the process of pytest, and the packages that all runs have asked micromamba for."""
    (tmp_path / "micromamba").write_text(MICROMAMBA)
    (tmp_path / "micromamba").chmod(0o755)
    (tmp_path / "test_clients.py").write_text(TESTS)
    calls = tmp_path / "calls"
    environment = {
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT / "Tests/EndToEnd"),
        "MARTLET_CLIENTS": str(tmp_path / "clients"),
        "CALLS": str(calls),
    }

    def run(**variables):
        words = [sys.executable, "-m", "pytest", "-rs", "-p", "clients", "-p", "skips", "-k", "not unselected"]
        done = subprocess.run(words, cwd=tmp_path, env=environment | variables, capture_output=True, text=True)
        return done, [package.partition("==")[0] for package in calls.read_text().split()]

    return run


def test_only_the_clients_of_the_selected_tests_are_fetched_and_only_once(run_tests):
    for _ in range(2):
        done, packages = run_tests()
        assert "2 passed" in done.stdout and packages == ["kubernetes-client", "coredns"], done.stdout


def test_a_failed_fetch_skips_its_tests_with_the_reason_and_fails_ci(run_tests):
    done, _ = run_tests(FAILURE="no mirror")
    assert done.returncode == 0 and "2 skipped" in done.stdout, done.stdout
    assert "kubectl-new could not be fetched: no mirror" in done.stdout
    done, _ = run_tests(FAILURE="no mirror", CI="true")
    assert "1 failed, 1 deselected, 1 error" in done.stdout and "CI must not skip" in done.stdout, done.stdout
    assert "2 passed" in run_tests(CI="true")[0].stdout


def test_a_release_is_not_published_without_all_tests():
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]
    steps = [step for name in jobs["publish"]["needs"] for step in jobs[name]["steps"]]
    assert {"run": "tools/test all"} in steps
