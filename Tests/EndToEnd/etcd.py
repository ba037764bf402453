"""A real etcd that a test starts, pauses and kills. tools/lib/clients.sh fetches two versions from Debian."""
import json
import os
import shutil
import signal
import subprocess
import urllib.request

from clients import fetch
from evidence import open_log
from members import free_ports
from plane import ControlPlane
from waiting import PATIENCE_SECONDS, eventually

VERSIONS = ("3.4", "3.5")


class Etcd:
    """One or several members, each on ports of its own.

    With `pki`, a folder with ca.crt and the pairs server and client, clients need a certificate."""

    def __init__(self, folder, version="3.5", members=1, flags=(), pki=None):
        self.folder, self.version, self.flags, self.scheme, self.identity = folder, version, [*flags], "http", []
        if pki:
            self.scheme = "https"
            self.flags += ["--cert-file", pki / "server.crt", "--key-file", pki / "server.key", "--client-cert-auth",
                           "--trusted-ca-file", pki / "ca.crt"]
            self.identity = ["--cacert", pki / "ca.crt", "--cert", pki / "client.crt", "--key", pki / "client.key"]
        self.programs = fetch(f"etcd-{version}")
        ports = free_ports(2 * members)
        self.clients, self.peers = ports[:members], ports[members:]
        self.processes = [None] * members
        for member in range(members):
            self.start(member)
        self.wait()

    @property
    def urls(self):
        return ",".join(f"{self.scheme}://127.0.0.1:{port}" for port in self.clients)

    def identity_flags(self, member):
        peers = [f"http://127.0.0.1:{port}" for port in self.peers]
        return ["--name", f"m{member}", "--data-dir", self.folder / f"etcd-{member}",
                "--initial-advertise-peer-urls", peers[member],
                "--initial-cluster", ",".join(f"m{number}={peer}" for number, peer in enumerate(peers))]

    def start(self, member=0, *flags):
        client = f"{self.scheme}://127.0.0.1:{self.clients[member]}"
        with open_log(self.folder / f"etcd-{member}.txt") as output:
            self.processes[member] = subprocess.Popen(
                [self.programs / "etcd", *self.identity_flags(member),
                 "--listen-client-urls", client, "--advertise-client-urls", client,
                 "--listen-peer-urls", f"http://127.0.0.1:{self.peers[member]}", *self.flags, *flags],
                stdout=output, stderr=output)

    def restore(self, snapshot, *flags):
        """Replaces the data of the only member. The cluster keeps its ID."""
        self.kill()
        shutil.rmtree(self.folder / "etcd-0")
        self.ctl("snapshot", "restore", snapshot, *self.identity_flags(0), *flags)
        self.start()
        self.wait()

    def add_learner(self):
        client, peer = free_ports(2)
        self.ctl("member", "add", f"m{len(self.peers)}", "--learner", "--peer-urls", f"http://127.0.0.1:{peer}")
        self.clients.append(client)
        self.peers.append(peer)
        self.processes.append(None)
        self.start(len(self.peers) - 1, "--initial-cluster-state", "existing")

    def put(self, key, value):
        self.ctl("put", key, stdin=value)

    def metric(self, prefix):
        """The first sample of the first member whose name and labels begin so."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.clients[0]}/metrics") as page:
            return next(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(prefix))

    @property
    def revision(self):
        return json.loads(self.ctl("get", "x", "-w", "json"))["header"]["revision"]

    def wait(self):
        eventually(lambda: self.run("endpoint", "health").returncode == 0)

    def run(self, *words, urls=None, stdin=None):
        return subprocess.run(
            [self.programs / "etcdctl", "--endpoints", urls or self.urls, *self.identity, *map(str, words)], input=stdin,
            capture_output=True, env={**os.environ, "ETCDCTL_API": "3"}, timeout=PATIENCE_SECONDS)

    def ctl(self, *words, **options):
        """Standard output of a call that succeeds."""
        limits = (f"--{name}-timeout={PATIENCE_SECONDS}s" for name in ("dial", "command", "keepalive"))
        done = self.run(*limits, *words, **options)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout.decode(errors="replace")

    def get(self, *words):
        return json.loads(self.ctl("get", *words, "-w", "json")).get("kvs", [])

    def keys(self, prefix):
        return [key for key in self.ctl("get", "--prefix", prefix, "--keys-only").splitlines() if key]

    def pause(self, member=0):
        self.processes[member].send_signal(signal.SIGSTOP)

    def resume(self, member=0):
        self.processes[member].send_signal(signal.SIGCONT)

    def kill(self, member=0):
        self.processes[member].kill()
        self.processes[member].wait()

    def stop(self):
        for process in self.processes:
            if process.poll() is None:
                process.kill()
                process.wait()


def serve(folder, etcd, *flags, keys_of=None):
    folder.mkdir(exist_ok=True)
    if keys_of:
        shutil.copytree(keys_of.data / "pki", folder / "data/pki")
    return ControlPlane(folder, "--etcd-servers", etcd.urls, *flags).start()
