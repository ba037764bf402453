"""How people and nodes get into the cluster: certificates that they request, and bootstrap tokens."""
import base64
import hashlib
import hmac
import json
import subprocess

import pytest

from plane import ControlPlane
from waiting import eventually

TOKEN_ID, TOKEN_SECRET = "abcdef", "0123456789abcdef"
JOINING = "system:bootstrappers:kubeadm:default-node-token"


def make_request(folder, subject, *names):
    """A new key, and the certificate request for it in base64."""
    key = folder / "client.key"
    subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key], check=True)
    names = ["-addext", f"subjectAltName={','.join(names)}"] if names else []
    request = subprocess.run(["openssl", "req", "-new", "-key", key, "-subj", subject, *names],
                             check=True, capture_output=True).stdout
    return key, base64.b64encode(request).decode()


def signing_request(name, request, signer, usages, **spec):
    return json.dumps({
        "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": name},
        "spec": {"request": request, "signerName": f"kubernetes.io/{signer}", "usages": usages, **spec}})


def issued(kubectl, name, folder):
    """The file of the certificate that answers a request, once it is there."""
    found = eventually(lambda: kubectl.json("get", "csr", name)["status"].get("certificate"))
    (folder / "client.crt").write_bytes(base64.b64decode(found))
    return folder / "client.crt"


def test_a_user_gets_a_certificate_that_an_administrator_approves(kubectl, tmp_path):
    name = f"carol-{kubectl.program.parent.name}"
    key, request = make_request(tmp_path, "/O=devs/CN=carol")
    kubectl("create", "-f", "-", stdin=signing_request(
        name, request, "kube-apiserver-client", ["client auth"], expirationSeconds=3600))
    assert kubectl("get", "csr", name, "--no-headers").split()[-1] == "Pending"
    kubectl("certificate", "approve", name)
    certificate = issued(kubectl, name, tmp_path)
    assert kubectl("get", "csr", name, "--no-headers").split()[-1] == "Approved,Issued"
    status, body = kubectl.plane.curl(
        "/apis/authentication.k8s.io/v1/selfsubjectreviews", "--cert", certificate, "--key", key,
        "-H", "Content-Type: application/json", "-d", "{}", token="")
    assert status == 201, body
    user = json.loads(body)["status"]["userInfo"]
    assert (user["username"], user["groups"]) == ("carol", ["devs", "system:authenticated"])
    kubectl("delete", "csr", name)


def test_a_request_that_the_signer_does_not_permit_has_failed(kubectl, tmp_path):
    name = f"server-{kubectl.program.parent.name}"
    _, request = make_request(tmp_path, "/CN=carol")
    kubectl("create", "-f", "-", stdin=signing_request(
        name, request, "kube-apiserver-client", ["client auth", "server auth"]))
    kubectl("certificate", "approve", name)
    failure = eventually(lambda: [c for c in kubectl.json("get", "csr", name)["status"]["conditions"]
                                  if c["type"] == "Failed"])
    assert failure[0]["message"] == "invalid usage for client certificate: server auth"
    kubectl("delete", "csr", name)


@pytest.fixture
def token(kubectl):
    """A bootstrap token as `kubeadm token create` makes it."""
    secret = {
        "apiVersion": "v1", "kind": "Secret", "type": "bootstrap.kubernetes.io/token",
        "metadata": {"name": f"bootstrap-token-{TOKEN_ID}", "namespace": "kube-system"},
        "stringData": {"token-id": TOKEN_ID, "token-secret": TOKEN_SECRET, "auth-extra-groups": JOINING,
                       "usage-bootstrap-authentication": "true", "usage-bootstrap-signing": "true"}}
    kubectl("apply", "-f", "-", stdin=json.dumps(secret))
    yield f"{TOKEN_ID}.{TOKEN_SECRET}"
    kubectl("-n", "kube-system", "delete", "secret", f"bootstrap-token-{TOKEN_ID}")


def signature(content):
    """A detached JWS, as kubeadm computes it to compare."""
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    header = encode(b'{"alg":"HS256","kid":"%s"}' % TOKEN_ID.encode())
    code = hmac.new(TOKEN_SECRET.encode(), header + b"." + encode(content.encode()), hashlib.sha256)
    return (header + b".." + encode(code.digest())).decode()


def test_a_new_node_finds_the_cluster_with_nothing_but_a_token(kubectl, token):
    """What `kubeadm join` does first: nobody's request, whose answer the token proves."""
    def information():
        status, body = kubectl.plane.curl(
            "/api/v1/namespaces/kube-public/configmaps/cluster-info", token="")
        assert status == 200, body
        data = json.loads(body)["data"]
        return f"jws-kubeconfig-{TOKEN_ID}" in data and data
    data = eventually(information)
    assert data[f"jws-kubeconfig-{TOKEN_ID}"] == signature(data["kubeconfig"])
    authority = subprocess.run(["grep", "certificate-authority-data", kubectl.plane.kubeconfig],
                               capture_output=True, text=True, check=True).stdout.split()[-1]
    assert authority in data["kubeconfig"]


class Node:
    """Sends the requests of a kubelet of v1.36 that starts with a bootstrap kubeconfig."""

    def __init__(self, plane, name, folder):
        self.plane, self.name, self.folder = plane, name, folder
        self.credentials = ()

    def send(self, method, path, body, media_type="application/json", token="", expected=201):
        status, answer = self.plane.curl(
            path, "-X", method, "-H", f"Content-Type: {media_type}", "-d", json.dumps(body), *self.credentials,
            token=token)
        assert status == expected, answer
        return json.loads(answer)

    def request_certificate(self, token=""):
        """Asks with the token, or with its present certificate, and waits for the answer."""
        folder = self.folder / f"key-{len(list(self.folder.iterdir()))}"
        folder.mkdir()
        key, request = make_request(folder, f"/O=system:nodes/CN=system:node:{self.name}")
        digest = hashlib.sha512(request.encode()).digest()[:32]
        name = "node-csr-" + base64.urlsafe_b64encode(digest).rstrip(b"=").decode()
        self.send("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests", json.loads(signing_request(
            name, request, "kube-apiserver-client-kubelet", ["digital signature", "client auth"])), token=token)

        def certificate():
            status, body = self.plane.curl(
                f"/apis/certificates.k8s.io/v1/certificatesigningrequests?fieldSelector=metadata.name%3D{name}",
                *self.credentials, token=token)
            assert status == 200, body
            return json.loads(body)["items"][0]["status"].get("certificate")
        (folder / "client.crt").write_bytes(base64.b64decode(eventually(certificate)))
        self.credentials = ("--cert", folder / "client.crt", "--key", key)

    def register(self):
        self.send("POST", "/api/v1/nodes", {
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": self.name, "labels": {"kubernetes.io/hostname": self.name}},
            "spec": {"taints": [{"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true",
                                 "effect": "NoSchedule"}]},
            "status": {"capacity": {"cpu": "2", "memory": "4Gi", "pods": "110"}}})
        self.send("PATCH", f"/api/v1/nodes/{self.name}/status", {"status": {"conditions": [
            {"type": "Ready", "status": "True", "reason": "KubeletReady", "message": "kubelet is posting ready status"}
        ]}}, "application/strategic-merge-patch+json", expected=200)
        self.send("POST", "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", {
            "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
            "metadata": {"name": self.name, "namespace": "kube-node-lease"},
            "spec": {"holderIdentity": self.name, "leaseDurationSeconds": 40}})


def test_a_kubelet_with_a_bootstrap_token_becomes_ready_and_renews_its_certificate(kubectl, token, tmp_path):
    node = Node(kubectl.plane, f"joined-{kubectl.program.parent.name.replace('.', '-')}", tmp_path)
    node.request_certificate(token)
    node.register()
    eventually(lambda: kubectl("get", "node", node.name, "--no-headers").split()[1] == "Ready")
    node.request_certificate()  # With the first one, for which nobody else has to be asked.
    eventually(lambda: not node.plane.get(f"/api/v1/nodes/{node.name}")["spec"].get("taints"))
    status, body = node.plane.curl(f"/api/v1/nodes/{node.name}", *node.credentials, token="")
    assert status == 200, body
    stored = json.loads(body)
    assert "providerID" not in stored["spec"]
    assert "topology.kubernetes.io/zone" in stored["metadata"]["labels"]
    kubectl("delete", "node", node.name)


def test_a_token_that_is_gone_lets_nobody_in(plane):
    assert plane.curl("/api", token=f"{TOKEN_ID}.{TOKEN_SECRET}")[0] == 401


def test_tokens_are_for_the_audiences_of_the_server(tmp_path):
    plane = ControlPlane(tmp_path, "--api-audiences=first,second", "--profiling=false").start()
    try:
        account = "/api/v1/namespaces/default/serviceaccounts/default"
        eventually(lambda: plane.curl(account)[0] == 200)

        def request(*audiences):
            status, body = plane.curl(f"{account}/token", "-H", "Content-Type: application/json",
                                      "-d", json.dumps({"spec": {"audiences": audiences}}))
            assert status == 201, body
            return json.loads(body)

        assert request()["spec"]["audiences"] == ["first", "second"]
        assert plane.curl("/api", token=request("second")["status"]["token"])[0] == 200
        assert plane.curl("/api", token=request("https://kubernetes.default.svc")["status"]["token"])[0] == 401
    finally:
        plane.stop()
