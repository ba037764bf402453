"""The GitHub Action, run as a runner would run its one step, with the archive in MARTLET_PACKAGES."""
import contextlib
import functools
import hashlib
import http.server
import os
import pathlib
import re
import signal
import subprocess
import threading

import pytest
import yaml

from kubectl import kubectl_program
from plane import ROOT
from waiting import KUBECTL_TIMEOUT, eventually

pytestmark = pytest.mark.release

ACTION = yaml.safe_load((ROOT / "action.yml").read_text())


@pytest.fixture
def archive():
    if not os.environ.get("MARTLET_PACKAGES"):
        pytest.skip("MARTLET_PACKAGES names no directory with packages")
    return next(pathlib.Path(os.environ["MARTLET_PACKAGES"]).glob("martlet-*.tar.xz"))


class Job:
    def __init__(self, directory):
        self.directory = directory
        self.files = {name: directory / name for name in ("GITHUB_ENV", "GITHUB_OUTPUT", "GITHUB_PATH")}
        for file in self.files.values():
            file.touch()

    def use_action(self, ref="main", server="", **inputs):
        assert inputs.keys() <= ACTION["inputs"].keys()
        context = {f"inputs.{name}": str(inputs.get(name, declared.get("default", "")))
                   for name, declared in ACTION["inputs"].items()}
        path = self.directory / "_actions/owner/martlet" / ref if ref else ROOT
        if not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.symlink_to(ROOT)
        step, = ACTION["runs"]["steps"]
        environment = {name: context[re.fullmatch(r"\$\{\{ (\S+) }}", text)[1]] for name, text in step["env"].items()}
        environment |= {"PATH": "/usr/bin:/bin", "GITHUB_ACTION_PATH": path, "GITHUB_SERVER_URL": server,
                        "RUNNER_TEMP": self.directory, "TMPDIR": self.directory, **self.files}
        return subprocess.run(["bash", "-e", "-c", step["run"]], cwd=ROOT, env=environment, capture_output=True,
                              text=True, timeout=300)

    def read(self, name):
        return dict(line.split("=", 1) for line in self.files[name].read_text().splitlines())


@pytest.fixture
def job(tmp_path):
    job = Job(tmp_path)
    yield job
    if pid := job.read("GITHUB_OUTPUT").get("pid"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGTERM)
        eventually(lambda: not list(tmp_path.glob("martlet-dev-*")))


def test_the_cluster_outlives_the_step(job, archive):
    done = job.use_action(
        archive=archive, sha256=hashlib.sha256(archive.read_bytes()).hexdigest(), nodes=2, strict="true",
        apply="docs/demo/three-tiers.yaml\n\ndocs/demo/behind-the-shop.yaml\n", flags="--node-cpu 64\n--node-zones 0")
    assert done.returncode == 0, done.stdout + done.stderr
    assert job.read("GITHUB_OUTPUT").keys() == ACTION["outputs"].keys()

    def kubectl(*words):
        return subprocess.run([kubectl_program(), *words], env={**job.read("GITHUB_ENV"), "HOME": job.directory},
                              check=True, stdout=subprocess.PIPE, text=True).stdout

    kubectl("--namespace=shop", "wait", "deployments", "--all", "--for=condition=Available", KUBECTL_TIMEOUT)
    kubectl("--namespace=shop", "get", "statefulset", "orders")
    assert kubectl("get", "nodes", "-o", "jsonpath={..allocatable.cpu}") == "64 64"


@pytest.mark.parametrize("inputs, state", [
    ({}, "waiting.reason}=CreateContainerConfigError"), ({"strict": "false"}, "running.startedAt}")])
def test_the_cluster_is_strict_by_default(job, archive, tmp_path, inputs, state):
    (tmp_path / "pod.yaml").write_text(
        "{apiVersion: v1, kind: Pod, metadata: {name: a}, "
        "spec: {containers: [{name: a, image: a, envFrom: [{secretRef: {name: missing}}]}]}}")
    done = job.use_action(archive=archive, apply=tmp_path / "pod.yaml", **inputs)
    assert done.returncode == 0, done.stdout + done.stderr
    subprocess.run(
        [kubectl_program(), "wait", "pod/a", "--for=jsonpath={.status.containerStatuses[0].state." + state,
         KUBECTL_TIMEOUT], env={**job.read("GITHUB_ENV"), "HOME": job.directory}, check=True)


def test_the_release_of_the_tag_is_installed(job, archive, tmp_path):
    tag = "v" + archive.name.split("-")[1]
    release = tmp_path / "site/owner/martlet/releases/download" / tag
    release.mkdir(parents=True)
    (release / archive.name).symlink_to(archive)
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path / "site")
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        done = job.use_action(tag, url, start="false")
        missing = job.use_action(tag, url, version="99.0.0")
        server.shutdown()
    assert done.returncode == 0, done.stdout + done.stderr
    assert os.access(job.files["GITHUB_PATH"].read_text().strip() + "/martlet-wire", os.X_OK)
    assert job.read("GITHUB_ENV") == {}
    assert missing.returncode == 1
    assert f"cannot download {url}/owner/martlet/releases/download/v99.0.0/" in missing.stdout


def test_findings_become_annotations(job, archive, tmp_path):
    file = tmp_path / "a map.yaml"
    file.write_text("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndta: {}\n")
    inputs = {"archive": archive, "validate": f"docs/demo/three-tiers.yaml\n{file}\n", "start": "false"}
    done = job.use_action(**inputs)
    assert done.returncode == 1 and "a map.yaml,line=4," in done.stdout, done.stdout + done.stderr
    assert job.use_action(**inputs, **{"validate-flags": "--validate\nwarn"}).returncode == 0


@pytest.mark.parametrize("inputs, message", [
    ({"archive": ""}, "set the input version or archive"),
    ({"archive": "", "ref": "", "version": "1.2.3"}, "a local action has no releases"),
    ({"archive": "README.md"}, "is not a release archive"),
    ({"sha256": "00"}, "checksum of the archive is not 00"),
    ({"strict": "yes"}, "strict takes true or false"),
    ({"validate-flags": "--json"}, "needs paths"),
    ({"apply": "missing.yaml"}, "missing.yaml"),
])
def test_a_failure_ends_the_step(job, archive, inputs, message):
    done = job.use_action(**{"archive": archive, **inputs})
    assert done.returncode == 1 and message in done.stdout and "::error" in done.stdout, done.stdout + done.stderr
    assert job.read("GITHUB_ENV") == {}
