"""The tools on machines that lack something, with scripts in place of the package manager."""

import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Machine:
    """Its PATH has hardly anything, and its user is not root."""

    def __init__(self, path):
        self.path = path
        for name in ("bash", "dirname", "env", "grep", "ln", "sed", "tr", "true"):
            (path / name).symlink_to(shutil.which(name))
        self.add("id", "echo 1000")

    def add(self, name, script=""):
        (self.path / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.path / name).chmod(0o755)

    def run(self, script):
        script = f"set -euo pipefail; . tools/lib/dependencies.sh; . tools/lib/debian.sh; {script}"
        done = subprocess.run(["bash", "-c", script], cwd=ROOT, env={"PATH": str(self.path)},
                              capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.parametrize(
    "tool", ["tools/run", "tools/test", "tools/test Raft", "tools/test core", "tools/faults/simulate"])
def test_everything_that_is_missing_is_named_at_once(machine, tool):
    machine.add("pkg-config", '[ "$2" != libsodium ] && [ "$2" != yaml-0.1 ]')
    status, said = machine.run(tool)
    assert status == 1 and "library zlib" not in said and "apt-get" not in said
    for text in ("library libsodium", "library yaml-0.1", "Python 3.10", "Swift is not installed"):
        assert said.count(text) == 1, said


def test_what_is_present_needs_no_package_manager(machine):
    machine.add("pkg-config")
    machine.add("node")
    assert machine.run("need_packages libssl-dev nodejs") == (0, "")


@pytest.mark.parametrize("sudo", [None, "exit 1", 'exec "$@"'], ids=["no sudo", "refused", "apt has no effect"])
def test_the_remedy_is_one_command(machine, sudo):
    machine.add("apt-get")
    if sudo:
        machine.add("sudo", sudo)
    status, said = machine.run("need_packages libssl-dev sed libyaml-dev")
    assert status == 1 and said.endswith("Run this as root: apt-get install libssl-dev libyaml-dev\n")


def test_apt_installs_although_a_source_is_unreachable(machine):
    machine.add("sudo", 'exec "$@"')
    machine.add("apt-get", '[ "$1" = install ] && ln -s id "$PATH/pkg-config"')
    assert machine.run("need_packages libssl-dev") == (0, "==> installing libssl-dev\n")


def test_the_mirror_of_another_distribution_is_not_asked_for_debians_suites(machine):
    machine.add("apt-get", '[ "$4" = "Label: Debian" ] || echo http://mirror.example/ubuntu')
    script = "need_packages() { :; }; need_debian_mirror; echo $MARTLET_DEBIAN_MIRROR"
    status, said = machine.run(script)
    assert status == 1 and "set MARTLET_DEBIAN_MIRROR" in said
    assert machine.run(f"MARTLET_DEBIAN_MIRROR=file:/debian; {script}") == (0, "file:/debian\n")


@pytest.mark.parametrize(
    "changed", ["proto/martlet/schema.proto", "packaging/go/v1/a.go", "Sources/Tools/Console/Page/a.js"])
def test_generated_files_are_checked_without_generators(machine, tmp_path, changed):
    generated = [path.relative_to(ROOT) for path in ROOT.glob("Sources/**/Generated")]
    for directory in ["proto", "packaging/go", "Sources/Tools/Console/Page", *generated]:
        shutil.copytree(ROOT / directory, tmp_path / directory)
    (tmp_path / "tools").mkdir()
    check = f"'{sys.executable}' '{shutil.copy(ROOT / 'tools/generate', tmp_path / 'tools')}' --check"
    assert machine.run(check) == (0, "")
    (tmp_path / changed).write_text("// changed\n")
    assert machine.run(check) == (1, "the generated files are not up to date: run tools/generate\n")
