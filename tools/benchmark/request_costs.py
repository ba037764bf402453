"""Prints the instructions of six requests of the production mix as JSON, in thousands and with their watch events.

usage: request_costs.py MARTLET DIRECTORY
"""

import contextlib
import json
import os
import re
import socket
import sys
import time
from pathlib import Path

from instructions import CountedServer
from mix.cluster import TOKEN_FILE_LINES, Cluster, server_flags
from mix.session import Request, Session
from mix.traffic import WARM_UP_ROUNDS, Traffic

#: A pattern for the method and the path, and the number of requests in a sample.
REQUESTS = {
    "get a ConfigMap": (r"GET .*/configmaps/", 6),
    "renew a node's Lease": (r"PUT .*/kube-node-lease/", 4),
    "patch a pod's status": (r"PATCH .*/pods/", 1),
    "create a pod": (r"POST .*/pods$", 1),
    "apply a Deployment": (r"PATCH .*/deployments/", 1),
    "update a custom object's status": (r"PUT .*/databases/", 1),
}
#: Cold caches and periodic work only add instructions, so the least of several short samples counts.
#: The first eight pods have no recipe yet.
SAMPLES = 20


def take_count(server: CountedServer) -> int:
    """Returns the instructions since the last call. A connection triggers the dump at once; vgdb takes seconds."""
    with socket.create_connection(("127.0.0.1", server.port)) as connection:
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(1024):
            pass
    total = 0
    for dump in server.dumps.parent.glob(server.dumps.name + ".*"):
        # A dump that is still being written belongs to the next call.
        if found := re.search(r"^totals: (\d+)\n", dump.read_text(), re.MULTILINE):
            total += int(found[1])
            dump.unlink()
    return total


def count(server: CountedServer, session: Session, requests: list[Request]) -> int:
    settle(server)
    take_count(server)
    # Concurrent requests would share work, depending on their timing.
    for request in requests:
        session.send([request])
        settle(server)
    return take_count(server)


def settle(server: CountedServer) -> None:
    """Waits until the watch events and the audit log are written: until no thread runs, several times in a row."""
    idle = 0
    while idle < 4:
        time.sleep(0.005)
        idle += 1
        for status in Path(f"/proc/{server.process.pid}/task").glob("*/stat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
                if status.read_text().rpartition(") ")[2][0] in "RD":
                    idle = 0


def measure(martlet: str, work: Path) -> dict[str, int]:
    os.environ["SWIFT_DETERMINISTIC_HASHING"] = "1"
    samples: dict[str, list[int]] = {title: [] for title in REQUESTS}
    with (CountedServer(martlet, work, server_flags(work), TOKEN_FILE_LINES, ["--dump-before=accept4"]) as server,
          contextlib.closing(Session([server.port])) as session):
        cluster = Cluster(session, seed=1)
        cluster.open_watches()
        traffic = Traffic(cluster, martlet, seed=1)
        for _ in range(WARM_UP_ROUNDS):
            traffic.next_round()
        server.tell("instrumentation", "on")
        for _ in range(SAMPLES):
            cluster.open_watches()
            traffic.repeat_choices()
            requests = traffic.next_round()
            for title, (pattern, size) in REQUESTS.items():
                chosen = [one for one in requests if re.match(pattern, f"{one.method} {one.path}")]
                samples[title].append(count(server, session, chosen[:size]))
        empty = min(count(server, session, []) for _ in range(SAMPLES))
    print(f"samples: {samples}; without a request: {empty}", file=sys.stderr)
    return {title: round((min(samples[title]) - empty) / size / 1000) for title, (_, size) in REQUESTS.items()}


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(json.dumps(measure(sys.argv[1], Path(sys.argv[2])), indent=2))
