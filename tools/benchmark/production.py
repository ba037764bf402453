"""Sends a production request mix to Martlet and to kube-apiserver in alternating rounds. tools/bench calls this."""

import argparse
import contextlib
import json
import statistics
import sys
import time
from pathlib import Path
from typing import Any

import idle
import yardstick
from arguments import positive
from etcd import version
from mix import databases, planes
from mix.cluster import Cluster
from mix.session import Session
from mix.traffic import WARM_UP_ROUNDS, Traffic
from process import Process
from server import StartFailed

#: Long enough for watch events, the audit log, and etcd's commit of its database every 0.1 s.
SETTLE_SECONDS = 0.15
BACKGROUND_SAMPLES = 7
ROWS = {
    "cpu_us": "CPU time per request of the mix, us",
    "background_millicores": "CPU between the rounds, millicores",
    "resident_mb": "resident memory after the mix, MB",
    "anonymous_mb": "anonymous memory after the mix, MB",
    "idle_millicores": "CPU of an idle control plane, millicores",
    "idle_resident_mb": "resident memory when idle, MB",
    "idle_anonymous_mb": "anonymous memory when idle, MB",
}


class Side:
    """One of the compared servers, with all its processes."""

    def __init__(self, session: Session, processes: list[Process], martlet: str, seed: int) -> None:
        self.processes = processes
        self.cluster = Cluster(session, seed)
        self.traffic = Traffic(self.cluster, martlet, seed)
        self.background_cores = 0.0
        for _ in range(WARM_UP_ROUNDS):
            self.run_round()
        # Otherwise a slow client would add more of the server's periodic work to each request.
        self.background_cores = statistics.median(self._idle_second() for _ in range(BACKGROUND_SAMPLES))

    def run_round(self) -> float:
        """Returns the CPU time per request in microseconds, including watch events."""
        session = self.cluster.session
        self.cluster.open_watches()
        requests = self.traffic.next_round()
        began = time.monotonic()
        before = self._cpu_seconds()
        session.send(requests)
        session.read_events(SETTLE_SECONDS)
        used = self._cpu_seconds() - before - self.background_cores * (time.monotonic() - began)
        return used * 1e6 / len(requests)

    def _idle_second(self) -> float:
        before = self._cpu_seconds()
        time.sleep(1)
        return self._cpu_seconds() - before

    def _cpu_seconds(self) -> float:
        return float(sum(process.exact_cpu_s for process in self.processes))


def object_sizes(cluster: Cluster) -> dict[str, float]:
    """The mean size of the stored objects as JSON, in KB."""
    kinds = {"pod": cluster.pods, "node": cluster.nodes,
             "Deployment": [one.deployment() for one in cluster.applications],
             "custom object": [databases.database(one) for one in cluster.applications]}
    return {kind: statistics.mean(len(json.dumps(one, separators=(",", ":"))) for one in cluster.read(values)) / 1000
            for kind, values in kinds.items()}


def start(name: str, asked: argparse.Namespace, stack: contextlib.ExitStack) -> tuple[Side, str]:
    """Returns a filled server and its version."""
    print(f"starting and filling {name}", file=sys.stderr)
    servers, processes = planes.start(name == "martlet", asked, asked.work / name, stack)
    session = stack.enter_context(contextlib.closing(Session([server.port for server in servers])))
    return Side(session, processes, asked.martlet, asked.seed), servers[0].expect("GET", "/version")["gitVersion"]


def measure_mix(asked: argparse.Namespace) -> dict[str, Any]:
    with contextlib.ExitStack() as stack:
        sides = {}
        figures: dict[str, Any] = {}
        for name in ("martlet", "kubernetes"):
            sides[name], server_version = start(name, asked, stack)
            figures[name] = {"version": server_version, "rounds_us": []}
        print(f"measuring {asked.rounds} rounds", file=sys.stderr)
        for _ in range(asked.rounds):
            for name, side in sides.items():
                figures[name]["rounds_us"].append(side.run_round())
        for name, side in sides.items():
            # A median would omit Go's garbage collection.
            figures[name] |= {"cpu_us": statistics.mean(figures[name]["rounds_us"]),
                              "background_millicores": side.background_cores * 1000,
                              "resident_mb": sum(process.resident_mb for process in side.processes),
                              "anonymous_mb": sum(process.heap_mb for process in side.processes)}
        return figures | {"object_kb": object_sizes(sides["martlet"].cluster)}


def show(figures: dict[str, Any]) -> None:
    own = figures["martlet"]
    other = figures["kubernetes"]
    print(f"| | Martlet | Kubernetes {other['version']} with {figures['etcd']} | ratio |\n|---|---:|---:|---:|")
    for key, ratio in figures["ratios"].items():
        print(f"| {ROWS[key]} | {own[key]:,.1f} | {other[key]:,.1f} | {ratio:.3f} |")
    ratios = [mine / theirs for mine, theirs in zip(own["rounds_us"], other["rounds_us"], strict=True)]
    print(f"\nThe CPU ratios of the {len(ratios)} rounds are from {min(ratios):.3f} to {max(ratios):.3f}, "
          f"with a median of {statistics.median(ratios):.3f}.")
    print("Mean sizes as JSON:", ", ".join(f"{kind} {size:.0f} KB" for kind, size in figures["object_kb"].items()))
    print(yardstick.sentence(figures["machine"]))


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench production")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--etcd", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute(), required=True)
    parser.add_argument("--members", type=positive, default=1)
    parser.add_argument("--on-etcd", action="store_true")
    parser.add_argument("--rounds", type=positive, default=25)
    parser.add_argument("--idle-seconds", type=positive, default=40)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    planes.check_programs(parser, asked, "apiserver", "controller-manager", "scheduler")
    machine = yardstick.measure(asked.work)
    try:
        figures = measure_mix(asked) | {"machine": machine, "etcd": version(asked.etcd)}
        if asked.members == 1 and not asked.on_etcd:
            print("measuring idle control planes", file=sys.stderr)
            costs = idle.measure(asked.martlet, asked.kubernetes, asked.etcd, asked.work / "idle", asked.idle_seconds)
            for name, cost in costs.items():
                figures[name] |= cost
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    figures["ratios"] = {key: figures["martlet"][key] / figures["kubernetes"][key]
                         for key in ROWS if key in figures["martlet"]}
    if asked.json:
        print(json.dumps(figures))
    else:
        show(figures)


if __name__ == "__main__":
    main()
