"""`martlet setup` with the Debian package, a real systemd, Debian's containerd and conda-forge's kubelet.

There is no registry, so the images are made of busybox and the real kube-proxy and CoreDNS. MARTLET_PACKAGES is the
folder that tools/package has filled. Nothing runs outside of the machine's namespaces.
"""

import json
import os
import pathlib
import re
import shutil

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


def check_refusals(machine):
    other = machine.root / "etc/kubernetes/kubelet.conf"
    other.parent.mkdir()
    other.write_text("another cluster")
    done = machine.run(*SETUP, "--yes")
    assert done.returncode == 1 and "/etc/kubernetes has files of another cluster" in done.stderr, done
    assert "has not changed this machine" in machine("martlet", "setup", "--remove", "--delete-data", "--yes")
    assert other.read_text() == "another cluster"
    shutil.rmtree(other.parent)
    assert "use 10.244.0.0/16 for pods, and 10.112.0.0/16 for Services" in machine(*SETUP, "--dry-run")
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


def check_address(machine, address):
    eventually(lambda: kubectl(machine, "get", "node/one", "-o=jsonpath={.status.addresses[0].address}") == address)
    eventually(lambda: kubectl(machine, "get", "endpointslice/kubernetes", "-o=jsonpath={..addresses[*]}") == address)


def test_a_machine_from_setup_to_removal(machine):
    machine("dpkg", "--install", "/opt/martlet.deb")
    before = footprint(machine)
    check_refusals(machine)
    assert footprint(machine) == before

    damaged = machine.root / "opt/offline/images/0.tar"
    damaged.write_text("no archive")
    done = machine.run(*SETUP, stdin="y\n")
    assert done.returncode == 1 and "starting containerd" in done.stderr, done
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

    machine.cut_power()
    machine.boot("198.51.100.7")
    check_address(machine, "198.51.100.7")
    eventually(lambda: check_service(machine) is None)

    # Such as from DHCP.
    machine("sh", "-c", "ip address add 203.0.113.7/24 dev eth0 && ip address delete 198.51.100.7/24 dev eth0")
    check_address(machine, "203.0.113.7")

    machine("iptables", "--append", "FORWARD", "--source", "192.0.2.1", "--jump", "DROP")
    machine("martlet", "setup", "--remove", "--yes")
    eventually(lambda: footprint(machine) == before)
    assert re.findall(r"(?m)^-A .*|^:\S+ - ", machine("iptables-save")) == ["-A FORWARD -s 192.0.2.1/32 -j DROP"]
    eventually(lambda: not machine.run("pidof", "martlet", "kubelet", "containerd-shim-runc-v2", "httpd").stdout)
    for path in ("etc/kubernetes", "etc/martlet-node", "var/lib/kubelet", "var/lib/martlet-node/containerd"):
        assert not (machine.root / path).exists()
    machine("systemctl", "start", "martlet")
    assert machine("/opt/offline/kubectl", "--kubeconfig", KUBECONFIG, "get", "deployment", "web")

    machine("martlet", "setup", "--remove", "--delete-data", "--yes")
    assert list((machine.root / "var/lib/martlet").iterdir()) == []
