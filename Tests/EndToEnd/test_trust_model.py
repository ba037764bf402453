"""The promises of docs/security.md that no test of a feature covers."""

import base64
import http.server
import json
import ssl
import threading

import pytest
from plane import ControlPlane, make_key_and_certificate
from waiting import eventually

RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
CORE = "/api/v1/namespaces/default"


class Redirect(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path.split("?")[0])
        self.send_response(307)
        self.send_header("Location", self.server.url + "/followed")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self):
        self.do_GET()


@pytest.fixture(scope="module")
def redirector(tmp_path_factory):
    """An HTTPS server that redirects every request to itself."""
    key, certificate = make_key_and_certificate(tmp_path_factory.mktemp("redirector"), "redirector")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Redirect) as mock:
        mock.socket = context.wrap_socket(mock.socket, server_side=True, do_handshake_on_connect=False)
        mock.url = f"https://127.0.0.1:{mock.server_port}"
        mock.authority = certificate.read_text()
        mock.paths = []
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        yield mock
        mock.shutdown()


@pytest.fixture(scope="module")
def server(tmp_path_factory, redirector):
    folder = tmp_path_factory.mktemp("trust")
    (folder / "issuer.crt").write_text(redirector.authority)
    plane = ControlPlane(folder, "--disable", "controllers,scheduler", "--v", "9", "--oidc-issuer-url", redirector.url,
                         "--oidc-client-id", "a", "--oidc-ca-file", folder / "issuer.crt").start()
    yield plane
    plane.kill()


def post(server, path, name, token="admin-token", **fields):
    body = json.dumps({"metadata": {"name": name}, **fields})
    return server.curl(path, "-H", "Content-Type: application/json", "-d", body, token=token)


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def binding(role, user):
    return {"roleRef": {"kind": "Role", "name": role}, "subjects": [{"kind": "User", "name": user}]}


def test_granting_more_than_one_has_needs_escalate_and_bind(server):
    def allow(verb):
        rule = {"apiGroups": ["rbac.authorization.k8s.io"], "resources": ["roles", "rolebindings"], "verbs": [verb]}
        assert post(server, f"{RBAC}/roles", verb, rules=[rule])[0] == 201
        assert post(server, f"{RBAC}/rolebindings", verb, **binding(verb, "nobody"))[0] == 201

    def create_role():
        rule = {"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}
        return post(server, f"{RBAC}/roles", "reader", "nobody-token", rules=[rule])

    def bind_role():
        return post(server, f"{RBAC}/rolebindings", "reader", "nobody-token", **binding("reader", "other"))

    allow("create")
    eventually(lambda: "not currently held" in create_role()[1])
    allow("escalate")
    eventually(lambda: create_role()[0] == 201)
    eventually(lambda: "not currently held" in bind_role()[1])
    allow("bind")
    eventually(lambda: bind_role()[0] == 201)


def test_a_redirect_of_a_webhook_is_a_failure(server, redirector):
    webhook = {
        "name": "moved.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": {"url": redirector.url + "/webhook", "caBundle": encoded(redirector.authority)},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["limitranges"], "operations": ["CREATE"]}]}
    configurations = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    assert post(server, configurations, "moved", webhooks=[webhook])[0] == 201
    eventually(lambda: post(server, f"{CORE}/limitranges?dryRun=All", "a")[0] == 500 and "/webhook" in redirector.paths)
    assert "/followed" not in redirector.paths


def test_a_redirect_of_an_issuer_is_not_followed(server, redirector):
    parts = ({"alg": "RS256"}, {"iss": redirector.url, "aud": "a", "sub": "a", "exp": 1 << 33}, "signature")
    token = ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)
    discovery = "/.well-known/openid-configuration"
    eventually(lambda: server.curl("/api", token=token)[0] == 401 and discovery in redirector.paths)
    assert "/followed" not in redirector.paths


def test_the_log_has_no_tokens_and_no_secret_data(server):
    for name, status in (("a", 201), ("a", 409), ("Not Valid", 422)):
        assert post(server, f"{CORE}/secrets", name, stringData={"password": "hunter2"})[0] == status
    assert post(server, f"{CORE}/serviceaccounts", "a")[0] == 201
    token = json.loads(post(server, f"{CORE}/serviceaccounts/a/token", "a", spec={})[1])["status"]["token"]
    assert [server.curl(f"{CORE}/secrets/a", token=sent)[0] for sent in (token, "wrong-token")] == [403, 401]
    log = eventually((server.folder / "stderr.txt").read_text)
    for secret in ("hunter2", encoded("hunter2"), token, "admin-token", "wrong-token", "PRIVATE KEY"):
        assert secret not in log


def test_the_data_directory_is_private(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    assert plane.stop() == 0
    modes = {path: path.stat().st_mode & 0o777 for path in (plane.data, *plane.data.rglob("*"))}
    assert plane.data / "pki/ca.key" in modes
    assert modes.pop(plane.data / "served.json") == 0o644
    assert modes == {path: 0o700 if path.is_dir() else 0o600 for path in modes}
