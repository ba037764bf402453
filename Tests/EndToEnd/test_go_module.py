"""The Go module in packaging/go."""

import re

import pytest

from bulk_programs import GoModule
from bulk_trial import run_trial
from plane import ROOT
from ports import free_ports


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Runs a command in a copy of the module, with the manual's program in `example` and the trial's in `trial`."""
    module = GoModule(tmp_path_factory.mktemp("go"))
    (example,) = re.findall(r"```go\n(.*?)```", (ROOT / "docs/bulk.md").read_text(), re.DOTALL)
    module.add_program("example", example)
    module.add_program("trial", (ROOT / "Tests/EndToEnd/create_jobs.go").read_text())
    module.add_program("lists", (ROOT / "Tests/EndToEnd/write_list.go").read_text())
    module.environment |= {
        "TEST_CASES": str(ROOT / "Tests/BulkTests/Cases"),
        "TEST_SERVER_ADDRESS": f"127.0.0.1:{free_ports(1)[0]}",
    }
    return module.run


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
