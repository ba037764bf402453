"""martlet-wire validate: its flags, output formats and exit status. Tests/OfflineValidationTests has the findings."""

import gzip
import json
import pathlib
import subprocess
from xml.etree import ElementTree

import pytest

from plane import BIN, ROOT
from waiting import PATIENCE_SECONDS

BROKEN = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n'd<a>,%\x22': {}\nimutable: true\n"
CUSTOM = "apiVersion: example.com/v1\nkind: Boat\nmetadata: {name: b}\n"


def validate(directory: pathlib.Path, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    temporary = directory / "temporary"
    temporary.mkdir(exist_ok=True)
    done = subprocess.run(
        [BIN / "martlet-wire", "validate", *words],
        input=stdin,
        cwd=directory,
        env={"TMPDIR": str(temporary)},
        capture_output=True,
        text=True,
        timeout=PATIENCE_SECONDS,
    )
    assert not list(temporary.iterdir())
    return done


@pytest.fixture
def files(tmp_path: pathlib.Path) -> pathlib.Path:
    (tmp_path / "all/inner").mkdir(parents=True)
    (tmp_path / "all/inner/a,b.yaml").write_text(BROKEN)
    (tmp_path / "all/custom.yml").write_text(CUSTOM)
    return tmp_path


def test_the_demo_is_valid(tmp_path: pathlib.Path) -> None:
    done = validate(tmp_path, "--warnings-as-errors", "-f", str(ROOT / "docs/demo/three-tiers.yaml"))
    assert (done.returncode, done.stdout) == (0, "")


def test_text_and_exit_status(files: pathlib.Path) -> None:
    done = validate(files, "-f", "all", "-f", "-", stdin="\na: [")
    assert [line.split(": ")[:2] for line in done.stdout.splitlines()] == [
        ["all/custom.yml:2", "error"],
        ["all/inner/a,b.yaml:5", "error"],
        ["all/inner/a,b.yaml:6", "error"],
        ["<stdin>:3", "error"],
    ]
    assert done.returncode == 1 and done.stderr.endswith("2 objects, 4 errors, 0 warnings; not checked: 1 object\n")
    assert validate(files, "all", "--validate=warn", "--no-fail-on-unchecked").returncode == 0
    assert validate(files, "all/custom.yml", "--warnings-as-errors", "--no-fail-on-unchecked").returncode == 1
    assert validate(files, "-f", "missing.yaml").returncode == 66
    assert validate(files, "-f", "-").returncode == 65


def test_formats_for_programs(files: pathlib.Path) -> None:
    report = json.loads(validate(files, "all", "--json", "--no-fail-on-unchecked").stdout)
    assert [report[count] for count in ("objects", "skipped", "errors", "warnings")] == [2, 1, 2, 1]
    assert report["findings"][2] == {
        "file": "all/inner/a,b.yaml",
        "line": 6,
        "severity": "error",
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "name": "a",
        "rule": "unknown-field",
        "field": "imutable",
        "path": "imutable",
        "message": 'unknown field "imutable"',
        "suggestion": 'did you mean "immutable"?',
    }
    suites = ElementTree.fromstring(validate(files, "all", "-o", "junit", "--no-fail-on-unchecked").stdout)
    assert [suites.get(count) for count in ("tests", "failures", "skipped")] == ["2", "1", "1"]
    assert [failure.get("message") for failure in suites.iter("failure")] == ['unknown field "d<a>,%""']
    annotation = validate(files, "./all", "-o", "github").stdout.splitlines()[1]
    assert annotation == (
        '::error file=all/inner/a%2Cb.yaml,line=5,title=ConfigMap a::unknown field "d<a>,%25"" [unknown-field]'
    )


def test_previous_version(tmp_path: pathlib.Path) -> None:
    old = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\nimmutable: true\ndata: {a: old}\n"
    (tmp_path / "old.yaml").write_text(old)
    done = validate(tmp_path, "--previous", "old.yaml", "--show-values", stdin=old.replace("old", "new"))
    assert done.stdout.startswith("<stdin>:5: error: ConfigMap a: data: Forbidden: field is immutable")


def test_named_files_of_other_tools_can_be_skipped(files: pathlib.Path) -> None:
    flags = ["--ignore-non-manifests"]
    (files / "Chart.yaml").write_text("apiVersion: v2\nname: web\n")
    (files / "kustomization.yaml").write_text("resources: [all]\n")
    assert validate(files, *flags, "Chart.yaml", "kustomization.yaml").returncode == 0
    assert validate(files, *flags, "Chart.yaml", "all/inner/a,b.yaml").returncode == 1
    assert "kubectl kustomize ." in validate(files, "kustomization.yaml").stdout


def test_off_needs_no_quotes_as_on_the_server(tmp_path: pathlib.Path) -> None:
    policy = "apiVersion: scheduling.martlet.dev/v1\nkind: SchedulingPolicy\nmetadata: {name: default}\n"
    done = validate(tmp_path, "-f", "-", stdin=policy + "spec: {rebalance: {mode: Off}}")
    assert (done.returncode, done.stdout) == (0, "")
    assert validate(tmp_path, "-f", "-", stdin=policy + "spec: {rebalance: {mode: On}}").returncode == 1


def test_concatenated_gzip_files_are_read_to_their_end(tmp_path: pathlib.Path) -> None:
    both = gzip.compress(f"{CUSTOM}---\n".encode()) + gzip.compress(BROKEN.encode())
    (tmp_path / "both.gz").write_bytes(both)
    assert 'unknown field "imutable"' in validate(tmp_path, "-f", "both.gz").stdout
    (tmp_path / "cut.gz").write_bytes(both[:-9])
    done = validate(tmp_path, "-f", "cut.gz")
    assert done.returncode != 0 and "the gzip stream is damaged" in done.stdout + done.stderr


def test_an_object_before_a_list_needs_a_separator(tmp_path: pathlib.Path) -> None:
    done = validate(tmp_path, "-f", "-", stdin=CUSTOM + "apiVersion: v1\nkind: List\nitems: []\n")
    assert done.returncode == 1 and done.stdout.startswith('<stdin>:5: error: duplicate field "kind"')
