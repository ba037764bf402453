"""The Debian package and the archive in a fresh Debian root, as on a machine that has nothing else.

MARTLET_PACKAGES is the folder that tools/package has filled. Needs root, debootstrap and a mirror of Debian
(MARTLET_DEBIAN_MIRROR). Everything runs in namespaces of its own, without this machine's network.
"""
import json
import os
import pathlib
import shlex
import shutil
import socket
import subprocess

import pytest

from kubectl import kubectl_program
from namespaces import Unavailable, call
from plane import BIN, ROOT
from skips import skip_on_this_machine
from waiting import KUBECTL_TIMEOUT, eventually

pytestmark = [pytest.mark.release, pytest.mark.clients("debootstrap", "iproute2")]

PACKAGES = os.environ.get("MARTLET_PACKAGES")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C"}
PROGRAMS = ["martlet", "martlet-nodes", "martlet-wire"]
PACKAGE_BYTES_MAX = 35_000_000
KUBECONFIG = "/var/lib/martlet/admin.kubeconfig"
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 4
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
"""

def package():
    return next(pathlib.Path(PACKAGES).glob("martlet_*.deb"))


def debootstrap(root):
    call("unshare", "--mount", "--pid", "--net", "--fork", "true")
    call("debootstrap", "--version")
    mirror = os.environ.get("MARTLET_DEBIAN_MIRROR", "").split()
    done = subprocess.run(["debootstrap", "--variant=minbase", "bookworm", root, *mirror],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise Unavailable(done.stdout.splitlines()[-1])


@pytest.fixture(scope="module")
def fresh_root(tmp_path_factory):
    """A minimal Debian, to be copied."""
    if not PACKAGES:
        pytest.skip("MARTLET_PACKAGES names no folder with packages")
    if os.geteuid() != 0:
        skip_on_this_machine("runs the tests without root, which a fresh Debian needs")
    root = tmp_path_factory.mktemp("debian") / "root"
    try:
        debootstrap(root)
    except Unavailable as reason:
        skip_on_this_machine(f"cannot make a fresh Debian: {reason}")
    shutil.copy(kubectl_program(), root / "usr/bin/kubectl")
    yield root
    shutil.rmtree(root)


class Machine:
    """Programs in a root directory of their own, with their own processes and network."""

    def __init__(self, root):
        self.root = root
        # Ending the first process ends all others.
        self.first = subprocess.Popen(
            ["unshare", "--mount", "--pid", "--net", "--fork", "--kill-child", f"--mount-proc={root}/proc",
             "sh", "-c", "ip link set lo up; echo; exec sleep infinity"],
            stdout=subprocess.PIPE)
        self.first.stdout.readline()
        child, = pathlib.Path(f"/proc/{self.first.pid}/task/{self.first.pid}/children").read_text().split()
        self.enter = ["nsenter", "--target", child, "--mount", "--pid", "--net", "chroot", str(root)]

    def run(self, *words, stdin=None):
        return subprocess.run([*self.enter, *words], input=stdin, capture_output=True, text=True, timeout=600,
                              env=ENVIRONMENT)

    def __call__(self, *words, stdin=None):
        done = self.run(*words, stdin=stdin)
        assert done.returncode == 0, f"{shlex.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def kubectl(self, *words, stdin=None):
        return self("kubectl", "--kubeconfig", KUBECONFIG, *words, stdin=stdin)

    def install(self, file):
        shutil.copy(file, self.root / "tmp/martlet.deb")
        self("dpkg", "--install", "/tmp/martlet.deb")

    def start_service(self):
        """Starts the service as systemd would, and returns it when it has said that it is ready."""
        unit = (self.root / "lib/systemd/system/martlet.service").read_text()
        settings = dict(line.split("=", 1) for line in unit.splitlines() if "=" in line)
        assert settings["Type"] == "notify"
        path = self.root / "run/notify"
        path.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
            notifications.bind(str(path))
            path.chmod(0o777)
            user = settings["User"]
            service = subprocess.Popen(
                [*self.enter, "setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--no-new-privs",
                 *shlex.split(settings["ExecStart"])],
                env={**ENVIRONMENT, "NOTIFY_SOCKET": "/run/notify"}, stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE, text=True)
            notifications.settimeout(300)
            try:
                assert notifications.recv(100) == b"READY=1"
            except TimeoutError as error:
                service.kill()
                raise AssertionError(service.stderr.read()) from error
        return service

    def stop_service(self, service, signal="TERM"):
        self("sh", "-c", f"kill -{signal} $(pidof martlet)")
        assert (service.wait(300) == 0) == (signal == "TERM")

    def stop(self):
        self.first.kill()
        self.first.wait()


@pytest.fixture
def machine(fresh_root, tmp_path):
    root = tmp_path / "root"
    subprocess.run(["cp", "-a", fresh_root, root], check=True)
    machine = Machine(root)
    yield machine
    machine.stop()
    shutil.rmtree(root)


def with_version(version, folder):
    """The package as a later release."""
    content, file = folder / "content", folder / "later.deb"
    subprocess.run(["dpkg-deb", "-R", package(), content], check=True)
    control = content / "DEBIAN/control"
    control.write_text("".join(
        f"Version: {version}\n" if line.startswith("Version:") else line for line in control.open()))
    subprocess.run(["dpkg-deb", "-Znone", "-b", content, file], check=True, stdout=subprocess.DEVNULL)
    return file


def test_the_service_from_installation_to_removal(machine, tmp_path):
    machine.install(package())
    settings = machine.root / "etc/martlet/config.yaml"
    settings.write_text(settings.read_text().replace("simulated-nodes: 0", "simulated-nodes: 3"))

    service = machine.start_service()
    machine.kubectl("apply", "-f", "-", stdin=WEB)
    machine.kubectl("rollout", "status", "deployment/web", "--timeout=300s")
    pods = json.loads(machine.kubectl("get", "pods", "-o", "json"))["items"]
    assert len({pod["spec"]["nodeName"] for pod in pods}) == 3, "spread over the nodes"

    machine.kubectl("patch", "schedulingpolicy", "default", "--type=merge", "-p", '{"spec":{"strategy":"bin-packing"}}')
    eventually(lambda: json.loads(machine.kubectl(
        "get", "schedulingpolicy", "default", "-o", "json"))["status"]["active"]["id"] == "bin-packing", seconds=300)

    snapshots = eventually(lambda: list(machine.root.glob("var/backups/martlet/*.snap.gz")))

    # A crash loses nothing, nor does an upgrade, which keeps the settings too.
    machine.stop_service(service, "KILL")
    service = machine.start_service()
    assert machine.kubectl("get", "deployment", "web", "-o", "name") == "deployment.apps/web\n"
    machine.stop_service(service)
    machine.install(with_version("99.0-1", tmp_path))
    service = machine.start_service()
    assert machine.kubectl("get", "deployment", "web", "-o", "name") == "deployment.apps/web\n"
    assert len(json.loads(machine.kubectl("get", "nodes", "-o", "json"))["items"]) == 3
    machine.stop_service(service)

    machine("dpkg", "--remove", "martlet")
    assert not (machine.root / "usr/bin/martlet").exists()
    machine.install(package())
    service = machine.start_service()
    assert machine.kubectl("get", "deployment", "web", "-o", "name") == "deployment.apps/web\n"
    machine.stop_service(service)

    own = [machine.root / "var/lib/martlet" / name for name in ("log/2026.log", "notes.txt", "pki/shop.key")]
    for file in own:
        file.write_text("mine")
    assert "/var/lib/martlet is kept" in machine("dpkg", "--purge", "martlet")
    assert sorted(file for file in machine.root.glob("var/lib/martlet/**/*") if file.is_file()) == own
    for file in own:
        file.unlink()
    machine.install(package())
    machine("dpkg", "--purge", "martlet")
    assert not (machine.root / "var/lib/martlet").exists() and not (machine.root / "etc/martlet").exists()
    assert machine.run("getent", "passwd", "martlet").returncode == 2
    assert snapshots[0].exists()


def test_the_archive_runs_where_it_is_unpacked(machine):
    archive = next(pathlib.Path(PACKAGES).glob("martlet-*.tar.xz"))
    subprocess.run(["tar", "-C", machine.root / "opt", "-xf", archive], check=True)
    folder = next((machine.root / "opt").iterdir())
    assert sorted(program.name for program in (folder / "bin").iterdir()) == ["kubectl-martlet", *PROGRAMS]
    for name in ("docs/testing.md", "docs/demo/three-tiers.yaml", "share/martlet/demo/three-tiers.yaml",
                 "share/martlet/bulk.proto", "include/martlet_scheduler.h", "examples/bulk/c/create_pods.c",
                 "share/martlet/go/go.mod", "share/martlet/go/client.go", "share/martlet/go/v1/bulk.pb.go"):
        assert (folder / name).is_file(), name
    needed = machine("ldd", f"/opt/{folder.name}/bin/martlet")
    names = {line.split()[0].split("/")[-1].split(".")[0] for line in needed.splitlines()}
    assert names <= {"linux-vdso", "ld-linux-x86-64", "ld-linux-aarch64", "libc", "libm"}, needed
    strategies = machine(f"/opt/{folder.name}/bin/martlet", "dev", "--", "sh", "-c",
                         "kubectl wait schedulingpolicy default --for=jsonpath={.status.active.id}=spread --timeout=300s")
    assert strategies == "schedulingpolicy.scheduling.martlet.dev/default condition met\n"


def test_one_file_is_all_three_programs(machine):
    assert package().stat().st_size < PACKAGE_BYTES_MAX
    machine.install(package())
    for program in PROGRAMS:
        assert machine("readlink", "-f", f"/usr/bin/{program}") == "/usr/bin/martlet\n"
        assert f"USAGE: {program} " in machine(program, "--help")
        assert machine.run(program, "--no-such-flag").returncode == 64
        assert f"complete -o filenames -F _{program} {program}" in machine(
            "cat", f"/usr/share/bash-completion/completions/{program}")
        manual = machine("gzip", "-cd", f"/usr/share/man/man1/{program}.1.gz")
        assert manual.startswith(f'.TH "{program.upper()}" 1 ')
    machine("ls", "/usr/share/doc/martlet/docs/testing.md", "/usr/share/martlet/demo/three-tiers.yaml",
            "/usr/share/martlet/bulk.proto", "/usr/include/martlet_scheduler.h")
    pod = machine("martlet-wire", "decode", "--json", stdin="k8s\0\n\t\n\x02v1\x12\x03Pod")
    assert json.loads(pod)["kind"] == "Pod"


def test_a_failed_build_installs_nothing(tmp_path):
    swift, prefix = tmp_path / "swift", tmp_path / "prefix"
    swift.write_text('#!/bin/sh\n[ "$1" = --version ] && echo Swift version 6.3 && exit\necho "a file is missing" >&2\nexit 1\n')
    swift.chmod(0o755)
    environment = {name: value for name, value in os.environ.items() if name != "MARTLET_RELEASE"}
    done = subprocess.run([ROOT / "tools/install", "--prefix", prefix], capture_output=True, text=True,
                          env={**environment, "MARTLET_CACHE": str(tmp_path / "cache"),
                               "PATH": f"{tmp_path}:{os.environ['PATH']}"})
    assert done.returncode == 1 and done.stderr.endswith("a file is missing\n"), done.stderr
    assert list(prefix.iterdir()) == []


def test_an_installation_from_a_git_url_outlives_its_checkout(tmp_path):
    if not (ROOT / ".git").exists():
        skip_on_this_machine("has the sources without their repository")
    prefix, scratch = tmp_path / "prefix", tmp_path / "scratch"
    scratch.mkdir()
    # The release is built already.
    subprocess.run([ROOT / "tools/install", "--from", ROOT.as_uri(), "--prefix", prefix], check=True,
                   env={"MARTLET_RELEASE": str(ROOT / ".build/release"), **os.environ, "TMPDIR": str(scratch)})
    assert list(scratch.iterdir()) == []
    assert "Copyright The Kubernetes Authors" in (prefix / "share/martlet/THIRD-PARTY-NOTICES.txt").read_text()
    subprocess.run([prefix / "bin/martlet", "dev", "--simulated-nodes=12", "--apply", prefix / "share/martlet/demo", "--",
                    kubectl_program(), "--namespace=shop", "wait", "deployments", "--all", "--for=condition=Available",
                    KUBECTL_TIMEOUT], check=True)


def test_systemd_accepts_the_unit(tmp_path):
    if not shutil.which("systemd-analyze"):
        skip_on_this_machine("has no systemd")
    unit = tmp_path / "martlet.service"
    unit.write_text((ROOT / "packaging/martlet.service").read_text().replace("/usr/bin/martlet", f"{BIN}/martlet"))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
