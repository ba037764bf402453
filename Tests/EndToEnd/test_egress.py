"""`--egress-selector-config-file`: connections into the cluster go through a proxy."""

import base64
import json
import pathlib
import ssl
import subprocess

import pytest

from certificates import make_authority, sign
from egress import ConnectProxy, KonnectivityServer, write_egress
from extension import VERSION, Extension
from kubectl import only_new_kubectl as only_new_kubectl
from kubelet_node import kubelet as kubelet
from kubelet_node import pod as pod
from plane import BIN, ControlPlane
from waiting import PATIENCE_SECONDS, eventually


@pytest.fixture(scope="module", params=["connect-tls", "connect-socket", "konnectivity"])
def proxy(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("egress")
    protocol, transport = "HTTPConnect", {"uds": {"udsName": f"{folder}/socket"}}
    if request.param == "connect-tls":
        authority = make_authority(folder, "ca")
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority[0])
        tls.verify_mode, tls.verify_flags = ssl.CERT_REQUIRED, ssl.VERIFY_DEFAULT
        tls.load_cert_chain(*sign(folder, authority, "proxy", "/CN=proxy", "subjectAltName=DNS:proxy.test"))
        certificate, key = sign(folder, authority, "client", "/CN=client", "extendedKeyUsage=clientAuth")
        key.chmod(0o644)
        proxy = ConnectProxy(("127.0.0.1", 0), tls)
        files = {"caBundle": str(authority[0]), "clientCert": str(certificate), "clientKey": str(key)}
        url = f"https://127.0.0.1:{proxy.server.server_address[1]}"
        transport = {"tcp": {"url": url, "tlsConfig": {**files, "tlsServerName": "proxy.test"}}}
    elif request.param == "connect-socket":
        proxy = ConnectProxy(f"{folder}/socket")
    else:
        protocol, proxy = "GRPC", KonnectivityServer(folder / "socket")
    if "uds" in transport:
        (folder / "socket").chmod(0o777)
    proxy.file = write_egress(folder / "egress.json", protocol, transport)
    yield proxy
    proxy.stop()


@pytest.fixture(scope="module")
def plane(proxy):
    plane = ControlPlane(proxy.file.parent, "--egress-selector-config-file", proxy.file).start()
    yield plane
    assert plane.stop() == 0


def socket_count(plane):
    return sum(file.is_socket() for file in pathlib.Path(f"/proc/{plane.process.pid}/fd").iterdir())


def test_logs_and_commands_go_through_the_proxy(proxy, plane, kubelet, pod):
    # The server may connect for the node's metrics at any time, and would keep that connection.
    kubelet.keeps_connections = False
    assert pod("logs", "web").stdout == "first\n"
    eventually(lambda: not proxy.open)
    descriptors = socket_count(plane)
    proxy.ports.clear()
    text = "to and fro\n" * 20_000
    for _ in range(3):
        assert pod("exec", "-i", "web", "--", "cat", stdin=text).stdout == text
    assert proxy.ports.count(kubelet.server_port) >= 3
    eventually(lambda: not proxy.open and socket_count(plane) <= descriptors)
    proxy.refuses = True
    refused = pod("exec", "web", "--", "echo")
    proxy.refuses = False
    assert f"the egress proxy cannot connect to 127.0.0.1:{kubelet.server_port}" in refused.stderr


def test_services_are_reached_through_the_proxy_and_urls_directly(proxy, plane, kubectl, tmp_path):
    extension = Extension(tmp_path)
    port = extension.server_address[1]
    bundle = base64.b64encode((tmp_path / "extension.crt").read_bytes()).decode()

    def dials_for_webhook(target):
        """The extension is no webhook, so the call fails after its connection."""
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["podtemplates"]}
        hook = {"name": "a.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"], "rules": [rule]}
        configuration = {
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": "ValidatingWebhookConfiguration",
            "metadata": {"name": "a"},
            "webhooks": [{**hook, "clientConfig": {**target, "caBundle": bundle}}],
        }
        kubectl("create", "-f-", stdin=json.dumps(configuration))
        template = {"spec": {"containers": [{"name": "a", "image": "a"}]}}
        body = json.dumps({"apiVersion": "v1", "kind": "PodTemplate", "metadata": {"name": "a"}, "template": template})
        proxy.ports.clear()
        eventually(lambda: "x509" in kubectl.run("create", "--dry-run=server", "-f-", stdin=body).stderr)
        kubectl("delete", "validatingwebhookconfiguration", "a")
        return port in proxy.ports

    service, registration = extension.registration
    kubectl("create", "-f-", stdin=json.dumps(service))
    assert not dials_for_webhook({"url": f"https://127.0.0.1:{port}"})
    assert dials_for_webhook({"service": {"namespace": "default", "name": "widgets", "port": port}})
    proxy.ports.clear()
    kubectl("create", "-f-", stdin=json.dumps(registration))
    eventually(lambda: plane.curl(f"/apis/{VERSION}/widgets")[0] == 200)
    assert port in proxy.ports
    kubectl("delete", "-f-", stdin=json.dumps(registration))
    extension.stop()


@pytest.mark.parametrize(
    "name, protocol, transport, problem",
    [
        ("etcd", "GRPC", {"uds": {"udsName": "a"}}, "must be Direct for etcd"),
        ("nodes", "Direct", None, "must be cluster, controlplane or etcd"),
        ("cluster", "Direct", {"uds": {"udsName": "a"}}, "must be left out for Direct"),
        ("cluster", "GRPC", {"tcp": {"url": "http://a"}}, "must have uds"),
        ("cluster", "HTTPConnect", {"tcp": {"url": "https://a"}}, "tlsConfig: is required for https"),
        ("cluster", "SOCKS", None, "must be Direct, HTTPConnect or GRPC"),
    ],
)
def test_a_bad_file_is_rejected(tmp_path, name, protocol, transport, problem):
    file = write_egress(tmp_path / "egress.json", protocol, transport, name)
    words = [BIN / "martlet", "serve", "--data-dir", tmp_path / "data", "--egress-selector-config-file", file]
    done = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert done.returncode == 64 and problem in done.stderr
