"""A cluster for concurrent writes over REST and in bulk, with a webhook that holds chosen objects."""

import base64
import contextlib
import http.server
import json
import ssl
import threading

import bulk_service
from bulk_operations import Operation
from etcd import Etcd, serve
from kept_connections import KeptConnections
from members import Members
from plane import UNVERIFIED, ControlPlane, make_key_and_certificate
from waiting import PATIENCE_SECONDS

RBAC = "rbac.authorization.k8s.io/v1"
DEFINITIONS = "customresourcedefinitions"
VERSIONS = {
    "leases": "coordination.k8s.io/v1",
    "jobs": "batch/v1",
    "priorityclasses": "scheduling.k8s.io/v1",
    "validatingadmissionpolicies": "admissionregistration.k8s.io/v1",
    "validatingadmissionpolicybindings": "admissionregistration.k8s.io/v1",
    "trees": "example.com/v1",
    "oaks": "example.com/v1",
    "elms": "example.com/v1",
    "roles": RBAC,
    "rolebindings": RBAC,
    DEFINITIONS: "apiextensions.k8s.io/v1",
    "mutatingwebhookconfigurations": "admissionregistration.k8s.io/v1",
    "validatingwebhookconfigurations": "admissionregistration.k8s.io/v1",
}
#: The webhook gets the objects with these labels.
SLOW = {"slow": "yes"}


def path(resource, name=""):
    """Here and in operations, a name is NAME or NAMESPACE/NAME."""
    version = VERSIONS.get(resource, "v1")
    namespace, _, name = name.rpartition("/")
    scope = f"namespaces/{namespace}/" if namespace else ""
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/{scope}{resource}/{name}".removesuffix("/")


def create(resource, name, metadata=None, **fields):
    return Operation("create", resource, name, {"metadata": {"name": name.split("/")[-1], **(metadata or {})}} | fields)


def delete(resource, name):
    return Operation("delete", resource, name, {})


def label(resource, name, value):
    return Operation("merge", resource, name, {"metadata": {"labels": {"value": value}}})


class Gate(http.server.ThreadingHTTPServer):
    """A webhook that admits and converts everything, but only while it is open."""

    request_queue_size = 512

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = -1

        def do_POST(self):
            review = json.loads(self.rfile.read(int(self.headers["content-length"])))
            request = review.pop("request")
            self.server.arrived.append(request.get("name"))
            self.server.opened.wait()
            self.server.actions.get(request.get("name"), lambda: None)()
            response = {"allowed": True}
            if "objects" in request:
                converted = [one | {"apiVersion": request["desiredAPIVersion"]} for one in request["objects"]]
                response = {"result": {"status": "Success"}, "convertedObjects": converted}
            body = json.dumps(review | {"response": {"uid": request["uid"]} | response}).encode()
            self.send_response(200)
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *words):
            pass

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.arrived, self.opened = [], threading.Event()
        #: What happens before an object of a name is admitted.
        self.actions = {}
        self.opened.set()
        key, certificate = make_key_and_certificate(folder, "gate")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        self.configuration = {
            "name": "gate.example.com",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "timeoutSeconds": 30,
            "failurePolicy": "Ignore",
            "objectSelector": {"matchLabels": SLOW},
            "rules": [
                {"operations": ["CREATE", "UPDATE"], "apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"]}
            ],
            "clientConfig": {
                "url": f"https://127.0.0.1:{self.server_port}/",
                "caBundle": base64.b64encode(certificate.read_bytes()).decode(),
            },
        }

    @contextlib.contextmanager
    def closed(self):
        self.arrived.clear()
        self.opened.clear()
        try:
            yield
        finally:
            self.opened.set()


class Client:
    """Writes return the status code and the object, or the message, of each operation."""

    def __init__(self, plane, bulk, token="admin-token"):
        self.plane, self.bulk, self.token = plane, bulk, token
        self.connections = KeptConnections(int(plane.url.rpartition(":")[2]), UNVERIFIED)

    def request(self, method, target, body=None, media_type="json"):
        with self.connections.borrow() as connection:
            headers = {"authorization": f"Bearer {self.token}", "content-type": f"application/{media_type}"}
            connection.request(method, target, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        return response.status, json.loads(text) if response.status < 300 else text

    def get(self, resource, name=""):
        code, body = self.request("GET", path(resource, name))
        assert code in (200, 404), body
        return body if code == 200 else None

    def over_rest(self, one):
        target = path(one.resource, one.name)
        if one.action == "create":
            return self.request("POST", target.rpartition("/")[0], one.body)
        if one.action == "delete":
            return self.request("DELETE", target)
        return self.request("PATCH", target, one.body, f"{one.action}-patch+json")

    def add(self, *operations):
        for one in operations:
            code, body = self.over_rest(one)
            assert code < 300, body
        return body

    def batch(self, operations, **fields):
        messages = []
        for number, one in enumerate(operations):
            namespace, _, name = one.name.rpartition("/")
            body = json.dumps(one.body).encode()
            version = VERSIONS.get(one.resource, "v1")
            target = {"api_version": version, "resource": one.resource, "namespace": namespace, "name": name}
            patch = {"patch": {"type": f"PATCH_TYPE_{one.action.upper()}", "patch": body}}
            action = {"create": {"create": {"object": body}}, "delete": {"delete": {}}}.get(one.action, patch)
            messages.append({"id": number, "target": target} | action)
        return self.bulk.Batch(operations=messages, encoding="ENCODING_JSON", view="VIEW_OBJECT", **fields)

    def in_bulk(self, operations, **fields):
        batch = self.batch(operations, **fields)
        with bulk_service.connect(self.plane, self.token) as channel:
            outcomes = self.bulk.Stub(channel).Write(batch, timeout=PATIENCE_SECONDS).outcomes
        return [(one.code, json.loads(one.object) if one.code < 300 else one.message) for one in outcomes]


class Site(contextlib.ExitStack):
    """`backend` is "one" server, three "members", or two servers on "etcd". `clients` has one for each server."""

    def __init__(self, folder, bulk, backend):
        super().__init__()
        flags = ("--disable", "scheduler")
        self.etcd = None
        with contextlib.ExitStack() as started:
            if backend == "etcd":
                self.etcd = Etcd(folder)
                started.callback(self.etcd.stop)
                planes = [serve(folder / "a", self.etcd, *flags)]
                planes.append(serve(folder / "b", self.etcd, "--disable", "controllers,scheduler", keys_of=planes[0]))
            elif backend == "members":
                planes = Members(folder, 3, *flags).start().planes
            else:
                planes = [ControlPlane(folder, *flags).start()]
            for plane in planes:
                started.callback(plane.kill)
            self.clients = [Client(plane, bulk) for plane in planes]
            self.gate = Gate(folder)
            started.callback(self.gate.shutdown)
            self.clients[0].add(create("validatingwebhookconfigurations", "gate", webhooks=[self.gate.configuration]))
            self.push(started.pop_all())
