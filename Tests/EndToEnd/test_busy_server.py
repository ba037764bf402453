"""The tools at a server that asks for retries, drops connections and compacts its history."""

import http.server
import json
import subprocess
import threading
import time

import pytest

from plane import BIN

KINDS = {"nodes": "Node", "pods": "Pod"}


class Handler(http.server.BaseHTTPRequestHandler):
    """Has two nodes and two pods. A page has one object, and the second page of the pods has expired."""

    def log_message(self, *_):
        pass

    def respond(self, code, body=None, retry_after=None):
        content = json.dumps(body or {"apiVersion": "v1", "kind": "Status", "code": code, "message": "later"}).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", len(content))
        self.send_header("Connection", "close")
        if code == 307:
            self.send_header("Location", self.path)
        if retry_after is not None:
            self.send_header("Retry-After", retry_after)
        self.end_headers()
        self.wfile.write(content)

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        self.server.requests.append((self.command, time.monotonic()))
        kind = KINDS.get(path.rpartition("/")[2])
        if faults := self.server.faults.get(self.command):
            code, retry_after = faults.pop(0)
            if code:
                self.respond(code, retry_after=retry_after)
        elif self.command == "POST":
            self.respond(201)
        elif path in ("/apis", "/api/v1"):
            self.respond(200, {"groups": [], "resources": [
                {"name": name, "kind": kind, "namespaced": name == "pods", "verbs": ["create", "list"]}
                for name, kind in KINDS.items()]})
        elif not kind or (kind == "Pod" and "continue" in query):
            self.respond(410 if kind else 404)
        else:
            names = "b" if "continue" in query else "a" if "limit" in query else "ab"
            items = [{"metadata": {"name": name}, "spec": {"nodeName": name}} for name in names]
            metadata = {"continue": "next"} if names == "a" else {}
            self.respond(200, {"apiVersion": "v1", "kind": kind + "List", "metadata": metadata, "items": items})

    do_POST = do_GET


@pytest.fixture
def run(tmp_path):
    """Runs a command whose first requests fail. The code None closes the connection."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        (tmp_path / "config").write_text(json.dumps({
            "kind": "Config", "current-context": "x", "contexts": [{"name": "x", "context": {"cluster": "c"}}],
            "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}]}))

        def call(command, method, faults):
            server.faults, server.requests = {method: list(faults)}, []
            program, *words = command.split()
            done = subprocess.run(
                [BIN / program, *words], cwd=tmp_path, capture_output=True, text=True, timeout=300,
                input="{apiVersion: v1, kind: Pod, metadata: {name: a}}")
            return done, [moment for verb, moment in server.requests if verb == method]

        yield call
        server.shutdown()


@pytest.mark.parametrize("command, text, count", [
    ("martlet scheduler advise --json --kubeconfig config", '"runningPods":2', 1),
    ("martlet dev --from config -- true", "2 nodes, 2 pods", 1),
    ("martlet-wire export nodes,pods --kubeconfig config", "apiVersion: v1", 4),
])
def test_reads_are_repeated(run, command, text, count):
    done, times = run(command, "GET", [(429, 2), (503, 0), (None, None), (429, None), (307, None)])
    assert done.returncode == 0 and (done.stdout + done.stderr).count(text) == count, done.stdout + done.stderr
    assert times[1] - times[0] >= 2


@pytest.mark.parametrize("faults, status, requests", [
    ([(429, 0), (500, 0)], 0, 3), ([(429, 0)] * 20, 1, 11), ([(503, None)], 1, 1), ([(409, 0)], 1, 1),
    ([(429, 2**63 - 1)], 1, 1), ([(None, None)], 1, 1),
])
def test_a_write_is_repeated_only_if_the_server_asks(run, faults, status, requests):
    done, times = run("martlet-wire submit -f - --kubeconfig config", "POST", faults)
    assert (done.returncode, len(times)) == (status, requests), done.stderr
    assert ("unknown outcome" in done.stderr) == (faults == [(None, None)]), done.stderr
