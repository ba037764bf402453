"""The Go module in packaging/go, built with Debian's Go and client-go. Debian's libraries need GOPATH mode."""

import os
import re
import shutil
import subprocess

import pytest

from bulk_trial import run_trial
from clients import fetch
from plane import BIN, ROOT
from ports import free_ports


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Runs a command in a copy of the module, with the manual's program in `example` and the trial's in `trial`."""
    debian = fetch("go") / "usr"
    workspace = tmp_path_factory.mktemp("go")
    module = shutil.copytree(ROOT / "packaging/go", workspace / "src/martlet.dev/bulk")
    (example,) = re.findall(r"```go\n(.*?)```", (ROOT / "docs/bulk.md").read_text(), re.DOTALL)
    (module / "example").mkdir()
    (module / "example/main.go").write_text(example)
    (module / "trial").mkdir()
    shutil.copy(ROOT / "Tests/EndToEnd/create_jobs.go", module / "trial")
    environment = os.environ | {
        "PATH": f"{BIN}:{debian}/lib/go/bin:{os.environ['PATH']}",
        "GOROOT": f"{debian}/lib/go",
        "GOPATH": f"{workspace}:{debian}/share/gocode",
        "GO111MODULE": "off",
        "GOENV": "off",
        "CGO_ENABLED": "0",
        # Unoptimized code compiles faster. Without paths, all checkouts share Go's build cache.
        "GOFLAGS": "-trimpath '-gcflags=all=-N -l -dwarf=false'",
        "TEST_CASES": str(ROOT / "Tests/BulkTests/Cases"),
        "TEST_SERVER_ADDRESS": f"127.0.0.1:{free_ports(1)[0]}",
    }

    def run(*command):
        done = subprocess.run(command, cwd=module, env=environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


def test_gofmt_and_vet_find_nothing(run):
    assert run("gofmt", "-d", ".") == ""
    run("go", "vet", "./...")


def test_the_tests_of_the_module_pass(run):
    assert "--- PASS: TestWritingContinuesThroughRestarts" in run("go", "test", "-v", "-vet=off", "-count=1", ".")


def test_each_job_is_created_once_while_members_fail(run, tmp_path):
    run("go", "build", "-o", tmp_path / "create_jobs", "./trial")
    run_trial(tmp_path, lambda *arguments: [tmp_path / "create_jobs", *map(str, arguments)])


@pytest.mark.parametrize("flags", [[], ["--faults=kubernetes-admin"]], ids=["plain", "faults"])
def test_the_documented_program_runs(run, flags):
    assert "1000 created" in run("martlet", "dev", *flags, "--", "go", "run", "./example")
