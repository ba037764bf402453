"""Files and servers cannot make the commands run programs, expose credentials or control the terminal."""

import http.server
import json
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
import threading

import pytest
import yaml

from kubectl import kubectl_program
from plane import BIN

LOCAL = "martlet-data/admin.kubeconfig"
VERSION = "client.authentication.k8s.io/v1beta1"
ISSUED = {"apiVersion": VERSION, "status": {"token": "admin-token", "expirationTimestamp": "0001-01-01T00:00:00Z"}}
SCRIPT = f"echo >>ran; echo '{json.dumps(ISSUED)}'"
PLUGIN = {"exec": {"apiVersion": VERSION, "command": "sh", "args": ["-c", SCRIPT]}}
EXPORT = "martlet-wire export namespaces"
CONTROLS = "marked\x1b[31m\r\x9b\x7f\u202e\n::error::"


@pytest.fixture(autouse=True)
def in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run(line, **variables):
    """Returns the status and all output of a shell command."""
    path = f"{BIN}:{kubectl_program().parent}:{os.environ['PATH']}"
    done = subprocess.run(line, shell=True, env={"PATH": path, "HOME": os.getcwd(), **variables}, umask=0o022,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout.decode()


def output(line, **variables):
    status, text = run(line, **variables)
    assert status == 0, text
    return text


def save(name, content):
    path = pathlib.Path(name)
    path.parent.mkdir(exist_ok=True)
    path.write_text(json.dumps(content))


def configure(server, user, name=".kube/config"):
    save(name, {"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
                "clusters": [{"name": "a", "cluster": {"server": server, "insecure-skip-tls-verify": True}}],
                "users": [{"name": "a", "user": user}] if user else []})


def manifest(kind, name, **fields):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}


@pytest.fixture
def plain():
    """An API server without TLS that has no objects. The paths in `failing` get 500."""
    resources = [{"name": f"{kind.lower()}s", "kind": kind, "verbs": ["create", "delete", "get", "list", "watch"]}
                 for kind in ("Node", "Pod", "Secret")]
    bodies = {f"/api/v1/{one['name']}": {"kind": f"{one['kind']}List", "items": []} for one in resources}
    bodies["/api/v1"] = {"resources": resources}
    bodies["/apis"] = {"groups": [{"versions": [{"groupVersion": "batch/v1"}]}]}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            server.credentials.add(self.headers["Authorization"])
            path = self.path.split("?")[0]
            failure = {"kind": "Status", "status": "Failure", "code": 500, "message": CONTROLS}
            body = failure if path in server.failing else bodies.get(path, failure)
            self.send_response(body.get("code", 200))
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps({"apiVersion": "v1", **body}).encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.credentials = set()
        server.failing = set()
        server.address = f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()


def assert_escaped(text):
    assert "marked" in text and not re.search(r"[\x1b\r\x9b\x7f\u202e]|\n\s*::error::", text), text


@pytest.mark.parametrize("user", [PLUGIN, {"tokenFile": "../token"}])
def test_an_unnamed_kubeconfig_runs_no_command_and_sends_no_file(plane, tmp_path, user):
    (tmp_path / "token").write_text("admin-token")
    configure(plane.url, user, LOCAL)
    status, text = run(f"martlet dev --from {LOCAL} -- true")
    assert status == 64 and "if you trust it" in text
    assert not os.path.exists("ran")
    output(EXPORT, KUBECONFIG=LOCAL)


@pytest.mark.parametrize("line", [EXPORT, "martlet-wire apply -f map", "martlet-wire submit --dry-run -f map",
                                  "martlet scheduler advise", "martlet store status"])
def test_commands_use_the_cluster_of_kubectl_and_none_in_the_working_directory(plane, line):
    save("map", manifest("ConfigMap", line.split()[1]))
    configure(plane.url, {"token": "admin-token"}, LOCAL)
    status, text = run(line)
    assert status == (1 if " apply " in line else 64) and ".kube/config: name a file with --kubeconfig" in text
    configure(plane.url, PLUGIN, LOCAL)
    configure(plane.url, {"token": "admin-token"})
    output(line)
    assert not os.path.exists("ran")


@pytest.mark.parametrize("line", ["martlet dev --from .kube/config", "martlet dev --from other --context a",
                                  "KUBECONFIG=$PWD/other martlet dev --from other"])
def test_a_twin_runs_the_plugin_of_a_named_kubeconfig(plane, line):
    for name in (".kube/config", "other"):
        configure(plane.url, {"exec": {"apiVersion": VERSION, "command": "false"}}, name)
    assert "false exited with status 1" in run(f"{line} -- true")[1]


@pytest.mark.parametrize(("policy", "allowlist", "is_allowed"), [
    ("", None, True), ("Allowlist", [{"command": shutil.which("sh")}], True), ("Allowlist", [{"name": "sh"}], True),
    ("Allowlist", [{"command": "true"}], False), ("DenyAll", None, False), ("denyall", None, False),
])
def test_kuberc_limits_plugins(plane, policy, allowlist, is_allowed):
    configure(plane.url, PLUGIN)
    save(".kube/kuberc", {"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference",
                          "credentialPluginPolicy": policy, "credentialPluginAllowlist": allowlist})
    assert (run(EXPORT)[0] == 0) == os.path.exists("ran") == is_allowed
    output(EXPORT, KUBERC="off")


def test_a_credential_that_expires_in_year_1_is_kept(plane, tmp_path):
    configure(plane.url, PLUGIN)
    output(EXPORT)
    assert (tmp_path / "ran").read_text() == "\n"


def test_a_token_replaces_a_missing_token_file(plane):
    configure(plane.url, {"token": "admin-token", "tokenFile": "missing"})
    output(f"kubectl get namespaces && {EXPORT}")


@pytest.mark.parametrize("user", [{"token": "a"}, {"username": "a", "password": "b"}, PLUGIN, None])
@pytest.mark.parametrize("scheme", ["http://", ""])
def test_plain_http_gets_no_credentials(plain, scheme, user):
    configure(scheme + plain.address, user)
    for line in ("kubectl get --raw /apis", "martlet scheduler advise", "martlet token list", EXPORT):
        plain.credentials.clear()
        _, text = run(line)
        assert plain.credentials == {None}, text
    assert ("no credentials are sent" in text) == bool(user)
    assert not os.path.exists("ran")


def test_files_with_secrets_are_private(plane, tmp_path):
    configure(plane.url, {"token": "admin-token"})
    output("kubectl create secret generic private --from-literal a=b")
    (tmp_path / "old").write_text("x" * 100_000)
    (tmp_path / "old").chmod(0o666)
    for line in ("martlet-wire export secrets -n default -o new", "martlet-wire export secrets -n default > redirected",
                 "martlet-wire encode -f new -o encoded", "martlet-wire decode -f new -o old",
                 "martlet store snapshot snapshot"):
        output(line)
        assert os.stat(line.split()[-1]).st_mode & 0o777 == 0o600, line
    assert output("martlet-wire decode -f new -o /dev/stdout") == (tmp_path / "old").read_text()
    output("kubectl delete secret private")


def test_sops_secrets_are_rejected(plane):
    configure(plane.url, {"token": "admin-token"})
    save("secret", manifest("Secret", "sops", stringData={"a": "ENC[AES256_GCM,data:AA==]"}, sops={"mac": "ENC[]"}))
    for command in ("submit", "apply --validate=ignore", "encode"):
        status, text = run(f"martlet-wire {command} -f secret")
        assert status != 0 and "sops decrypt" in text
    assert plane.curl("/api/v1/namespaces/default/secrets/sops")[0] == 404
    save("custom", manifest("SopsSecret", "a", apiVersion="example.com/v1", sops={"mac": "ENC[]"}))
    output("martlet-wire encode -f custom -o encoded")


def test_control_characters_of_files_are_escaped(plane):
    configure(plane.url, {"token": "admin-token"})
    node = manifest("Node", CONTROLS, **{CONTROLS: 1})
    save("node", node)
    save("kind", manifest(CONTROLS, "a"))
    for command in ("submit --dry-run", "encode --validate warn -o encoded", "validate", "validate --json",
                    "decode --json"):
        for file in ("node", "kind"):
            assert_escaped(run(f"martlet-wire {command} -f {file}")[1])
    # The twin names the node when it fails to create its Lease, which a shorter command may not wait for.
    twin = "martlet dev --from node -- sh -c 'until grep -q marked log; do sleep 0.1; done' > log 2>&1; cat log"
    for line in ("martlet-wire inspect -f encoded", twin, 'martlet store verify "$NAME"'):
        assert_escaped(run(line, NAME=CONTROLS)[1])
    assert json.loads(output("martlet-wire decode --json -f node")) == node
    text = output("martlet-wire decode -f node")
    assert yaml.safe_load(text) == node
    # YAML counts the marks of the writing direction as printable.
    assert_escaped(text.replace("\u202e", ""))


def test_control_characters_of_servers_are_escaped(plane, plain):
    configure(plain.address, None)
    for line in ("martlet scheduler advise", "martlet token list", "martlet store status", "martlet-wire export"):
        assert_escaped(run(line)[1])
    configure(plane.url, {"token": "admin-token"})
    token = output('martlet token create --description "$TEXT"', TEXT=CONTROLS).strip()
    assert_escaped(output("martlet token list"))
    output(f"martlet token delete {token}")


def test_a_twin_needs_only_nodes_and_pods(plain):
    configure(plain.address, None)
    line = "martlet dev --from .kube/config --simulated-nodes 1 -- true"
    plain.failing = {"/api/v1/secrets"}
    text = output(line)
    assert "secrets cannot be listed" in text and "batch/v1 is unavailable" in text
    assert_escaped(text)
    plain.failing = {"/api/v1/pods"}
    assert run(line)[0] == 1


def test_a_twin_does_not_connect_to_a_node_that_is_added_later():
    with socket.create_server(("127.0.0.1", 0)) as kubelet:
        save("dump", manifest("Node", "copied"))
        save("later/node.json", manifest("Node", "later", status={
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet.getsockname()[1]}}}))
        spec = {"nodeName": "later", "containers": [{"name": "a", "image": "a"}]}
        save("later/pod.json", manifest("Pod", "web", spec=spec))
        _, text = run("martlet dev --from dump -- sh -c 'martlet-wire submit -f later && kubectl logs web'")
        assert "a twin does not connect to 127.0.0.1" in text
        assert not select.select([kubelet], [], [], 0)[0]
