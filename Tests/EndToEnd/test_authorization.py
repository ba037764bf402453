"""Who authorizes requests (a webhook in a file, the older flags), and who names their users."""
import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from certificates import make_authority, sign
from kubectl import Kubectl
from plane import ControlPlane
from ports import free_ports
from waiting import eventually

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"


class Desk:
    """A webhook that permits `nobody` to read, and forbids secrets to everybody."""

    def __init__(self):
        desk, self.asked = self, []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                desk.asked.append(review["spec"])
                review["status"] = desk.decide(review["spec"].get("resourceAttributes", {}))
                body = json.dumps(review).encode()
                self.send_response(201)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *words):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", *free_ports(1)), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    @staticmethod
    def decide(resource):
        if resource.get("resource") == "secrets":
            return {"allowed": False, "denied": True, "reason": "secrets are secret"}
        return {"allowed": resource.get("verb") in ("get", "list"), "reason": "reading is free"}

    def kubeconfig(self, path):
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{self.server.server_port}/ask"}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": ""}}]}))
        path.chmod(0o644)
        return path

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


@pytest.fixture
def desk():
    desk = Desk()
    yield desk
    desk.stop()


def write(path, desk, folder, **webhook):
    """A configuration with the webhook before the standard authorizers; without it if there is no desk."""
    authorizers = [{"type": "Node", "name": "node"}, {"type": "RBAC", "name": "rbac"}]
    if desk:
        authorizers.insert(0, {"type": "Webhook", "name": "desk", "webhook": {
            "timeout": "29s", "unauthorizedTTL": "1s", "authorizedTTL": "1s", "failurePolicy": "Deny",
            "subjectAccessReviewVersion": "v1", "matchConditionSubjectAccessReviewVersion": "v1",
            "matchConditions": [{"expression": "request.user == 'nobody'"}],
            "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": str(desk.kubeconfig(folder / "desk.json"))},
            **webhook}})
    path.write_text(json.dumps({
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthorizationConfiguration", "authorizers": authorizers}))
    path.chmod(0o644)


def test_a_webhook_decides_about_some_requests(tmp_path, desk):
    file = tmp_path / "authorization.json"
    write(file, desk, tmp_path)
    plane = ControlPlane(tmp_path, "--authorization-config", file).start()
    kubectl = Kubectl(plane)

    def ask(path, *flags):
        return plane.curl(path, *flags, token="nobody-token")

    def create(name):
        return ask(CONFIGMAPS, "-H", "Content-Type: application/json", "-d", json.dumps({"metadata": {"name": name}}))

    assert ask(CONFIGMAPS)[0] == 200
    status, body = create("a")
    assert status == 403 and "reading is free" in body
    status, body = ask("/api/v1/namespaces/default/secrets")
    assert status == 403 and "secrets are secret" in body
    assert {asked["user"] for asked in desk.asked} == {"nobody"}, "the condition excludes others"

    # Reviews, impersonation and the expressions of policies ask the webhook, too.
    for verb, answer in (("list", "yes"), ("create", "no")):
        can = kubectl.run("auth", "can-i", verb, "configmaps", "--as", "nobody")
        assert can.stdout.split()[0] == answer
        assert desk.asked[-1]["resourceAttributes"]["version"] == "*"
    eventually(lambda: kubectl("get", "configmaps", "--as", "nobody", "-o", "name").startswith("configmap/"))
    kubectl("create", "clusterrolebinding", "writers", "--clusterrole=edit", "--user=nobody")
    kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "p"},
         "spec": {"matchConstraints": {"resourceRules": [
             {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}]},
             "validations": [{"message": "no reader of services", "expression":
                              "authorizer.group('').resource('services').namespace('default').check('list').allowed()"},
                             {"message": "no reader of secrets", "expression":
                              "authorizer.group('').resource('secrets').namespace('default').check('list').allowed()"}]}},
        {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding",
         "metadata": {"name": "p"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}}]}))

    def refused():
        status, body = create("b")
        assert status in (201, 422), body
        return body if status == 422 else kubectl("delete", "configmap", "b") and None

    message = eventually(refused)
    assert "no reader of secrets" in message and "no reader of services" not in message

    metrics = kubectl("get", "--raw", "/metrics")
    assert 'apiserver_authorization_decisions_total{decision="denied",name="desk",type="Webhook"}' in metrics
    assert 'apiserver_authorization_webhook_evaluations_total{name="desk",result="success"}' in metrics

    # Without an answer, failurePolicy decides.
    desk.stop()
    status, body = eventually(lambda: (lambda found: found[0] == 500 and found)(ask(CONFIGMAPS)))
    assert "Internal Server Error: Post" in body and "/ask?timeout=29s" in body

    # A changed file is used within seconds, unless it is invalid.
    write(file, None, tmp_path)
    eventually(lambda: ask("/api/v1/namespaces/default/secrets")[0] == 200)
    file.write_text("{}")
    eventually(lambda: "the former configuration stays in use" in (tmp_path / "stderr.txt").read_text())
    assert ask("/api/v1/namespaces/default/secrets")[0] == 200
    assert plane.stop() == 0


def test_the_older_flags(tmp_path, desk):
    policies = tmp_path / "policies"
    policies.write_text('{"user":"nobody","resource":"configmaps"}\n')
    policies.chmod(0o644)
    plane = ControlPlane(
        tmp_path, "--authorization-mode", "Node,RBAC,Webhook,ABAC", "--authorization-policy-file", policies,
        "--authorization-webhook-config-file", desk.kubeconfig(tmp_path / "desk.json"),
        "--authorization-webhook-version", "v1").start()
    body = json.dumps({"metadata": {"name": "a"}})
    for path, status in ((CONFIGMAPS, 201), ("/api/v1/namespaces/default/services", 403)):
        assert plane.curl(path, "-H", "Content-Type: application/json", "-d", body, token="nobody-token")[0] == status
    assert plane.curl("/api/v1/namespaces/default/services", token="nobody-token")[0] == 200
    assert plane.stop() == 0


def test_a_front_proxy_names_users(tmp_path):
    authority = make_authority(tmp_path, "proxy-ca")
    for name in ("front-proxy-client", "carol"):
        sign(tmp_path, authority, name, f"/CN={name}", "extendedKeyUsage=clientAuth")
    plane = ControlPlane(tmp_path, "--requestheader-client-ca-file", authority[0]).start()

    def ask(name, *headers):
        certificate = ["--cert", tmp_path / f"{name}.crt", "--key", tmp_path / f"{name}.key"]
        fields = [word for header in headers for word in ("-H", header)]
        return plane.curl(
            "/apis/authentication.k8s.io/v1/selfsubjectreviews", *certificate, *fields, "-H", "Authorization:",
            "-H", "Content-Type: application/json", "-d", "{}", token="")

    fields = ["X-Remote-User: dave", "X-Remote-Group: devs", "X-Remote-Uid: 7", "X-Remote-Extra-Team: blue"]
    status, body = ask("front-proxy-client", *fields)
    assert status == 201, body
    assert json.loads(body)["status"]["userInfo"] == {
        "username": "dave", "uid": "7", "groups": ["devs", "system:authenticated"], "extra": {"team": ["blue"]}}
    # Neither another name of the same CA, nor one without the fields, is a user.
    assert ask("carol", *fields)[0] == 401
    assert ask("front-proxy-client")[0] == 401
    assert plane.curl("/api/v1/pods", "-H", "X-Remote-User: dave", token="nobody-token")[0] == 403
    assert plane.stop() == 0
