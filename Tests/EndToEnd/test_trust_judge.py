"""kube-apiserver is the judge of certificate chains, and of the credentials that admission webhooks get.

Martlet must never accept a chain that Kubernetes rejects. `STRICTER` lists where it may reject more.
MARTLET_SEEDS=1-9 tries 500 combinations of variations for each seed."""

import base64
import contextlib
import http.client
import http.server
import json
import pathlib
import re
import socket
import ssl
import threading
from collections.abc import Iterator

import pytest

from authorities import Profile
from chains import Chain, generate
from plane import hand_over, ordinary_user
from seeds import seeds
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

pytestmark = needs_kubernetes

#: Variations for which only Kubernetes may accept a chain. docs/reference/configuration-files.md lists them.
STRICTER = re.compile(
    r'empty usage|empty purposes|email:"b c"'
    # Later versions of Go than the judge's reject these too.
    r"|dns:a.b.test above dns:\*a|above uri:(urn:|tag:|https://10)"
)
#: A form of CA files that earlier versions of Martlet have read, and Kubernetes does not.
TOLERATED = "bundle: byte order mark"
CORE = "/api/v1/namespaces/default"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"


def lenient_context(protocol: int, identity: pathlib.Path) -> ssl.SSLContext:
    context = ssl.SSLContext(protocol)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.load_cert_chain(identity)
    return context


class Handler(http.server.BaseHTTPRequestHandler):
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # A server that does not trust the webhook ends the handshake.
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            super().handle()

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        subject = (self.connection.getpeercert() or {}).get("subject", [])
        shown = [self.headers["Authorization"], self.headers["Impersonate-User"], *(part[0][1] for part in subject)]
        status = {"message": f"called with [{', '.join(filter(None, shown))}]"}
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": False, "status": status}
        body = json.dumps(review)
        head = f"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        self.wfile.write((head + body).encode())


class Webhook(http.server.ThreadingHTTPServer):
    """Denies everything, and names the caller's credentials. Each call has a new connection with `context`."""

    context: ssl.SSLContext

    def get_request(self) -> tuple[socket.socket, object]:
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address


class Court:
    """A cluster whose API server is first Kubernetes' and then Martlet's, with the same files and webhooks."""

    def __init__(self, folder: pathlib.Path, chains: list[Chain], stack: contextlib.ExitStack) -> None:
        self.folder, self.chains = folder, chains
        self.cluster = MixedCluster(folder, Profile("p256", "root", "traditional"))
        stack.callback(self.cluster.close)
        self.webhook = stack.enter_context(Webhook(("127.0.0.1", 0), Handler))
        threading.Thread(target=self.webhook.serve_forever, args=[0.05], daemon=True).start()
        stack.callback(self.webhook.shutdown)
        self.own_ca = (folder / "pki/ca.crt").read_text()
        (folder / "clients.crt").write_text(self.own_ca + "".join(one.bundle for one in chains if one.can_be_client_ca))
        for number, chain in enumerate(chains):
            (folder / f"{number}.pem").write_text(chain.identity)
        self.write_credentials()
        if "user" in ordinary_user():
            hand_over(folder, ordinary_user()["user"])
        #: By the server, and then by the role and the chain's name.
        self.verdicts: dict[str, dict[tuple[str, str], bool]] = {}
        self.credentials: dict[str, dict[tuple[str, str], str | None]] = {}
        for maker in ("kubernetes", "martlet"):
            files = f"--client-ca-file={folder}/clients.crt", f"--admission-control-config-file={folder}/admission"
            self.cluster.use(SERVER, maker, *files)
            if maker == "kubernetes":
                self.register()
            self.credentials[maker] = self.shown_credentials()
            self.verdicts[maker] = dict(self.judge_chains())

    def write_credentials(self) -> None:
        port = self.webhook.server_port
        (self.folder / "token").write_text("from-a-file")
        users = {
            "Validating": {
                f"exact.default.svc:{port}": {"client-certificate": "pki/admin.crt", "client-key": "pki/admin.key"},
                f"broken.default.svc:{port}": {"tokenFile": "missing"},
                f"*.default.svc:{port}": {"tokenFile": "token", "as": "ann"},
                f"127.0.0.1:{port}": {"username": "a", "password": "b"},
                "other.kube-system.svc": {"token": "for-port-443"},
            },
            "Mutating": {"*": {"token": "for-all", "client-key": "pki/admin.key"}, f"exact.default.svc:{port}": {}},
        }
        version, plugins = {"apiVersion": "apiserver.config.k8s.io/v1"}, []
        for kind, entries in users.items():
            listed = [{"name": name, "user": user} for name, user in entries.items()]
            (self.folder / kind).write_text(json.dumps({"apiVersion": "v1", "kind": "Config", "users": listed}))
            own = {"kind": "WebhookAdmissionConfiguration", "kubeConfigFile": str(self.folder / kind)}
            plugins.append({"name": f"{kind}AdmissionWebhook", "configuration": version | own})
        file = version | {"kind": "AdmissionConfiguration", "plugins": plugins}
        (self.folder / "admission").write_text(json.dumps(file))
        self.hosts = ["exact.default.svc", "broken.default.svc", "peer.default.svc", "other.kube-system.svc"]
        self.hosts.append("127.0.0.1")
        pair = self.cluster.authority.issue(self.folder / "webhook", "CN=webhook", *self.hosts)
        (self.folder / "webhook.pem").write_text("".join(path.read_text() for path in pair))

    def entry(self, label: str, host: str, bundle: str) -> dict[str, object]:
        name, namespace, *_ = host.split(".")
        port = self.webhook.server_port
        service = {"service": {"name": name, "namespace": namespace, "port": port}}
        place = service if host.endswith(".svc") else {"url": f"https://{host}:{port}"}
        return {
            "name": f"{label}.example.org",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "timeoutSeconds": 30,
            "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"]}],
            "objectSelector": {"matchLabels": {"webhook": label}},
            "clientConfig": place | {"caBundle": base64.b64encode(bundle.encode()).decode()},
        }

    def register(self) -> None:
        for name, namespace, _ in (host.split(".") for host in self.hosts if host.endswith(".svc")):
            service = {"metadata": {"name": name}, "spec": {"type": "ExternalName", "externalName": "localhost"}}
            self.cluster.must("POST", f"/api/v1/namespaces/{namespace}/services", service)
        # Go skips a damaged certificate in a bundle.
        bundle = ssl.DER_cert_to_PEM_cert(b"damaged") + self.own_ca
        for kind, chains in (("mutating", []), ("validating", self.chains)):
            webhooks = [self.entry(f"{kind}.{host}", host, bundle) for host in self.hosts]
            webhooks += [self.entry(f"c{number}", "peer.default.svc", one.bundle) for number, one in enumerate(chains)]
            body = {"metadata": {"name": "all"}, "webhooks": webhooks}
            self.cluster.must("POST", f"{ADMISSION}/{kind}webhookconfigurations", body)

    def call(self, label: str) -> str | None:
        """Returns the credentials that a webhook has got, or None if the call has failed."""

        def outcome() -> str:
            body = {"metadata": {"name": "a", "labels": {"webhook": label}}}
            message = self.cluster.request("POST", f"{CORE}/secrets?dryRun=All", body)[1].get("message", "")
            assert f"{label}.example.org" in message and "not found" not in message, message
            return message

        match = re.search(r"called with \[(.*)]", eventually(outcome))
        return match and match[1]

    def shown_credentials(self) -> dict[tuple[str, str], str | None]:
        context = lenient_context(ssl.PROTOCOL_TLS_SERVER, self.folder / "webhook.pem")
        self.cluster.authority.trust_in(context).verify_mode = ssl.CERT_OPTIONAL
        self.webhook.context = context
        return {(kind, host): self.call(f"{kind}.{host}") for kind in ("validating", "mutating") for host in self.hosts}

    def is_authenticated(self, identity: pathlib.Path) -> bool:
        context = lenient_context(ssl.PROTOCOL_TLS_CLIENT, identity)
        client = http.client.HTTPSConnection("127.0.0.1", self.cluster.port, context=context, timeout=PATIENCE_SECONDS)
        with contextlib.closing(client):
            try:
                client.request("GET", "/api")
                status = client.getresponse().status
            except (ssl.SSLError, ConnectionResetError, BrokenPipeError):
                return False
        assert status in (200, 401, 403)
        return status == 200

    def judge_chains(self) -> Iterator[tuple[tuple[str, str], bool]]:
        for number, chain in enumerate(self.chains):
            identity = self.folder / f"{number}.pem"
            if chain.can_be_client_ca:
                yield ("client", chain.name), self.is_authenticated(identity)
            self.webhook.context = lenient_context(ssl.PROTOCOL_TLS_SERVER, identity)
            yield ("webhook", chain.name), self.call(f"c{number}") is not None


@pytest.fixture(scope="module", params=seeds([0]))
def court(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Court:
    with contextlib.ExitStack() as stack:
        return Court(tmp_path_factory.mktemp("trust"), generate(request.param), stack)


@pytest.mark.parametrize("role", ["client", "webhook"])
def test_both_judge_a_chain_alike(court: Court, role: str) -> None:
    theirs, ours = (
        {name for (own, name), is_accepted in court.verdicts[maker].items() if is_accepted and own == role}
        for maker in ("kubernetes", "martlet")
    )
    print(f"{len(court.chains)} chains: Kubernetes accepts {len(theirs)}, and Martlet {len(ours)}")
    assert 20 < len(theirs) < len(court.chains) - 20
    faults = [f"only Martlet accepts {name}" for name in ours - theirs if name != TOLERATED]
    faults += [f"only Kubernetes accepts {name}" for name in theirs - ours if not STRICTER.search(name)]
    if faults:
        pytest.fail("\n".join(sorted(faults)), pytrace=False)


def test_a_weak_signature_is_logged_once(court: Court) -> None:
    log = (court.folder / f"martlet-{SERVER}.txt").read_text().replace("\\", "")
    lines = [line for line in log.splitlines() if "certificates" in line]
    names = re.findall(r'"/CN=(leaf\d+)" of the issuer .* has a weak .*(?:md5|sha1|SHA1)', "\n".join(lines))
    # A new hour can begin between the two uses of one certificate.
    assert names and len(names) <= len(set(names)) + 1, log


def test_credentials_go_to_the_hosts_that_the_file_names(court: Court) -> None:
    assert court.credentials["martlet"] == court.credentials["kubernetes"]
    validating = ["admin", None, "Bearer from-a-file, ann", "", "Basic YTpi"]
    shown = [text and text.removeprefix("system:masters, ") for text in court.credentials["martlet"].values()]
    assert shown == [*validating, "", *["Bearer for-all"] * 4]
