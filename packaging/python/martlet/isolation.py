"""Hides the user's own clusters from a test run and from the commands that it starts."""

import contextlib
import ctypes
import json
import os
import re
import socket
import sys
import tempfile
import types
from collections.abc import Iterator, MutableMapping
from pathlib import Path, PosixPath
from typing import Any

import pytest

from martlet.cluster import ClusterError
from martlet.connection_guard import ConnectionGuard
from martlet.files import BINARY
from martlet.own_clusters import OwnClusters, servers


class Isolation:
    """Until `stack` is closed, every default way to a kubeconfig leads to the current fixture's cluster, or to none."""

    def __init__(self, own: OwnClusters, stack: contextlib.ExitStack) -> None:
        self._own = own
        self._home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="martlet-home-")))
        self._kubeconfig = self._home / ".kube/config"
        self._link_home()
        # Clients with an empty kubeconfig would try localhost:8080. This port refuses all connections.
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self._placeholder = _placeholder(closed.getsockname()[1])
        self._clusters: list[Path] = []
        self._patch = stack.enter_context(pytest.MonkeyPatch.context())
        for name, _ in own.variables:
            self._patch.delenv(name, raising=False)
        self._patch.setenv("HOME", str(self._home))
        self._select()
        self._redirect_constants(own.paths)
        self._guard = ConnectionGuard(own.servers | {closed.getsockname()}, stack)
        # An audit hook cannot be removed.
        self._events = {"subprocess.Popen", "os.posix_spawn", "os.exec", "os.system"}
        stack.callback(self._events.clear)
        sys.addaudithook(self._audit)

    @contextlib.contextmanager
    def using(self, kubeconfig: Path) -> Iterator[None]:
        """Makes a fixture's cluster the current one."""
        self._guard.allow(servers(kubeconfig))
        self._clusters.append(kubeconfig)
        try:
            self._select()
            yield
        finally:
            self._clusters.remove(kubeconfig)
            self._select()

    def _select(self) -> None:
        # A client that a test has imported has the path of that test's cluster.
        self._redirect_constants({os.environ.get("KUBECONFIG", "")} - {"", os.devnull, str(self._kubeconfig)})
        self._kubeconfig.write_bytes(self._clusters[-1].read_bytes() if self._clusters else self._placeholder)
        self._patch.setenv("KUBECONFIG", str(self._clusters[-1] if self._clusters else self._kubeconfig))
        # kr8s would return the client that it has cached for the previous cluster.
        if api := getattr(sys.modules.get("kr8s"), "Api", None):
            getattr(api, "_instances", {}).clear()

    def _link_home(self) -> None:
        """Many programs ignore KUBECONFIG, so the run gets a home directory with everything but ~/.kube."""
        real = Path(os.path.expanduser("~")).absolute()
        self._kubeconfig.parent.mkdir()
        self._kubeconfig.touch(0o600)
        for entry in [*real.glob("*"), *real.glob(".kube/kuberc")]:
            if entry.name != ".kube":
                (self._home / entry.relative_to(real)).symlink_to(entry)

    def _redirect_constants(self, paths: set[str]) -> None:
        """Clients read KUBECONFIG once, into a constant such as KUBE_CONFIG_DEFAULT_LOCATION."""
        for module in list(sys.modules.values()) if paths else []:
            # Reading an attribute of another type may run a lazy import.
            if type(module) is types.ModuleType:
                for name, value in list(vars(module).items()):
                    if type(value) in (str, PosixPath) and str(value) in paths and name.isupper() and "KUBE" in name:
                        self._patch.setattr(module, name, type(value)(self._kubeconfig))

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event not in self._events:
            return
        command, environment = (arguments[0], None) if event == "os.system" else (arguments[1], arguments[-1])
        words = [os.fsdecode(word) for word in ([command] if isinstance(command, str | bytes) else command)]
        # A twin only reads its source.
        if words[:2] != [str(BINARY), "dev"]:
            self._check_command(" ".join(words))
        if environment is not None:
            self._redirect_environment(environment)

    def _check_command(self, command: str) -> None:
        for path in self._own.paths:
            start = r"(?<![\w./-])" if os.sep in path else r"(?i:kubeconfig)[= ]"
            if not path.startswith("~") and re.search(rf"{start}{re.escape(path)}(?![\w./-])", command):
                raise ClusterError(f"{path} is not the test's Martlet cluster: pass martlet_cluster.kubeconfig instead")

    def _redirect_environment(self, environment: MutableMapping[str, str]) -> None:
        """A command's environment may be a copy from before the isolation."""
        if "HOME" not in environment or environment["HOME"] in self._own.homes:
            environment["HOME"] = str(self._home)
        if self._own.paths.intersection(os.fsdecode(environment.get("KUBECONFIG", "")).split(os.pathsep)):
            environment["KUBECONFIG"] = str(self._kubeconfig)
        for name, value in self._own.variables:
            if environment.get(name) == value:
                del environment[name]


def loaded_go_client() -> str | None:
    """Returns a library with client-go in this process. It has its own copy of the environment, and its own sockets."""
    lines = os.fsdecode(Path("/proc/self/maps").read_bytes()).splitlines()
    for path in {line[line.index("/"):] for line in lines if " r-xp " in line and "/" in line}:
        # Not every mapped file is a library.
        with contextlib.suppress(OSError):
            if hasattr(ctypes.CDLL(path, os.RTLD_NOLOAD), "_cgo_topofstack"):
                if b"k8s.io/client-go" in Path(path).read_bytes():
                    return path
    return None


def _placeholder(port: int) -> bytes:
    name = "no-martlet-cluster"
    return json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": name,
        "clusters": [{"name": name, "cluster": {"server": f"https://127.0.0.1:{port}"}}],
        "users": [{"name": name, "user": {"token": name}}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}]}).encode()
