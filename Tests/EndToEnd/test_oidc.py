"""Users of an OpenID Connect issuer, which is an HTTPS server of the test's own."""
import base64
import http.server
import json
import ssl
import subprocess
import threading
import time

import pytest

from kubectl import Kubectl
from plane import ControlPlane, make_key_and_certificate
from waiting import eventually


def encoded(content):
    content = content if isinstance(content, bytes) else json.dumps(content).encode()
    return base64.urlsafe_b64encode(content).rstrip(b"=").decode()


class Issuer:
    """Serves its discovery document and its keys, and signs tokens with RS256."""

    def __init__(self, folder):
        self.folder, self.keys, self.fetches = folder, {}, 0
        self.answers = threading.Event()
        self.answers.set()
        key, self.certificate = make_key_and_certificate(folder, "issuer")
        issuer = self

        class Documents(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                issuer.answers.wait()
                issuer.fetches += self.path == "/keys"
                documents = {
                    "/.well-known/openid-configuration": {"issuer": issuer.url, "jwks_uri": f"{issuer.url}/keys"},
                    "/keys": {"keys": list(issuer.keys.values())}}
                self.send_response(200 if self.path in documents else 404)
                self.end_headers()
                self.wfile.write(json.dumps(documents.get(self.path)).encode())

            def log_message(self, *words):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Documents)
        self.server.daemon_threads = True
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.server.socket = context.wrap_socket(
            self.server.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"https://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def add_key(self, name):
        file = self.folder / f"{name}.pem"
        subprocess.run(["openssl", "genrsa", "-out", file, "2048"], check=True, capture_output=True)
        modulus = subprocess.run(["openssl", "rsa", "-in", file, "-noout", "-modulus"],
                                 check=True, capture_output=True, text=True).stdout.strip().split("=")[1]
        self.keys[name] = {"kty": "RSA", "kid": name, "use": "sig", "alg": "RS256", "e": "AQAB",
                           "n": encoded(bytes.fromhex(modulus))}

    def token(self, key, **claims):
        claims = {"iss": self.url, "aud": "martlet", "sub": "jane", "groups": ["devs"],
                  "exp": int(time.time()) + 3600, **claims}
        signed = f"{encoded({'alg': 'RS256', 'kid': key})}.{encoded(claims)}"
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", self.folder / f"{key}.pem"],
                                   input=signed.encode(), check=True, capture_output=True).stdout
        return f"{signed}.{encoded(signature)}"


@pytest.fixture
def issuer(tmp_path):
    issuer = Issuer(tmp_path)
    issuer.add_key("first")
    yield issuer
    issuer.answers.set()
    issuer.server.shutdown()


@pytest.fixture
def own_plane(issuer, tmp_path):
    folder = tmp_path / "plane"
    folder.mkdir()
    authority = folder / "issuer.crt"
    authority.write_bytes(issuer.certificate.read_bytes())
    plane = ControlPlane(
        folder, "--oidc-issuer-url", issuer.url, "--oidc-client-id", "martlet", "--oidc-ca-file", authority,
        "--oidc-groups-claim", "groups", "--oidc-groups-prefix", "oidc:", "--oidc-username-prefix", "-").start()
    yield plane
    assert plane.stop() == 0


def test_users_of_an_issuer_get_in(issuer, own_plane):
    kubectl = Kubectl(own_plane)
    kubectl("create", "clusterrolebinding", "devs", "--clusterrole=view", "--group=oidc:devs")

    def who(token):
        """The user that a token names, or why it names none."""
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}}
        status = json.loads(kubectl("create", "-f", "-", "-o", "json", stdin=json.dumps(review)))["status"]
        return status.get("user", {}).get("username") or status["error"]

    # kubectl ignores --token beside a client certificate, so that jane has a file of her own.
    config = own_plane.folder / "jane.kubeconfig"
    config.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "jane",
        "clusters": [{"name": "c", "cluster": {"server": own_plane.url, "insecure-skip-tls-verify": True}}],
        "users": [{"name": "jane", "user": {"token": issuer.token("first")}}],
        "contexts": [{"name": "jane", "context": {"cluster": "c", "user": "jane"}}]}))

    def as_jane(*words):
        return subprocess.run([kubectl.program, "--kubeconfig", config, *words], capture_output=True, text=True)

    user = json.loads(as_jane("auth", "whoami", "-o", "json").stdout)["status"]["userInfo"]
    assert (user["username"], user["groups"]) == ("jane", ["oidc:devs", "system:authenticated"])
    eventually(lambda: as_jane("get", "pods").returncode == 0)  # A controller fills the role view.
    assert 'User "jane" cannot create resource "configmaps"' in as_jane("create", "configmap", "mine").stderr

    expired, foreign = issuer.token("first", exp=1), issuer.token("first", aud="other")
    assert "token is expired" in who(expired)
    assert 'expected audience "martlet" got ["other"]' in who(foreign)
    assert [own_plane.curl("/api", token=token)[0] for token in (expired, foreign)] == [401, 401]

    # A new key is found without a restart, and the issuer is not asked for each token.
    issuer.add_key("second")
    second = issuer.token("second")
    eventually(lambda: who(second) == "jane")
    fetches = issuer.fetches
    assert all(who(second) == "jane" for _ in range(3)) and issuer.fetches == fetches

    # While the issuer hangs, only tokens with unknown keys wait for it.
    issuer.answers.clear()
    assert who(second) == "jane"
    assert own_plane.curl("/api", token="admin-token")[0] == 200


def test_a_configuration_file_maps_claims_and_is_read_again(issuer, tmp_path):
    folder = tmp_path / "configured"
    folder.mkdir()
    file = folder / "authentication.json"

    def write(username):
        file.write_text(json.dumps({
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthenticationConfiguration",
            "anonymous": {"enabled": True, "conditions": [{"path": "/livez"}]},
            "jwt": [{
                "issuer": {"url": issuer.url, "audiences": ["martlet", "other"], "audienceMatchPolicy": "MatchAny",
                           "certificateAuthority": issuer.certificate.read_text()},
                "claimMappings": {"username": {"expression": username}, "groups": {"expression": "claims.groups"}},
                "userValidationRules": [{"expression": "!user.username.startsWith('system:')", "message": "reserved"}],
            }]}))

    write("claims.sub")
    plane = ControlPlane(folder, "--authentication-config", file).start()

    def who(**claims):
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview",
                  "spec": {"token": issuer.token("first", **claims)}}
        kubectl = Kubectl(plane)
        status = json.loads(kubectl("create", "-f", "-", "-o", "json", stdin=json.dumps(review)))["status"]
        return status.get("user") or status["error"]

    assert (who()["username"], who(aud="other")["groups"]) == ("jane", ["devs", "system:authenticated"])
    assert "failed: reserved" in who(sub="system:admin")
    statuses = [
        subprocess.run(["curl", "-sk", "-o", folder / "body", "-w", "%{http_code}", plane.url + path],
                       check=True, capture_output=True, text=True).stdout for path in ("/livez", "/version")]
    assert statuses == ["200", "401"]

    write("'issuer:' + claims.sub")
    eventually(lambda: who()["username"] == "issuer:jane")
    assert plane.stop() == 0
