"""Martlet's commands read a kubeconfig as kubectl does: both get the same file, and must have the same result."""

import base64
import contextlib
import copy
import json
import os
import select
import socket
import socketserver
import subprocess
import sys
import threading

import pytest
import yaml

from kubectl import kubectl_program
from plane import BIN
from waiting import PATIENCE_SECONDS

EXEC_VERSION = "client.authentication.k8s.io/v1"
PLUGIN = f"""#!{sys.executable}
import json, os, sys
asked = json.loads(os.environ["KUBERNETES_EXEC_INFO"])
assert asked["spec"]["cluster"]["server"].startswith("https://") and os.environ["GREETING"] == "hello"
print(json.dumps({{"apiVersion": asked["apiVersion"], "kind": "ExecCredential", "status": json.loads(sys.argv[1])}}))
"""


@pytest.fixture
def config(plane):
    """The administrator's kubeconfig."""
    with open(plane.kubeconfig) as file:
        return yaml.safe_load(file)


def user(config):
    return config["users"][0]["user"]


def cluster(config):
    return config["clusters"][0]["cluster"]


def save(path, config):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(yaml.safe_dump(config))
    return str(path)


def run(folder, words, environment):
    clean = {"PATH": os.environ["PATH"], "HOME": str(folder / "home"), **environment}
    return subprocess.run(
        words, cwd=folder, env=clean, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=PATIENCE_SECONDS
    )


def create(plane, folder, *flags, **environment):
    """Creates a ConfigMap with kubectl and one with martlet-wire. Returns their namespace, or None if both fail."""
    results = []
    commands = [kubectl_program(), "create", "--validate=false"], [BIN / "martlet-wire", "submit"]
    for number, words in enumerate(commands):
        name = f"{folder.name}-{number}-{os.urandom(3).hex()}".replace("_", "-").lower()
        file = save(folder / "map.yaml", {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
        done = run(folder, [*words, "-f", file, *flags], environment)
        found = plane.get(f"/api/v1/configmaps?fieldSelector=metadata.name={name}")["items"]
        assert bool(found) == (done.returncode == 0), done.stderr
        results.append((found[0]["metadata"]["namespace"] if found else None, done.stderr))
    assert results[0][0] == results[1][0], results
    return results[0][0]


def test_contexts_have_namespaces(plane, config, tmp_path):
    other = copy.deepcopy(config["contexts"][0]) | {"name": "other"}
    other["context"]["namespace"] = "kube-public"
    config["contexts"].append(other)
    save(tmp_path / "home/.kube/config", config)
    assert create(plane, tmp_path) == "default"
    assert create(plane, tmp_path, "--context", "other") == "kube-public"
    assert create(plane, tmp_path, "--context", "other", "-n", "kube-system") == "kube-system"
    assert create(plane, tmp_path, "--context", "missing") is None


def test_the_first_of_several_files_wins_and_paths_are_relative_to_their_file(plane, config, tmp_path):
    name = config["users"][0]["name"]
    first = save(tmp_path / "a/config", {"current-context": config["current-context"]})
    second = save(tmp_path / "b/config", {"users": [{"name": name, "user": {"tokenFile": "token"}}]})
    (tmp_path / "b/token").write_text("admin-token")
    (tmp_path / "empty").write_text("")
    third = save(
        tmp_path / "c/config",
        config | {"current-context": "missing", "users": [{"name": name, "user": {"token": "x"}}]},
    )
    assert (
        create(plane, tmp_path, KUBECONFIG=f"{first}::{tmp_path}/missing:{tmp_path}/empty:{second}:{third}")
        == "default"
    )


@pytest.mark.parametrize(("groups", "expected"), [([], None), (["system:masters"], "default")])
def test_impersonation(plane, config, tmp_path, groups, expected):
    user(config).update(
        {"as": "somebody", "as-groups": groups, "as-uid": "1", "as-user-extra": {"example.com/a": ["b"]}}
    )
    file = save(tmp_path / "config", config)
    assert create(plane, tmp_path, KUBECONFIG=file) == expected
    for words in (["store", "status"], ["token", "list"]):
        assert (run(tmp_path, [BIN / "martlet", *words], {"KUBECONFIG": file}).returncode == 0) == bool(expected)


@pytest.mark.parametrize("kind", ["token", "certificate", "nothing"])
def test_credential_plugins(plane, config, tmp_path, kind):
    pair = {
        f"client{name.title()}Data": base64.b64decode(user(config)[f"client-{name}-data"]).decode()
        for name in ("certificate", "key")
    }
    status = {"token": {"token": "admin-token", "expirationTimestamp": "2999-01-01T00:00:00Z"}, "certificate": pair}
    config["users"][0]["user"] = {
        "exec": {
            "apiVersion": EXEC_VERSION,
            "command": "./plugin",
            "args": [json.dumps(status.get(kind, {}))],
            "env": [{"name": "GREETING", "value": "hello"}],
            "provideClusterInfo": True,
            "interactiveMode": "Never",
        }
    }
    file = save(tmp_path / "a/config", config)
    (tmp_path / "a/plugin").write_text(PLUGIN)
    (tmp_path / "a/plugin").chmod(0o755)
    assert create(plane, tmp_path, KUBECONFIG=file) == (None if kind == "nothing" else "default")
    assert (run(tmp_path, [BIN / "martlet", "token", "list"], {"KUBECONFIG": file}).returncode == 0) == (
        kind != "nothing"
    )


def test_a_missing_plugin_is_named_with_its_hint(config, tmp_path):
    config["users"][0]["user"] = {
        "exec": {"apiVersion": EXEC_VERSION, "command": "no-such-login", "installHint": "Install it."}
    }
    done = run(
        tmp_path, [BIN / "martlet", "console", "--no-browser"], {"KUBECONFIG": save(tmp_path / "config", config)}
    )
    assert done.returncode != 0 and "no-such-login" in done.stderr and "Install it." in done.stderr


def test_a_server_need_not_be_verified(plane, config, tmp_path):
    del cluster(config)["certificate-authority-data"]
    assert create(plane, tmp_path, KUBECONFIG=save(tmp_path / "config", config)) is None
    cluster(config)["insecure-skip-tls-verify"] = True
    assert create(plane, tmp_path, KUBECONFIG=save(tmp_path / "config", config)) == "default"


@contextlib.contextmanager
def proxy_to(port):
    """Yields the URL of an HTTP proxy that connects every client to the server."""

    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self):
            while self.rfile.readline().strip():
                pass
            with socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(OSError):
                self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
                while data := (source := select.select([server, self.request], [], [])[0][0]).recv(65536):
                    (self.request if source is server else server).sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{proxy.server_address[1]}"
        proxy.shutdown()


@pytest.mark.parametrize("source", ["proxy-url", "HTTPS_PROXY"])
def test_proxies(plane, config, tmp_path, source):
    cluster(config).update({"server": "https://cluster.invalid:6443", "tls-server-name": "localhost"})
    with proxy_to(int(plane.url.rsplit(":", 1)[1])) as url:
        environment = {source: url} if source == "HTTPS_PROXY" else {}
        cluster(config).update({} if environment else {source: url})
        environment["KUBECONFIG"] = save(tmp_path / "config", config)
        assert create(plane, tmp_path, **environment) == "default"
        assert run(tmp_path, [BIN / "martlet", "token", "list"], environment).returncode == 0
