"""A machine in namespaces on which the steps of `martlet setup` run within seconds, without systemd and containers."""

import contextlib
import os
import pathlib
import re
import stat
import subprocess
import sys

from booted import child
from namespaces import call
from plane import BIN, ROOT
from waiting import eventually

ENVIRONMENT = {"PATH": "/opt/martlet/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
SHARE = "/opt/martlet/share/martlet/setup"
#: Kills its own process group before the command with the number $left.
INTERRUPTER = "set -T; trap '((--left)) || kill -KILL 0' DEBUG"
#: A host that is reached refuses the connection at once.
PROBE = """
import errno, socket, sys
for address in sys.argv[1:]:
    with socket.socket() as client:
        client.settimeout(0.05)
        if client.connect_ex((address, 9)) == errno.ECONNREFUSED:
            print(address)
"""
LISTEN = """
import socket, sys
listener = socket.socket(type=socket.SOCK_STREAM if sys.argv[2] == "TCP" else socket.SOCK_DGRAM)
listener.bind(("", int(sys.argv[1])))
if sys.argv[2] == "TCP":
    listener.listen()
print(flush=True)
sys.stdin.read()
"""


class UsedMachine(contextlib.ExitStack):
    def __init__(self, directory: pathlib.Path) -> None:
        super().__init__()
        script = pathlib.Path(__file__).resolve().with_suffix(".sh")
        namespaces = ("--mount", "--pid", "--net", "--uts", "--cgroup")
        sources = ((BIN / "martlet").resolve(), ROOT / "packaging/setup")
        first = child(self.hold("unshare", *namespaces, "--fork", "--kill-child", "bash", script, directory, *sources))
        self.enter = ["nsenter", "--target", str(first), *namespaces]
        #: For programs of this host.
        self.on_network = ["nsenter", "--target", str(first), "--net"]
        self.root = pathlib.Path(f"/proc/{first}/root")
        (self.root / "run/interrupter").write_text(INTERRUPTER)

    def hold(self, *words: str | pathlib.Path) -> int:
        """Starts a process that prints a line when it is ready, and ends with its standard input."""
        process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=ENVIRONMENT)
        assert self.enter_context(process).stdout.readline()
        return process.pid

    def run(self, script: str, killed_after: int = 0) -> subprocess.CompletedProcess[str]:
        """`killed_after` counts the commands of a shell."""
        settings = ["BASH_ENV=/run/interrupter", f"left={killed_after}"] if killed_after else []
        words = [*self.enter, "setsid", "--wait", "env", *settings, "bash", "-ec", script]
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=ENVIRONMENT)

    def __call__(self, script: str) -> str:
        done = self.run(script)
        assert done.returncode == 0, done
        return done.stdout

    def listen(self, port: str) -> None:
        self.hold(*self.on_network, sys.executable, "-Sc", LISTEN, *port.split("/"))

    def reached_by_pod(self, *addresses: str) -> list[str]:
        return self.reached_from("pod", *addresses)

    def reached_from(self, name: str, *addresses: str) -> list[str]:
        return call("nsenter", f"--net={self.root}/run/netns/{name}", sys.executable, "-Sc", PROBE, *addresses).split()

    def serve(self) -> None:
        """Starts an API server, which ends with the machine."""
        self("martlet serve --data-dir /run/data --listen 127.0.0.1:7443 --disable controllers,scheduler &>/run/out &")
        eventually(lambda: re.search(r"(?m)^ready", (self.root / "run/out").read_text()))

    def files(self) -> dict[str, tuple]:
        """Everything that differs from the host's files, including deletions."""
        written = self.root / "run/written"
        found = {}
        for parent, directories, names in os.walk(written):
            for path in (pathlib.Path(parent, name) for name in directories + names):
                name, status = f"/{path.relative_to(written)}", path.lstat()
                facts = (oct(status.st_mode), status.st_uid, status.st_gid)
                if stat.S_ISLNK(status.st_mode):
                    found[name] = (*facts, os.readlink(path))
                elif stat.S_ISREG(status.st_mode):
                    found[name] = (*facts, status.st_nlink, path.read_bytes())
                elif not (os.path.isdir(name) and os.stat(name).st_mode == status.st_mode):
                    found[name] = facts
        return found

    def rules(self, table: str = "ruleset") -> list[str]:
        """Without what iptables leaves of any table that it has used: empty chains that accept everything."""
        text = self(f"nft --stateless list {table}")
        text = re.sub(r"\tchain \w+ \{\n[^\n]* policy accept;\n\t\}\n", "", text)
        return [line for line in re.sub(r"table \w+ \w+ \{\s*\}", "", text).splitlines() if line]

    def state(self) -> dict[str, object]:
        return self.files() | {
            "rules": self.rules(),
            "routes": self("ip -4 route show table all"),
            "mounts": self("cut -d ' ' -f 2 /proc/mounts").split(),
            "sysctls": self("cd /proc/sys/net/ipv4; grep -r . ip_forward conf").split(),
        }
