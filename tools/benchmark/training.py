"""Runs the loads from which BOLT learns which code is hot. packaging/optimize.py calls this.

They are the production mix with its custom resources, and the life of Jobs, on one member and on three. The benchmarks
measure with other seeds.
"""

import argparse
import contextlib
import sys
import time
from pathlib import Path

import jobs
import tasks
from mix import planes
from mix.session import Session
from production import Side
from server import StartFailed

SEED = 7919
MIX_ROUNDS = 12
JOBS = 300


def run_mix(asked: argparse.Namespace, work: Path) -> None:
    with contextlib.ExitStack() as stack:
        servers, processes = planes.start(True, asked, work, stack)
        session = stack.enter_context(contextlib.closing(Session([server.port for server in servers])))
        side = Side(session, processes, asked.client, SEED)
        for _ in range(MIX_ROUNDS):
            side.run_round()
        time.sleep(asked.linger)


def run_jobs(asked: argparse.Namespace, work: Path) -> None:
    pods = [tasks.template(index, SEED, asked.production) for index in range(JOBS)]
    with contextlib.ExitStack() as stack:
        cluster = jobs.Cluster(True, asked, work, stack, asked.client)
        for load, objects in jobs.LOADS.items():
            jobs.run(cluster, load, objects(pods), JOBS)
        time.sleep(asked.linger)


def main() -> None:
    parser = argparse.ArgumentParser(prog="training.py")
    parser.add_argument("--martlet", required=True, help="the server")
    parser.add_argument("--client", required=True, help="a martlet for the clients and the simulated nodes")
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--linger", type=int, required=True, help="the seconds that servers run after their load")
    parser.set_defaults(on_etcd=False, nodes=50)
    asked = parser.parse_args()
    for asked.members, asked.production in ((1, False), (3, True)):
        for name, run in (("the production mix", run_mix), ("the life of Jobs", run_jobs)):
            print(f"==> training: {name}, with --members {asked.members}", file=sys.stderr)
            try:
                run(asked, asked.work / f"{run.__name__}-{asked.members}")
            except StartFailed as failure:
                raise SystemExit(str(failure)) from failure


if __name__ == "__main__":
    main()
