"""tools/checks/check-instructions, on small histories."""

import json
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class History:
    def __init__(self, directory):
        self.directory = directory
        self.git("init", "--initial-branch=main")

    def git(self, *words):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *identity, *words], cwd=self.directory, check=True, capture_output=True)

    def commit(self, message, content, path="Tests/EndToEnd/instructions.json"):
        (self.directory / path).parent.mkdir(parents=True, exist_ok=True)
        (self.directory / path).write_text(json.dumps(content))
        self.git("add", ".")
        self.git("commit", "-m", message)

    def check(self):
        command = [ROOT / "tools/checks/check-instructions", self.directory]
        done = subprocess.run(command, capture_output=True, text=True)
        assert done.returncode == (1 if done.stderr else 0), done.stderr
        return done.stderr


@pytest.fixture
def history(tmp_path):
    history = History(tmp_path)
    history.commit("first", {"get": 90, "put": 200})
    history.commit("a rise before the rule", {"get": 100, "put": 200})
    history.commit("the rule", "", "tools/checks/check-instructions")
    return history


@pytest.mark.parametrize(
    ("message", "counts", "passes"),
    [
        ("lower", {"get": 99, "put": 200}, True),
        ("another request", {"get": 100, "put": 200, "list": 500}, True),
        ("higher\n\nCause: each get is audited.", {"get": 101, "put": 200}, True),
        ("higher and lower", {"get": 101, "put": 100}, False),
        ("higher\n\nCause:\n\nUnknown.", {"get": 101, "put": 200}, False),
    ],
)
def test_a_rise_needs_a_cause(history, message, counts, passes):
    history.commit(message, counts)
    history.commit("later", "", "other")
    errors = history.check()
    assert errors == "" if passes else 'raises "get" from 100 to 101: profile' in errors


def test_a_merge_does_not_repeat_the_cause_of_its_branch(history):
    history.git("switch", "-c", "branch")
    history.commit("higher\n\nCause: each get is audited.", {"get": 110, "put": 200})
    history.git("switch", "main")
    history.commit("unrelated", "", "other")
    history.git("merge", "--no-edit", "branch")
    assert history.check() == ""
