"""The programs etcd and kube-apiserver, started as Kubernetes' envtest (controller-runtime) starts them."""
import json
import re
import ssl
import subprocess
import time
import urllib.error
import urllib.request

import pytest

from certificates import make_authority, openssl, sign
from kubectl import Kubectl
from members import free_ports
from plane import BIN
from waiting import eventually


def has_flag(program, flag):
    """How envtest finds out which flags a program has."""
    text = subprocess.run([program, "--help"], capture_output=True, text=True, check=True)
    return re.search(rf"(?m)^\s*--{flag}\b", text.stdout + text.stderr) is not None


def start_until_healthy(words, url):
    """As envtest does, with any certificate."""
    process = subprocess.Popen([str(word) for word in words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    anything = ssl._create_unverified_context()
    while process.poll() is None:
        try:
            with urllib.request.urlopen(url, context=anything) as answer:
                if answer.status == 200:
                    return process
        except (urllib.error.URLError, ConnectionError):
            time.sleep(0.05)
    raise AssertionError(process.stderr.read())


@pytest.fixture
def programs(tmp_path):
    """A folder for KUBEBUILDER_ASSETS, as the package has one."""
    folder = tmp_path / "assets"
    folder.mkdir()
    for name in ("etcd", "kube-apiserver"):
        (folder / name).symlink_to((BIN / "martlet").resolve())
    return folder


class Environment:
    def __init__(self, programs, folder):
        self.programs, self.certificates, self.data = programs, folder / "certificates", folder / "data"
        self.certificates.mkdir()
        self.data.mkdir()
        etcd_port, peer_port, self.port = free_ports(3)
        self.etcd_url, self.peer_url = f"http://127.0.0.1:{etcd_port}", f"http://127.0.0.1:{peer_port}"
        self.url = f"https://127.0.0.1:{self.port}"
        self.authority = make_authority(folder, "serving")
        certificate, key = sign(folder, self.authority, "apiserver", "/O=envtest/CN=localhost",
                                "subjectAltName=DNS:localhost,IP:127.0.0.1\nextendedKeyUsage=serverAuth")
        certificate.rename(self.certificates / "apiserver.crt")
        key.rename(self.certificates / "apiserver.key")
        make_authority(self.certificates, "sa-signer")
        clients = make_authority(self.certificates, "client-cert-auth-ca")
        self.admin = sign(folder, clients, "admin", "/O=system:masters/CN=admin", "extendedKeyUsage=clientAuth")
        self.processes = []

    def start_etcd(self):
        assert has_flag(self.programs / "etcd", "unsafe-no-fsync")
        self.processes.append(start_until_healthy([
            self.programs / "etcd", f"--advertise-client-urls={self.etcd_url}", f"--data-dir={self.data}",
            f"--listen-client-urls={self.etcd_url}", f"--listen-peer-urls={self.peer_url}", "--unsafe-no-fsync=true",
        ], f"{self.etcd_url}/health"))

    def start_server(self, *flags):
        assert not has_flag(self.programs / "kube-apiserver", "insecure-port")
        self.processes.append(start_until_healthy([
            self.programs / "kube-apiserver", "--allow-privileged=true", "--authorization-mode=RBAC",
            "--bind-address=127.0.0.1", f"--cert-dir={self.certificates}",
            f"--client-ca-file={self.certificates}/client-cert-auth-ca.crt",
            "--disable-admission-plugins=ServiceAccount", f"--etcd-servers={self.etcd_url}",
            f"--secure-port={self.port}", f"--service-account-issuer={self.url}/",
            f"--service-account-key-file={self.certificates}/sa-signer.crt",
            f"--service-account-signing-key-file={self.certificates}/sa-signer.key",
            "--service-cluster-ip-range=10.0.0.0/24", *flags,
        ], f"{self.url}/healthz"))

    def stop(self):
        while self.processes:
            process = self.processes.pop()
            process.terminate()
            assert process.wait(120) == 0, process.stderr.read()
            process.stderr.close()

    @property
    def kubectl(self):
        certificate, key = self.admin
        return Kubectl("/dev/null", f"--server={self.url}", f"--certificate-authority={self.authority[0]}",
                       f"--client-certificate={certificate}", f"--client-key={key}")


@pytest.fixture
def unstarted(programs, tmp_path):
    environment = Environment(programs, tmp_path)
    yield environment
    environment.stop()


@pytest.fixture
def environment(unstarted):
    unstarted.start_etcd()
    unstarted.start_server()
    return unstarted


PRIVILEGED_POD = """
apiVersion: v1
kind: Pod
metadata: {name: tool}
spec: {containers: [{name: tool, image: tool, securityContext: {privileged: true}}]}
"""


def test_there_is_an_api_and_nothing_else(environment):
    assert json.loads(environment.kubectl("get", "namespace", "default", "-o", "json"))["status"]["phase"] == "Active"
    assert environment.kubectl("get", "nodes") == ""
    environment.kubectl("create", "-f", "-", stdin=PRIVILEGED_POD)
    environment.kubectl("create", "deployment", "web", "--image=web")
    assert environment.kubectl("get", "replicasets") == "", "no controller runs"
    pod = json.loads(environment.kubectl("get", "pod", "tool", "-o", "json"))
    assert "serviceAccountName" not in pod["spec"] and "nodeName" not in pod["spec"]


def test_tokens_are_signed_by_the_given_key_for_the_given_issuer(environment):
    environment.kubectl("create", "serviceaccount", "robot")
    token = environment.kubectl("create", "token", "robot").strip()
    keys = json.loads(environment.kubectl("get", "--raw", "/openid/v1/jwks"))["keys"]
    assert {key["kty"] for key in keys} >= {"RSA"}
    issuer = json.loads(environment.kubectl("get", "--raw", "/.well-known/openid-configuration"))["issuer"]
    assert issuer == f"{environment.url}/"
    robot = Kubectl("/dev/null", f"--server={environment.url}", f"--token={token}",
                    f"--certificate-authority={environment.authority[0]}")
    who = robot.run("auth", "whoami", "-o", "jsonpath={.status.userInfo.username}")
    assert who.stdout == "system:serviceaccount:default:robot", who.stderr


def test_a_second_server_finds_the_objects_of_the_first(environment):
    environment.kubectl("create", "configmap", "kept")
    server = environment.processes.pop()
    server.terminate()
    assert server.wait(120) == 0
    server.stderr.close()
    environment.start_server()
    assert environment.kubectl("get", "configmap", "kept", "-o", "name") == "configmap/kept\n"


DOOMED = """
apiVersion: v1
kind: Namespace
metadata: {name: doomed}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: doomed}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: Secret, name: gone, uid: gone}]}
"""


def test_a_variable_adds_garbage_collection_and_namespace_deletion(unstarted, monkeypatch):
    monkeypatch.setenv("MARTLET_ENVTEST_CONTROLLERS", "garbagecollector,namespace")
    unstarted.start_etcd()
    unstarted.start_server()
    unstarted.kubectl("create", "deployment", "web", "--image=web")
    unstarted.kubectl("create", "--validate=false", "-f", "-", stdin=DOOMED)
    unstarted.kubectl("delete", "namespace", "doomed", "--wait=false")
    eventually(lambda: unstarted.kubectl("get", "namespace/doomed", "configmap/orphan", "--ignore-not-found") == "")
    assert unstarted.kubectl("get", "replicasets,nodes") == ""


def test_all_controllers_run_although_clients_cannot_use_some_apis(unstarted, monkeypatch):
    monkeypatch.setenv("MARTLET_ENVTEST_CONTROLLERS", "all")
    unstarted.start_etcd()
    unstarted.start_server("--runtime-config=resource.k8s.io/v1beta2=true,resource.k8s.io/v1=false",
                           "--runtime-config=batch/v1/cronjobs=false")
    kubectl = unstarted.kubectl
    kubectl("create", "deployment", "web", "--image=web")
    eventually(lambda: kubectl("get", "deployment/web", "-o", "jsonpath={.status.readyReplicas}") == "1")
    names = kubectl("api-resources", "-o", "name")
    assert "\njobs.batch" in names and "cronjobs" not in names and "resource.k8s.io" not in names
    for path in ("/apis/batch/v1/cronjobs", "/apis/resource.k8s.io/v1", "/apis/resource.k8s.io/v1/deviceclasses"):
        with pytest.raises(AssertionError, match="NotFound"):
            kubectl("get", "--raw", path)


def test_the_flags_of_fabric8s_junit_extension_are_accepted(unstarted, tmp_path):
    etcd, peer, folder = unstarted.etcd_url, unstarted.peer_url, unstarted.certificates
    unstarted.processes.append(start_until_healthy([
        unstarted.programs / "etcd", "-data-dir", unstarted.data, "-wal-dir", tmp_path, "--listen-client-urls", etcd,
        "--advertise-client-urls", etcd, "--initial-cluster", f"default={peer}",
        "--initial-advertise-peer-urls", peer, "--listen-peer-urls", peer], f"{etcd}/health"))
    # The client's certificate is its own CA, and the serving key signs tokens.
    unstarted.admin = (tmp_path / "self-signed.crt", unstarted.admin[1])
    openssl("req", "-x509", "-key", unstarted.admin[1], "-subj", "/O=system:masters/CN=java",
            "-addext", "basicConstraints=CA:FALSE", "-out", unstarted.admin[0])
    key = folder / "apiserver.key"
    unstarted.processes.append(start_until_healthy([
        unstarted.programs / "kube-apiserver", "--cert-dir", folder, "--secure-port", unstarted.port,
        "--etcd-servers", etcd, "--authorization-mode", "RBAC", "--service-account-issuer", "https://localhost",
        *["--service-account-signing-key-file", key] * 2, "--service-account-key-file", key,
        "--service-account-issuer", folder / "apiserver.crt", "--disable-admission-plugins", "ServiceAccount",
        "--client-ca-file", unstarted.admin[0], "--service-cluster-ip-range", "10.0.0.0/24", "--allow-privileged",
    ], f"{unstarted.url}/readyz"))
    assert unstarted.kubectl("get", "namespace/default", "-o", "name") == "namespace/default\n"
    assert (unstarted.data / "log").exists()


def test_settings_that_cannot_be_followed_stop_the_start(unstarted):
    unstarted.start_etcd()
    with pytest.raises(AssertionError, match='--controllers takes all, or .*"gc" is not'):
        unstarted.start_server("--controllers=gc")
    done = subprocess.run([unstarted.programs / "etcd", f"-listen-client-urls={unstarted.etcd_url}", "-cert-file=a"],
                          capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (64, "--cert-file is not supported: use an http URL without TLS\n")


def test_the_version_is_that_of_kubernetes(programs):
    assert subprocess.check_output([programs / "kube-apiserver", "--version"]).startswith(b"Kubernetes v1.36.")


@pytest.mark.parametrize("flags, said", [
    (["--etcd-servers=nonsense"], '--etcd-servers takes URLs such as https://10.0.0.1:2379, not "nonsense"'),
    (["--etcd-servers=http://127.0.0.1:{free}"],
     "--etcd-servers http://127.0.0.1:{free} gave no answer that can be used: Connection refused"),
])
def test_a_store_that_cannot_be_used_is_told(programs, tmp_path, flags, said):
    free, = free_ports(1)
    done = subprocess.run([programs / "kube-apiserver", f"--cert-dir={tmp_path}",
                           *(flag.format(free=free) for flag in flags)],
                          capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stderr.strip()) == (75 if "gave no answer" in said else 64, said.format(free=free))


def test_variables_give_a_client_faults(unstarted, monkeypatch):
    monkeypatch.setenv("MARTLET_ENVTEST_FAULTS", "kubectl")
    monkeypatch.setenv("MARTLET_ENVTEST_FAULT_SEED", "3")
    unstarted.start_etcd()
    unstarted.start_server()
    maps = "".join(f"---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: m{number}}}}}\n" for number in range(40))
    done = unstarted.kubectl.run("create", "--validate=false", "-f-", stdin=maps)
    assert done.returncode == 1 and "created" in done.stdout and "Error from server" in done.stderr
    server = unstarted.processes[-1]
    server.terminate()
    assert re.search(r"faults: [1-9]\d* with seed 3 for kubectl", server.stderr.read())


@pytest.mark.parametrize(("prefix", "said"), [("manager", "choose from: kubectl (admin)"), ("kubectl", "too few requests")])
def test_a_run_without_a_fault_makes_the_stop_time_out(unstarted, monkeypatch, prefix, said):
    monkeypatch.setenv("MARTLET_ENVTEST_FAULTS", prefix)
    # With this seed, the first list of pods gets no fault.
    monkeypatch.setenv("MARTLET_ENVTEST_FAULT_SEED", "1")
    unstarted.start_etcd()
    unstarted.start_server()
    unstarted.kubectl("get", "pods")
    with unstarted.processes.pop() as server:
        began = time.monotonic()
        server.terminate()
        assert said in server.stderr.read()
    assert server.returncode == 1 and time.monotonic() - began > 20
