"""The verdict of `tools/faults/simulate --mutations`, with a simulator and unit tests whose results are scripted."""

import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOUND, MISSED, USAGE, TRAPPED, KILLED = 0, 1, 64, 132, 137
# A defect's name ends with the exit status of its run.
SIMULATOR = """#!/bin/sh
if [ "$2" = --list ]; then exec cat "$0.defects"; fi
echo 7 >"$2"
exit "${5##*-}"
"""


@pytest.mark.parametrize(("statuses", "passes", "line"), [
    ([FOUND] * 83, True, "83 of 83 found\n"),
    ([FOUND] * 82 + [MISSED], False, "82 of 83 found; MISSED: defect82-1"),
    ([TRAPPED], True, "seed 7      trapped"),
    ([FOUND] * 30 + [KILLED], False, "exited with status 137"),
    ([USAGE], False, "exited with status 64"),
    ([], False, "has no defects"),
])
def test_no_defect_may_escape(tmp_path, statuses, passes, line):
    simulator = tmp_path / "simulator"
    simulator.write_text(SIMULATOR)
    simulator.chmod(0o755)
    names = [f"defect{number}-{status}\n" for number, status in enumerate(statuses)]
    simulator.with_suffix(".defects").write_text("".join(names) + "snapshotOfALeaderOfOld\n")
    done = subprocess.run([ROOT / "tools/faults/mutation-score", simulator], capture_output=True, text=True)
    assert done.returncode == (0 if passes else 1), done.stdout + done.stderr
    assert line in done.stdout


@pytest.mark.parametrize(("without", "planted", "line"), [
    (0, 1, None),
    (0, 0, "passes with the defect"),
    (1, 1, "does not pass without a defect"),
    (69, 69, "does not pass without a defect"),  # No test has the name.
    (0, KILLED, "exited with status 137"),
])
def test_a_named_test_fails_with_its_defect_and_only_then(tmp_path, without, planted, line):
    tests = tmp_path / "tests"
    tests.write_text(f'#!/bin/sh\n[ -n "$MARTLET_DEFECT" ] && exit {planted}\nexit {without}\n')
    tests.chmod(0o755)
    done = subprocess.run([ROOT / "tools/faults/test-defects", tests], capture_output=True, text=True)
    assert done.returncode == (1 if line else 0), done.stdout + done.stderr
    assert line in done.stderr if line else "snapshotOfALeaderOfOld" in done.stdout
