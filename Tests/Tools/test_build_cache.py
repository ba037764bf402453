"""Runs tools/lib/build.sh in small checkouts, with a `swift` that records its calls."""

import os

import pytest
from build_machine import Machine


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


def test_an_incremental_build_keeps_the_other_and_becomes_the_default_once_it_has_martlet(machine):
    checkout = machine.checkout("one")

    def build(cores=2, **variables):
        # nproc reports this number.
        return machine.build(checkout, OMP_NUM_THREADS=str(cores), **variables)[1]

    whole, incremental = build(), build(MARTLET_INCREMENTAL="1")
    assert whole != incremental and (build(), build(cores=4)) == (whole, incremental)
    (incremental / ".build/debug").mkdir()
    (incremental / ".build/debug/martlet").touch()
    assert (build(), build(MARTLET_INCREMENTAL="0")) == (incremental, whole)


def test_only_its_own_unused_directories_are_removed(machine):
    unused, foreign = machine.root / "cache/build-0123456789abcdef", machine.root / "cache/photos"
    for directory in (unused, foreign):
        directory.mkdir(parents=True)
        os.utime(directory, (1000, 1000))
    machine.build(machine.checkout("one"))
    assert foreign.exists() and not unused.exists()
