"""Runs tools/build.sh in small checkouts, with a `swift` that records its calls."""

import os
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
SWIFT = """#!/bin/sh
[ "$1" = --version ] && echo "Swift version ${VERSION:-6.3}" && exit
echo "$PWD" >>"$CALLS"
[ ! -e .build/stale ] || { echo "$PWD/Sources/a.swift:1: error: stale"; exit 1; }
mkdir -p .build && : >>.build/build.db
"""


class Machine:
    def __init__(self, root):
        self.root, self.calls = root, root / "calls"
        (root / "swift").write_text(SWIFT)
        (root / "swift").chmod(0o755)

    def checkout(self, name, **sources):
        checkout = self.root / name
        for directory in ("Sources", "Tests", "tools", "docs", "examples"):
            (checkout / directory).mkdir(parents=True)
        for script in ("dependencies.sh", "build.sh"):
            shutil.copy(ROOT / "tools" / script, checkout / "tools")
        (checkout / "Package.swift").write_text('.package(url: "nio", from: "2")\n')
        for stem, text in sources.items():
            (checkout / f"Sources/{stem}.swift").write_text(text)
        return checkout

    def build(self, checkout, **variables):
        """Returns the process, and the directory of the last build."""
        script = """set -euo pipefail; here=$PWD; . tools/dependencies.sh; . tools/build.sh
            build() { copy_sources; swift_build; }; open_cache; in_cache debug build"""
        environment = {name: value for name, value in os.environ.items() if name != "CI"}
        environment |= {"PATH": f"{self.root}:{os.environ['PATH']}", "CALLS": str(self.calls)}
        environment |= {"MARTLET_CACHE": str(self.root / "cache"), **variables}
        done = subprocess.run(["bash", "-c", script], cwd=checkout, env=environment, capture_output=True, text=True)
        return done, pathlib.Path(self.calls.read_text().splitlines()[-1])


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_another_clone_changes_only_the_files_that_differ(machine):
    _, first = machine.build(machine.checkout("one", same="1", changed="1", removed="1"))
    for file in (first / "Sources").iterdir():
        os.utime(file, (1000, 1000))
    other = machine.checkout("two", same="1", changed="2")
    os.utime(other / "Sources/changed.swift", (1000, 1000))
    done, second = machine.build(other)
    assert done.returncode == 0 and second == first
    untouched = {file.name: file.stat().st_mtime == 1000 for file in (second / "Sources").iterdir()}
    assert untouched == {"same.swift": True, "changed.swift": False}
    assert (second / "Sources/changed.swift").read_text() == "2"


def test_another_toolchain_or_dependency_begins_empty(machine):
    checkout = machine.checkout("one")
    directories = {machine.build(checkout)[1], machine.build(checkout, VERSION="6.4")[1]}
    (checkout / "Package.swift").write_text('.package(url: "nio", from: "3")\n')
    directories.add(machine.build(checkout)[1])
    assert len(directories) == 3


def test_errors_name_the_checkout_and_only_ci_retries_from_nothing(machine):
    checkout = machine.checkout("one", a="1")
    _, directory = machine.build(checkout)
    (directory / ".build/stale").touch()
    done, _ = machine.build(checkout)
    assert done.returncode == 1 and done.stderr == f"{checkout}/Sources/a.swift:1: error: stale\n"
    done, _ = machine.build(checkout, CI="true")
    assert done.returncode == 0 and not (directory / ".build/stale").exists()


def test_only_its_own_unused_directories_are_removed(machine):
    unused, foreign = machine.root / "cache/build-0123456789abcdef", machine.root / "cache/photos"
    for directory in (unused, foreign):
        directory.mkdir(parents=True)
        os.utime(directory, (1000, 1000))
    machine.build(machine.checkout("one"))
    assert foreign.exists() and not unused.exists()
