"""Counts the instructions that the server executes for a request, with Callgrind. tools/bench calls this."""
import argparse
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import bulk_stream
import fixtures
import measure
from api import prepare
from server import Server, StartFailed, free_port

COUNT = 400
#: One list costs too little to outweigh the server's background work.
LISTS = 20
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
#: The columns of the table, and the server's flags for each.
COLUMNS = {"similar objects": [], "without recipes": ["--write-recipes", "never"]}

Load = Callable[[int], object]


class CountedServer(Server):
    """The API server alone, under Callgrind."""

    def __init__(self, martlet: str, work: Path, flags: list[str], users: Sequence[str] = (),
                 options: Sequence[str] = ()) -> None:
        self.port = free_port()
        self.dumps = work / "callgrind"
        self.start([
            "valgrind", "-q", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={self.dumps}",
            *options, martlet, "serve", "--data-dir", str(work / "data"), "--listen", f"127.0.0.1:{self.port}",
            "--disable", "controllers,scheduler", *flags], str(work), users)

    def tell(self, *command: str) -> None:
        vgdb = ["vgdb", f"--pid={self.process.pid}", "--max-invoke-ms=0"]
        subprocess.run([*vgdb, *command], check=True, capture_output=True)

    def count(self, load: Callable[[], object]) -> int:
        """Returns the instructions of all threads in user space during `load`."""
        self.tell("zero")
        load()
        self.tell("dump")
        (dump,) = self.dumps.parent.glob(self.dumps.name + ".*")
        (total,) = re.findall(r"^totals: (\d+)$", dump.read_text(), re.MULTILINE)
        dump.unlink()
        return int(total)


def loads(server: Server, work: Path) -> dict[str, Load]:
    """Each load handles COUNT objects, and a list does so LISTS times. Its argument is the number of the round."""
    def send(path: str, body: bytes | None, *headers: str, count: int = COUNT) -> object:
        (work / "body").write_bytes(body or b"")
        return measure.load(server, path, count, headers, body and str(work / "body"), connections=1, streams=32)

    def create(path: str, body: object) -> object:
        return send(path, json.dumps(body).encode(), "Content-Type: application/json")

    def patch(paths: list[str], content_type: str, body: object) -> object:
        file = measure.write(str(work), "body", body)
        return measure.patches(server, str(work), paths, content_type, file, connections=1, streams=32)

    def filled(path: str, body: object) -> list[str]:
        create(path, body)
        return [f"{path}/{item['metadata']['name']}" for item in server.expect("GET", path)["items"]]

    deployment = fixtures.deployment({"generateName": "load-"})
    pods, deployments = filled(measure.PODS, fixtures.POD), filled(DEPLOYMENTS, deployment)
    protobuf = f"Accept: {fixtures.PROTOBUF}"
    batches = bulk_stream.batch() * (COUNT // bulk_stream.BATCH_PODS)
    return {
        "get a pod, JSON": lambda _: send(pods[0], None),
        "get a pod, protobuf": lambda _: send(pods[0], None, protobuf),
        "pod in a list, JSON": lambda _: send(measure.PODS, None, count=LISTS),
        "pod in a list, protobuf": lambda _: send(measure.PODS, None, protobuf, count=LISTS),
        "create a ConfigMap": lambda _: create(measure.CONFIG_MAPS, fixtures.CONFIG_MAP),
        "create a pod": lambda _: create(measure.PODS, fixtures.POD),
        "create a Deployment": lambda _: create(DEPLOYMENTS, deployment),
        "pod in a bulk stream": lambda _: send(bulk_stream.SUBMIT, batches, *bulk_stream.GRPC, count=1),
        "patch a pod's status": lambda number: patch(
            [path + "/status" for path in pods], "application/strategic-merge-patch+json", fixtures.pod_status(number)),
        "apply a Deployment": lambda number: patch(
            [path + "?fieldManager=bench&force=true" for path in deployments], "application/apply-patch+yaml",
            fixtures.deployment({}, number)),
    }


def run(martlet: str, work: Path, column: str) -> dict[str, int]:
    """Returns the instructions for one object, by load."""
    work.mkdir()
    figures: dict[str, int] = {}
    with CountedServer(martlet, work, COLUMNS[column]) as server:
        prepare(server, api_only=True)
        cases = loads(server, work)
        server.tell("instrumentation", "on")
        for title, load in cases.items():
            print(f"{column}: {title}", file=sys.stderr)
            # The first round also does what is done only once.
            load(0)
            objects = COUNT * LISTS if "in a list" in title else COUNT
            figures[title] = server.count(partial(load, 1)) // objects
    return figures


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", required=True, type=Path)
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    # Valgrind would take a minute to read the debug information.
    martlet = str(asked.work / "martlet")
    subprocess.run(["strip", "--strip-debug", "-o", martlet, asked.martlet], check=True)
    os.environ["SWIFT_DETERMINISTIC_HASHING"] = "1"
    try:
        figures = {column: run(martlet, asked.work / str(index), column) for index, column in enumerate(COLUMNS)}
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps(figures))
        return
    print(f"| thousand instructions | {' | '.join(figures)} |\n|---|{'---:|' * len(figures)}")
    for title in next(iter(figures.values())):
        print(f"| {title} |", *(f"{column[title] / 1000:,.0f} |" for column in figures.values()))


if __name__ == "__main__":
    main()
