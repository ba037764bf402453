"""The audit log, as who operates a cluster finds it after kubectl was used."""
import http.server
import json
import os
import ssl
import threading

import pytest

from kubectl import Kubectl
from plane import ControlPlane, make_key_and_certificate
from waiting import KUBECTL_TIMEOUT, eventually

POLICY = """
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: None, nonResourceURLs: ["*"]}
- {level: Metadata, resources: [{group: "", resources: [secrets, pods]}]}
- {level: RequestResponse, verbs: [get], resources: [{group: "", resources: [services]}]}
- {level: Request, users: [kubernetes-admin, admin], verbs: [create, patch, delete]}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {hostNetwork: true, containers: [{name: main, image: example.com/web:1}]}
"""


@pytest.fixture
def audited(tmp_path):
    (tmp_path / "policy.yaml").write_text(POLICY)
    plane = ControlPlane(
        tmp_path, "--simulated-nodes", "1", "--audit-policy-file", tmp_path / "policy.yaml",
        "--audit-log-path", tmp_path / "logs/audit.log").start()
    yield Kubectl(plane), tmp_path / "logs/audit.log"
    assert plane.stop() == 0


def events(log, **fields):
    """The events whose objectRef, verb and stage have these values."""
    # The last line may be incomplete.
    found = [json.loads(line) for line in log.read_bytes().split(b"\n")[:-1]]
    return [event for event in found
            if all({**event.get("objectRef", {}), **event}.get(key) == value for key, value in fields.items())]


def test_the_audit_log_says_who_did_what(audited):
    kubectl, log = audited
    kubectl("create", "secret", "generic", "key", "--from-literal=word=swordfish")
    kubectl("create", "configmap", "settings", "--from-literal=colour=green")
    assert kubectl.run("--as", "eve", "get", "secrets").returncode != 0

    (made,) = events(log, resource="secrets", verb="create", name="key")
    assert (made["stage"], made["level"], made["responseStatus"]["code"]) == ("ResponseComplete", "Metadata", 201)
    assert made["user"]["groups"] and made["sourceIPs"] == ["127.0.0.1"] and made["userAgent"].startswith("kubectl/")
    assert "swordfish" not in log.read_text()
    (made,) = events(log, resource="configmaps", verb="create", name="settings")
    assert made["requestObject"]["data"] == {"colour": "green"}
    (refused,) = [event for event in events(log, resource="secrets", verb="list") if "impersonatedUser" in event]
    assert refused["impersonatedUser"]["username"] == "eve" and refused["responseStatus"]["code"] == 403
    assert refused["annotations"]["authorization.k8s.io/decision"] == "forbid"


@pytest.mark.parametrize("kind", ["PartialObjectMetadata", "Table"])
def test_the_audit_log_has_only_what_was_sent(audited, kind):
    kubectl, log = audited
    flags = ("-A", kind, "-H", f"Accept: application/json;as={kind};g=meta.k8s.io;v=v1")
    eventually(lambda: kubectl.plane.curl("/api/v1/namespaces/default/services/kubernetes", *flags)[0] == 200)
    sent = events(log, userAgent=kind)[-1]["responseObject"]
    assert sent["kind"] == kind and "spec" not in sent


def test_the_audit_log_has_watches_and_insecure_pods(audited):
    kubectl, log = audited
    kubectl("label", "namespace", "default", "pod-security.kubernetes.io/audit=baseline")
    eventually(lambda: kubectl.run("get", "serviceaccount", "default").returncode == 0)
    kubectl("apply", "-f", "-", stdin=POD)
    kubectl("wait", "--for=condition=Ready", "pod/web", KUBECTL_TIMEOUT)
    (made,) = events(log, resource="pods", verb="create", name="web")
    assert made["annotations"]["pod-security.kubernetes.io/audit-violations"] == (
        'would violate PodSecurity "baseline:latest": host namespaces (hostNetwork=true)')

    # kubectl wait need not watch a pod that is ready already.
    kubectl("get", "--raw", "/api/v1/pods?watch=1&timeoutSeconds=1")

    def watched():
        own = [event for event in events(log, resource="pods", verb="watch")
               if event.get("userAgent", "").startswith("kubectl/")]
        return {event["stage"] for event in own} == {"ResponseStarted", "ResponseComplete"}
    eventually(watched)


@pytest.fixture
def collector(tmp_path):
    """A server for audit events, which fails at first: its kubeconfig and the events."""
    received, failures = [], [503]

    class Collector(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            batch = json.loads(self.rfile.read(int(self.headers["content-length"])))
            assert (self.path, self.headers["authorization"]) == ("/audit", "Bearer word")
            status = failures.pop() if failures else 200
            if status == 200:
                received.extend(batch["items"])
            self.send_response(status)
            self.send_header("content-length", "0")
            self.end_headers()

        def log_message(self, *words):
            pass

    key, certificate = make_key_and_certificate(tmp_path, "collector")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector)
    server.daemon_threads = True
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    config = tmp_path / "collector.yaml"
    config.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "c",
        "clusters": [{"name": "c", "cluster": {
            "server": f"https://127.0.0.1:{server.server_port}/audit", "certificate-authority": str(certificate)}}],
        "users": [{"name": "u", "user": {"token": "word"}}],
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}]}))
    yield config, received
    server.shutdown()


def test_events_are_sent_to_a_server(tmp_path, collector):
    config, received = collector
    (tmp_path / "policy.yaml").write_text(POLICY)
    plane = ControlPlane(
        tmp_path, "--audit-policy-file", tmp_path / "policy.yaml", "--audit-webhook-config-file", config,
        "--audit-webhook-batch-max-wait", "100ms", "--audit-webhook-initial-backoff", "100ms").start()

    def create(name):
        status, _ = plane.curl("/api/v1/namespaces/default/secrets", "-H", "content-type: application/json",
                               "-d", json.dumps({"metadata": {"name": name}}))
        assert status == 201

    def names():
        return {event["objectRef"].get("name") for event in received if event["verb"] == "create"}
    create("first")
    eventually(lambda: "first" in names())
    create("last")
    assert plane.stop() == 0
    assert "last" in names()


def test_a_stalled_log_keeps_requests_from_running_but_not_the_server_from_stopping(tmp_path):
    rule = {"level": "Metadata", "verbs": ["create", "list"], "resources": [{"group": "", "resources": ["secrets"]}]}
    policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule | {"namespaces": ["default"]}]}
    (tmp_path / "policy.yaml").write_text(json.dumps(policy))
    os.mkfifo(tmp_path / "pipe")
    flags = ("--audit-policy-file", tmp_path / "policy.yaml", "--audit-log-path", tmp_path / "pipe")
    plane = ControlPlane(tmp_path, "--disable=controllers,scheduler", *flags).start()
    secrets = "/api/v1/namespaces/default/secrets"
    # Nobody reads the pipe, so these events fill it.
    eventually(lambda: plane.curl(f"{secrets}?timeout=1s&padding={'a' * 8000}")[0] == 504)
    body = ("-H", "Content-Type: application/json", "-d", '{"metadata": {"name": "unlogged"}}')
    assert plane.curl(f"{secrets}?timeout=100ms", *body)[0] == 504
    eventually(lambda: "the audit log is stalled" in (tmp_path / "stderr.txt").read_text())
    assert plane.curl(f"{secrets}?timeout=2s")[0] == 504
    assert plane.curl(f"{secrets}/unlogged")[0] == 404
    assert plane.stop() == 0
    assert "its last events are lost" in (tmp_path / "stderr.txt").read_text()
