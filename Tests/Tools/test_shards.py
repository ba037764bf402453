"""tools/lib/shard-tests, with a program that lists and selects tests as Swift Testing does."""

import json
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Some names begin with others.
TESTS = [f"ATests.Suite{suite}/test{test}(_:)" for suite in range(200) for test in range(2)] + ["ATests.alone()"]
PROGRAM = f"""#!{sys.executable} -S
import os, re, sys
tests = {TESTS}
if "--list-tests" in sys.argv:
    print(*tests, sep="\\n")
    sys.exit()
def patterns(flag):
    return [value for name, value in zip(sys.argv, sys.argv[1:]) if name == flag]
def matches(test, flag):
    return any(re.search(pattern, test + "/File.swift:1:1") for pattern in patterns(flag))
tests = [test for test in tests if not patterns("--filter") or matches(test, "--filter")]
tests = [test for test in tests if not matches(test, "--skip")]
print(*tests, sep="\\n", end="")
if "ATests.alone()" in tests:
    open(patterns("--event-stream-output-path")[0], "w").write(os.environ["EVENTS"])
sys.exit(int(os.environ["STATUS"]) if "ATests.alone()" in tests else 0 if tests else 69)
"""


def run(tmp_path, *words, status=0, events="", **variables):
    (tmp_path / "tests").write_text(PROGRAM)
    (tmp_path / "tests").chmod(0o755)
    command = [sys.executable, ROOT / "tools/lib/shard-tests", tmp_path / "tests", *words]
    variables |= {"STATUS": str(status), "EVENTS": events}
    done = subprocess.run(command, env=variables, capture_output=True, text=True)
    return done.returncode, sorted(done.stdout.splitlines())


def test_each_test_runs_once(tmp_path):
    assert run(tmp_path) == (0, sorted(TESTS))


def test_filters_select_within_the_shards(tmp_path):
    assert run(tmp_path, "--filter", "Suite7/", "--skip", "test0") == (0, ["ATests.Suite7/test1(_:)"])


@pytest.mark.parametrize(("status", "errors"), [(1, 0), (132, 1)])
def test_one_failed_process_fails_the_run_but_stops_no_other(tmp_path, status, errors):
    returned, lines = run(tmp_path, status=status)
    assert returned == 1 and lines[: len(TESTS)] == sorted(TESTS)
    assert len([line for line in lines if "ended with status 132" in line and "ATests.alone()" in line]) == errors


def event(kind, test, arguments=None, is_known=False):
    payload = {"kind": kind, "testID": f"ATests.Suite/{test}/File.swift:1:1", "issue": {"isKnown": is_known}}
    payload |= {"_testCase": {"displayName": arguments}} if arguments else {}
    return json.dumps({"kind": "event", "payload": payload, "version": 0}) + "\n"


@pytest.mark.parametrize(
    ("events", "status", "seeds"),
    [
        (event("issueRecorded", "it(seed:)", "7") * 2, 1, "7"),
        (event("issueRecorded", "it(members:seed:)", "3, 7"), 1, "7"),
        (event("issueRecorded", "it(members:)", "3"), 1, "all"),
        (event("issueRecorded", "other()", is_known=True) + event("issueRecorded", "it()"), 1, "all"),
        (event("testStarted", "it(seed:)") + event("testCaseStarted", "it(seed:)", "8") + '{"kind', 132, "8"),
    ],
    ids=["seed", "two arguments", "no seed", "known issue", "trap"],
)
def test_a_failure_prints_the_command_that_repeats_it(tmp_path, events, status, seeds):
    _, lines = run(tmp_path, status=status, events=events, MARTLET_SEEDS="all")
    expected = rf"↳ to repeat it: MARTLET_SEEDS={seeds} tools/test A 'ATests.Suite/it\('"
    assert [line for line in lines if "repeat" in line] == [expected]
