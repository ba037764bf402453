"""Every CA and key that Kubernetes works with, in every role of a certificate.

With MARTLET_JUDGE_AUTHORITIES=1, Kubernetes' own components also run the tests that apply to them. This shows that the
tests require nothing that Kubernetes cannot do. Set it when you add a case."""

import base64
import contextlib
import hashlib
import http.client
import http.server
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading

import pytest
import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

import store_commands
from authorities import (
    CURVES,
    KEY_TYPES,
    Authority,
    Profile,
    alternative_names,
    authority_extensions,
    certificates_pem,
    digest_of,
    key_pem,
    key_usage,
    make_certificate,
    private_key,
    public_key_pem,
    write_pair,
    write_pem,
)
from certificates import make_authority
from evidence import note_response
from joining import STORE, address, server, wait_for_voters
from kubectl import Kubectl
from plane import API_ONLY, BIN, ELECTION_TIMEOUT, ControlPlane
from seeds import are_all
from upstream import CONTROLLERS, SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

#: Each key type, shape and form occurs at least once. `Profile` explains them.
PROFILES = [
    Profile("rsa2048", "v1", "text"),
    Profile("rsa3072", "rotated", "bag"),
    Profile("rsa4096", "intermediate", "crlf"),
    Profile("p256", "intermediate-and-root", "combined"),
    Profile("p256", "rotated-bare", "parameters"),
    Profile("p384", "bare", "traditional"),
    Profile("p521", "below-root", "pkcs8"),
    Profile("ed25519", "root", "pkcs8"),
]
#: The components get every profile. `martlet serve` shares their verifier, and gets all with MARTLET_SEEDS=all.
SERVED = PROFILES if are_all() else PROFILES[::2]
P256 = Profile("p256", "root", "traditional")
MAKERS = ["martlet", "kubernetes"] if os.environ.get("MARTLET_JUDGE_AUTHORITIES") else ["martlet"]
pytestmark = [needs_kubernetes] if "kubernetes" in MAKERS else []
#: Martlet's and Kubernetes' components get their files by flags. `martlet serve` finds them in its data directory.
INSTALLATIONS = [*MAKERS, "serve"]
TLS_VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)
CORE = "/api/v1/namespaces/default"
REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
REVIEWS = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
ALGORITHMS = {256: "ES256", 384: "ES384", 521: "ES512"}


def martlet(*words):
    return subprocess.run([BIN / "martlet", *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_SECONDS)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


# MARK: Clusters


class Cluster:
    """A control plane whose CAs and keys all have one profile."""

    def __init__(self, folder, profile, installation, stack, *flags):
        self.folder = folder
        self.profile = profile
        self.installation = installation
        if installation == "serve":
            self.start_server(stack)
        else:
            self.start_component(stack, flags)
        self.admin = self.authority.issue(folder / "operator", "CN=operator,O=system:masters")

    def start_server(self, stack):
        self.authority = Authority(self.profile, "ca")
        self.front_proxy_authority = Authority(self.profile, "front-proxy-ca")
        self.pki = self.folder / "first/data/pki"
        self.authority.write_signer(self.pki / "ca", with_others=True)
        self.front_proxy_authority.write_signer(self.pki / "front-proxy-ca", with_others=True)
        for name, key_type in (("sa", self.profile.token_key_type), ("server", self.profile.key_type)):
            text = key_pem(private_key(key_type, name), self.profile.form)
            write_pem(self.pki / f"{name}.key", text, self.profile.form)
        self.plane = ControlPlane(
            self.folder / "first",
            "--name=first",
            "--peer-listen",
            address(),
            f"--kubelet-certificate-authority={self.pki}/ca.crt",
            "--control-plane-endpoint=cluster.example.com:6443",
        )
        stack.callback(lambda: self.plane.kill())
        self.port = int(self.plane.start().url.rsplit(":", 1)[1])

    def start_component(self, stack, flags):
        self.machine = MixedCluster(self.folder, self.profile)
        stack.callback(self.machine.close)
        self.authority = self.machine.authority
        self.front_proxy_authority = self.machine.front_proxy_authority
        self.pki = self.folder / "pki"
        self.port = self.machine.port
        self.named_authority = Authority(self.profile, "named-ca")
        named = self.named_authority.issue(self.pki / "named", "CN=named", "named.example.com")
        self.machine.use(
            SERVER,
            self.installation,
            f"--kubelet-certificate-authority={self.pki}/ca.crt",
            "--tls-sni-cert-key={},{}".format(*self.readable(named)),
            "--disable-admission-plugins=ServiceAccount",
            *flags,
        )

    def start_controllers(self):
        if self.installation == "serve":
            return
        certificate, key = self.readable(self.authority.write_signer(self.pki / "signer"))
        self.machine.use(
            CONTROLLERS,
            self.installation,
            f"--cluster-signing-cert-file={certificate}",
            f"--cluster-signing-key-file={key}",
            "--controllers=csrsigning,serviceaccount",
            "--leader-elect=false",
        )

    def readable(self, paths):
        """Gives files to the user that the components run as."""
        for path in paths:
            os.chown(path, self.pki.stat().st_uid, -1)
        return paths

    def request(self, method, path, body=None, *, pair=None, headers=None, version=ssl.TLSVersion.TLSv1_3):
        context = self.authority.trust_in(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        context.maximum_version = version
        if pair:
            context.load_cert_chain(*pair)
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=PATIENCE_SECONDS)
        with contextlib.closing(connection):
            kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
            connection.request(method, path, body and json.dumps(body), {"Content-Type": kind, **(headers or {})})
            response = connection.getresponse()
            text = response.read().decode()
        note_response(f"{method} {path}: {response.status}", text)
        return response.status, json.loads(text) if text.startswith("{") else text

    def must(self, method, path, body=None):
        status, result = self.request(method, path, body, pair=self.admin)
        assert status < 300, f"{method} {path}: {result}"
        return result

    def user(self, token=None, **options):
        """The name of the user that the server takes a client for, or the status of its rejection."""
        if token:
            options["headers"] = {"Authorization": f"Bearer {token}"}
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
        status, result = self.request("POST", REVIEWS, review, **options)
        return result["status"]["userInfo"]["username"] if status < 300 else status

    def kubeconfig(self, pair, is_embedded=False):
        def entry(name, path):
            return {f"{name}-data": base64.b64encode(path.read_bytes()).decode()} if is_embedded else {name: str(path)}

        cluster = {"server": f"https://127.0.0.1:{self.port}", **entry("certificate-authority", self.pki / "ca.crt")}
        user = entry("client-certificate", pair[0]) | entry("client-key", pair[1])
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "it",
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "it", "user": user}],
        }
        return write_pem(self.folder / "kubeconfig", json.dumps(config))

    def token(self):
        self.request("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "robot"}}, pair=self.admin)
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}}
        return self.must("POST", f"{CORE}/serviceaccounts/robot/token", request)["status"]["token"]

    def signed(self, name, signer, subject, key, usages, *hosts):
        """Has an approved request signed, and returns the paths of the certificate and its key."""
        builder = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string(subject))
        if hosts:
            builder = builder.add_extension(alternative_names(hosts), critical=False)
        pem = builder.sign(key, digest_of(key)).public_bytes(Encoding.PEM).decode()
        spec = {"request": encoded(pem), "signerName": f"kubernetes.io/{signer}", "usages": usages}
        self.must("POST", REQUESTS, {"metadata": {"name": name}, "spec": spec})
        approval = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
        self.must("PATCH", f"{REQUESTS}/{name}/approval", approval)

        def outcome():
            status = self.must("GET", f"{REQUESTS}/{name}")["status"]
            return status if "certificate" in status or len(status["conditions"]) > 1 else None

        status = eventually(outcome)
        assert "certificate" in status, status
        certificate = x509.load_pem_x509_certificate(base64.b64decode(status["certificate"]))
        certificate.verify_directly_issued_by(self.authority.certificate)
        return write_pair(self.folder / name, [certificate, *self.authority.chain], key)


def pytest_generate_tests(metafunc):
    """A test of `cluster` runs on all installations, or on those that `only` names."""
    if "cluster" in metafunc.fixturenames:
        chosen = getattr(metafunc.function, "installations", INSTALLATIONS)
        cases = [(profile, one) for one in chosen for profile in (SERVED if one == "serve" else PROFILES)]
        metafunc.parametrize("cluster", cases, indirect=True, ids=lambda case: f"{case[1]}-{case[0]}")


def only(*installations):
    def mark(test):
        test.installations = installations
        return test

    return mark


@pytest.fixture(scope="module")
def running_clusters():
    """Clusters stay for the whole file, because a start costs more than most tests."""
    with contextlib.ExitStack() as stack:
        yield {}, stack


@pytest.fixture
def cluster(request, running_clusters, tmp_path_factory):
    clusters, stack = running_clusters
    if request.param not in clusters:
        clusters[request.param] = None
        made = Cluster(tmp_path_factory.mktemp("cluster"), *request.param, stack)
        if made.installation == "serve":
            # Otherwise the end of this test would stop it.
            ControlPlane.made.remove(made.plane)
        clusters[request.param] = made
    if not clusters[request.param]:
        pytest.fail("the cluster did not start in an earlier test", pytrace=False)
    return clusters[request.param]


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


# MARK: Servers that the API server calls


class PeerHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        subject = dict(attribute for part in self.connection.getpeercert()["subject"] for attribute in part)
        discovery = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "peer.example.org/v1"}
        self.respond(discovery | {"resources": [], "client": subject["commonName"]})

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        verdict = {
            "uid": review.pop("request")["uid"],
            "allowed": False,
            "status": {"message": "the webhook's verdict"},
        }
        self.respond(review | {"response": verdict})

    def respond(self, body):
        text = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *words):
        pass


class Peer(http.server.ThreadingHTTPServer):
    """A kubelet or extension API server that names its client, and a webhook that denies everything."""

    def __init__(self, pair, client_authority=None, version=ssl.TLSVersion.TLSv1_3):
        super().__init__(("127.0.0.1", 0), PeerHandler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = version
        context.load_cert_chain(*pair)
        if client_authority:
            client_authority.trust_in(context).verify_mode = ssl.CERT_REQUIRED
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        self.server_close()


def call_webhook(cluster, name, peer, bundle):
    """Returns the message with which a webhook at `peer` rejects a write."""
    rule = {"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}
    webhook = {
        "name": "peer.example.org",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "timeoutSeconds": 30,
        "rules": [rule],
        "objectSelector": {"matchLabels": {"webhook": name}},
        "clientConfig": {"url": f"https://127.0.0.1:{peer.server_port}", "caBundle": encoded(bundle)},
    }
    cluster.must("POST", WEBHOOKS, {"metadata": {"name": name}, "webhooks": [webhook]})
    body = {"metadata": {"name": "a", "labels": {"webhook": name}}}
    return eventually(
        lambda: cluster.request("POST", f"{CORE}/configmaps?dryRun=All", body, pair=cluster.admin)[1]["message"]
    )


# MARK: Tokens


def url_encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def url_decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def fingerprint(key):
    return hashlib.sha256(key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))


def web_key(key):
    """The key's entry in /openid/v1/jwks."""
    numbers = key.public_key().public_numbers()
    size = (key.key_size + 7) // 8
    common = {"use": "sig", "kid": url_encoded(fingerprint(key).digest())}
    if isinstance(key, rsa.RSAPrivateKey):
        return common | {"kty": "RSA", "alg": "RS256", "n": url_encoded(numbers.n.to_bytes(size)), "e": "AQAB"}
    point = {"x": url_encoded(numbers.x.to_bytes(size)), "y": url_encoded(numbers.y.to_bytes(size))}
    return common | {"kty": "EC", "alg": ALGORITHMS[key.key_size], "crv": f"P-{key.key_size}", **point}


def token_header(key):
    return {name: web_key(key)[name] for name in ("alg", "kid")}


def signed_again(token, key):
    """The token as a server with another signing key would have issued it."""
    text = url_encoded(json.dumps(token_header(key)).encode()) + "." + token.split(".")[1]
    if isinstance(key, rsa.RSAPrivateKey):
        signature = key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256())
    else:
        numbers = utils.decode_dss_signature(key.sign(text.encode(), ec.ECDSA(digest_of(key))))
        signature = b"".join(number.to_bytes((key.key_size + 7) // 8) for number in numbers)
    return f"{text}.{url_encoded(signature)}"


def verify_token(token, key):
    text, _, signature = token.rpartition(".")
    assert json.loads(url_decoded(text.split(".")[0])).items() >= token_header(key).items()
    signature = url_decoded(signature)
    if isinstance(key, rsa.RSAPrivateKey):
        key.public_key().verify(signature, text.encode(), padding.PKCS1v15(), hashes.SHA256())
    else:
        size = (key.key_size + 7) // 8
        assert len(signature) == 2 * size
        der = utils.encode_dss_signature(int.from_bytes(signature[:size]), int.from_bytes(signature[size:]))
        key.public_key().verify(der, text.encode(), ec.ECDSA(digest_of(key)))


# MARK: Each role, with each profile


def test_clients_are_authenticated(cluster, tmp_path):
    """A start of the components has also shown that they reach etcd, which requires a client certificate."""
    for authority in filter(None, (cluster.authority, cluster.authority.old)):
        pair = authority.issue(tmp_path / "ann", "CN=ann")
        assert [cluster.user(pair=pair, version=version) for version in TLS_VERSIONS] == ["ann", "ann"]
    # This CA has the name of the cluster's, and another key.
    other = Authority(Profile("p256", "bare", "pkcs8"), "ca", key_name="other")
    assert cluster.user(pair=other.issue(tmp_path / "eve", "CN=eve")) == 401


@pytest.mark.parametrize("is_embedded", [False, True], ids=["paths", "data"])
@only("martlet")
def test_the_tools_read_a_kubeconfig(cluster, is_embedded):
    kubeconfig = cluster.kubeconfig(cluster.admin, is_embedded)
    assert Kubectl(kubeconfig)("get", "--raw", CORE)
    done = martlet("token", "list", "--kubeconfig", kubeconfig)
    assert done.returncode == 0, done.stderr


@only(*MAKERS)
def test_a_certificate_is_selected_by_name(cluster):
    context = cluster.named_authority.trust_in(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    for version in TLS_VERSIONS:
        context.maximum_version = version
        with socket.create_connection(("127.0.0.1", cluster.port), PATIENCE_SECONDS) as connection:
            context.wrap_socket(connection, server_hostname="named.example.com").close()


@only(*MAKERS)
def test_a_front_proxy_names_the_user(cluster, tmp_path):
    headers = {"X-Remote-User": "ann"}
    for authority in filter(None, (cluster.front_proxy_authority, cluster.front_proxy_authority.old)):
        assert cluster.user(pair=authority.issue(tmp_path / "proxy", "CN=front-proxy-client"), headers=headers) == "ann"
    pair = cluster.authority.issue(tmp_path / "proxy", "CN=front-proxy-client")
    assert cluster.user(pair=pair, headers=headers) == "front-proxy-client"


def test_the_server_and_an_extension_server_trust_each_other(cluster, tmp_path):
    authority = Authority(cluster.profile, "extension-ca")
    bundle = authority.write(tmp_path / "ca")[0].read_bytes().decode()
    pair = authority.issue(tmp_path / "extension", "CN=extension", "peer.default.svc")
    service = {"name": "peer", "namespace": "default"}
    external = {"type": "ExternalName", "externalName": "localhost"}
    cluster.must("POST", f"{CORE}/services", {"metadata": service, "spec": external})
    services = "/apis/apiregistration.k8s.io/v1/apiservices"
    with Peer(pair, cluster.front_proxy_authority) as peer:
        spec = {
            "group": "peer.example.org",
            "version": "v1",
            "groupPriorityMinimum": 100,
            "versionPriority": 100,
            "caBundle": encoded(bundle),
            "service": service | {"port": peer.server_port},
        }
        cluster.must("POST", services, {"metadata": {"name": "v1.peer.example.org"}, "spec": spec})
        try:
            client = eventually(lambda: cluster.must("GET", "/apis/peer.example.org/v1/anything")["client"])
        finally:
            cluster.must("DELETE", f"{services}/v1.peer.example.org")
    assert client == "front-proxy-client"
    path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
    published = eventually(lambda: cluster.must("GET", path))["data"]
    for name, own in (("client", cluster.authority), ("requestheader-client", cluster.front_proxy_authority)):
        assert set(own.trusted) <= set(x509.load_pem_x509_certificates(published[f"{name}-ca-file"].encode()))
    assert "PRIVATE KEY" not in json.dumps(published)


@pytest.mark.parametrize("version", TLS_VERSIONS, ids=lambda version: version.name)
def test_the_server_and_a_kubelet_trust_each_other(cluster, tmp_path, version):
    name = f"node-{version.value}"
    pair = cluster.authority.issue(tmp_path / "kubelet", f"CN=system:node:{name}", "127.0.0.1")
    with Peer(pair, cluster.authority, version) as peer:
        status = {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": peer.server_port}},
        }
        cluster.must("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": status})
        pod = {"metadata": {"name": name}, "spec": {"nodeName": name, "containers": [{"name": "a", "image": "a"}]}}
        eventually(lambda: cluster.must("POST", f"{CORE}/pods", pod))
        assert cluster.must("GET", f"{CORE}/pods/{name}/log")["client"].endswith("client")


@only(*MAKERS)
def test_a_webhook_is_verified(cluster, tmp_path):
    authority = Authority(cluster.profile, "webhook-ca")
    bundle = authority.write(tmp_path / "ca")[0].read_bytes().decode()
    for name, issuer in (("new", authority), ("old", authority.old)):
        if issuer:
            with Peer(issuer.issue(tmp_path / name, "CN=webhook", "127.0.0.1")) as peer:
                assert "the webhook's verdict" in call_webhook(cluster, name, peer, bundle)


def test_tokens_are_signed_and_their_key_is_published(cluster):
    key = private_key(cluster.profile.token_key_type, "sa")
    token = cluster.token()
    verify_token(token, key)
    assert cluster.user(token) == cluster.user(signed_again(token, key)) == "system:serviceaccount:default:robot"
    assert cluster.user(signed_again(token, private_key("p384", "other"))) == 401
    assert cluster.must("GET", "/openid/v1/jwks")["keys"] == [web_key(key)]
    discovery = cluster.must("GET", "/.well-known/openid-configuration")
    assert discovery["id_token_signing_alg_values_supported"] == [web_key(key)["alg"]]


def test_the_requests_of_a_kubelet_are_signed(cluster):
    cluster.start_controllers()
    key = private_key(cluster.profile.key_type, "kubelet")
    subject = "CN=system:node:a,O=system:nodes"
    client = cluster.signed(
        "client", "kube-apiserver-client-kubelet", subject, key, ["digital signature", "client auth"]
    )
    assert cluster.user(pair=client) == "system:node:a"
    serving = cluster.signed(
        "serving", "kubelet-serving", subject, key, ["digital signature", "server auth"], "127.0.0.1"
    )
    # Go verifies the certificate.
    with Peer(serving, cluster.authority) as peer:
        kubectl = Kubectl(cluster.kubeconfig(client), f"--server=https://127.0.0.1:{peer.server_port}")
        assert json.loads(kubectl("get", "--raw", "/"))["client"] == "system:node:a"


# MARK: The data directory


@only("serve")
def test_kubectl_accepts_the_certificates_that_the_server_issues(cluster, tmp_path):
    assert Kubectl(cluster.plane)("get", "--raw", CORE)
    # Other programs know only the CA that signs.
    write_pem(tmp_path / "ca.crt", certificates_pem([cluster.authority.certificate]))
    assert Kubectl(cluster.plane, f"--certificate-authority={tmp_path}/ca.crt")("get", "--raw", CORE)


@only("serve")
def test_the_ca_is_published_without_its_key(cluster):
    def authority_in(kubeconfig):
        return base64.b64decode(yaml.safe_load(kubeconfig)["clusters"][0]["cluster"]["certificate-authority-data"])

    def data(path):
        return eventually(lambda: cluster.must("GET", path))["data"]

    published = {
        "admin.kubeconfig": authority_in((cluster.plane.data / "admin.kubeconfig").read_text()),
        "cluster-info": authority_in(data("/api/v1/namespaces/kube-public/configmaps/cluster-info")["kubeconfig"]),
        "kube-root-ca.crt": data(f"{CORE}/configmaps/kube-root-ca.crt")["ca.crt"].encode(),
    }
    assert [name for name, pem in published.items() if b"PRIVATE KEY" in pem] == []
    for pem in published.values():
        assert set(x509.load_pem_x509_certificates(pem)) == {cluster.authority.certificate, *cluster.authority.trusted}
    done = martlet("token", "create", "--print-join-command", "--kubeconfig", cluster.plane.kubeconfig)
    assert f"sha256:{fingerprint(cluster.authority.key).hexdigest()}" in done.stdout, done.stderr


@only("serve")
def test_doctor_finds_no_fault_with_the_certificates(cluster):
    done = martlet("doctor", "--json", "--kubeconfig", cluster.plane.kubeconfig)
    assert not done.stderr
    findings = [found for found in json.loads(done.stdout)["findings"] if "certificate" in found["check"]]
    assert findings and {found["status"] for found in findings} == {"ok"}, findings


@only("serve")
def test_a_snapshot_is_restored_with_the_saved_keys_and_a_member_joins(cluster, tmp_path):
    token = cluster.token()
    snapshot = tmp_path / "backup.snap"
    store_commands.succeed("snapshot", snapshot, "--kubeconfig", cluster.plane.kubeconfig)
    needs = store_commands.succeed("verify", snapshot)
    for key in (cluster.authority.key, private_key(cluster.profile.token_key_type, "sa")):
        assert fingerprint(key).hexdigest() in needs

    peer_address = address()
    first = server(tmp_path / "first", "--name=first", "--peer-listen", peer_address)
    shutil.copytree(cluster.pki, first.data / "pki")
    members = f"--initial-cluster=first=https://{peer_address}"
    done = store_commands.martlet("restore", snapshot, "--data-dir", first.data, "--name=first", members)
    assert done.returncode == 0 and "pki/" not in done.stderr, done.stderr
    first.start()
    status, text = first.curl(f"{STORE}/members?name=second", "-X", "POST")
    assert status == 200, text
    grant = json.loads(text)
    joining = ["--peer-listen", address(), "--join", grant["join"], "--join-token", grant["token"]]
    second = server(tmp_path / "second", "--name=second", *joining, ELECTION_TIMEOUT).start()
    wait_for_voters([first, second])
    for member in (first, second):
        assert member.curl("/api", token=token)[0] == 200
        assert Kubectl(cluster.plane, f"--server={member.url}")("get", "--raw", CORE)


# MARK: Other certificates and keys


@pytest.fixture(scope="module", params=MAKERS)
def ordinary(request, tmp_path_factory):
    """A cluster whose own CA needs nothing special."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(tmp_path_factory.mktemp("ordinary"), P256, request.param, stack)
        cluster.start_controllers()
        yield cluster


@pytest.mark.parametrize("key_type", KEY_TYPES)
def test_a_request_may_have_another_key_type_than_the_ca(ordinary, key_type):
    pair = ordinary.signed(key_type, "kube-apiserver-client", "CN=ann", private_key(key_type, "ann"), ["client auth"])
    assert ordinary.user(pair=pair) == "ann"


def self_signed_pem(key):
    return certificates_pem([make_certificate("CN=tokens", key, [], 7)])


RSA_AND_CURVES = ("rsa2048", *CURVES)
#: The key types in a --service-account-key-file, and how each key is written.
VERIFICATION_FILES = {
    "public-keys": (RSA_AND_CURVES, public_key_pem),
    "private-keys": (RSA_AND_CURVES, lambda key: key_pem(key, "parameters")),
    "certificates": (RSA_AND_CURVES, self_signed_pem),
    # Kubernetes ignores the label, and skips keys that it cannot use.
    "mislabeled": (["rsa2048"], lambda key: public_key_pem(key).replace("PUBLIC KEY", "RSA PUBLIC KEY")),
    "after-ed25519": (["p256"], lambda key: public_key_pem(private_key("ed25519", "old")) + public_key_pem(key)),
    "pkcs1": (["rsa2048"], lambda key: public_key_pem(key, PublicFormat.PKCS1)),
}


@pytest.mark.parametrize(
    ("maker", "name"),
    # Only Martlet reads public keys in PKCS#1.
    [(maker, name) for maker in MAKERS for name in VERIFICATION_FILES if (maker, name) != ("kubernetes", "pkcs1")],
)
def test_the_tokens_of_earlier_keys_stay_valid(tmp_path, stack, maker, name):
    key_types, pem_of = VERIFICATION_FILES[name]
    keys = [private_key(key_type, "old") for key_type in key_types]
    file = write_pem(tmp_path / "old.pem", "".join(map(pem_of, keys)))
    cluster = Cluster(tmp_path, P256, maker, stack, f"--service-account-key-file={file}")
    token = cluster.token()
    published = cluster.must("GET", "/openid/v1/jwks")["keys"]
    for key in keys:
        assert cluster.user(signed_again(token, key)) == "system:serviceaccount:default:robot"
        assert web_key(key) in published


# MARK: Files that cannot sign


def write_unusable_authority(stem, fault):
    key = private_key("p256", "ca")
    extensions = {
        "no-ca": [x509.BasicConstraints(ca=False, path_length=None)],
        "no-constraints": [key_usage("digital_signature", "key_cert_sign")],
        "may-not-sign": [x509.BasicConstraints(ca=True, path_length=None), key_usage("digital_signature")],
    }.get(fault, authority_extensions(key, is_bare=True))
    extensions.append(x509.SubjectKeyIdentifier.from_public_key(key.public_key()))
    pair = write_pair(stem, [make_certificate("CN=ca", key, extensions, 3650)], key)
    if fault in ("other-key", "other-key-type"):
        write_pem(pair[1], key_pem(private_key("p256" if fault == "other-key" else "rsa2048", "other")))
    elif fault == "encrypted-key":
        encryption = serialization.BestAvailableEncryption(b"passphrase")
        write_pem(pair[1], key.private_bytes(Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption).decode())
    return pair


#: Go accepts no certificate that such a CA has signed. The values are words of the message.
FAULTS = {
    "other-key": ("does not belong", "is not the key"),
    "other-key-type": ("does not belong", "is not the key"),
    "encrypted-key": ("encrypted", "passphrase"),
    "no-ca": ("not a CA",),
    "no-constraints": ("not a CA",),
    "may-not-sign": ("not a CA", "key usage"),
}


def failure_at_start(plane):
    plane.launch()
    assert plane.process.stdout.readline() == "", "it has started"
    assert plane.process.wait(PATIENCE_SECONDS) > 0
    return (plane.folder / "stderr.txt").read_text().splitlines()[-1].replace(str(plane.folder), "")


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("name", ["ca", "front-proxy-ca"])
def test_a_server_that_cannot_sign_exits_at_its_start(tmp_path, name, fault):
    pair = write_unusable_authority(tmp_path / "data/pki" / name, fault)
    before = [path.read_bytes() for path in pair]
    message = failure_at_start(ControlPlane(tmp_path, *API_ONLY))
    assert f"/data/pki/{name}." in message and any(words in message for words in FAULTS[fault]), message
    assert [path.read_bytes() for path in pair] == before


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("ordinary", ["martlet"], indirect=True)
def test_a_controller_manager_that_cannot_sign_exits_at_its_start(ordinary, tmp_path, stack, fault):
    certificate, key = write_unusable_authority(tmp_path / "ca", fault)
    port = address().split(":")[1]
    process = subprocess.Popen(
        [
            BIN / "martlet",
            CONTROLLERS,
            f"--kubeconfig={ordinary.kubeconfig(ordinary.admin)}",
            f"--cluster-signing-kubelet-client-cert-file={certificate}",
            f"--cluster-signing-kubelet-client-key-file={key}",
            "--controllers=csrsigning",
            "--bind-address=127.0.0.1",
            f"--secure-port={port}",
        ],
        stderr=subprocess.PIPE,
        text=True,
    )
    stack.enter_context(process)
    stack.callback(process.kill)
    eventually(lambda: process.poll() is not None or ordinary.machine.healthy(port, "/healthz"))
    assert process.poll(), "it has started"
    message = process.stderr.read().replace(str(tmp_path), "")
    assert "--cluster-signing-kubelet-client-" in message and any(words in message for words in FAULTS[fault]), message


@pytest.mark.parametrize("place", ["flag", "data-directory"])
def test_a_key_that_cannot_sign_tokens_is_rejected_at_the_start(tmp_path, place):
    path = tmp_path / ("sa.key" if place == "flag" else "data/pki/sa.key")
    write_pem(path, key_pem(private_key("ed25519", "sa")))
    flags = [f"--service-account-signing-key-file={path}"] if place == "flag" else []
    assert "sa.key" in failure_at_start(ControlPlane(tmp_path, *API_ONLY, *flags))


@pytest.mark.parametrize("serial", [5, -5])
def test_a_ca_that_go_rejects_gets_a_warning_and_a_short_key_identifier_none(tmp_path, serial):
    write_pem(tmp_path / "pki/ca.key", key_pem(private_key("p256", "ca")))
    words = (
        f"openssl req -config /dev/null -x509 -key ca.key -subj /CN=ca -days 900 -set_serial {serial} -out ca.crt"
        " -addext basicConstraints=CA:TRUE -addext subjectKeyIdentifier=0102 -addext authorityKeyIdentifier=none"
    )
    subprocess.run(words.split(), cwd=tmp_path / "pki", check=True)
    command = [BIN / "martlet", "serve", f"--data-dir={tmp_path}", "--listen=127.0.0.1:0", *API_ONLY]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        line = process.stdout.readline()
        process.terminate()
        log = process.stderr.read()
    assert line.startswith("ready"), log
    assert ("kubectl and Martlet reject" in log) == (serial < 0), log


@pytest.mark.parametrize(("start", "newline"), [("\ufeff", "\n"), ("", "\n\n")])
def test_a_ca_file_may_have_a_byte_order_mark_or_blank_lines(tmp_path, start, newline):
    path, _ = make_authority(tmp_path, "ca")
    path.write_text(start + path.read_text().replace("\n", newline))
    plane = ControlPlane(tmp_path, *API_ONLY, f"--client-ca-file={path}", f"--kubelet-certificate-authority={path}")
    try:
        assert plane.start().process.poll() is None
    finally:
        plane.kill()


def test_a_serving_certificate_and_its_key_may_have_headers_and_blank_lines(tmp_path):
    certificate, key = make_authority(tmp_path, "named.test")
    expected = ssl.PEM_cert_to_DER_cert(certificate.read_text())
    for path in (certificate, key):
        path.write_text(path.read_text().replace("\n", "\n\n").replace("\n", "\nA: b\n", 1))
    plane = ControlPlane(tmp_path, *API_ONLY, f"--tls-sni-cert-key={certificate},{key}:named.test")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    try:
        with (
            socket.create_connection(("127.0.0.1", int(plane.start().url.rpartition(":")[2]))) as plain,
            context.wrap_socket(plain, server_hostname="named.test") as connection,
        ):
            assert connection.getpeercert(binary_form=True) == expected
    finally:
        plane.kill()
