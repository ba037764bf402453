"""The programs of a control plane by their names, with the flags of the manifests that kubeadm 1.36 writes."""
import json
import subprocess

import pytest

from conftest import KUBECTLS, eventually
from etcd import Etcd
from members import free_ports
from plane import BIN, ControlPlane
from test_envtest import make_authority, openssl, sign

SERVER = "subjectAltName=DNS:localhost,IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth"
CLIENT = "extendedKeyUsage=clientAuth"


class Machine:
    """What kubeadm init has left in /etc/kubernetes, and the programs that its manifests name."""

    def __init__(self, folder):
        self.folder, self.processes = folder, {}
        self.port, self.controllers, self.scheduler = free_ports(3)
        for part in ("pki", "pki/etcd", "programs"):
            (folder / part).mkdir()
        pki = folder / "pki"
        authority = make_authority(pki, "ca")
        sign(pki, authority, "apiserver", "/CN=kube-apiserver", SERVER)
        sign(pki, authority, "apiserver-kubelet-client", "/O=kubeadm:cluster-admins/CN=client", CLIENT)
        sign(pki, make_authority(pki, "front-proxy-ca"), "front-proxy-client", "/CN=front-proxy-client", CLIENT)
        openssl("genrsa", "-out", pki / "sa.key", 2048)
        openssl("rsa", "-in", pki / "sa.key", "-pubout", "-out", pki / "sa.pub")
        etcd = make_authority(pki / "etcd", "ca")
        sign(pki / "etcd", etcd, "server", "/CN=etcd", SERVER)
        sign(pki / "etcd", etcd, "client", "/CN=kube-apiserver-etcd-client", CLIENT)
        for name, subject in (("admin", "/O=system:masters/CN=admin"),
                              ("controller-manager", "/CN=system:kube-controller-manager"),
                              ("scheduler", "/CN=system:kube-scheduler")):
            sign(pki, authority, name, subject, CLIENT)
            (folder / f"{name}.conf").write_text(f"""
apiVersion: v1
kind: Config
current-context: it
contexts: [{{name: it, context: {{cluster: it, user: it}}}}]
clusters: [{{name: it, cluster: {{server: "https://127.0.0.1:{self.port}", certificate-authority: {pki}/ca.crt}}}}]
users: [{{name: it, user: {{client-certificate: {pki}/{name}.crt, client-key: {pki}/{name}.key}}}}]
""")
        self.etcd = Etcd(folder, pki=pki / "etcd")

    def start(self, name, *flags):
        program = self.folder / "programs" / name
        if not program.exists():
            program.symlink_to((BIN / "martlet").resolve())
        with open(self.folder / f"{name}.txt", "ab") as output:
            self.processes[name] = subprocess.Popen([program, *flags], stdout=output, stderr=output)

    def start_server(self):
        pki = self.folder / "pki"
        self.start(
            "kube-apiserver", "--advertise-address=192.0.2.7", "--allow-privileged=true", "--authorization-mode=Node,RBAC",
            f"--client-ca-file={pki}/ca.crt", "--enable-admission-plugins=NodeRestriction",
            "--enable-bootstrap-token-auth=true", f"--etcd-cafile={pki}/etcd/ca.crt",
            f"--etcd-certfile={pki}/etcd/client.crt", f"--etcd-keyfile={pki}/etcd/client.key",
            f"--etcd-servers={self.etcd.urls}", f"--kubelet-client-certificate={pki}/apiserver-kubelet-client.crt",
            f"--kubelet-client-key={pki}/apiserver-kubelet-client.key",
            "--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname",
            f"--proxy-client-cert-file={pki}/front-proxy-client.crt",
            f"--proxy-client-key-file={pki}/front-proxy-client.key", "--requestheader-allowed-names=front-proxy-client",
            f"--requestheader-client-ca-file={pki}/front-proxy-ca.crt",
            "--requestheader-extra-headers-prefix=X-Remote-Extra-", "--requestheader-group-headers=X-Remote-Group",
            "--requestheader-username-headers=X-Remote-User", f"--secure-port={self.port}",
            "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
            f"--service-account-key-file={pki}/sa.pub", f"--service-account-signing-key-file={pki}/sa.key",
            "--service-cluster-ip-range=10.96.0.0/12", f"--tls-cert-file={pki}/apiserver.crt",
            f"--tls-private-key-file={pki}/apiserver.key", f"--cert-dir={self.folder}/run")

    def start_controllers(self):
        (pki, conf) = (self.folder / "pki", self.folder / "controller-manager.conf")
        self.start(
            "kube-controller-manager", "--allocate-node-cidrs=true", f"--authentication-kubeconfig={conf}",
            f"--authorization-kubeconfig={conf}", "--bind-address=127.0.0.1", f"--client-ca-file={pki}/ca.crt",
            "--cluster-cidr=10.244.0.0/16", "--cluster-name=kubernetes", f"--cluster-signing-cert-file={pki}/ca.crt",
            f"--cluster-signing-key-file={pki}/ca.key", "--controllers=*,bootstrapsigner,tokencleaner",
            f"--kubeconfig={conf}", "--leader-elect=true", f"--requestheader-client-ca-file={pki}/front-proxy-ca.crt",
            f"--root-ca-file={pki}/ca.crt", f"--service-account-private-key-file={pki}/sa.key",
            "--service-cluster-ip-range=10.96.0.0/12", "--use-service-account-credentials=true",
            f"--secure-port={self.controllers}")

    def start_scheduler(self):
        conf = self.folder / "scheduler.conf"
        self.start(
            "kube-scheduler", f"--authentication-kubeconfig={conf}", f"--authorization-kubeconfig={conf}",
            "--bind-address=127.0.0.1", f"--kubeconfig={conf}", "--leader-elect=true", f"--secure-port={self.scheduler}")

    def kubectl(self, *words):
        done = subprocess.run([KUBECTLS["new"], "--kubeconfig", self.folder / "admin.conf", *words],
                              capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def healthy(self, port, path="/livez"):
        return subprocess.run(["curl", "-skf", f"https://127.0.0.1:{port}{path}"], capture_output=True).stdout == b"ok"

    def stop(self):
        for process in self.processes.values():
            process.terminate()
        statuses = [process.wait(30) for process in self.processes.values()]
        self.etcd.stop()
        return statuses


@pytest.fixture
def machine(tmp_path):
    machine = Machine(tmp_path)
    yield machine
    for process in machine.processes.values():
        if process.poll() is None:
            process.kill()
    machine.etcd.stop()


def test_the_manifests_of_kubeadm_run_a_cluster(machine):
    machine.start_server()
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    machine.start_controllers()
    machine.start_scheduler()
    eventually(lambda: machine.healthy(machine.controllers, "/healthz") and machine.healthy(machine.scheduler))
    machine.kubectl("create", "deployment", "web", "--image", "web", "--replicas", "2")
    # There are no nodes: the scheduler says so of each pod, which the controllers have created.
    eventually(lambda: machine.kubectl(
        "get", "pods", "-o", "jsonpath={.items[*].status.conditions[?(@.type=='PodScheduled')].reason}")
        == "Unschedulable Unschedulable")
    assert "192.0.2.7" in machine.kubectl("get", "endpointslices", "kubernetes", "-o", "yaml")
    holders = machine.kubectl("get", "leases", "-n", "kube-system", "-o", "jsonpath={.items[*].metadata.name}")
    assert {"kube-controller-manager", "kube-scheduler"} <= set(holders.split())
    assert machine.stop() == [0, 0, 0]


def trusted_by_extensions(machine):
    return json.loads(machine.kubectl(
        "get", "configmap", "-n", "kube-system", "extension-apiserver-authentication", "-o", "json"))["data"]


def test_a_server_with_given_cas_creates_and_trusts_no_others(machine):
    machine.start_server()
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    trusted, pki = trusted_by_extensions(machine), machine.folder / "pki"
    assert trusted["client-ca-file"] == (pki / "ca.crt").read_text()
    assert trusted["requestheader-client-ca-file"] == (pki / "front-proxy-ca.crt").read_text()
    assert len(json.loads(machine.kubectl("get", "--raw", "/openid/v1/jwks"))["keys"]) == 1
    files = [path for path in (machine.folder / "run").rglob("*") if path.is_file()]
    assert [path for path in files if path.suffix in (".crt", ".key", ".kubeconfig")] == []


def test_a_ca_that_an_earlier_start_left_is_not_trusted(machine):
    """Also without a serving certificate, which is then self-signed, and without a front proxy."""
    earlier = ControlPlane(machine.folder, "--disable", "controllers,scheduler")
    earlier.data, earlier.options = machine.folder / "run/martlet", {}
    earlier.data.parent.mkdir()
    assert earlier.start().stop() == 0
    subprocess.run(["rm", "-r", earlier.data / "log"], check=True)
    pki, url = machine.folder / "pki", f"https://127.0.0.1:{machine.port}"
    machine.start(
        "kube-apiserver", f"--client-ca-file={pki}/ca.crt", f"--etcd-servers={machine.etcd.urls}",
        f"--etcd-cafile={pki}/etcd/ca.crt", f"--etcd-certfile={pki}/etcd/client.crt",
        f"--etcd-keyfile={pki}/etcd/client.key", f"--secure-port={machine.port}", f"--cert-dir={machine.folder}/run")
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    server = ["--server", url, "--certificate-authority", machine.folder / "run/apiserver.crt"]
    trusted = machine.kubectl(
        *server, "get", "configmap", "-n", "kube-system", "extension-apiserver-authentication", "-o", "json")
    assert json.loads(trusted)["data"] == {"client-ca-file": (pki / "ca.crt").read_text()}
    refused = subprocess.run([KUBECTLS["new"], "--kubeconfig", earlier.kubeconfig, *server, "get", "nodes"],
                             capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    assert "system:anonymous" in refused.stderr or "logged in" in refused.stderr, refused.stderr
