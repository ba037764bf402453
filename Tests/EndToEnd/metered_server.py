"""A server with 2 GB of memory, whose CPU time is measured. No result depends on wall time."""

import atexit
import contextlib
import http.client
import json
import pathlib
import resource
import select
import ssl
import time

from plane import ControlPlane
from production import audit_and_encryption

MEMORY_BYTES = 2 << 30
#: CPU time after which a request, or what the components do about it, counts as endless.
STEP_SECONDS_MAX = 40


class Failure(Exception):
    """The server has broken a guarantee, and must be replaced."""


def limit_memory():
    resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def is_runnable(process):
    for thread in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            if (thread / "stat").read_bytes().rsplit(b") ", 1)[1][:1] in b"RD":
                return True
    return False


class MeteredServer:
    def __init__(self, folder):
        self.plane = ControlPlane(
            folder,
            *("--simulated-nodes", "2", "--unsafe-no-fsync=true", "--request-timeout", "1h"),
            *("--runtime-config", "api/all=true", "--feature-gates", "AllAlpha=true,AllBeta=true"),
            *audit_and_encryption(folder),
        )
        self.plane.options["preexec_fn"] = limit_memory
        self.process = self.plane.start().process
        atexit.register(self.process.kill)
        context = ssl.create_default_context(cafile=self.plane.data / "pki/ca.crt")
        self.connection = http.client.HTTPSConnection(self.plane.url.removeprefix("https://"), context=context)

    def seconds(self):
        """The CPU time of all threads. The clock's ID is the one that clock_getcpuclockid(3) returns."""
        if self.process.poll() is not None:
            errors = (self.plane.folder / "stderr.txt").read_text(errors="replace")[-500:]
            raise Failure(f"the server ended with status {self.process.returncode}: {errors}")
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def peak_megabytes(self):
        return int(pathlib.Path(f"/proc/{self.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10

    def ask(self, method, path, body=None, media="json", accept="application/json"):
        headers = {"Authorization": "Bearer admin-token", "Content-Type": f"application/{media}", "Accept": accept}
        start = self.seconds()
        if self.connection.sock and select.select([self.connection.sock], [], [], 0)[0]:
            self.connection.close()  # The server has closed it.
        try:
            self.connection.request(method, path, body and json.dumps(body, separators=(",", ":")), headers)
            while not select.select([self.connection.sock], [], [], 1)[0]:
                self.check_progress(start, f"{method} {path[:200]}")
            response = self.connection.getresponse()
            text = response.read().decode()
            return response.status, json.loads(text) if text.startswith("{") else {"message": text}
        except (OSError, http.client.HTTPException) as error:
            self.settle()
            raise Failure(f"{method} {path[:200]} got no valid response: {error!r}") from error

    def settle(self):
        """Returns when no thread runs or waits for a core, several times in a row."""
        start = self.seconds()
        idle = 0
        while idle < 3:
            before = self.seconds()
            time.sleep(0.002 if idle else 0.005)
            idle = idle + 1 if self.seconds() - before < 0.0002 and not is_runnable(self.process) else 0
            self.check_progress(start, "a component")

    def check_progress(self, start, subject):
        if self.seconds() - start > STEP_SECONDS_MAX:
            raise Failure(f"{subject} is still busy after {STEP_SECONDS_MAX} s of CPU")

    def wait(self, condition, failure):
        """Polls. Only the time in which the server is idle counts towards the limit."""
        for attempt in range(100):
            if condition():
                return
            self.settle()
            time.sleep(attempt / 100)
        raise Failure(failure)
