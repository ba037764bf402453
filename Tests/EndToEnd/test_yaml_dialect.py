"""kubectl is the judge of YAML: what it accepts has the same value everywhere, and `validate` reports the rest."""

import json
import os
import random
import subprocess

import pytest

from api_requests import post
from kubectl import kubectl_program
from plane import BIN
from seeds import seeds
from waiting import eventually

PIECES = [
    *("a", "backup", "1", "0.5", "yes", "~", "é", "http://web/health", "ready=1", " ", " ", ":", ":", "?", "#", "-"),
    *("\\'", "\\/", "\\\\", "\\n", "\\x41", "\\", "'", "''", '"', ",", "*", "&", "%", "@", "\t", "\n    "),
]
SHAPES = [
    "X",
    '"X"',
    "'X'",
    "[X]",
    "[X, Y]",
    '["X", Y]',
    "{X: Y}",
    '{"X":Y}',
    "{a: X, Y}",
    "|\n    X\n    Y",
    "\n  - X",
]
KNOWN = [r'"it\'s"', "[rsync, backup:]", r'"^\/api"', "[curl, http://web/health?ready=1]"]
HEADER = "apiVersion: example.com/v1\nkind: Note\n"
NOTES = "/apis/example.com/v1/namespaces/default/notes"


def spellings(seed):
    chance = random.Random(seed)

    def text():
        return "".join(chance.choices(PIECES, k=chance.randint(1, 4)))

    return KNOWN + [chance.choice(SHAPES).replace("X", text()).replace("Y", text()) for _ in range(120)]


def run(*words):
    return subprocess.run(words, capture_output=True, text=True)


@pytest.fixture(scope="module")
def notes(plane):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "notes", "kind": "Note"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    definition = {"metadata": {"name": "notes.example.com"}, "spec": spec}
    post(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    eventually(lambda: plane.curl(NOTES)[0] == 200)
    return plane


@pytest.mark.parametrize("seed", seeds([0]))
def test_yaml_is_read_as_kubectl_reads_it(notes, tmp_path, seed):
    rejected = set()
    for number, spelling in enumerate(spellings(seed)):
        file = tmp_path / f"{number}.yaml"
        file.write_text(f"{HEADER}metadata: {{name: n{number}}}\nspec:\n  v: {spelling}\n")
        theirs = run(kubectl_program(), "label", "--local", "-f", file, "a=b", "-o", "json")
        if theirs.returncode:
            rejected.add(file.name)
            continue
        expected = json.loads(theirs.stdout)["spec"]
        decoded = run(BIN / "martlet-wire", "decode", "--json", "-f", file)
        assert decoded.returncode == 0 and json.loads(decoded.stdout)["spec"] == expected, (spelling, decoded.stderr)
        status, body = notes.curl(
            f"{NOTES}?dryRun=All", "-H", "Content-Type: application/yaml", "--data-binary", f"@{file}"
        )
        assert status == 201 and json.loads(body)["spec"] == expected, spelling
    report = json.loads(run(BIN / "martlet-wire", "validate", "-o", "json", *tmp_path.glob("*.yaml")).stdout)
    failed = {os.path.basename(finding["file"]) for finding in report["findings"] if finding["rule"] == "syntax"}
    assert not [(tmp_path / name).read_text() for name in failed ^ rejected]
    assert 10 < len(rejected) < 100


@pytest.mark.parametrize("spelling, value", [(r'"^\/api"', "^/api"), ("[/health?ready]", ["/health?ready"])])
def test_what_only_kubernetes_rejects_is_converted_by_the_tools(notes, tmp_path, spelling, value):
    file = tmp_path / "note.yaml"
    file.write_text(f"{HEADER}metadata: {{name: a}}\nspec: {spelling}\n")
    assert run(BIN / "martlet-wire", "encode", "-f", file, "-o", tmp_path / "note.pb").returncode == 0
    assert json.loads(run(BIN / "martlet-wire", "decode", "--json", "-f", tmp_path / "note.pb").stdout)["spec"] == value
    status, body = notes.curl(
        f"{NOTES}?dryRun=All", "-H", "Content-Type: application/yaml", "--data-binary", f"@{file}"
    )
    assert status == 400 and "Kubernetes rejects" in body
    assert "note.yaml:4: " in run(BIN / "martlet-wire", "validate", file).stdout
