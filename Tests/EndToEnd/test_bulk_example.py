"""The C client in examples/bulk, built as its README says."""
import subprocess

import pytest

from plane import ROOT, ControlPlane
from production import is_populated
from waiting import eventually


@pytest.mark.clients("protobuf-c")
def test_the_c_example_creates_pods(tmp_path):
    subprocess.run(["make", "-s", "-C", ROOT / "examples/bulk/c", f"BUILD={tmp_path}", "CFLAGS=-Wall -Wextra -Werror"],
                   check=True)
    plane = ControlPlane(tmp_path, "--disable", "scheduler").start()
    eventually(lambda: is_populated(plane, "default"))

    def run(token, count):
        done = subprocess.run([tmp_path / "create-pods", plane.url.removeprefix("https://"), plane.data / "pki/ca.crt",
                               token, str(count)], env={}, capture_output=True, text=True, timeout=300)
        return done.returncode, done.stderr

    # The second run repeats the first, and has two batches.
    assert run("admin-token", 3) == (0, "")
    assert run("admin-token", 501) == (0, "")
    pods = plane.get("/api/v1/namespaces/default/pods")["items"]
    assert len({pod["metadata"]["uid"] for pod in pods}) == 501
    assert pods[0]["spec"]["restartPolicy"] == "Never"
    status, errors = run("nobody-token", 2)
    assert status == 1 and "pod 1: 403 " in errors
    status, errors = run("wrong-token", 1)
    assert status == 2 and errors.startswith("create-pods: the call failed: ")
