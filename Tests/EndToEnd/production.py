"""The server that the tests of a file share: with auditing, encryption, admission policies and a webhook."""

import base64
import contextlib
import http.server
import json
import re
import ssl
import threading

import yaml

from members import ask, connect
from plane import ROOT, ControlPlane, make_key_and_certificate
from waiting import eventually

EXAMPLE = ROOT / "examples/production"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
NODES = 3
#: A policy and a webhook check every write, and reject only objects with this label: `policy` or `webhook`.
REJECTED_BY = "tests.martlet.dev/rejected-by"
EVERY_WRITE = [{"operations": ["*"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*/*"]}]


def write_encryption(folder):
    key = base64.b64encode(b"k" * 32).decode()
    (folder / "encryption.yaml").write_text((EXAMPLE / "encryption.template.yaml").read_text().replace("<KEY>", key))
    return folder / "encryption.yaml"


def write_settings(folder):
    """Installs the production settings, except for the address. Returns the flag that selects them."""
    folder.mkdir(exist_ok=True)
    for name in ("admission.yaml", "audit-policy.yaml"):
        (folder / name).write_text((EXAMPLE / name).read_text())
    write_encryption(folder)
    settings = yaml.safe_load(re.sub(r"/(etc|var/\w+)/martlet", str(folder), (EXAMPLE / "config.yaml").read_text()))
    del settings["listen"]
    (folder / "config.yaml").write_text(yaml.safe_dump(settings))
    return f"--config {folder}/config.yaml"


class Reviewer(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["content-length"])))
        request = review.pop("request")
        labels = (request.get("object") or {}).get("metadata", {}).get("labels", {})
        review["response"] = {"uid": request["uid"], "allowed": labels.get(REJECTED_BY) != "webhook"}
        body = json.dumps(review).encode()
        self.send_response_only(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class WebhookServer(http.server.ThreadingHTTPServer):
    request_queue_size = 1024


@contextlib.contextmanager
def serve_webhook(folder):
    """Yields its entry for a ValidatingWebhookConfiguration."""
    key, certificate = make_key_and_certificate(folder, "shared-webhook")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with WebhookServer(("127.0.0.1", 0), Reviewer) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        authority = base64.b64encode(certificate.read_bytes()).decode()
        try:
            yield {
                "name": "every-write.tests.martlet.dev",
                "clientConfig": {"url": f"https://127.0.0.1:{server.server_port}", "caBundle": authority},
                "rules": EVERY_WRITE,
                "sideEffects": "None",
                "admissionReviewVersions": ["v1"],
                "timeoutSeconds": 30,
            }
        finally:
            server.shutdown()


def admission_policies():
    images, binding = yaml.safe_load_all((EXAMPLE / "image-policy.yaml").read_text())
    # Most tests use untagged images.
    binding["spec"]["validationActions"] = ["Audit"]
    yield "validatingadmissionpolicies", images
    yield "validatingadmissionpolicybindings", binding
    named = {"metadata": {"name": "every-write"}}
    expression = f"object == null || object.?metadata.?labels[?'{REJECTED_BY}'].orValue('') != 'policy'"
    policy = {"matchConstraints": {"resourceRules": EVERY_WRITE}, "validations": [{"expression": expression}]}
    denial = {"policyName": "every-write", "validationActions": ["Deny"]}
    yield "validatingadmissionpolicies", named | {"spec": policy}
    yield "validatingadmissionpolicybindings", named | {"spec": denial}


def admission_objects(webhook):
    yield from admission_policies()
    yield "validatingwebhookconfigurations", {"metadata": {"name": "every-write"}, "webhooks": [webhook]}


def has_settled(plane):
    """Whether the first test of a file finds what a later one would."""
    nodes = plane.get("/api/v1/nodes")["items"]
    return sum(not node["spec"].get("taints") for node in nodes) == NODES and is_populated(plane, "default")


def is_populated(plane, namespace):
    paths = ("serviceaccounts/default", "configmaps/kube-root-ca.crt")
    return all(ask(connect(plane), "GET", f"/api/v1/namespaces/{namespace}/{path}")[0] == 200 for path in paths)


def audit_and_encryption(folder):
    """Returns the server's flags."""
    # The server's user may have no access to the checkout.
    (folder / "audit-policy.yaml").write_text((EXAMPLE / "audit-policy.yaml").read_text())
    return (
        f"--audit-policy-file={folder}/audit-policy.yaml",
        f"--audit-log-path={folder}/audit.log",
        f"--encryption-provider-config={write_encryption(folder)}",
    )


@contextlib.contextmanager
def shared_plane(folder):
    with serve_webhook(folder) as webhook:
        plane = ControlPlane(folder, f"--simulated-nodes={NODES}", *audit_and_encryption(folder)).start()
        for resource, body in admission_objects(webhook):
            status, response = ask(connect(plane), "POST", f"{ADMISSION}/{resource}", body)
            assert status == 201, response
        eventually(lambda: has_settled(plane))
        yield plane
        assert plane.stop() == 0, "SIGTERM is a clean end"
