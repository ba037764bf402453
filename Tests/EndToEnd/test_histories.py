"""What clients see of three members in trouble, checked; and bugs planted into it, found."""
import pathlib
import subprocess
import sys

import pytest

from histories import UNAVAILABLE
from seeds import seeds
from skips import skip_on_this_machine

PROGRAM = pathlib.Path(__file__).with_name("histories.py")


def run(*words):
    return subprocess.run([sys.executable, "-B", PROGRAM, *words], capture_output=True, text=True)


@pytest.mark.clients("iproute2", "nftables")
@pytest.mark.parametrize("seed", seeds([1]))
def test_histories_of_members_that_are_killed_paused_and_parted_are_as_promised(seed):
    # A debug build on a busy machine takes its time.
    words = ("6", str(seed), "--epoch", "3", "--clients", "8", "--election", "18")
    done = run(*words)
    if done.returncode == UNAVAILABLE:
        without = run(*words, "--loopback")
        assert without.returncode == 0, without.stdout + without.stderr
        skip_on_this_machine("can only kill and pause members, not part them: " + done.stdout.splitlines()[-1])
    assert done.returncode == 0, done.stdout + done.stderr


def test_bugs_that_are_planted_into_answers_are_found():
    # They are planted into what clients see, which one member shows as well as three.
    done = run("0", "1", "--planted", "--loopback", "--clients", "8", "--members", "1")
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.count("operations |") >= 14
