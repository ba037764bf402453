"""An extension API server of the test's own, behind an APIService."""
import base64
import http.server
import json
import ssl
import subprocess
import threading

import pytest

from addresses import own_address
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually

GROUP = "ponds.example.com"
FROG = {"apiVersion": f"{GROUP}/v1", "kind": "Frog", "metadata": {"name": "kermit", "namespace": "default", "resourceVersion": "1"}}


class Extension(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        path = self.path.split("?")[0]
        if path == f"/apis/{GROUP}/v1":
            self.json({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": f"{GROUP}/v1", "resources": [
                {"name": "frogs", "singularName": "frog", "namespaced": True, "kind": "Frog", "verbs": ["get", "list", "watch"]}]})
        elif path.endswith("/frogs") and "watch=" in self.path:
            self.watch()
        elif path.endswith("/frogs"):
            self.json({"apiVersion": f"{GROUP}/v1", "kind": "FrogList", "metadata": {"resourceVersion": "1"}, "items": [FROG]})
        elif path.endswith("/me"):
            self.json({"user": self.headers["x-remote-user"], "groups": self.headers.get_all("x-remote-group"),
                       "token": self.headers["authorization"]})
        elif path == "/apis/custom.metrics.k8s.io/v1beta1":
            self.json({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "custom.metrics.k8s.io/v1beta1", "resources": []})
        elif path == "/apis/external.metrics.k8s.io/v1beta1":
            self.json({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "external.metrics.k8s.io/v1beta1", "resources": []})
        elif path.startswith("/apis/external.metrics.k8s.io/v1beta1/namespaces/"):
            # The metric's name lists its values.
            self.json({"kind": "ExternalMetricValueList", "apiVersion": "external.metrics.k8s.io/v1beta1", "metadata": {},
                       "items": [{"value": value} for value in path.rsplit("/", 1)[1].split("_")]})
        elif path.endswith("/pods/*/hits"):
            pods = self.server.pods()
            self.json({"kind": "MetricValueList", "apiVersion": "custom.metrics.k8s.io/v1beta1", "metadata": {}, "items": [
                {"describedObject": {"kind": "Pod", "name": name}, "metricName": "hits", "value": "30"} for name in pods]})
        else:
            self.json({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}, 404)

    def json(self, body, status=200):
        body = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def watch(self):
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        self.close_connection = True
        for name in ("anna", "bert"):
            self.wfile.write(json.dumps({"type": "ADDED", "object": {**FROG, "metadata": {"name": name}}}).encode() + b"\n")
            self.server.going_on.wait()

    def log_message(self, *words):
        pass


@pytest.fixture(scope="module")
def extension(plane, tmp_path_factory):
    """The server. It lets in only who the cluster's configuration names, as extension API servers do."""
    folder = tmp_path_factory.mktemp("extension")
    key, certificate, trusted = folder / "key", folder / "crt", folder / "ca"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                    "-subj", "/CN=ponds", "-addext", "subjectAltName=DNS:ponds.default.svc", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    config = plane.get("/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication")["data"]
    assert json.loads(config["requestheader-allowed-names"]) == ["front-proxy-client"]
    trusted.write_text(config["requestheader-client-ca-file"])
    server = http.server.ThreadingHTTPServer((own_address(), 0), Extension)
    server.daemon_threads, server.going_on = True, threading.Event()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    context.load_verify_locations(trusted)
    context.verify_mode = ssl.CERT_REQUIRED
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.authority = base64.b64encode(certificate.read_bytes()).decode()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.going_on.set()
    server.shutdown()


@pytest.fixture
def register(kubectl, extension):
    """Makes an APIService for a group. The service and its endpoints are in the namespace default."""
    host, port = extension.server_address[:2]
    objects = [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "ponds", "namespace": "default"}, "spec": {"ports": [{"port": 443}]}},
        {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
         "metadata": {"name": "ponds", "namespace": "default", "labels": {"kubernetes.io/service-name": "ponds"}},
         "endpoints": [{"addresses": [host]}], "ports": [{"name": "", "port": port}]}]
    made = []

    def add(group, version):
        name = f"{version}.{group}"
        service = {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": name},
                   "spec": {"group": group, "version": version, "service": {"name": "ponds", "namespace": "default"},
                            "caBundle": extension.authority, "groupPriorityMinimum": 100, "versionPriority": 10}}
        kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": [*objects, service]}))
        made.append(name)
        kubectl("wait", "--for=condition=available", f"apiservice/{name}", KUBECTL_TIMEOUT)
        return name
    yield add
    for name in made:
        kubectl.run("delete", "apiservice", name)
    kubectl.run("-n", "default", "delete", "service/ponds", "endpointslice/ponds")


def test_an_extension_api_server_serves_its_group(kubectl, extension, register):
    name = register(GROUP, "v1")
    assert "default/ponds   True" in kubectl("get", "apiservice", name)
    eventually(lambda: "kermit" in kubectl.run("-n", "default", "get", "frogs").stdout)
    assert "frogs" in kubectl("api-resources", f"--api-group={GROUP}")
    me = json.loads(kubectl("get", "--raw", f"/apis/{GROUP}/v1/me"))
    assert me == {"user": "kubernetes-admin", "groups": ["system:masters", "system:authenticated"], "token": None}
    extension.going_on.clear()
    watching = subprocess.Popen(
        [kubectl.program, "--kubeconfig", kubectl.plane.kubeconfig, "get", "--raw", f"/apis/{GROUP}/v1/frogs?watch=true"],
        stdout=subprocess.PIPE, text=True)
    assert "anna" in watching.stdout.readline()
    extension.going_on.set()
    assert "bert" in watching.stdout.readline()
    assert watching.wait(PATIENCE_SECONDS) == 0
    kubectl("-n", "default", "delete", "endpointslice", "ponds")
    kubectl("wait", "--for=condition=available=false", f"apiservice/{name}", KUBECTL_TIMEOUT)
    assert "False (EndpointsNotFound)" in kubectl("get", "apiservice", name)
    assert kubectl.plane.curl(f"/apis/{GROUP}/v1/frogs") == (503, "service unavailable\n")
    kubectl("delete", "apiservice", name)
    assert kubectl.plane.curl(f"/apis/{GROUP}/v1/frogs")[0] == 404


def test_an_autoscaler_follows_custom_metrics(kubectl, namespace, extension, register):
    kubectl("-n", namespace, "create", "deployment", "web", "--image=example.com/web")
    kubectl("-n", namespace, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    extension.pods = lambda: [pod["metadata"]["name"] for pod in kubectl.json("-n", namespace, "get", "pods")["items"]]
    register("custom.metrics.k8s.io", "v1beta1")
    autoscaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 3,
        "metrics": [{"type": "Pods", "pods": {"metric": {"name": "hits"}, "target": {"type": "AverageValue", "averageValue": "10"}}}]}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(autoscaler))
    eventually(lambda: kubectl.json("-n", namespace, "get", "deployment", "web")["spec"]["replicas"] == 3)


def test_an_autoscaler_follows_extreme_external_metrics(kubectl, namespace, register):
    register("external.metrics.k8s.io", "v1beta1")
    average, total = {"type": "AverageValue", "averageValue": "1m"}, {"type": "Value", "value": "1m"}
    cases = {"a": ("-1", average, 4), "b": ("5E_5E", average, 4), "c": ("1e100", total, 4), "d": ("-5E_-5E", total, 1)}
    for name, (values, target, replicas) in cases.items():
        kubectl("-n", namespace, "create", "deployment", name, "--image=example.com/web", "--replicas=2")
        kubectl("-n", namespace, "rollout", "status", f"deployment/{name}", KUBECTL_TIMEOUT)
        autoscaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name}, "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}, "maxReplicas": 4,
            "behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}},
            "metrics": [{"type": "External", "external": {"metric": {"name": values}, "target": target}}]}}
        kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(autoscaler))
        eventually(lambda: kubectl.json("-n", namespace, "get", "deployment", name)["spec"]["replicas"] == replicas)
