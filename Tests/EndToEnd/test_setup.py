"""`martlet setup` with the Debian package, a real systemd, Debian's containerd and conda-forge's kubelet.

There is no registry, so the images are made of busybox and the real kube-proxy and CoreDNS. MARTLET_PACKAGES is the
folder that tools/package has filled. Nothing runs outside of the machines' namespaces. MARTLET_CONTAINERD may name a
directory with another version's containerd, ctr and containerd-shim-runc-v2.
"""

import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile

import pytest

from booted import BootedMachine, Subnet, check_kernel
from namespaces import Unavailable, call
from plane import CLIENTS, ROOT
from skips import skip_on_this_machine
from upstream import KUBERNETES, needs_kubernetes
from waiting import KUBECTL_TIMEOUT, eventually

pytestmark = [
    pytest.mark.release,
    needs_kubernetes,
    pytest.mark.clients("coredns", "debootstrap", "iproute2", "nftables"),
]

PACKAGES = os.environ.get("MARTLET_PACKAGES")
COREDNS = CLIENTS / "coredns/bin/coredns"
BUSYBOX = re.search(r"check_image=(.*)", (ROOT / "packaging/setup/common.sh").read_text())[1]
KUBECONFIG = "/var/lib/martlet/admin.kubeconfig"
CONFIG = "etc/martlet/config.yaml"
SETUP = ("martlet", "setup", "--from", "/opt/offline")
IMAGES = ("ctr", "--address=/run/martlet-node/containerd.sock", "-n=k8s.io", "images")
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
STORE = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: store, namespace: data}}
spec:
  selector: {{matchLabels: {{app: store}}}}
  template:
    metadata: {{labels: {{app: store}}}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {{runAsUser: 1234, runAsGroup: 1234}}
      containers:
      - name: store
        image: {BUSYBOX}
        command: [sh, -c, "echo started >>/data/log; exec sleep 86400"]
        volumeMounts: [{{name: files, mountPath: /data}}]
  volumeClaimTemplates:
  - metadata: {{name: files}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
"""
FIRST, SECOND, CLIENT = "203.0.113.7", "203.0.113.8", "203.0.113.100"
FETCH = """
import sys, urllib.request as request
print(request.build_opener(request.ProxyHandler({})).open(sys.argv[1], timeout=3).read().decode())
"""
PASSWORD = "pa$word"
WITH_PROXY = ("env", f"HTTPS_PROXY=http://user:{PASSWORD}@127.0.0.1:3128", "no_proxy=direct.test")
#: Logs each request, and forwards none.
PROXY = r"sed '/^\r/q' >>/root/proxy.log"
RUNTIME_PACKAGES = {"containerd", "runc", "containernetworking-plugins", "iptables"}
HOST_PORT = json.dumps(
    {
        "spec": {
            "terminationGracePeriodSeconds": 1,
            "containers": [
                {
                    "name": "port",
                    "image": BUSYBOX,
                    "command": ["sh", "-c", "echo port >/tmp/index.html; exec httpd -f -p 80 -h /tmp"],
                    "ports": [{"containerPort": 80, "hostPort": 8099}],
                }
            ],
        }
    }
)
UPLINK = """
ip link add uplink type veth peer name nowhere
ip link set nowhere up
ip link set uplink up
ip address add 198.51.100.15/24 dev uplink
ip route replace default via 198.51.100.2
"""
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
    try:
        check_kernel()
    except Unavailable as reason:
        skip_on_this_machine(f"lacks a kernel feature that a node needs: {reason}")
    machine = BootedMachine(tmp_path / "one")
    try:
        try:
            machine.install_debian()
        except Unavailable as reason:
            skip_on_this_machine(f"cannot make a fresh Debian: {reason}")
        write_offline_directory(machine)
        shutil.copy(next(pathlib.Path(PACKAGES).glob("martlet_*.deb")), machine.root / "opt/martlet.deb")
        yield machine
    finally:
        machine.close()


@pytest.fixture
def second(machine, tmp_path):
    with contextlib.closing(BootedMachine(tmp_path / "two", "two")) as other:
        other.clone(machine)
        yield other


@pytest.fixture
def subnet(machine):
    """Has a web server, and no route to pods."""
    with contextlib.closing(Subnet(CLIENT)) as network:
        words = [
            *network.enter,
            sys.executable,
            "-m",
            "http.server",
            "--bind",
            CLIENT,
            "--directory",
            ROOT / "examples",
            "80",
        ]
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
            yield network
            server.kill()


def kubectl(machine, *words, stdin=""):
    return machine("kubectl", "--kubeconfig", KUBECONFIG, *words, stdin=stdin)


def footprint(machine):
    """What a removal must restore."""
    directories = ("/etc/systemd/system", "/etc/martlet", "/usr/local", "/opt")
    return {
        "files": sorted(machine("find", *directories).split()),
        "hosts": machine("cat", "/etc/hosts"),
        "links": machine("ls", "--ignore=cable", "/sys/class/net"),
        "routes": machine("ip", "route", "show", "proto", "109"),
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
    done = machine.run(*SETUP, stdin="n\n")
    assert done.returncode == 1 and "for a machine or virtual machine that does nothing else" in done.stdout, done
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


def listen(machine, port, command):
    """Runs the command for each connection, until the unit `port-PORT.socket` is stopped."""
    unit = f"/run/systemd/system/port-{port}"
    machine("tee", f"{unit}.socket", stdin=f"[Socket]\nListenStream={port}\nAccept=yes\n")
    machine("tee", f"{unit}@.service", stdin=f"[Service]\nStandardInput=socket\nExecStart={command}\n")
    machine("systemctl", "start", f"port-{port}.socket")


def install_resolved(machine):
    """It uses the name server of /etc/resolv.conf, and runs until a reboot."""
    path = machine.root / "etc/resolv.conf"
    servers = path.read_text()
    machine("apt-get", "install", "--yes", "--no-install-recommends", "systemd-resolved")
    path.unlink()
    path.write_text(servers)
    machine("systemctl", "disable", "systemd-resolved")
    machine("systemctl", "restart", "systemd-resolved")


def check_resolver(machine, path):
    words = ("get", "--raw=/api/v1/nodes/one/proxy/configz")
    eventually(lambda: json.loads(kubectl(machine, *words))["kubeletconfig"]["resolvConf"] == path)


def automatic_packages(machine):
    return RUNTIME_PACKAGES & set(machine("apt-mark", "showauto").split())


def check_proxy_settings(machine):
    variables = machine("sh", "-c", "cat /proc/$(systemctl show martlet-containerd -P MainPID)/environ").split("\0")
    assert WITH_PROXY[1] in variables
    assert "NO_PROXY=martlet.internal,direct.test,.svc,.cluster.local,10.244.0.0/16,10.112.0.0/16" in variables
    readable = machine("find", "/etc", "/var/lib/martlet-node/changes", "-type", "f", "-perm", "/044").splitlines()
    assert machine.run("grep", "--files-with-matches", "--fixed-strings", PASSWORD, *readable).stdout == ""


def check_proxy(machine):
    check_proxy_settings(machine)
    assert PASSWORD not in kubectl(machine, "get", "daemonsets", "-n=kube-system", "-o=yaml")
    listen(machine, 3128, "sh /root/proxy")
    (machine.root / "root/proxy").write_text(PROXY)
    kubectl(machine, "run", "pulled", "-n=data", "--image=registry.test/app:1")
    credentials = base64.b64encode(f"user:{PASSWORD}".encode()).decode()
    for line in ("CONNECT registry.test:443", f"Proxy-Authorization: Basic {credentials}"):
        eventually(lambda line=line: line in (machine.root / "root/proxy.log").read_text())
    kubectl(machine, "delete", "-n=data", "pod/pulled", "--wait=false")


def check_changed_ranges(machine):
    with configured(machine, "cluster-cidr: 10.50.0.0/16", "service-cluster-ip-range: 10.77.0.0/16"):
        said = refusal(machine, *SETUP)
        assert "the pods use 10.244.0.0/16" in said and "the cluster keeps 10.112.0.0/16" in said
        assert machine.run("systemctl", "restart", "martlet").returncode == 1
        eventually(lambda: "the pods use 10.244.0.0/16" in machine("journalctl", "--unit", "martlet"))


def check_address(machine, address):
    eventually(lambda: kubectl(machine, "get", "node/one", "-o=jsonpath={.status.addresses[0].address}") == address)
    eventually(lambda: kubectl(machine, "get", "endpointslice/kubernetes", "-o=jsonpath={..addresses[*]}") == address)


def fetch(subnet, url):
    return subprocess.run(
        [*subnet.enter, sys.executable, "-c", FETCH, url], capture_output=True, text=True
    ).stdout.strip()


def field(machine, path, *words):
    return kubectl(machine, "get", *words, f"-o=jsonpath={{{path}}}")


def check_volume(machine, starts):
    """A container without root has added a line at each start."""
    log = eventually(lambda: kubectl(machine, "exec", "-n=data", "store-0", "--", "cat", "/data/log"))
    assert log.split() == ["started"] * starts
    volume, claim = sorted((machine.root / "var/lib/martlet-volumes").iterdir())
    assert (claim.name, claim.read_text()) == (f"{volume.name}.claim", "data/files-store-0\n")
    assert volume.name == field(machine, ".spec.volumeName", "-n=data", "pvc/files-store-0")
    assert volume.parent.stat().st_mode & 0o777 == 0o700


def check_import(machine):
    machine.write_images(machine.root / "tmp/own.tar", [], {"own:1": []})
    machine("gzip", "-1", "/tmp/own.tar")
    assert machine("martlet", "setup", "--import", "/tmp/own.tar.gz") == "docker.io/library/own:1\n"
    assert machine("sh", "-c", "cat /tmp/own.tar.gz | martlet setup --import -") == "docker.io/library/own:1\n"
    listed = machine(*IMAGES, "list").splitlines()
    for image in ("docker.io/library/own:1", BUSYBOX):
        assert any(line.startswith(f"{image} ") and "pinned=pinned" in line for line in listed)
    assert "not an image archive" in machine.run("martlet", "setup", "--import", "/etc/hosts").stderr


def check_load_balancer(machine, subnet):
    for name, port in (("front", 80), ("again", 80), ("ssh", 22), ("host-port", 8099)):
        if name == "host-port":
            eventually(lambda: "8099/TCP" in field(machine, ".metadata.annotations", "node/one"))
        kubectl(
            machine,
            "expose",
            "deploy/web",
            f"--name={name}",
            f"--port={port}",
            "--target-port=8080",
            "--type=LoadBalancer",
        )
        eventually(lambda name=name: field(machine, ".status.conditions", f"service/{name}"))
    assert field(machine, ".items[*].status.loadBalancer.ingress[*].ip", "services") == FIRST
    eventually(lambda: fetch(subnet, f"http://{FIRST}").startswith("web-"))
    for cause in (
        "80/TCP is in use by the Service default/front",
        "22/TCP is in use on node one",
        "8099/TCP is in use",
    ):
        eventually(lambda cause=cause: cause in kubectl(machine, "get", "events"))
    check_later_program(machine, subnet)
    check_later_pods(machine, subnet)
    kubectl(machine, "delete", "services", "again", "ssh", "host-port")


def check_later_program(machine, subnet):
    def reported():
        return field(machine, r".metadata.annotations.martlet\.dev/host-ports", "node/one").split(",")

    listen(machine, 80, "true")
    eventually(lambda: "80/TCP" in reported())
    eventually(lambda: "80/TCP is in use on node one" in field(machine, ".status.conditions", "service/again"))
    assert field(machine, ".status.loadBalancer.ingress[*].ip", "service/front") == FIRST
    assert eventually(lambda: fetch(subnet, f"http://{FIRST}")).startswith("web-")
    machine("systemctl", "stop", "port-80.socket")
    eventually(lambda: "80/TCP" not in reported())


def check_later_pods(machine, subnet):
    """Neither a host port nor the host's network takes port 80 from its Service."""
    on_host = json.loads(HOST_PORT)
    on_host["spec"]["hostNetwork"] = True
    on_host["spec"]["containers"][0]["ports"] = []
    for name, pod in (("mapped", HOST_PORT.replace("8099", "80")), ("on-host", json.dumps(on_host))):
        kubectl(machine, "run", name, f"--image={BUSYBOX}", "-n=kube-system", f"--overrides={pod}")
    eventually(lambda: machine("ss", "-Hlnt", "sport", "80") and "--dports 80 " in machine("iptables-save"))
    machine("bash", "/usr/share/martlet/setup/prepare-node", "10.244.0.0/16")
    assert "80/TCP" in field(machine, r".metadata.annotations.martlet\.dev/pod-ports", "node/one").split(",")
    assert eventually(lambda: fetch(subnet, f"http://{FIRST}")).startswith("web-")
    kubectl(machine, "delete", "pods", "-n=kube-system", "mapped", "on-host", "--wait=false")


def join(machine, second):
    command = machine("martlet", "token", "create", "--print-setup-command", "--kubeconfig", KUBECONFIG).split()
    assert command[:4] == ["martlet", "setup", "--join", f"{FIRST}:6443"]
    command += SETUP[2:]
    assert "has another hash" in refusal(second, *command[:7], "sha256:" + "0" * 64, *command[8:])
    assert "token is invalid" in refusal(second, *command[:5], "abcdef.0123456789abcdef", *command[6:])
    assert "has a cluster of its own" in refusal(machine, *command)
    assert not (second.root / "var/lib/martlet-node").exists()
    assert "The node two is ready" in second(*WITH_PROXY, *command, "--yes")
    check_proxy_settings(second)
    assert field(machine, ".status.addresses[0].address", "node/two") == SECOND


def check_pods_talk(machine, subnet):
    """The pod `far` on the second node logs the address of each client."""
    near, address = field(machine, ".items[0]['metadata.name','status.podIP']", "pods", "-l=app=web").split()
    far = field(machine, ".status.podIP", "-n=data", "pod/far")

    def get(url, *pod):
        return kubectl(machine, "exec", *pod, "--", "timeout", "3", "wget", "-qO-", url)

    eventually(lambda: get(f"http://{far}:8080", near) == "far\n")
    assert set(re.findall(r"(?:\d+\.){3}\d+", kubectl(machine, "logs", "-n=data", "far"))) == {address}
    eventually(lambda: get("http://web.default", "-n=data", "far").startswith("web-"))
    for pod in ([near], ["-n=data", "far"]):
        eventually(lambda pod=pod: "production" in get(f"http://{CLIENT}", *pod))
    for node in (FIRST, SECOND):
        eventually(lambda node=node: fetch(subnet, f"http://{node}").startswith("web-"))
    eventually(lambda: fetch(subnet, f"http://{FIRST}:8099") == "port")


def check_second_node(machine, second, subnet):
    second.boot(SECOND)
    subnet.connect(second)
    second("ip", "link", "set", "eth0", "mtu", "1442")
    # As with Vagrant, the default route is on another interface.
    second("sh", "-ec", UPLINK)
    second("dpkg", "--install", "/opt/martlet.deb")
    before = footprint(second)
    join(machine, second)
    placement = json.dumps({"spec": {"nodeName": "two", "terminationGracePeriodSeconds": 1}})
    script = "echo far >/tmp/index.html; exec httpd -f -v -p 8080 -h /tmp"
    kubectl(
        machine, "run", "far", "-n=data", f"--image={BUSYBOX}", f"--overrides={placement}", "--", "sh", "-c", script
    )
    kubectl(machine, "wait", "-n=data", "pod/far", "--for=condition=Ready", KUBECTL_TIMEOUT)
    mtu = ("exec", "-n=data", "far", "--", "cat", "/sys/class/net/eth0/mtu")
    assert kubectl(machine, *mtu) == "1442\n"
    check_pods_talk(machine, subnet)

    second("ip", "link", "set", "eth0", "mtu", "1400")
    second("ip", "route", "flush", "proto", "109")
    for node in (machine, second):
        node.on_network("nft", "flush", "ruleset")
        node("iptables", "--append", "FORWARD", "--jump", "REJECT")
    for rule in ("-i lo -j ACCEPT", "-m conntrack --ctstate ESTABLISHED -j ACCEPT", "-j REJECT"):
        for node in (machine, second):
            node("iptables", "--append", "INPUT", *rule.split())
    eventually(lambda: kubectl(machine, *mtu) == "1400\n")
    check_pods_talk(machine, subnet)
    assert (
        subprocess.run([*subnet.enter, "bash", "-c", f": </dev/tcp/{FIRST}/10250"], capture_output=True).returncode == 1
    )
    for node in (machine, second):
        node("iptables", "--delete", "FORWARD", "--jump", "REJECT")
        node("iptables", "--flush", "INPUT")

    # containerd then stops the pods without removing their network, as after a timeout.
    second("rm", "/usr/lib/cni/ptp")
    assert "kubectl delete node two" in second("martlet", "setup", "--remove", "--delete-data", "--yes")
    eventually(lambda: footprint(second) == before)
    assert "-A " not in second("iptables-save")
    kubectl(machine, "delete", "node", "two")
    eventually(lambda: field(machine, ".status.loadBalancer.ingress[*].ip", "service/front") == FIRST)


def check_patch_release(machine):
    """The mirror is a directory, whose binaries report a newer patch. No registry has that kube-proxy."""
    old = machine("/opt/offline/kubeadm", "version", "-o", "short").strip()
    new = old[:-1] + "9"
    release = machine.root / "opt/mirror/release"
    binaries = release / new / "bin/linux" / call("dpkg", "--print-architecture").strip()
    binaries.mkdir(parents=True)
    (release / f"stable-{old[1:].rpartition('.')[0]}.txt").write_text(new)
    for name in ("kubelet", "kubeadm", "kubectl"):
        content = (KUBERNETES / name).read_bytes().replace(old.encode(), new.encode())
        (binaries / name).write_bytes(content)
        (binaries / f"{name}.sha256").write_text(hashlib.sha256(content).hexdigest())
    words = ("env", "MARTLET_KUBERNETES_MIRROR=file:///opt/mirror", "martlet", "setup", "--yes")
    proxy = (".spec.template.spec.containers[0].image", "-n=kube-system", "daemonset/kube-proxy")
    image = field(machine, *proxy)
    kubectl(machine, "cordon", "one")
    done = machine.run(*words)
    assert done.returncode == 0 and "keeping kube-proxy" in done.stderr and field(machine, *proxy) == image, done
    assert "The cluster is ready" in done.stdout
    check_proxy_settings(machine)
    kubectl(machine, "delete", "pods", "-n=kube-system", "-l=k8s-app=kube-dns")
    eventually(lambda: field(machine, ".status.nodeInfo.kubeletVersion", "node/one") == new)
    machine(*IMAGES, "tag", image, image.replace(old, new))
    shutil.rmtree(release.parent)
    done = machine.run(*words)
    assert done.returncode == 0 and f"keeping the kubelet {new}" in done.stderr, done
    assert "not checked: CoreDNS cannot run until you uncordon one" in done.stdout
    assert field(machine, *proxy).endswith(new)


def network_findings(machine):
    report = json.loads(machine.run("martlet", "doctor", "--json", "--kubeconfig", KUBECONFIG).stdout)
    return [found["message"] for found in report["findings"] if found["check"] in ("network", "volumes")]


def test_a_machine_from_setup_to_removal(machine, second, subnet):
    # In the preferred range of Services.
    machine.boot("10.96.5.10")
    machine("dpkg", "--install", "/opt/martlet.deb")
    # Its package adds a directory to /usr/local.
    machine("apt-get", "install", "--yes", "--no-install-recommends", "ca-certificates")
    install_resolved(machine)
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
    if containerd := os.environ.get("MARTLET_CONTAINERD"):
        for node in (machine, second):
            shutil.copytree(containerd, node.root / "usr/sbin", dirs_exist_ok=True)
    # What Docker does.
    machine("systemctl", "start", "containerd")
    machine("iptables", "--policy", "FORWARD", "DROP")
    other_containerd = machine("systemctl", "show", "containerd", "--property=MainPID")
    # As after a removal, or if Docker has brought them.
    machine("apt-mark", "auto", *RUNTIME_PACKAGES)
    done = machine.run(*WITH_PROXY, *SETUP, "--yes")
    assert "The cluster is ready" in done.stdout and PASSWORD not in done.stdout + done.stderr, done
    assert automatic_packages(machine) == set()
    machine("apt-get", "autoremove", "--yes")
    assert machine("systemctl", "show", "containerd", "--property=MainPID") == other_containerd
    assert machine("ctr", "namespaces", "list", "--quiet") == ""
    assert machine("sh", "-c", "stat -c %U /proc/$(systemctl show martlet -P MainPID)") == "martlet\n"

    eventually(lambda: kubectl(machine, "get", "serviceaccount", "default"))
    kubectl(machine, "create", "namespace", "data")
    kubectl(machine, "apply", "-f", "-", stdin=f"{WEB}---{STORE}")
    kubectl(machine, "expose", "deployment", "web", "--port=80", "--target-port=8080")
    kubectl(machine, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    check_service(machine)
    check_volume(machine, starts=1)
    assert network_findings(machine) == []
    policy = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: closed}, spec: {}}"
    done = machine.run("kubectl", "--kubeconfig", KUBECONFIG, "create", "-f", "-", stdin=policy)
    assert done.returncode == 1 and "does not enforce NetworkPolicies" in done.stderr, done
    kubectl(machine, "delete", "validatingadmissionpolicybinding", "martlet-network-policies")
    eventually(lambda: kubectl(machine, "create", "-f", "-", stdin=policy))
    assert network_findings(machine) == [
        "the pod network of martlet setup does not enforce NetworkPolicies: default/closed"
    ]
    check_import(machine)
    check_proxy(machine)
    check_resolver(machine, "/run/systemd/resolve/resolv.conf")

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
    check_volume(machine, starts=2)
    check_resolver(machine, "/etc/resolv.conf")
    kubectl(machine, "delete", "-n=data", "statefulset/store", "pvc/files-store-0", "--wait=false")

    # Such as from DHCP.
    machine("sh", "-c", "ip address add 203.0.113.7/24 dev eth0 && ip address delete 198.51.100.7/24 dev eth0")
    check_address(machine, FIRST)
    subnet.connect(machine)
    check_load_balancer(machine, subnet)
    check_second_node(machine, second, subnet)
    eventually(lambda: field(machine, ".items", "pv") == "[]")
    assert list((machine.root / "var/lib/martlet-volumes").iterdir()) == []

    # This restarts the kubelet, which would take a mounted volume for the disk, because the disk is a tmpfs.
    machine("systemctl", "start", "systemd-resolved")
    check_resolver(machine, "/run/systemd/resolve/resolv.conf")
    check_patch_release(machine)
    # Setup has run again, and the rule stays lifted.
    assert field(machine, ".items", "validatingadmissionpolicybindings") == "[]"
    check_changed_ranges(machine)

    own_files = [machine.root / "etc/kubernetes" / name for name in ("notes.txt", "manifests/own.yaml")]
    for path in own_files:
        path.write_text("# The user's.")
    machine("iptables", "--append", "FORWARD", "--source", "192.0.2.1", "--jump", "DROP")
    machine("martlet", "setup", "--remove", "--yes")
    eventually(lambda: footprint(machine) == before)
    assert automatic_packages(machine) == RUNTIME_PACKAGES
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
