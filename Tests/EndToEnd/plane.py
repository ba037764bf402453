"""A control plane that a test starts, asks, stops and kills. Needs Python's own library only.

MARTLET_BIN is the folder with the built programs.
"""
import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import ssl
import stat
import subprocess
import tempfile

from evidence import note_response, open_log
from waiting import PATIENCE_SECONDS

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BIN = pathlib.Path(os.environ.get("MARTLET_BIN", ROOT / ".build/debug"))
#: A build has them next to the binary, and an installation under its prefix.
STRATEGIES = (BIN if (BIN / "lib").exists() else BIN.parent) / "lib/martlet/plugins"
CLIENTS = pathlib.Path(os.environ.get("MARTLET_CLIENTS", ROOT / ".build/clients"))
TOKENS = """admin-token,admin,1,"system:masters"
nobody-token,nobody,2,"visitors"
"""
#: With the default, a busy machine causes elections.
ELECTION_TIMEOUT = "--election-timeout=2000"
API_ONLY = ("--disable", "controllers,scheduler")
UNVERIFIED = ssl._create_unverified_context()

# With `user` or `preexec_fn`, Popen forks. gRPC would restart its threads in the child, and they abort it if they
# run after Popen has closed their descriptors.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"


def ordinary_user():
    """What makes Popen start a program as nobody, if the tests run as root: martlet needs no rights
    of root's. Nothing if nobody may not even read the program, as in a checkout in /root."""
    program = (BIN / "martlet").resolve()
    readable = all(path.stat().st_mode & stat.S_IXOTH for path in [program, *program.parents])
    return {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 and readable else {}


def hand_over(folder, user):
    """Makes a folder and all that is in it the user's, and lets the user pass to it."""
    temporary = pathlib.Path(tempfile.gettempdir()).resolve()
    for parent in folder.resolve().parents:
        if temporary in parent.parents:
            parent.chmod(parent.stat().st_mode | stat.S_IXGRP | stat.S_IXOTH)
    for inner, folders, files in os.walk(folder):
        for name in ["", *folders, *files]:
            with contextlib.suppress(FileNotFoundError):  # What another server has just removed.
                os.chown(os.path.join(inner, name), user, user, follow_symlinks=False)


def make_key_and_certificate(folder, name):
    key, certificate = folder / f"{name}.key", folder / f"{name}.crt"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-days", "2", "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", key, "-out", certificate], check=True, capture_output=True)
    return key, certificate


class ControlPlane:
    """A running martlet on a data directory of its own. It runs as an ordinary user."""

    #: All that were made, so that a test that fails leaves none behind.
    made = []
    #: For servers that expect other members. tools/faults/stress keeps the defaults.
    member_flags = ()

    def __init__(self, folder, *flags):
        self.folder, self.flags, self.process = folder, flags, None
        self.made.append(self)
        self.options = ordinary_user()
        # The backtrace of a crash takes most of a minute in a build for tests.
        self.environment = {"SWIFT_BACKTRACE": "enable=no"}
        self.tokens = folder / "tokens.csv"
        self.tokens.write_text(TOKENS)
        self.data = folder / "data"

    def start(self):
        """Returns when it says that it is ready."""
        self.launch()
        line = self.process.stdout.readline()
        match = re.match(r"ready (\S+) kubeconfig=(\S+) after ([\d.]+) s$", line.strip())
        assert match, f"said {line!r}; errors: {(self.folder / 'stderr.txt').read_text()[-2000:]}"
        self.url, self.kubeconfig, seconds = match.groups()
        self.ready_seconds = float(seconds)
        return self

    def start_and_kill(self, after_seconds):
        """Starts it and kills it, most likely before it is ready."""
        self.launch()
        try:
            status = self.process.wait(after_seconds)
            raise AssertionError(f"ended with {status}: {(self.folder / 'stderr.txt').read_text()[-2000:]}")
        except subprocess.TimeoutExpired:
            self.kill()

    def launch(self):
        with open_log(self.folder / "stderr.txt") as errors:
            if "user" in self.options:
                for folder in (self.folder, self.data):  # A test may have its data elsewhere.
                    hand_over(folder, self.options["user"])
            self.process = subprocess.Popen(
                [BIN / "martlet", "serve", "--data-dir", self.data,
                 *(() if "--listen" in self.flags else ("--listen", "127.0.0.1:0")),
                 *(self.member_flags if {"--initial-cluster", "--peer-listen"} & {*self.flags} else ()),
                 "--token-auth-file", self.tokens, *self.flags],
                stdout=subprocess.PIPE, stderr=errors, text=True,
                env={**os.environ, **self.environment}, **self.options)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(PATIENCE_SECONDS)

    def kill(self):
        """As kill -9 and the kernel's out-of-memory killer do it."""
        self.process.kill()
        self.process.wait()

    def curl(self, path, *flags, token="admin-token"):
        """The status and body of a request made by curl."""
        out = subprocess.run(
            ["curl", "-sk", "-w", "\n%{http_code}", "-H", f"Authorization: Bearer {token}", *flags,
             self.url + path], capture_output=True, text=True, check=True).stdout
        note_response(f"curl {path}", out)
        body, status = out.rsplit("\n", 1)
        return int(status), body

    def get(self, path):
        connection = http.client.HTTPSConnection(self.url.removeprefix("https://"), context=UNVERIFIED)
        with contextlib.closing(connection):
            connection.request("GET", path, headers={"Authorization": "Bearer admin-token"})
            response = connection.getresponse()
            body = response.read().decode()
        note_response(f"GET {path}: {response.status}", body)
        assert response.status == 200, body
        return json.loads(body)
