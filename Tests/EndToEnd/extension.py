"""An extension API server that stores widgets in memory. It runs in a thread of the test."""

import http.server
import json
import ssl
import threading
import urllib.parse
import uuid

from certificates import make_authority
from ports import free_ports

GROUP = "widgets.example.org"
VERSION = f"{GROUP}/v1"
RESOURCE = {
    "name": "widgets",
    "singularName": "widget",
    "namespaced": True,
    "kind": "Widget",
    "verbs": ["create", "get", "list", "watch", "update", "delete"],
}


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *words):
        pass

    def send(self, body, code=200):
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode() + b"\n")

    def status(self, code, reason, name=""):
        self.send(
            {
                "kind": "Status",
                "apiVersion": "v1",
                "status": "Failure",
                "code": code,
                "reason": reason,
                "details": {"name": name},
            },
            code,
        )

    def respond(self):
        url = urllib.parse.urlparse(self.path)
        query, parts = urllib.parse.parse_qs(url.query), url.path.strip("/").split("/")
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if "/".join(parts[1:3]) != VERSION or "sendInitialEvents" in query:
            return self.status(404, "NotFound")
        if len(parts) == 3:
            return self.send(
                {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": VERSION, "resources": [RESOURCE]}
            )
        if "watch" in query:
            return self.watch(int(query.get("resourceVersion", ["0"])[0]))
        with self.server.changed:
            return self.execute(tuple(parts[4::2]), body)

    do_GET = do_POST = do_PUT = do_DELETE = respond

    def execute(self, key, body):
        widgets = self.server.widgets
        if self.command == "POST":
            widget = json.loads(body)
            widget["metadata"].update(namespace=key[0], uid=str(uuid.uuid4()))
            return self.send(self.server.record("ADDED", widget), 201)
        if len(key) < 2:
            if self.command != "GET":
                return self.status(405, "MethodNotAllowed")
            items = [widget for found, widget in widgets.items() if found[: len(key)] == key]
            return self.send(
                {
                    "kind": "WidgetList",
                    "apiVersion": VERSION,
                    "items": items,
                    "metadata": {"resourceVersion": str(len(self.server.events) + 1)},
                }
            )
        if key not in widgets:
            return self.status(404, "NotFound", key[1])
        if self.command == "PUT":
            return self.send(self.server.record("MODIFIED", json.loads(body)))
        return self.send(self.server.record("DELETED", widgets[key]) if self.command == "DELETE" else widgets[key])

    def watch(self, version):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        position = max(0, version - 1)
        while not self.server.is_stopped:
            with self.server.changed:
                if position >= len(self.server.events):
                    self.server.changed.wait(1)
                events = self.server.events[position:]
            position += len(events)
            for event in events:
                if "PartialObjectMetadata" in self.headers.get("Accept", ""):
                    partial = {"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata"}
                    event = {**event, "object": {**event["object"], **partial}}
                self.wfile.write(json.dumps(event, indent=1).encode())


class Extension(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, folder):
        super().__init__(("127.0.0.1", *free_ports(1)), Handler)
        self.widgets, self.events, self.changed, self.is_stopped = {}, [], threading.Condition(), False
        make_authority(folder, "extension")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(folder / "extension.crt", folder / "extension.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Clients close their watches at any time."""

    def record(self, change, widget):
        widget = {**widget, "metadata": {**widget["metadata"], "resourceVersion": str(len(self.events) + 2)}}
        key = widget["metadata"]["namespace"], widget["metadata"]["name"]
        self.widgets[key] = widget
        if change == "DELETED":
            del self.widgets[key]
        self.events.append({"type": change, "object": widget})
        self.changed.notify_all()
        return widget

    def names(self, namespace):
        return [name for found, name in list(self.widgets) if found == namespace]

    def stop(self):
        self.is_stopped = True
        self.shutdown()
        self.server_close()

    @property
    def registration(self):
        """The Service and the APIService."""
        service = {"name": "widgets", "namespace": "default"}
        return [
            {
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": service,
                "spec": {"type": "ExternalName", "externalName": "localhost"},
            },
            {
                "apiVersion": "apiregistration.k8s.io/v1",
                "kind": "APIService",
                "metadata": {"name": f"v1.{GROUP}"},
                "spec": {
                    "group": GROUP,
                    "version": "v1",
                    "groupPriorityMinimum": 100,
                    "versionPriority": 100,
                    "insecureSkipTLSVerify": True,
                    "service": {**service, "port": self.server_address[1]},
                },
            },
        ]
