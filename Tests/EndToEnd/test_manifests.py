"""The programs of a control plane by their names, with the flags of the manifests that kubeadm 1.36 writes."""
import json
import subprocess

import pytest

from authorities import FOREIGN
from kubectl import kubectl_program
from machine import Machine
from plane import ControlPlane
from waiting import PATIENCE_SECONDS, eventually


@pytest.fixture
def machine(tmp_path):
    machine = Machine(tmp_path, FOREIGN)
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


def test_a_server_with_given_keys_needs_no_certificate_directory(machine, monkeypatch):
    temporary, file = machine.folder / "temporary", machine.folder / "file"
    temporary.mkdir()
    file.touch()
    monkeypatch.setenv("TMPDIR", str(temporary))
    flags = [*machine.server_flags()[:-1], f"--cert-dir={file}/run"]
    machine.start("kube-apiserver", *[flag for flag in flags if not flag.startswith("--tls-")])
    assert machine.processes["kube-apiserver"].wait(PATIENCE_SECONDS) != 0
    assert "--cert-dir cannot make directory" in (machine.folder / "kube-apiserver.txt").read_text()
    machine.start("kube-apiserver", *flags)
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    [directory] = temporary.glob("martlet-apiserver-*")
    assert directory.stat().st_mode & 0o077 == 0
    assert machine.stop() == [0]
    assert not directory.exists()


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
        "--authorization-mode=RBAC",
        f"--etcd-cafile={pki}/etcd/ca.crt", f"--etcd-certfile={pki}/etcd/client.crt",
        f"--etcd-keyfile={pki}/etcd/client.key", f"--secure-port={machine.port}", f"--cert-dir={machine.folder}/run")
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    server = ["--server", url, "--certificate-authority", machine.folder / "run/apiserver.crt"]
    trusted = machine.kubectl(
        *server, "get", "configmap", "-n", "kube-system", "extension-apiserver-authentication", "-o", "json")
    assert json.loads(trusted)["data"] == {"client-ca-file": (pki / "ca.crt").read_text()}
    refused = subprocess.run([kubectl_program(), "--kubeconfig", earlier.kubeconfig, *server, "get", "nodes"],
                             capture_output=True, text=True, timeout=PATIENCE_SECONDS, stdin=subprocess.DEVNULL)
    assert "system:anonymous" in refused.stderr or "logged in" in refused.stderr, refused.stderr
