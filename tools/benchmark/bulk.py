"""Writes a batch system's Jobs to Martlet and to kube-apiserver in alternating rounds. tools/bench calls this."""

import argparse
import contextlib
import itertools
import json
import statistics
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

import yardstick
from arguments import positive
from bulk_clients import Clients, Cost, Target
from etcd import version
from kubernetes_plane import write_kubeconfig
from mix import planes, teams
from server import StartFailed

STEPS = ["create", "read", "patch", "delete"]
ROWS = {
    "create": "create varied Jobs", "similar": "create similar Jobs", "patch": "merge patch", "delete": "delete",
    "read": "read", "python": "create varied Jobs in Python"}
#: The side, and the client.
COLUMNS = {
    "Kubernetes": ("kubernetes", "rest"), "Martlet, REST": ("martlet", "rest"), "bulk": ("martlet", "bulk"),
    "atomic": ("martlet", "atomic")}
#: The slow sides get a part of the Jobs, so that none runs for much longer than the others.
KUBERNETES_SHARE = 0.4
PYTHON_REST_SHARE = 0.2


class Side:
    """One of the compared clusters. Clients use a follower, as most do behind a load balancer."""

    def __init__(self, name: str, asked: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        print(f"starting {name}", file=sys.stderr)
        work = asked.work / name
        servers, self._processes = planes.start(name == "martlet", asked, work, stack, asked.production)
        self._is_production = asked.production
        self._namespaces = (f"run-{number}" for number in itertools.count())
        self._server = planes.follower(servers)
        self._kubeconfig = (work / f"m{servers.index(self._server)}/data/admin.kubeconfig" if name == "martlet"
                            else write_kubeconfig(self._server, work))
        self.version = self._server.expect("GET", "/version")["gitVersion"]
        if asked.production:
            teams.add_image_policy(self._server)

    def new_target(self) -> Target:
        name = next(self._namespaces)
        if self._is_production:
            teams.add_team(self._server, name)
        else:
            self._server.expect("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        return Target(self._kubeconfig, self._processes, name)


def run_round(clients: Clients, side: Side, way: str, count: int) -> dict[str, Cost]:
    costs = clients.in_go(way, side.new_target(), count, [step for step in STEPS if (step, way) != ("read", "atomic")])
    if way != "atomic":
        costs["similar"] = clients.in_go(way, side.new_target(), count, ["create", "delete"], "-similar")["create"]
        share = PYTHON_REST_SHARE if way == "rest" else 1
        costs["python"] = clients.in_python(way, side.new_target(), int(count * share))
    return costs


def measure(asked: argparse.Namespace) -> dict[str, Any]:
    """Returns the costs of each round by row and column."""
    clients = Clients(asked)
    rounds: dict[str, dict[str, list[Cost]]] = {row: defaultdict(list) for row in ROWS}
    with contextlib.ExitStack() as stack:
        names = ("martlet", "kubernetes") if asked.kubernetes else ("martlet",)
        sides = {name: Side(name, asked, stack) for name in names}
        for name, side in sides.items():
            clients.in_go("bulk" if name == "martlet" else "rest", side.new_target(), min(asked.jobs, 500), STEPS)
        for number in range(asked.rounds):
            print(f"round {number + 1} of {asked.rounds}", file=sys.stderr)
            for column, (name, way) in COLUMNS.items():
                if name in sides:
                    count = int(asked.jobs * (KUBERNETES_SHARE if name == "kubernetes" else 1))
                    for row, cost in run_round(clients, sides[name], way, count).items():
                        rounds[row][column].append(cost)
        return {"rounds": rounds, "versions": {name: side.version for name, side in sides.items()}}


def show(figures: dict[str, Any]) -> None:
    def median(costs: list[Cost], key: str) -> float:
        return statistics.median(cost[key] for cost in costs)

    def ratio(columns: dict[str, list[Cost]], key: str) -> float:
        pairs = zip(columns["bulk"], columns["Kubernetes"], strict=True)
        return statistics.median(own[key] / other[key] for own, other in pairs)

    print(f"| us of server CPU time per Job (Jobs per second) | {' | '.join(COLUMNS)} | bulk against Kubernetes |")
    print("|---|" + "---:|" * (len(COLUMNS) + 1))
    for row, columns in figures["rounds"].items():
        cells = [f"{median(columns[name], 'cpu_us'):,.0f} ({median(columns[name], 'per_s'):,.0f})"
                 if name in columns else "" for name in COLUMNS]
        against = f"{ratio(columns, 'cpu_us'):.3f} ({ratio(columns, 'per_s'):.1f})" if "Kubernetes" in columns else ""
        print(f"| {ROWS[row]} | {' | '.join(cells)} | {against} |")
    print("\nMedians of the rounds, and of their ratios.", ", ".join(map(" ".join, figures["versions"].items())))
    print(yardstick.sentence(figures["machine"]))


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench bulk")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--go", type=Path, required=True)
    parser.add_argument("--etcd")
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute())
    parser.add_argument("--members", type=positive, default=1)
    parser.add_argument("--production", action="store_true")
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--jobs", type=positive, default=5_000)
    parser.add_argument("--json", action="store_true")
    parser.set_defaults(on_etcd=False)
    asked = parser.parse_args()
    if asked.jobs < 20:
        parser.error("--jobs must be at least 20")
    planes.check_programs(parser, asked, "apiserver")
    machine = yardstick.measure(asked.work)
    try:
        figures = measure(asked) | {"machine": machine}
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.kubernetes:
        figures["versions"]["with"] = version(asked.etcd)
    if asked.json:
        print(json.dumps(figures))
    else:
        show(figures)


if __name__ == "__main__":
    main()
