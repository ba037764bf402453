"""`martlet setup` with the Debian package, a real systemd, Debian's containerd and conda-forge's kubelet.

There is no registry, so the images are made of busybox and the real kube-proxy and CoreDNS. MARTLET_PACKAGES is the
folder that tools/package has filled. Nothing runs outside of the machine's namespaces.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import tarfile

import pytest

from booted import BootedMachine, check_kernel
from namespaces import Unavailable, call
from plane import CLIENTS, ROOT
from skips import skip_on_this_machine
from upstream import KUBERNETES, needs_kubernetes
from waiting import KUBECTL_TIMEOUT, eventually

pytestmark = [pytest.mark.release, needs_kubernetes]

PACKAGES = os.environ.get("MARTLET_PACKAGES")
COREDNS = CLIENTS / "coredns/bin/coredns"
BUSYBOX = re.search(r"check_image=(.*)", (ROOT / "packaging/setup/common.sh").read_text())[1]
KUBECONFIG = "/var/lib/martlet/admin.kubeconfig"
CONFIG = "etc/martlet/config.yaml"
SETUP = ("martlet", "setup", "--from", "/opt/offline")
ENTRYPOINTS = {
    "/pause:": ["sh", "-c", "trap exit TERM; while :; do sleep 86400 & wait; done"],
    "/kube-proxy:": [],
    # This version is older than the cache's `disable`.
    "/coredns:": ["sh", "-c", 'sed /disable/d "$1" >/dev/shm/Corefile && exec coredns -conf /dev/shm/Corefile'],
}
WEB = f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: {BUSYBOX}
        command: [sh, -c, "hostname >/tmp/index.html; echo serving; exec httpd -f -p 8080 -h /tmp"]
"""
HOST_PORT = json.dumps(
    {
        "spec": {
            "terminationGracePeriodSeconds": 1,
            "containers": [
                {
                    "name": "port",
                    "image": BUSYBOX,
                    "command": ["sleep", "86400"],
                    "ports": [{"containerPort": 80, "hostPort": 8099}],
                }
            ],
        }
    }
)
#: Like dockerd, it starts slowly, and sets the policy only if forwarding is off.
DOCKER = """
[Service]
Type=oneshot
ExecStart=sh -c 'sleep 2; grep -q 1 /proc/sys/net/ipv4/ip_forward || iptables --policy FORWARD DROP'
[Install]
WantedBy=multi-user.target
"""


def write_offline_directory(machine):
    directory = machine.root / "opt/offline"
    (directory / "images").mkdir(parents=True)
    for name in ("kubelet", "kubeadm", "kubectl"):
        shutil.copy(KUBERNETES / name, directory)
    kubeadm = str(KUBERNETES / "kubeadm")
    version = call(kubeadm, "version", "-o", "short").strip()
    names = call(kubeadm, "config", "images", "list", "--kubernetes-version", version).split()
    commands = {name: command for name in names for part, command in ENTRYPOINTS.items() if part in name}
    machine.write_images(directory / "images/all.tar", [KUBERNETES / "kube-proxy", COREDNS], commands | {BUSYBOX: []})


@pytest.fixture
def machine(tmp_path):
    if not PACKAGES:
        pytest.skip("MARTLET_PACKAGES names no folder with packages")
    if os.geteuid() != 0:
        skip_on_this_machine("runs the tests without root, which a kubelet needs")
    if not COREDNS.exists():
        pytest.skip("CoreDNS could not be fetched")
    try:
        check_kernel()
    except Unavailable as reason:
        skip_on_this_machine(f"lacks a kernel feature that a node needs: {reason}")
    machine = BootedMachine(tmp_path)
    try:
        try:
            machine.install_debian()
        except Unavailable as reason:
            skip_on_this_machine(f"cannot make a fresh Debian: {reason}")
        write_offline_directory(machine)
        shutil.copy(next(pathlib.Path(PACKAGES).glob("martlet_*.deb")), machine.root / "opt/martlet.deb")
        # In the preferred range of Services.
        machine.boot("10.96.5.10")
        yield machine
    finally:
        machine.close()


def kubectl(machine, *words, stdin=""):
    return machine("kubectl", "--kubeconfig", KUBECONFIG, *words, stdin=stdin)


def footprint(machine):
    """What a removal must restore."""
    directories = ("/etc/systemd/system", "/etc/martlet", "/usr/local", "/opt")
    return {
        "files": sorted(machine("find", *directories).split()),
        "hosts": machine("cat", "/etc/hosts"),
        "links": machine("ls", "/sys/class/net"),
        "mounts": machine("sh", "-c", "grep -E 'kubelet|martlet|netns/' /proc/mounts; true"),
        "settings": machine("cat", "/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/ipv4/conf/all/route_localnet"),
    }


@contextlib.contextmanager
def configured(machine, *lines):
    path = machine.root / CONFIG
    original = path.read_text()
    path.write_text(original + "\n".join(lines) + "\n")
    yield
    path.write_text(original)


def refusal(machine, *words):
    done = machine.run(*words, "--yes")
    assert done.returncode == 1 and "==>" not in done.stderr, done
    return done.stderr


def check_incomplete_directory(machine):
    directory = machine.root / "opt/incomplete"
    (directory / "images").mkdir(parents=True)
    for name in ("kubelet", "kubeadm"):
        (directory / name).symlink_to(f"../offline/{name}")
    (directory / "kubectl").write_text("<html>404</html>")
    (directory / "kubectl").chmod(0o755)
    with (machine.root / "opt/offline/images/all.tar").open("rb") as whole:
        (directory / "images/cut.tar").write_bytes(whole.read(1_000_000))
    said = refusal(machine, "martlet", "setup", "--from", "/opt/incomplete")
    for part in ("kubectl is missing or is not an executable", "cut.tar is truncated", f"has the image {BUSYBOX}"):
        assert part in said
    shutil.rmtree(directory)


def check_refusals(machine):
    check_incomplete_directory(machine)
    with configured(machine, "cluster-cidr: 10.60.0.0/16", "service-cluster-ip-range: 10.60.0.0/20"):
        assert "overlaps the Service CIDR" in refusal(machine, *SETUP)
    other = machine.root / "etc/kubernetes/kubelet.conf"
    other.parent.mkdir()
    other.write_text("another cluster")
    done = machine.run(*SETUP, "--yes")
    assert done.returncode == 1 and "/etc/kubernetes/kubelet.conf belongs to another cluster" in done.stderr, done
    assert "has not changed this machine" in machine("martlet", "setup", "--remove", "--delete-data", "--yes")
    assert other.read_text() == "another cluster"
    shutil.rmtree(other.parent)
    assert "use 10.244.0.0/16 for pods, and 10.112.0.0/16 for Services" in machine(*SETUP, "--dry-run")
    machine("ip", "route", "add", "10.244.0.0/24", "dev", "eth0", "table", "52")
    assert "use 10.245.0.0/16 for pods" in machine(*SETUP, "--dry-run")
    machine("ip", "route", "flush", "table", "52")
    assert machine.run(*SETUP, stdin="n\n").returncode == 1
    assert not (machine.root / "var/lib/martlet-node").exists()


def check_service(machine):
    """A pod reaches both replicas by the name of their Service."""
    pods = set(kubectl(machine, "get", "pods", "-o", "jsonpath={.items[*].metadata.name}").split())
    assert len(pods) == 2
    reached = set()

    def reaches_both():
        reached.add(kubectl(machine, "exec", min(pods), "--", "timeout", "5", "wget", "-qO-", "http://web").strip())
        return reached == pods

    eventually(reaches_both)
    assert eventually(lambda: kubectl(machine, "logs", max(pods))) == "serving\n"


def check_changed_ranges(machine):
    with configured(machine, "cluster-cidr: 10.50.0.0/16", "service-cluster-ip-range: 10.77.0.0/16"):
        said = refusal(machine, *SETUP)
        assert "the pods use 10.244.0.0/16" in said and "the cluster keeps 10.112.0.0/16" in said
        assert machine.run("systemctl", "restart", "martlet").returncode == 1
        eventually(lambda: "the pods use 10.244.0.0/16" in machine("journalctl", "--unit", "martlet"))


def check_address(machine, address):
    eventually(lambda: kubectl(machine, "get", "node/one", "-o=jsonpath={.status.addresses[0].address}") == address)
    eventually(lambda: kubectl(machine, "get", "endpointslice/kubernetes", "-o=jsonpath={..addresses[*]}") == address)


def test_a_machine_from_setup_to_removal(machine):
    machine("dpkg", "--install", "/opt/martlet.deb")
    before = footprint(machine)
    check_refusals(machine)
    assert footprint(machine) == before

    damaged = machine.root / "opt/offline/images/0.tar"
    # Only containerd finds the empty manifest, so that the next run continues an incomplete one.
    with tarfile.open(damaged, "w") as archive:
        archive.addfile(tarfile.TarInfo("manifest.json"))
    done = machine.run(*SETUP, stdin="y\n")
    assert done.returncode == 1 and "cannot import /opt/offline/images/0.tar" in done.stderr, done
    damaged.unlink()
    # What Docker does.
    machine("systemctl", "start", "containerd")
    machine("iptables", "--policy", "FORWARD", "DROP")
    other_containerd = machine("systemctl", "show", "containerd", "--property=MainPID")
    assert "The cluster is ready" in machine(*SETUP, "--yes")
    assert machine("systemctl", "show", "containerd", "--property=MainPID") == other_containerd
    assert machine("ctr", "namespaces", "list", "--quiet") == ""
    assert machine("sh", "-c", "stat -c %U /proc/$(systemctl show martlet -P MainPID)") == "martlet\n"

    eventually(lambda: kubectl(machine, "get", "serviceaccount", "default"))
    kubectl(machine, "apply", "-f", "-", stdin=WEB)
    kubectl(machine, "expose", "deployment", "web", "--port=80", "--target-port=8080")
    kubectl(machine, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    check_service(machine)
    report = json.loads(machine.run("martlet", "doctor", "--json", "--kubeconfig", KUBECONFIG).stdout)
    assert [found for found in report["findings"] if found["check"] == "network"] == []

    (machine.root / "etc/systemd/system/docker.service").write_text(DOCKER)
    machine("systemctl", "enable", "docker")
    machine.cut_power()
    machine.boot("198.51.100.7")
    check_address(machine, "198.51.100.7")
    assert "-P FORWARD DROP" in machine("iptables", "--list-rules", "FORWARD")
    machine("systemctl", "disable", "docker")
    (machine.root / "etc/systemd/system/docker.service").unlink()
    kubectl(machine, "run", "port", f"--image={BUSYBOX}", "-n=kube-system", f"--overrides={HOST_PORT}")
    eventually(lambda: check_service(machine) is None)
    eventually(lambda: "--dport 8099" in machine("iptables-save"))

    # Such as from DHCP.
    machine("sh", "-c", "ip address add 203.0.113.7/24 dev eth0 && ip address delete 198.51.100.7/24 dev eth0")
    check_address(machine, "203.0.113.7")

    check_changed_ranges(machine)

    own_files = [machine.root / "etc/kubernetes" / name for name in ("notes.txt", "manifests/own.yaml")]
    for path in own_files:
        path.write_text("# The user's.")
    machine("iptables", "--append", "FORWARD", "--source", "192.0.2.1", "--jump", "DROP")
    machine("martlet", "setup", "--remove", "--yes")
    eventually(lambda: footprint(machine) == before)
    assert re.findall(r"(?m)^-A .*|^:\S+ - ", machine("iptables-save")) == ["-A FORWARD -s 192.0.2.1/32 -j DROP"]
    eventually(lambda: not machine.run("pidof", "martlet", "kubelet", "containerd-shim-runc-v2", "httpd").stdout)
    assert sorted(path for path in (machine.root / "etc/kubernetes").rglob("*") if path.is_file()) == sorted(own_files)
    with configured(machine, "cluster-cidr: 10.50.0.0/16"):
        assert "use 10.50.0.0/16 for pods, and 10.112.0.0/16 for Services" in machine(*SETUP, "--dry-run")
    for path in ("etc/martlet-node", "var/lib/kubelet", "var/lib/martlet-node/containerd"):
        assert not (machine.root / path).exists()
    machine("systemctl", "start", "martlet")
    assert machine("/opt/offline/kubectl", "--kubeconfig", KUBECONFIG, "get", "deployment", "web")

    machine("martlet", "setup", "--remove", "--delete-data", "--yes")
    assert list((machine.root / "var/lib/martlet").iterdir()) == []
