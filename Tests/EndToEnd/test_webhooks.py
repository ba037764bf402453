"""Admission webhooks as kubectl sees them, with an HTTPS server of the test's own."""
import base64
import http.server
import json
import ssl
import threading

import pytest

from members import COLLECTION, Members, ask, connect
from plane import make_key_and_certificate
from production import is_populated
from waiting import eventually


class Webhook(http.server.BaseHTTPRequestHandler):
    """Does what the path says."""
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["content-length"])))
        respond = getattr(self, self.path.split("?")[0].strip("/"))
        respond(review["request"])

    def answer(self, **response):
        self.send(json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}))

    def send(self, text):
        self.send_response(200)
        self.send_header("content-length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def label(self, request):
        patch = json.dumps([{"op": "add", "path": "/metadata/labels", "value": {"by": request["userInfo"]["username"]}}])
        self.answer(uid=request["uid"], allowed=True, patchType="JSONPatch",
                    patch=base64.b64encode(patch.encode()).decode(), warnings=["labelled"])

    def refuse(self, request):
        allowed = request["object"].get("data", {}).get("colour") != "blue"
        self.answer(uid=request["uid"], allowed=allowed, status={"code": 403, "message": "no blue"})

    def report(self, request):
        self.on_report(request)
        self.answer(uid=request["uid"], allowed=True)

    def hang(self, request):
        self.server.ending.wait()
        self.close_connection = True

    def rubbish(self, request):
        self.send("<html>")

    def close(self, request):
        self.close_connection = True

    def log_message(self, *words):
        pass


@pytest.fixture(scope="module")
def webhooks(tmp_path_factory):
    """The clientConfig of a path of the server."""
    key, certificate = make_key_and_certificate(tmp_path_factory.mktemp("webhooks"), "webhooks")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    server.ending, server.daemon_threads = threading.Event(), True
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    authority = base64.b64encode(certificate.read_bytes()).decode()
    yield lambda path: {"url": f"https://127.0.0.1:{server.server_port}/{path}", "caBundle": authority}
    server.ending.set()
    server.shutdown()


@pytest.fixture
def configure(kubectl, namespace):
    """Adds a webhook for the config maps of the test's namespace."""
    made = []

    def add(kind, name, client, **rest):
        webhook = {
            "name": f"{name}.example.com", "clientConfig": client, "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
            "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"],
                       "resources": ["configmaps"]}], **rest}
        kubectl("create", "-f", "-", stdin=json.dumps({
            "apiVersion": "admissionregistration.k8s.io/v1", "kind": f"{kind}WebhookConfiguration",
            "metadata": {"name": f"{namespace}-{name}"}, "webhooks": [webhook]}))
        made.append(f"{kind}WebhookConfiguration/{namespace}-{name}")

    yield add
    kubectl("delete", *made)


def test_objects_are_changed_and_refused(kubectl, namespace, webhooks, configure):
    configure("Mutating", "label", webhooks("label"))
    configure("Validating", "refuse", webhooks("refuse"))
    created = kubectl.run("create", "configmap", "red", "--from-literal=colour=red", "-n", namespace)
    assert created.returncode == 0 and "Warning: labelled" in created.stderr
    assert kubectl.json("get", "configmap", "red", "-n", namespace)["metadata"]["labels"] == {
        "by": "kubernetes-admin"}
    refused = kubectl.run("create", "configmap", "blue", "--from-literal=colour=blue", "-n", namespace)
    assert refused.returncode == 1
    assert 'admission webhook "refuse.example.com" denied the request: no blue' in refused.stderr


@pytest.mark.parametrize("path, why", [
    ("hang", "context deadline exceeded"), ("rubbish", "couldn't get version/kind; json parse error"),
    ("close", "EOF"),
])
def test_webhooks_that_do_not_answer_fail_their_requests(kubectl, namespace, webhooks, configure, path, why):
    configure("Validating", path, webhooks(path), timeoutSeconds=1 if path == "hang" else 30)
    failed = kubectl.run("create", "configmap", "x", "-n", namespace)
    assert failed.returncode == 1
    assert f'failed calling webhook "{path}.example.com": failed to call webhook: ' in failed.stderr
    assert why in failed.stderr
    kubectl("create", "serviceaccount", "x", "-n", namespace)


def test_webhooks_in_simulated_pods_are_left_out_while_these_are_ready(kubectl, namespace, configure):
    # Controllers create ConfigMaps too.
    eventually(lambda: kubectl("get", "configmap", "kube-root-ca.crt", "-n", namespace))
    kubectl("create", "deployment", "hook", "--image=hook", "--replicas=0", "-n", namespace)
    kubectl("expose", "deployment", "hook", "--port=443", "-n", namespace)
    configure("Validating", "hook", {"service": {"namespace": namespace, "name": "hook"}})

    def create():
        return kubectl.run("create", "configmap", "a", "--dry-run=server", "-n", namespace)

    assert 'no endpoints available for service "hook"' in create().stderr
    kubectl("scale", "deployment", "hook", "--replicas=1", "-n", namespace)
    eventually(lambda: create().returncode == 0)
    for _ in range(2):
        assert "are on simulated nodes, which run no containers" in create().stderr


def test_an_update_without_a_change_is_repeated_only_if_its_object_was_outdated(tmp_path, webhooks, monkeypatch, request):
    members = Members(tmp_path, 3).start()
    request.addfinalizer(members.stop)
    leader = members.planes[members.leader()]
    eventually(lambda: is_populated(leader, "default"))
    calls, interruptions = [], []

    def put(plane, color):
        status, answer = ask(connect(plane), "PUT", f"{COLLECTION}/a", {"metadata": {"name": "a"}, "data": {"color": color}})
        assert status == 200, answer

    def on_report(_, review):
        calls.append(review["object"]["data"]["color"])
        if interruptions:
            put(leader, interruptions.pop())

    monkeypatch.setattr(Webhook, "on_report", on_report, raising=False)
    assert ask(connect(leader), "POST", COLLECTION, {"metadata": {"name": "a"}, "data": {"color": "red"}})[0] == 201
    assert ask(connect(leader), "POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
        "metadata": {"name": "report"}, "webhooks": [{
            "name": "report.example.com", "clientConfig": webhooks("report"), "sideEffects": "None",
            "admissionReviewVersions": ["v1"], "timeoutSeconds": 30,
            "matchConditions": [{"name": "a", "expression": "request.name == 'a'"}],
            "rules": [{"operations": ["UPDATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}]}],
    })[0] == 201
    for plane in members.planes:
        put(plane, "red")
    assert calls == ["red"] * 3
    interruptions.append("blue")
    put(members.planes[members.leader()], "red")
    assert calls[3:] == ["red", "blue", "red"]
    assert ask(connect(leader), "GET", f"{COLLECTION}/a")[1]["data"] == {"color": "red"}
