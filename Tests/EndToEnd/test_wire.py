"""martlet-wire, as people call it: files and pipes, one object and several, and what is not well."""
import json
import subprocess

import pytest
import yaml

from plane import BIN, ROOT
from waiting import PATIENCE_SECONDS

DEMO = ROOT / "docs/demo/three-tiers.yaml"
POD = b"apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n"


def wire(*words, stdin=b""):
    return subprocess.run([BIN / "martlet-wire", *words], input=stdin, capture_output=True, timeout=PATIENCE_SECONDS)


def out(*words, stdin=b""):
    done = wire(*words, stdin=stdin)
    assert (done.returncode, done.stderr) == (0, b"")
    return done.stdout


def test_several_documents_come_back_the_same_through_files_and_pipes(tmp_path):
    many = out("encode", "-f", DEMO)
    assert out("encode", stdin=out("decode", "--yaml", stdin=many)) == many
    assert out("encode", stdin=out("decode", "--json", stdin=many)) == many
    packed = tmp_path / "many.gz"
    assert out("encode", "--gzip", "-f", DEMO, "-o", packed) == b""
    assert packed.read_bytes()[:2] == b"\x1f\x8b"
    assert out("decode", "-f", packed) == out("decode", stdin=many)
    assert out("inspect", "-f", packed) == out("inspect", stdin=many)


@pytest.mark.parametrize("kind, field", [("example.com/v1 Thing", "z"), ("v1 ConfigMap", "data"), ("v1 ConfigMap", "z")])
def test_decode_reads_whatever_encode_accepts(kind, field):
    version, kind = kind.split()
    head = f"apiVersion: {version}\nkind: {kind}\nmetadata: {{name: a}}\n{field}:\n  z: "
    limit = 3 << 20
    values = ["x" * size for size in (limit // 2 + 9, limit - 300, limit - 90, limit - 70, limit, 4 << 20)]
    # JSON may spell this character with six bytes.
    values += ["<" * (limit // 6 + size) for size in (-300, 0)]
    values += ["[" * depth + "]" * depth for depth in (98, 99, 100, 125, 126, 127, 128)]
    statuses = set()
    for value in ["small", *values]:
        done = wire("encode", "--gzip", "--validate=ignore", stdin=(head + value).encode())
        statuses.add(done.returncode)
        if done.returncode == 0:
            decoded = wire("decode", stdin=done.stdout)
            assert decoded.returncode == 0, (len(value), value[0], decoded.stderr[:300])
    assert statuses == {0, 65}


def test_one_object_is_what_kubernetes_writes():
    pod = out("encode", stdin=POD)
    assert pod[:4] == b"k8s\0"
    lines = out("inspect", stdin=pod).decode().splitlines()
    assert lines[0] == "v1 Pod" and lines[-1].split() == ["19", "1", "name", "string", '"a"']


def test_decoding_adds_nothing_to_what_is_in_the_bytes():
    claims = b"apiVersion: apps/v1\nkind: StatefulSet\nspec: {volumeClaimTemplates: [{metadata: {name: a}}]}\n"
    assert b"PersistentVolumeClaim" not in out("decode", stdin=out("encode", stdin=claims))


@pytest.mark.parametrize("command, stdin, code, said", [
    ("encode", b"", 65, "there is no object in standard input"),
    ("decode", b"", 65, "there is no object in it"),
    ("inspect", b"", 65, "there is no object in it"),
    ("encode", b"a: [", 65, "yaml: line 1: did not find expected node content"),
    ("encode", POD + b"---\nkind: Pod\n", 65, "document 2, line 5: "),
    ("encode", b"apiVersion v1\n", 65, "document 1, line 1: holds no object"),
    ("encode", POD.replace(b"Pod", b"Pot"), 65, 'no kind "Pot" is known in "v1"'),
    ("decode", b"k8s\0\n\x63", 65, "object 1: "),
    ("decode", b"nonsense", 65, "holds no object"),
    ("decode", b"\0nonsense", 65, "byte 0: neither Kubernetes' protobuf"),
    ("decode", b"\x1f\x8b\x08nonsense", 65, "gzip"),
    ("encode -f /nowhere", b"", 66, "cannot read /nowhere: no such file or directory"),
    ("encode -f /dev/null/a", b"", 66, "cannot read /dev/null/a: not a directory"),
    ("encode -o /nowhere/a", POD, 73, "cannot write /nowhere/a: no such file or directory"),
    ("encode -o /dev/full", POD, 73, "cannot write /dev/full: no space left on device"),
])
def test_what_is_wrong_is_said_in_a_line(command, stdin, code, said):
    done = wire(*command.split(), stdin=stdin)
    assert done.returncode == code
    assert said in done.stderr.decode() and done.stderr.count(b"\n") == 1
    assert done.stderr.startswith(b"martlet-wire: ")


def test_an_unknown_field_is_an_error_and_a_duplicate_key_a_warning():
    source = POD + b"spec: {nodeNam: x}\n"
    done = wire("encode", stdin=source)
    assert (done.returncode, done.stdout) == (65, b"")
    assert b'unknown field "spec.nodeNam" (line 4; did you mean "nodeName"?)' in done.stderr
    done = wire("encode", "--validate=warn", stdin=source)
    assert done.returncode == 0 and done.stdout[:4] == b"k8s\0"
    assert b'document 1, line 1: warning: unknown field "spec.nodeNam"' in done.stderr
    assert wire("encode", stdin=done.stdout).returncode == 65
    for source in (POD + b"spec: {nodeName: x, nodeName: z}\n",
                   b'{"apiVersion": "v1", "kind": "Pod", "spec": {"nodeName": "x", "nodeName": "z"}}'):
        done = wire("encode", stdin=source)
        assert done.returncode == 0 and done.stderr.count(b'warning: duplicate field "spec.nodeName"') == 1
        assert b"nodeName: z" in out("decode", stdin=done.stdout)


def test_all_files_directories_and_custom_resources_are_converted(tmp_path):
    boat = {"apiVersion": "example.com/v1", "kind": "Boat", "metadata": {"name": "b"}, "spec": {"seats": [1.5, None]}}
    (tmp_path / "more").mkdir()
    (tmp_path / "more/boat.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": [boat]}))
    (tmp_path / "pod.yaml").write_bytes(POD)
    both = out("encode", "-f", tmp_path / "pod.yaml", "-f", tmp_path / "more")
    pod, decoded = yaml.safe_load_all(out("decode", stdin=both))
    assert (pod["metadata"]["name"], decoded) == ("a", boat)
    assert b'"seats"' in out("inspect", stdin=both)
    assert json.loads(out("decode", "-o", "json", stdin=POD)) == yaml.safe_load(POD)


def test_the_version_is_martlets():
    assert out("--version") == subprocess.run([BIN / "martlet", "--version"], capture_output=True, check=True).stdout
