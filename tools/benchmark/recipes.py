"""Measures what recipes save with the production settings, in alternating rounds. tools/bench calls this."""

import argparse
import contextlib
import json
import re
import statistics
import sys
from pathlib import Path

from arguments import positive
from fixtures import PROTOBUF
from mix.cluster import ADMIN, TOKEN_FILE_LINES, Cluster, create, server_flags
from mix.objects import Application, Object, new
from mix.session import JSON, Request, Session
from mix.traffic import encode
from process import Process
from production import SETTLE_SECONDS
from server import Server, StartFailed

#: The similar pods or Jobs of a round. Each round has another application.
REPLICAS = 200


def job(application: Application, suffix: str) -> Object:
    spec = application.pod_spec | {"restartPolicy": "Never"}
    return new("batch/v1", "Job", f"{application.name}-{suffix}", application.namespace,
               spec={"template": {"metadata": {"labels": application.labels}, "spec": spec}})


def writes(cluster: Cluster, number: int) -> dict[str, list[Request]]:
    """The writes of a round. Kubernetes warns about the repeated port names of several containers."""
    applications = [one for one in cluster.applications if len(one.pod_spec["containers"]) == 1]
    application = applications[number % len(applications)]
    suffixes = [f"r{number}-{replica}" for replica in range(REPLICAS)]
    controller = cluster.replica_set_controller
    return {"create a pod": [create(controller, application.pod(one), PROTOBUF) for one in suffixes],
            "create a Job": [create(ADMIN, job(application, one), JSON) for one in suffixes]}


class Side:
    """A filled server, and for each round the CPU time of a write and the share that followed a recipe."""

    def __init__(self, asked: argparse.Namespace, use: str, stack: contextlib.ExitStack) -> None:
        print(f"starting and filling a server with --write-recipes={use}", file=sys.stderr)
        work = asked.work / use
        work.mkdir()
        flags = [*server_flags(work), f"--write-recipes={use}"]
        server = stack.enter_context(Server(asked.martlet, work, True, flags, TOKEN_FILE_LINES))
        stack.callback(server.process.kill)
        self.martlet = asked.martlet
        self.server = server
        self.process = Process(server.process.pid)
        self.cluster = Cluster(stack.enter_context(contextlib.closing(Session([server.port]))), asked.seed)
        self.rounds_us: dict[str, list[float]] = {}
        self.shares: dict[str, list[float]] = {}

    def followed_count(self) -> float:
        _, metrics = self.server.request("GET", "/metrics")
        return sum(map(float, re.findall(rb"^martlet_recipe_writes_total (.*)", metrics, re.MULTILINE)))

    def run_round(self, number: int) -> None:
        session = self.cluster.session
        self.cluster.open_watches()
        for title, requests in writes(self.cluster, number).items():
            encode(requests, self.martlet)
            followed = self.followed_count()
            before = self.process.exact_cpu_s
            session.send(requests)
            session.read_events(SETTLE_SECONDS)
            self.rounds_us.setdefault(title, []).append((self.process.exact_cpu_s - before) * 1e6 / len(requests))
            self.shares.setdefault(title, []).append((self.followed_count() - followed) / len(requests))


def measure(asked: argparse.Namespace) -> dict[str, dict[str, float]]:
    with contextlib.ExitStack() as stack:
        general = Side(asked, "never", stack)
        learning = Side(asked, "repeated", stack)
        print(f"measuring {asked.rounds} rounds", file=sys.stderr)
        for number in range(asked.rounds):
            general.run_round(number)
            learning.run_round(number)
    return {title: {"without_us": statistics.median(general.rounds_us[title]), "with_us": statistics.median(rounds),
                    "share": statistics.mean(learning.shares[title]),
                    "ratio": statistics.median(a / b for a, b in zip(rounds, general.rounds_us[title], strict=True))}
            for title, rounds in learning.rounds_us.items()}


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench recipes")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--rounds", type=positive, default=8)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    try:
        figures = measure(asked)
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps(figures))
        return
    print("| CPU time, us | without recipes | with recipes | ratio | writes that followed one |")
    print("|---|---:|---:|---:|---:|")
    for title, row in figures.items():
        print("| {} | {without_us:,.0f} | {with_us:,.0f} | {ratio:.2f} | {share:.0%} |".format(title, **row))


if __name__ == "__main__":
    main()
