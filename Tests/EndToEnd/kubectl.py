"""Runs kubectl, in the versions that tools/lib/clients.sh fetches."""

import json
import os
import subprocess

import pytest

from clients import fetch
from evidence import note_response
from waiting import PATIENCE_SECONDS

KUBECTL_VERSIONS = ("1.20", "new")


def kubectl_program(version="new"):
    return fetch(f"kubectl-{version}") / "kubectl"


class Kubectl:
    """`plane` is a server or the path of a kubeconfig. Every call begins with `flags`."""

    def __init__(self, plane, *flags, version="new"):
        self.plane = plane
        self.flags = flags
        self.program = kubectl_program(version)

    def run(self, *words, stdin=None):
        kubeconfig = self.plane if isinstance(self.plane, str | os.PathLike) else self.plane.kubeconfig
        # kubectl 1.20 does not read the variable.
        done = subprocess.run(
            [self.program, "--kubeconfig", kubeconfig, "--cache-dir", os.environ["KUBECACHEDIR"], *self.flags, *words],
            input=stdin, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)
        note_response(f"kubectl {' '.join(map(str, words))}", done.stdout + done.stderr)
        return done

    def succeed(self, *words, stdin=None):
        """The process of a call that succeeds."""
        done = self.run(*words, stdin=stdin)
        assert done.returncode == 0, f"kubectl {' '.join(map(str, words))}: {done.stdout}{done.stderr}"
        return done

    def __call__(self, *words, stdin=None):
        """Standard output of a call that succeeds."""
        return self.succeed(*words, stdin=stdin).stdout

    def json(self, *words):
        return json.loads(self(*words, "-o", "json"))


@pytest.fixture(name="kubectl")
def only_new_kubectl(plane):
    """In a file that imports this fixture, the tests do not also run with the old version."""
    return Kubectl(plane)
