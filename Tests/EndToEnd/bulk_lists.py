"""Lists of operations whose admission depends on the earlier ones, and a cluster that can disturb their clients.

A policy rejects the Jobs, and the patches of Secrets, of the colour in the ConfigMap `rules`. A webhook copies a
Secret's value into each Job, and rejects the Job if the Secret is missing. Short Jobs complete without a pod, and have
a TTL of zero.
"""

import base64
import collections
import contextlib
import http.client
import http.server
import json
import pathlib
import select
import socket
import socketserver
import ssl
import threading
import time

import yaml

from etcd import Etcd, serve
from members import Members, ask, connect
from plane import make_key_and_certificate
from waiting import eventually

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
COLOURS = ["red", "green", "blue"]
KINDS = {"jobs": ("batch/v1", "Job"), "secrets": ("v1", "Secret"), "configmaps": ("v1", "ConfigMap")}
JOB_RULE = {"apiGroups": ["batch"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["jobs"]}
SECRET_RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["secrets"]}


def path(namespace, resource):
    return f"/{'apis/batch' if resource == 'jobs' else 'api'}/v1/namespaces/{namespace}/{resource}"


def operation(action, resource, name, **body):
    version, kind = KINDS[resource]
    if action == "create":
        body = {"apiVersion": version, "kind": kind, "metadata": {"name": name}} | body
    return {"action": action, "version": version, "resource": resource, "name": name, "body": body}


def job(number, colour, secret, is_short=False, is_named=True):
    metadata = {"name" if is_named else "generateName": f"job-{number}-x",
                "labels": {"number": str(number), "colour": colour, "secret": secret}}
    spec = {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task"}]}}}
    spec |= {"completions": 0, "ttlSecondsAfterFinished": 0} if is_short else {"suspend": True}
    return operation("create", "jobs", "", metadata=metadata, spec=spec)


def generate(chance, count):
    operations = [operation("create", "configmaps", "rules", data={"banned": "none"})]
    for number in range(1, count):
        # Each Secret is used for a short stretch, so that batches have several operations.
        secret = f"secret-{(number + chance.randrange(8)) // 4}"
        value = {"data": {"value": base64.b64encode(str(number).encode()).decode()}}
        operations.append(chance.choices([
            job(number, chance.choice(COLOURS), secret, chance.random() < 0.6, chance.random() < 0.5),
            operation("create", "secrets", secret, **value),
            operation("patch", "secrets", secret, metadata={"labels": {"colour": chance.choice(COLOURS)}}, **value),
            operation("delete", "secrets", secret),
            operation("patch", "configmaps", "rules", data={"banned": chance.choice(COLOURS)}),
        ], [12, 8, 3, 1, 2])[0])
    return operations


class Lookup(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["content-length"])))
        request = review.pop("request")
        self.server.calls[request["namespace"]] += 1
        name = request["object"]["metadata"]["labels"]["secret"]
        code, secret = self.server.cluster.get(f"{path(request['namespace'], 'secrets')}/{name}")
        response = {"uid": request["uid"], "allowed": code == 200}
        if code == 200:
            patch = [{"op": "add", "path": "/metadata/annotations", "value": secret["data"]}]
            response |= {"patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(patch).encode()).decode()}
        body = json.dumps(review | {"response": response}).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *words):
        pass


class Balancer(socketserver.ThreadingTCPServer):
    """Forwards each connection to the next server. While `losses` has numbers of bytes, a connection loses the
    responses after its client has sent so many, and is closed a moment later."""

    daemon_threads = True

    def __init__(self, planes):
        super().__init__(("127.0.0.1", 0), self.forward)
        self.planes = collections.deque(planes)
        self.losses = []

    def forward(self, caller, *_):
        self.planes.rotate()
        host, port = self.planes[0].url.removeprefix("https://").split(":")
        count = 0
        end = None
        with contextlib.suppress(OSError), socket.create_connection((host, int(port))) as member:
            while end is None or time.monotonic() < end:
                for source in select.select([caller, member], [], [], 0.1)[0]:
                    if not (data := source.recv(65536)):
                        return
                    if source is caller:
                        member.sendall(data)
                        count += len(data)
                    elif end is None:
                        caller.sendall(data)
                if end is None and self.losses and count > self.losses[-1]:
                    self.losses.pop()
                    end = time.monotonic() + 1


class Cluster(contextlib.ExitStack):
    """Three "members", or a server on "etcd". `kubeconfig` leads to `balancer`."""

    def __init__(self, folder, backend):
        super().__init__()
        self.members = None
        with contextlib.ExitStack() as started:
            if backend == "etcd":
                etcd = Etcd(folder)
                started.callback(etcd.stop)
                self.planes = [serve(folder / "server", etcd, "--disable", "scheduler")]
            else:
                self.members = Members(folder, 3, "--disable", "scheduler").start()
                self.planes = self.members.planes
            for plane in self.planes:
                started.callback(plane.kill)
            self.balancer = Balancer(self.planes)
            self.webhook = self._add_admission(folder)
            for server in [self.balancer, self.webhook]:
                threading.Thread(target=server.serve_forever, daemon=True).start()
                started.callback(server.shutdown)
            config = yaml.safe_load(pathlib.Path(self.planes[0].kubeconfig).read_text())
            config["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{self.balancer.server_address[1]}"
            self.kubeconfig = folder / "balanced.kubeconfig"
            self.kubeconfig.write_text(json.dumps(config))
            self.push(started.pop_all())

    def _add_admission(self, folder):
        key, certificate = make_key_and_certificate(folder, "lookup")
        webhook = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Lookup)
        webhook.cluster = self
        webhook.calls = collections.Counter()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        webhook.socket = context.wrap_socket(webhook.socket, server_side=True, do_handshake_on_connect=False)
        client = {"url": f"https://127.0.0.1:{webhook.server_port}/",
                  "caBundle": base64.b64encode(certificate.read_bytes()).decode()}
        for resource, fields in {
            "mutatingwebhookconfigurations": {"webhooks": [{
                "name": "lookup.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
                "timeoutSeconds": 30, "rules": [JOB_RULE], "clientConfig": client}]},
            "validatingadmissionpolicies": {"spec": {
                "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"},
                "matchConstraints": {"resourceRules": [JOB_RULE, SECRET_RULE]},
                "validations": [{"expression": "object.metadata.labels.colour != params.data.banned"}]}},
            "validatingadmissionpolicybindings": {"spec": {
                "policyName": "lists", "validationActions": ["Deny"],
                "paramRef": {"name": "rules", "parameterNotFoundAction": "Deny"}}},
        }.items():
            self.add(f"{ADMISSION}/{resource}", {"metadata": {"name": "lists"}} | fields)
        return webhook

    def add(self, collection, body):
        with contextlib.closing(connect(self.planes[0])) as connection:
            code, created = ask(connection, "POST", collection, body)
        assert code == 201, created
        return created

    def get(self, target):
        """Returns the code and the body from any server that can read."""
        def attempt():
            for plane in self.planes:
                with contextlib.suppress(OSError, http.client.HTTPException), \
                        contextlib.closing(connect(plane)) as connection:
                    if (response := ask(connection, "GET", target))[0] in (200, 404):
                        return response
            return None

        return eventually(attempt)

    def fail_over(self):
        leader = self.planes[self.members.leader() if self.members else 0]
        leader.kill()
        leader.start()

    def one_by_one(self, namespace, operations):
        """Sends the operations as REST requests, and returns their codes."""
        codes = []
        with contextlib.closing(connect(self.planes[0])) as connection:
            for one in operations:
                method = {"create": "POST", "patch": "PATCH", "delete": "DELETE"}[one["action"]]
                target = path(namespace, one["resource"]) + ("" if method == "POST" else f"/{one['name']}")
                media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
                connection.request(method, target, json.dumps(one["body"]),
                                   {"authorization": "Bearer admin-token", "content-type": media_type})
                response = connection.getresponse()
                response.read()
                codes.append(response.status)
        return codes

    def history(self, namespace):
        """Returns each Job that the namespace ever had, with what the webhook has seen, and the lasting objects."""
        name = namespace["metadata"]["name"]
        lasting = {(resource, one["metadata"]["name"]): one.get("data") for resource in ["secrets", "configmaps"]
                   for one in self.get(path(name, resource))[1]["items"]
                   if one["metadata"]["name"] != "kube-root-ca.crt"}
        self.add(path(name, "secrets"), {"metadata": {"name": "last"}, "data": {"value": ""}})
        self.add(path(name, "jobs"), job("last", "white", "last")["body"])
        added = []
        with contextlib.closing(connect(self.planes[0])) as connection:
            target = f"{path(name, 'jobs')}?watch=1&resourceVersion={namespace['metadata']['resourceVersion']}"
            connection.request("GET", target, None, {"authorization": "Bearer admin-token"})
            for event in map(json.loads, connection.getresponse()):
                assert event["type"] != "ERROR", event
                metadata = event["object"]["metadata"]
                if metadata["labels"]["number"] == "last":
                    break
                if event["type"] == "ADDED":
                    added.append((int(metadata["labels"]["number"]), metadata["annotations"]["value"]))
        return sorted(added), lasting
