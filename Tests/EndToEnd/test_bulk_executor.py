"""The executor in examples/bulk. The tests play the Job controller, so that they decide when a task ends."""
import contextlib
import json
import subprocess
import sys

import pytest

from bulk_programs import python_environment
from members import ask, connect
from plane import API_ONLY, ROOT, ControlPlane
from waiting import PATIENCE_SECONDS, eventually

JOBS = "/apis/batch/v1/namespaces/default/jobs"
TIME = "2026-01-01T00:00:00Z"


class Setting:
    def __init__(self, folder, plane):
        self.folder = folder
        self.plane = plane
        self.environment = python_environment(folder) | {"KUBECONFIG": plane.kubeconfig}
        (folder / "tasks").write_text("true\n" * 4)

    def start(self, *words):
        return subprocess.Popen([sys.executable, ROOT / "examples/bulk/executor.py", *words], cwd=self.folder,
                                env=self.environment, stdout=subprocess.PIPE, text=True)

    def names(self):
        return [one["metadata"]["name"] for one in self.plane.get(JOBS)["items"]]

    def saved(self, run):
        file = self.folder / f"{run}.json"
        return json.loads(file.read_text()) if file.exists() else {}

    def send(self, method, target, body=None):
        with contextlib.closing(connect(self.plane)) as connection:
            code, response = ask(connection, method, f"{JOBS}/{target}", body)
        assert code == 200, response

    def finish(self, name, has_succeeded=True):
        types = ["SuccessCriteriaMet", "Complete"] if has_succeeded else ["FailureTarget", "Failed"]
        status = {"startTime": TIME, "conditions": [{"type": one, "status": "True"} for one in types]}
        status |= {"completionTime": TIME, "succeeded": 1} if has_succeeded else {"failed": 1}
        self.send("PUT", f"{name}/status", self.plane.get(f"{JOBS}/{name}") | {"status": status})


@pytest.fixture
def setting(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    yield Setting(tmp_path, plane)
    plane.kill()


def end_of(process):
    return process.communicate(timeout=PATIENCE_SECONDS)[0].splitlines(), process.returncode


def test_a_run_is_resumed_after_a_crash_and_no_task_runs_twice(setting):
    with setting.start("run", "a", "tasks") as first:
        eventually(lambda: len(setting.names()) == 4)
        setting.finish("a-0")
        eventually(lambda: setting.saved("a"))
        first.kill()
    setting.send("DELETE", "a-0?propagationPolicy=Background")
    setting.finish("a-1", has_succeeded=False)
    second = setting.start("run", "a", "tasks")
    eventually(lambda: "a-1" in setting.saved("a"))
    assert setting.names() == ["a-1", "a-2", "a-3"]
    setting.finish("a-2")
    setting.finish("a-3")
    expected = (["a-0 succeeded", "a-1 failed", "a-2 succeeded", "a-3 succeeded"], 1)
    assert end_of(second) == expected and setting.names() == []
    assert end_of(setting.start("run", "a", "tasks")) == expected


def test_cancelling_ends_only_its_own_run(setting):
    cancelled, other = (setting.start("run", run, "tasks") for run in "ab")
    eventually(lambda: len(setting.names()) == 8)
    setting.finish("a-0")
    eventually(lambda: setting.saved("a"))
    assert end_of(setting.start("cancel", "a"))[1] == 0
    assert end_of(cancelled) == (["a-0 succeeded", "a-1 cancelled", "a-2 cancelled", "a-3 cancelled"], 1)
    for name in setting.names():
        setting.finish(name)
    assert end_of(other) == ([f"b-{index} succeeded" for index in range(4)], 0)
