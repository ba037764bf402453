"""One table of inputs for every command with -f or --from, and what the reader skips and rejects."""

import gzip
import json
import os
import re
import subprocess
import tarfile

import pytest
import yaml

from input_files import as_bytes, encoded, run, save, tar
from kubectl import kubectl_program
from plane import BIN

NODE = {
    "apiVersion": "v1",
    "kind": "Node",
    "metadata": {"name": "n1"},
    "status": {"allocatable": {"cpu": "8", "pods": "110"}, "conditions": [{"type": "Ready", "status": "True"}]},
}
OTHERS = {
    "version.json": '{"string": "v1.34.1"}',
    "drone.yml": "kind: pipeline\nname: a\nspec: {}\n",
    "broken.json": "{,",
    ".github/ci.yml": "kind: Pod\nmetadata: {}\n",
    "model.pb": b"\0\1\2",
    "empty.yaml": "",
    "pod.log": "kind: Pod",
    "patch.yaml": "- op: add\n  value: {apiVersion: v1, kind: Pod, metadata: {name: a}}\n",
}


def pod(name):
    spec = {"containers": [{"name": "c", "image": "i", "ports": [{"containerPort": 8080}]}], "nodeName": "n1"}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


def listed(*items, kind="List"):
    return {"apiVersion": "v1", "kind": kind, "items": list(items)}


def untyped(item, **metadata):
    return {"metadata": {**item["metadata"], "uid": item["metadata"]["name"], **metadata}, "spec": item["spec"]}


def as_v7(archive):
    """Removes everything after the link's name from the first header."""
    header = archive[:148] + b" " * 8 + archive[156:257].ljust(356, b"\0")
    return header[:148] + b"%06o\0 " % sum(header) + header[156:] + archive[512:]


LOGS = '==== START logs for container c ====\n{"kind": [\n==== END logs for container c ====\n'
DEEP = "d" * 90 + "/" + "e" * 60
# Each form saves two pods.
FORMS = {
    "yaml": lambda a, b: yaml.dump_all([a, b]),
    "json": lambda a, b: json.dumps(a) + json.dumps(b),
    "floats": lambda a, b: json.dumps(listed(a, b)).replace("8080", "8080.0"),
    "windows": lambda a, b: yaml.dump(listed(a, b)).replace("\n", "\r\n").encode("utf-16"),
    "anchors": lambda a, b: yaml.dump(listed(a, {**b, "spec": a["spec"]})),
    "flow": lambda a, b: yaml.dump(listed(a, b), default_flow_style=True),
    "array": lambda a, b: json.dumps([a, b]),
    "sequence": lambda a, b: yaml.dump([a, b]),
    "server": lambda a, b: json.dumps(listed(untyped(a), untyped(b), kind="PodList")),
    "warning": lambda a, b: "Warning: v1 Endpoints is deprecated\n" + json.dumps(listed(a, b)),
    "logs": lambda a, b: (
        f"{json.dumps(listed(a))}\n{LOGS}{json.dumps(listed(b))}\nCluster info dumped to standard output\n"
    ),
    "gzip": lambda a, b: gzip.compress(yaml.dump(listed(a, b)).encode()),
    "protobuf": lambda a, b: encoded(listed(a, b)),
    "protobuflist": lambda a, b: encoded(listed(a, b, kind="PodList")),
    "directory": lambda a, b: {"A.YAML": yaml.dump(a), "in/b.pb.gz": gzip.compress(encoded(b)), **OTHERS},
    "links": lambda a, b: {
        "..data/a.yaml": yaml.dump(a),
        "a": ("..data",),
        "real/b.yaml": yaml.dump(b),
        "again": ("real",),
        "up": ("..",),
        "lock.yaml": ("nowhere",),
    },
    "troubleshoot": lambda a, b: tar(
        {f"./{DEEP}/pods/default.json": json.dumps({"items": [untyped(a), untyped(b)]}), **OTHERS}
    ),
    "sonobuoy": lambda a, b: tar(
        {
            f"{DEEP}/ns/default/Pods.json": json.dumps([untyped(a), untyped(b)]),
            "plugin.tar.gz": tar({"a.json": json.dumps(a)}),
        },
        format=tarfile.GNU_FORMAT,
    ),
    "v7": lambda a, b: as_v7(tar({"a.json": json.dumps(listed(a, b))}, "w", format=tarfile.USTAR_FORMAT)),
    "insights": lambda a, b: tar(
        {
            f"{DEEP[:99]}/pod/default/{a['metadata']['name']}.json": json.dumps(untyped(a)),
            "b.json": json.dumps(untyped(b, selfLink="/api/v1/namespaces/default/pods/b")),
        },
        "w",
        format=tarfile.USTAR_FORMAT,
    ),
}
NAMES = sorted(f"pod-{form}-{letter}" for form in FORMS for letter in "ab")
# They have files that are not manifests, which only the commands that search for objects skip.
MIXED = ("directory", "links", "troubleshoot")


@pytest.fixture(scope="module")
def inputs(tmp_path_factory):
    """Returns the arguments that name all forms and a node."""
    root = tmp_path_factory.mktemp("input")
    paths = [save(root / name, form(pod(f"pod-{name}-a"), pod(f"pod-{name}-b"))) for name, form in FORMS.items()]
    paths.append(save(root / "node", json.dumps(NODE)))
    return lambda flag, without=(): [word for path in paths if path.name not in without for word in (flag, path)]


def names(output):
    return sorted(set(re.findall(r"pod-[a-z0-9]+-[ab]", output.decode(errors="replace"))))


@pytest.mark.parametrize(
    "command, flag",
    [
        ("martlet-wire decode", "-f"),
        ("martlet-wire validate -o junit", "-f"),
        ("martlet scheduler replay --strategy spread --json", "--from"),
    ],
)
def test_every_form_is_read(inputs, command, flag):
    assert names(run(*command.split(), *inputs(flag)).stdout) == NAMES


def test_dev_reads_every_form(inputs):
    assert names(run("martlet", "dev", *inputs("--from"), "--", kubectl_program(), "get", "pods").stdout) == NAMES


def test_a_search_reads_each_object_once(inputs):
    assert json.loads(run("martlet", "scheduler", "advise", "--json", *inputs("--from")).stdout)["runningPods"] == len(
        NAMES
    )
    assert (
        b"skipped 14 files without Kubernetes objects, 3 hidden paths, 1 archive (name one to read it), 1 broken link, "
        b"1 link to a parent directory\n"
    ) in run("martlet-wire", "decode", *inputs("-f")).stderr


def test_encode_and_submit_read_every_form_of_manifests(inputs, plane):
    expected = [name for name in NAMES if name.split("-")[1] not in MIXED]
    assert names(run("martlet-wire", "encode", *inputs("-f", without=MIXED)).stdout) == expected
    done = run("martlet-wire", "submit", "--dry-run", "--kubeconfig", plane.kubeconfig, *inputs("-f", without=MIXED))
    assert f"{len(expected) + 1} of {len(expected) + 1} objects created".encode() in done.stderr


def test_a_compressed_snapshot_is_not_taken_for_a_dump(inputs, tmp_path):
    run("martlet", "dev", *inputs("--from"), "--", BIN / "martlet", "store", "snapshot", tmp_path / "plain")
    path = save(tmp_path / "a.snap.gz", gzip.compress((tmp_path / "plain").read_bytes()))
    assert json.loads(run("martlet", "scheduler", "advise", "--json", "--from", path).stdout)["runningPods"] == len(
        NAMES
    )
    assert names(run("martlet", "dev", "--from", path, "--", kubectl_program(), "get", "pods").stdout) == NAMES
    assert b"is a snapshot" in run("martlet-wire", "decode", "-f", path, status=65).stderr


ARCHIVE = tar({"a.json": json.dumps(NODE), "b.json": json.dumps(pod("a"))}, "w")
DAMAGED = {
    "the file ends in the middle of a list": json.dumps(listed(NODE, pod("a")))[:-20],
    "the tar archive is damaged or cut off": ARCHIVE[:1024],
    "the gzip stream is damaged or cut off": gzip.compress(ARCHIVE)[:-4],
    "save it as UTF-8": tar({"a.yaml": yaml.dump(NODE).encode("utf-16-le")}),
    "is a zip archive": b"PK\3\4",
    "holds no object": OTHERS["version.json"],
}


@pytest.mark.parametrize("message", DAMAGED)
def test_damage_is_an_error(message):
    for command, status in (("martlet-wire decode", 65), ("martlet scheduler advise --from -", 1)):
        assert message in run(*command.split(), input=as_bytes(DAMAGED[message]), status=status).stderr.decode()


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32", "utf-32-be"])
@pytest.mark.parametrize("dump", [yaml.dump, json.dumps])
def test_text_in_another_encoding_is_an_error(tmp_path, dump, encoding):
    save(tmp_path, {"a.yaml": dump(NODE).encode(encoding), "b.yaml": dump(pod("a"))})
    for path in (tmp_path, tmp_path / "a.yaml"):
        for command, status in (("martlet-wire encode -f", 65), ("martlet scheduler advise --from", 1)):
            said = run(*command.split(), path, status=status).stderr.decode()
            assert "a.yaml" in said and "as UTF-8" in said


def test_an_archive_cannot_expand_without_limit():
    member = tarfile.TarInfo("zeros.log")
    member.size = 4 << 30
    archive = gzip.compress(member.tobuf()) + gzip.compress(bytes(16 << 20)) * 256
    assert b"expands to more than 200 times its size" in run("martlet-wire", "decode", input=archive, status=65).stderr


@pytest.mark.parametrize("start", ['{"rows": [', '{"kind": "table", "metadata": {"apiVersion": 1}, "items": ['])
def test_a_large_data_file_is_not_parsed(tmp_path, start):
    def peak_kilobytes():
        command = [BIN / "martlet-wire", "decode", "-f", tmp_path]
        _, status, usage = os.wait4(os.spawnv(os.P_NOWAIT, command[0], command), 0)
        assert status == 0
        return usage.ru_maxrss

    save(tmp_path / "pod.json", json.dumps(pod("a")))
    before = peak_kilobytes()
    save(tmp_path / "data.json", start + '{"a":1},' * (1 << 20) + "0]}")
    assert peak_kilobytes() - before < 40_000


@pytest.mark.parametrize("form", ["--index-version=2", "--index-version=4", "--split-index"])
def test_validate_skips_what_git_ignores(tmp_path, form):
    def git(*words):
        return subprocess.run(["git", *words], cwd=tmp_path, check=True, capture_output=True, text=True).stdout

    paths = "a x/a x/y/a b.local x/b.local x/keep.local out/a out/tracked x/out/a".split()
    paths += "top x/top deep/1/2/z deep/z x/c1 x/cc".split()
    save(tmp_path, {f"{path}.yaml": yaml.dump({**pod(f"p{index}"), "typo": 1}) for index, path in enumerate(paths)})
    save(
        tmp_path,
        {
            ".gitignore": "# a.yaml\n*.local.yaml \nout/\n/top.yaml\ndeep/**/z.yaml\n!out/a.yaml\n",
            "x/.gitignore": "!keep.*\r\nc[0-9].yaml\r\n",
        },
    )
    git("init")
    git("add", "-f", "a.yaml", "out/tracked.yaml")
    git("update-index", form)

    def checked(directory):
        report = json.loads(run("martlet-wire", "validate", "--json", directory, cwd=tmp_path, status=1).stdout)
        return sorted({os.path.normpath(finding["file"]) for finding in report["findings"]})

    for directory, pattern in ((".", "*.yaml"), ("x", "x/*.yaml")):
        assert checked(directory) == sorted(git("ls-files", "-co", "--exclude-standard", pattern).split())
    assert checked("out") == ["out/a.yaml", "out/tracked.yaml"]


PAUSED = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "paused": True,
        "replicas": 0,
        "selector": {"matchLabels": {"a": "b"}},
        "template": {
            "metadata": {"labels": {"a": "b"}},
            "spec": {"containers": [{"name": "c", "image": "i", "args": []}]},
        },
    },
}


def test_converting_does_not_change_an_apply(plane):
    def send(command, content):
        return run("martlet-wire", *command.split(), "--kubeconfig", plane.kubeconfig, "-f", "-", input=content).stderr

    resume = {**PAUSED, "spec": {"paused": False}}
    for document in (PAUSED, resume, {**PAUSED, "spec": {"strategy": None, "template": {"spec": {"containers": []}}}}):
        assert (
            yaml.safe_load(run("martlet-wire", "decode", input=encoded({**document, "unknown": 0})).stdout) == document
        )
    send("submit", encoded(PAUSED))
    assert b"warning" not in send("apply --force-conflicts", encoded(resume))
    stored = plane.get("/apis/apps/v1/namespaces/default/deployments/web")
    owned = [entry["fieldsV1"] for entry in stored["metadata"]["managedFields"] if entry["operation"] == "Apply"]
    assert "paused" not in stored["spec"] and owned == [{"f:spec": {"f:paused": {}}}]
    assert b"encode the source again" in send("apply", b"k8s\0\n\x0f\n\x02v1\x12\tConfigMap\x12\x05\n\x03\n\x01a")


def test_a_kustomization_is_rendered_or_rejected(tmp_path, plane):
    save(
        tmp_path / "app",
        {"kustomization.yaml": "namePrefix: blue-\nresources: [a.yaml]\n", "a.yaml": yaml.dump(PAUSED)},
    )
    submit = ["martlet-wire", "submit", "--kubeconfig", plane.kubeconfig, "-f"]
    assert b"app is a kustomization" in run(*submit, tmp_path, status=65).stderr
    assert b"unpack it first" in run(*submit, "-", input=tar({"app/kustomization.yaml": ""}), status=65).stderr
    assert b"on the PATH" in run(*submit, tmp_path / "app", env={"PATH": str(tmp_path)}, status=66).stderr
    run(*submit, tmp_path / "app", env={"PATH": str(kubectl_program().parent)})
    assert plane.get("/apis/apps/v1/namespaces/default/deployments/blue-web")["spec"]["paused"]


def test_a_name_that_is_not_utf_8_is_reported(tmp_path):
    save(tmp_path, {"a.yaml": yaml.dump(NODE), "caf\udce9/b.yaml": yaml.dump(NODE)})
    assert b"1 path whose name is not UTF-8" in run("martlet-wire", "decode", "-f", tmp_path).stderr
    assert b"its name is not UTF-8" in run("martlet-wire", "encode", "-f", tmp_path, status=65).stderr
    (tmp_path / "caf\udce9").rename(tmp_path / "cafe")
    save(tmp_path / "caf\udce9.yaml", yaml.dump(NODE))
    assert b"not UTF-8; rename it" in run("martlet-wire", "encode", "-f", tmp_path, status=66).stderr
