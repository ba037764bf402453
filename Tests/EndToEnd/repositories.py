"""Small repositories for the tests of martlet validate and martlet diff."""
import contextlib
import ctypes
import http.server
import json
import os
import struct
import subprocess
import threading

import pytest

from plane import BIN, CLIENTS
from skips import MACHINE

RENDERERS = CLIENTS / "renderers/bin"
URL = "https://example.com/team/repo.git"
REMOTE = f'[remote "origin"]\n\turl = {URL}\n'
needs_renderers = pytest.mark.clients("renderers")


LANDLOCK_CREATE_RULESET = 444
needs_landlock = pytest.mark.skipif(ctypes.CDLL(None).syscall(LANDLOCK_CREATE_RULESET, 0, 0, 1) < 0,
                                    reason=MACHINE + "has no Landlock")


def hide_landlock():
    """Gives this process a seccomp filter under which the kernel seems to lack Landlock."""
    load_number, jump_if_equal, result, not_implemented, allow = 0x20, 0x15, 0x06, 0x50000 | 38, 0x7FFF0000
    code = [(load_number, 0, 0, 0), (jump_if_equal, 0, 1, LANDLOCK_CREATE_RULESET), (result, 0, 0, not_implemented),
            (result, 0, 0, allow)]
    instructions = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in code))
    set_no_new_privileges, set_seccomp, prctl = 38, 22, ctypes.CDLL(None).prctl
    assert prctl(set_no_new_privileges, 1, 0, 0, 0) == 0
    assert prctl(set_seccomp, 2, struct.pack("HP", len(code), ctypes.addressof(instructions)), 0, 0) == 0


def manifest(kind, name, rest="", version="v1"):
    """`rest` begins at line 5."""
    return f"apiVersion: {version}\nkind: {kind}\nmetadata:\n  name: {name}\n{rest}\n"


def service(name="web", port=80):
    return manifest("Service", name, f"spec:\n  ports:\n  - port: {port}\n    targetPort: 80")


def boat(name="b", rest="", kind="Boat"):
    return manifest(kind, name, rest, "example.com/v1")


def boat_schema(sails_max):
    spec = {"type": "object", "properties": {"sails": {"type": "integer", "maximum": sails_max}}}
    return {"type": "object", "properties": {"spec": spec}}


def boat_definition(sails_max):
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": boat_schema(sails_max)}}
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Boat", "plural": "boats"},
            "versions": [version]}
    return manifest("CustomResourceDefinition", "boats.example.com", f"spec: {json.dumps(spec)}",
                    "apiextensions.k8s.io/v1")


def chart(directory, values="port: 80", **templates):
    """A chart whose Service has the release's name, and its port at line 7."""
    templates = templates or {"service": service("{{ .Release.Name }}", "{{ .Values.port }}")}
    return {f"{directory}/Chart.yaml": f"apiVersion: v2\nname: {directory.split('/')[-1]}\nversion: 1.0.0\n",
            f"{directory}/values.yaml": values,
            **{f"{directory}/templates/{name}.yaml": text for name, text in templates.items()}}


def application(name, path, helm="{}"):
    """An Application of Argo CD that has `helm` at line 10."""
    spec = ("spec:\n  destination: {namespace: shop}\n  source:\n    repoURL: https://example.com/team/repo.git\n"
            f"    path: {path}\n    helm: {helm}")
    return manifest("Application", name, spec, "argoproj.io/v1alpha1")


def write(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(text if isinstance(text, bytes) else text.encode())


def own_source(files):
    """Returns the GitRepository `own` for this repository, if the files refer to one and define none."""
    text = str(files)
    if '"kind": "GitRepository"' not in text or "kind: GitRepository" in text:
        return {}
    return {"own/own.yaml": manifest("GitRepository", "own", f"spec: {{url: '{URL}'}}", "source.toolkit.fluxcd.io/v1")}


class Repository:
    """Has a remote, but no real git directory. Its commands accept what they cannot check, and print all values."""

    flags = {"validate": ["--no-fail-on-unchecked", "--show-values"], "diff": ["--show-values"]}

    def __init__(self, home, files):
        self.home, self.root = home, home / "repository"
        write(self.root, {".git/HEAD": "", ".git/config": REMOTE, **own_source(files), **files})
        (home / "temporary").mkdir()

    def content(self):
        return {path: path.is_file() and path.read_bytes() for path in self.root.rglob("*")}

    def run(self, *words, path=RENDERERS, stdin="", program="martlet-wire", prepare=None, command="validate"):
        """Also checks that the command leaves no files behind, and changes none."""
        before = self.content()
        done = subprocess.run(
            [BIN / program, command, *self.flags.get(command, []), *words], cwd=self.root,
            input=stdin, capture_output=True, text=True,
            env={"PATH": path, "HOME": self.home, "TMPDIR": self.home / "temporary"}, timeout=600,
            preexec_fn=prepare)
        assert not list((self.home / "temporary").glob("martlet-*")) and self.content() == before
        return done

    def findings(self, *words, **options):
        """Returns sorted lines such as `web.yaml:7 invalid-value`, with `?` after a warning."""
        done = self.run(*words, "--json", **options)
        assert done.stdout, done.stderr
        self.report = json.loads(done.stdout)
        print(done.stdout, done.stderr)
        assert done.returncode == min(1, self.report["errors"])
        return sorted(
            f"{one['file'].removeprefix('./')}:{one['line']} {one['rule']}{'?' * (one['severity'] == 'warning')}"
            for one in self.report["findings"])


def git(directory, *words):
    subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@example.com", *words], cwd=directory, check=True,
                   env={"PATH": os.environ["PATH"]})


def initialize(root):
    """Makes a repository a real one, with one commit."""
    (root / ".git/HEAD").unlink()
    for words in (["init", "-q"], ["add", "."], ["commit", "-qma"]):
        git(root, *words)


class Checkout(Repository):
    """A git repository with one commit. Its commands have their default settings."""

    flags = {}

    def __init__(self, home, files):
        super().__init__(home, files)
        initialize(self.root)

    def run(self, *words, path=f"{RENDERERS}:{os.environ['PATH']}", **options):
        return super().run(*words, path=path, **options)

    def diff(self, *words, **options):
        earlier = [] if "--previous" in words else ["--base", "HEAD"]
        return self.run(*words, *earlier, program="martlet", command="diff", **options)


@contextlib.contextmanager
def serving(directory):
    """Yields the URL of a directory, and the list of the requested paths. `/moved/PATH` redirects to `/PATH`."""
    requests = []

    class Handler(http.server.SimpleHTTPRequestHandler):
        def __init__(self, *arguments):
            super().__init__(*arguments, directory=directory)

        def guess_type(self, path):
            return "application/vnd.oci.image.manifest.v1+json" if "/manifests/" in path else super().guess_type(path)

        def do_GET(self):
            requests.append(self.path + " with credentials" * ("Authorization" in self.headers))
            if self.path.startswith("/moved/"):
                self.send_response(302)
                self.send_header("Location", self.path.removeprefix("/moved"))
                self.end_headers()
            else:
                super().do_GET()

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()
