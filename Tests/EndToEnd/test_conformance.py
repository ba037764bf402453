"""Recorded scenarios: each answer is what Kubernetes v1.36 says to the same request."""
import subprocess
import sys

import pytest

from plane import ROOT

pytestmark = pytest.mark.self_checks


def test_every_answer_is_as_recorded():
    played = subprocess.run([sys.executable, ROOT / "tools/conformance", "--verbose", ROOT / "Tests/Conformance"],
                            capture_output=True, text=True)
    assert played.returncode == 0, played.stdout + played.stderr
