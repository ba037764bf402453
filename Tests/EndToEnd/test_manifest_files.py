"""The files and URLs of the commands whose objects go to a cluster: kubectl's, and none is skipped."""

import gzip
import http.server
import json
import os
import threading

import pytest
import yaml

from input_files import encoded, run, save, tar
from kubectl import Kubectl

WRITERS = ["apply", "submit", "encode"]


def settings(name, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}


def text(name, **data):
    return json.dumps(settings(name, **data))


def wire(plane, command, *words, **options):
    return run("martlet-wire", *command.split(), *words, env={"KUBECONFIG": str(plane.kubeconfig)}, **options)


def read(*paths):
    """Returns the names of the objects, in the order in which they are read."""
    objects = run("martlet-wire", "decode", input=run("martlet-wire", "encode", "-f", *paths).stdout).stdout
    return [one["metadata"]["name"] for one in yaml.safe_load_all(objects)]


UNREADABLE = {
    "git-crypt.yaml": b"\0GITCRYPT\0" + bytes(range(256)),
    "git-crypt.pb": b"\0GITCRYPT\0" + bytes(range(256)),
    "vault.yml": "$ANSIBLE_VAULT;1.1;AES256\n6162\n",
    "download.yaml": "404: Not Found",
    "page.json": "<html></html>",
    "untyped.yaml": "metadata: {name: a}\ndata: {}\n",
    "pointer.bin": "version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n",
    "zip.yaml": b"PK\3\4",
    ".hidden.yaml": "{,",
    "link.yaml": ("nowhere",),
}
#: As kubectl does, apply without --atomic fails for these only after it has applied the other files.
WITHOUT_OBJECTS = {"download.yaml", "page.json", "untyped.yaml", "pointer.bin"}


@pytest.mark.parametrize("name", UNREADABLE)
def test_an_unreadable_manifest_is_named_and_nothing_is_sent(plane, tmp_path, name):
    files = {"a.yaml": text("unsent"), name: UNREADABLE[name]}
    is_link = isinstance(UNREADABLE[name], tuple)
    sources = [save(tmp_path / "directory", files)] + ([] if is_link else [save(tmp_path / "archive", tar(files))])
    for command in WRITERS:
        flags = ["--atomic"] if command == "apply" and name in WITHOUT_OBJECTS else []
        for source in sources:
            status = 1 if command == "apply" else 66 if is_link else 65
            done = wire(plane, command, *flags, "-f", source, status=status)
            assert f"{source}/{name}" in done.stderr.decode() and done.stdout == b""
    assert plane.curl("/api/v1/namespaces/default/configmaps/unsent")[0] == 404


def test_a_pipe_in_a_directory_does_not_block(tmp_path):
    os.mkfifo(tmp_path / "a.yaml")
    assert b"a.yaml is not a regular file" in run("martlet-wire", "encode", "-f", tmp_path, status=65).stderr


def test_a_directory_has_the_files_that_kubectl_reads(plane, tmp_path):
    save(tmp_path / "outside", {"a.yaml": text("behind-link"), "b": text("linked")})
    directory = save(
        tmp_path / "deploy",
        {
            ".dot.yaml": text("dot"),
            ".dots/a.yml": text("dots"),
            "B.json": text("capital"),
            "a.yaml": text("plain"),
            "a/z.yaml": text("nested"),
            "a.yaml.gz": gzip.compress(text("compressed").encode()),
            "a.yaml.orig": text("original"),
            "UPPER.YAML": text("upper"),
            "README.md": "# Manifests",
            "comments.yaml": "# none\n",
            "empty.yaml": "",
            "file.yaml": ("../outside/b",),
            "link": ("../outside",),
        },
    )

    def kubectl_reads(*flags):
        return Kubectl(plane)("create", "--dry-run=client", "-oname", "-f", str(directory), *flags).split()

    assert [f"configmap/{name}" for name in read(directory)] == kubectl_reads("-R")
    wire(plane, "apply", "-f", directory)
    stored = set(Kubectl(plane)("get", "configmaps", "-oname").split())
    others = {f"configmap/{name}" for name in ("compressed", "original", "upper", "behind-link", "nested", "dots")}
    assert set(kubectl_reads()) <= stored and not stored & others


def test_encoded_files_are_read_unless_they_repeat_an_object(plane, tmp_path):
    files = {f"a.{end}": encoded(settings(end)) for end in ("bin", "pb")}
    files |= {f"{name}.gz": gzip.compress(encoded(settings(name))) for name in ("b.bin", "b.pb")}
    assert read(save(tmp_path / "out", files)) == ["bin", "pb", "b.bin", "b.pb"]
    assert read(save(tmp_path / "archive", tar({**files, "._a.yaml": b"\0\5\x16\7"}))) == read(tmp_path / "out")
    source = save(tmp_path / "out/a.json", text("pb", version="2"))
    for command in WRITERS:
        said = wire(plane, command, "-f", tmp_path / "out", status=1 if command == "apply" else 65).stderr.decode()
        assert f'{source} and {tmp_path}/out/a.pb both define ConfigMap "pb"' in said
    assert read(tmp_path / "out/a.pb", source) == ["pb", "pb"]


@pytest.fixture
def web():
    """Serves a ConfigMap at each target. The first requests for /dropped and /cut get no complete response."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            is_first = all(target != self.path for target, _ in server.requests)
            server.requests.append((self.path, self.headers["Authorization"]))
            if self.path == "/dropped" and is_first:
                return
            body = text("downloaded").encode()
            self.send_response({"/moved": 301, "/missing": 404}.get(self.path, 200))
            self.send_header("Location", "moved/")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body[:9] if self.path == "/cut" and is_first else body)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests = []
        server.address = f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize(
    ("rest", "targets"),
    [
        ("", ["/"]),
        ("/latest/", ["/latest/"]),
        ("/moved", ["/moved", "/moved/"]),
        ("/a.yaml#part", ["/a.yaml"]),
        ("?ref=a/b@c", ["/?ref=a/b@c"]),
        ("/a%2Fb%20c?x=%2F/", ["/a%2Fb%20c?x=%2F/"]),
        ("/dropped", ["/dropped"] * 2),
        ("/cut", ["/cut"] * 2),
    ],
)
def test_a_url_is_used_as_it_is_written(web, rest, targets):
    assert read(f"http://{web.address}{rest}") == ["downloaded"]
    assert web.requests == [(target, None) for target in targets]


def test_the_password_of_a_url_is_sent_and_not_printed(web):
    assert read(f"http://a:hunter%32@{web.address}/moved") == ["downloaded"]
    assert [login for _, login in web.requests] == ["Basic YTpodW50ZXIy"] * 2
    said = run("martlet-wire", "encode", "-f", f"http://a:hunter2@{web.address}/missing", status=66).stderr.decode()
    assert f"cannot download http://{web.address}/missing (HTTP 404)" in said and "hunter" not in said
