"""Runs `martlet store`."""

import json
import subprocess

from plane import BIN
from waiting import PATIENCE_SECONDS


def martlet(*words, stdin=""):
    return subprocess.run([BIN / "martlet", "store", *map(str, words)], input=stdin,
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS)


def succeed(*words, stdin=""):
    """What it prints."""
    done = martlet(*words, stdin=stdin)
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


def fail(*words, stdin=""):
    """What it says when it refuses."""
    done = martlet(*words, stdin=stdin)
    assert done.returncode == 1, f"{words}: {done.returncode} {done.stdout}{done.stderr}"
    return done.stderr


def verified(path):
    return json.loads(succeed("verify", path, "--json"))


def permit_new_keys(data):
    """What an operator does whose cluster has lost its keys."""
    (data / "served.json").write_text("{}")
