"""A temporary cluster, which `martlet dev` runs."""

from __future__ import annotations

import contextlib
import itertools
import os
import select
import signal
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import IO, TYPE_CHECKING

from martlet.files import BINARY

if TYPE_CHECKING:
    from martlet.bulk import Client

FilePath = str | os.PathLike[str]

# `martlet dev` exits with this command. The command also exits if this process is killed, which closes its input.
_WAITING_COMMAND = ["/bin/sh", "-c", 'printf "%s\\n" "$KUBECONFIG"; read -r _; exit 0']


class ClusterError(Exception):
    """A cluster did not start or come to rest, exited early, or rejected manifests. The message has the reason."""


class Cluster:
    """An API server with controllers, a scheduler and simulated nodes, on a free port and in a temporary directory.

    The constructor returns when the nodes are ready and the manifests are applied. Use the cluster in a `with`
    statement, or call `stop`.

    Args:
        nodes: The number of simulated nodes.
        strict: Whether pods that a kubelet would not start stay pending. By default they do, except in a twin.
        apply: Files and directories with manifests.
        faults: Clients whose user name or User-Agent begins with this get API faults, which `log` lists.
            `stop` fails if none was injected.
        fault_seed: Selects the faults. Run six consecutive seeds.
        flags: Further flags of `martlet dev`, such as `["--node-cpu", "16"]`.
        timeout: Seconds that the start and the stop may take.
    """

    #: The administrator's kubeconfig file.
    kubeconfig: Path

    def __init__(self, *, nodes: int = 3, strict: bool | None = None, apply: FilePath | Iterable[FilePath] = (),
                 faults: str | None = None, fault_seed: int | None = None, flags: Iterable[str] = (),
                 timeout: float = 120) -> None:
        if isinstance(flags, str):
            raise TypeError(f"flags takes a list of arguments, such as {flags.split()!r}")
        words = [f"--simulated-nodes={nodes}", *flags]
        if strict is not None:
            words.append("--simulated-strict" if strict else "--no-simulated-strict")
        words += [f"--apply={os.path.abspath(path)}" for path in as_paths(apply)]
        words += [f"--{name}={value}" for name, value in (("faults", faults), ("fault-seed", fault_seed))
                  if value is not None]
        self._timeout = timeout
        self._last_log = ""
        self._clients: list[Client] = []
        self._log: IO[bytes] = tempfile.TemporaryFile("a+b")
        # In its own session, Ctrl-C does not stop the cluster before the caller has cleaned up.
        self._process = subprocess.Popen(
            [BINARY, "dev", *words, "--", *_WAITING_COMMAND], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=self._log, bufsize=0, start_new_session=True)
        try:
            self.kubeconfig = self._wait_for_kubeconfig()
        except BaseException:
            self._process.terminate()
            self._release()
            raise

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def log(self) -> str:
        """The warnings and errors that the control plane has logged. After `stop`, also the count of faults."""
        if self._log.closed:
            return self._last_log
        # The server shares the file's offset, so reading must not move it.
        descriptor = self._log.fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def apply(self, *paths: FilePath, namespace: str | None = None) -> None:
        """Applies the manifests in files and directories with `martlet-wire apply --force-conflicts -R`.

        A directory with a kustomization is rendered with the kustomize or kubectl on the PATH.

        Raises:
            ClusterError: An object was rejected. The message has its file and line.
        """
        words = ["martlet-wire", "apply", "--force-conflicts", "--kubeconfig", str(self.kubeconfig)]
        words += ["--namespace", namespace] if namespace else []
        for is_rendered, group in itertools.groupby(map(os.path.abspath, paths), _is_kustomization):
            for source in [["-k", path] for path in group] if is_rendered else [["-R", "-f", *group]]:
                done = subprocess.run([*words, *source], executable=BINARY, stdin=subprocess.DEVNULL,
                                      capture_output=True, text=True, errors="replace")
                if done.returncode:
                    raise ClusterError(done.stderr.strip())

    def settle(self, *, namespace: str | None = None, seconds: float = 3, timeout: float | None = None,
               ignore: str | Iterable[str] = ()) -> None:
        """Waits until no object has changed for `seconds`, as `martlet settle` does.

        What it has not checked, and earlier rejected writes, go to `log`.

        Args:
            timeout: By default, a minute or three times `seconds`, whichever is longer.
            ignore: Values of `--ignore`, such as ".status.lastSeen".

        Raises:
            ClusterError: The cluster is not at rest within `timeout` seconds. The message says what keeps changing.
        """
        __tracebackhide__ = True
        timeout = max(60, 3 * seconds) if timeout is None else timeout
        if timeout <= seconds:
            raise ClusterError(f"timeout must be longer than seconds={seconds:g}")
        words = ["settle", "--kubeconfig", str(self.kubeconfig), f"--for={seconds:g}s", f"--timeout={timeout:g}s"]
        words += ["--namespace", namespace] if namespace else []
        words += [f"--ignore={rule}" for rule in ([ignore] if isinstance(ignore, str) else ignore)]
        done = subprocess.run([BINARY, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              errors="replace")
        if done.returncode:
            raise ClusterError(done.stdout.strip() or done.stderr.strip())
        notes = [line for line in done.stdout.splitlines() if line and not line.startswith("At rest")]
        os.write(self._log.fileno(), "".join(f"settle: {line}\n" for line in notes).encode())

    def bulk(self) -> Client:
        """Returns an administrator's client of the bulk service, which is closed with the cluster."""
        # Importing gRPC takes longer than starting a cluster.
        from martlet.bulk import Client

        self._clients.append(Client(self.kubeconfig))
        return self._clients[-1]

    def stop(self) -> None:
        """Stops the cluster and removes its files. Does nothing if it is stopped.

        Raises:
            ClusterError: The control plane had exited early or did not stop in time, or `faults` injected none.
        """
        __tracebackhide__ = True
        if self._log.closed:
            return
        for client in self._clients:
            client.close()
        log = self._release()
        if self._process.returncode:
            raise ClusterError(f"martlet dev exited with status {self._process.returncode}: {log}")

    def _wait_for_kubeconfig(self) -> Path:
        output = self._process.stdout
        assert output is not None
        poller = select.poll()
        poller.register(output, select.POLLIN)
        if not poller.poll(self._timeout * 1000):
            raise ClusterError(f"the cluster was not ready after {self._timeout} seconds: {self.log.strip()}")
        line = output.readline()
        if not line:
            raise ClusterError(f"the cluster did not start: {self.log.strip()}")
        return Path(os.fsdecode(line.removesuffix(b"\n")))

    def _release(self) -> str:
        """Waits until the process has exited, and returns its log."""
        try:
            self._process.communicate(b"\n", self._timeout)
        except subprocess.TimeoutExpired:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.communicate()
        with self._log:
            self._last_log = self.log
        return self._last_log.strip()


def as_paths(paths: FilePath | Iterable[FilePath]) -> list[FilePath]:
    """Returns one path or several as a list."""
    return [paths] if isinstance(paths, str | os.PathLike) else list(paths)


def _is_kustomization(path: str) -> bool:
    return any(Path(path, name).is_file() for name in ("kustomization.yaml", "kustomization.yml", "Kustomization"))
