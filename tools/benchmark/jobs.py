"""What a task costs from its submission to its removal, on Martlet and on Kubernetes. tools/bench calls this.

The tasks run for a second on nodes that another process simulates. One client watches Jobs and pods in protobuf. The
CPU time of nodes and clients is not counted, but the servers' time for the nodes' leases is.
"""

import argparse
import contextlib
import json
import re
import shutil
import statistics
import subprocess
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import tasks
import yardstick
from arguments import positive
from fixtures import PROTOBUF
from kubernetes_plane import write_kubeconfig
from mix import planes, teams
from mix.objects import Object
from process import Process
from server import TOKEN, StartFailed

LOADS = {"jobs": tasks.jobs, "indexed": tasks.indexed_job, "pods": tasks.bare_pods}
TITLES = {"jobs": "a Job", "indexed": "a pod of an Indexed Job", "pods": "a bare pod"}
#: Every task passes through each of these, so the busiest limits the rate on any number of cores.
SERIAL_THREADS = ("log-writer", "notifications", "scheduler")
CPU = "CPU time, ms"
RATE = "per second"
#: Kubernetes gets a part of the tasks, so that it does not run for much longer than Martlet.
KUBERNETES_SHARE = 0.25
NAMESPACE = "batch"
JOBS = f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
POLL_SECONDS = 0.5
WAIT_SECONDS_MAX = 1800
#: The nodes open their watches after they have registered.
SETTLE_SECONDS = 5

Figures = dict[str, float]


class Cluster:
    """A new control plane with its nodes and its watching client."""

    def __init__(self, is_martlet: bool, asked: argparse.Namespace, work: Path, stack: contextlib.ExitStack,
                 client: str) -> None:
        """`client` is the martlet that submits the tasks and simulates the nodes."""
        servers, self.processes = planes.start(is_martlet, asked, work, stack, asked.production, has_components=True)
        self.server = planes.follower(servers)
        self._martlet = client
        self._work = work
        self._stack = stack
        self._kubeconfig = write_kubeconfig(self.server, work)
        self._nodes: subprocess.Popen[bytes] | None = None
        self._watches: dict[str, subprocess.Popen[bytes]] = {}
        self.anonymous_mb_max = 0.0
        self._add_namespace(asked.production)
        self._add_nodes(asked.nodes)
        self._watches = {path: self._watch(path) for path in (JOBS, f"{CORE}/pods")}
        time.sleep(SETTLE_SECONDS)

    def prepare_submission(self, objects: list[Object]) -> Callable[[], None]:
        """Writes the file, and returns a function that submits it."""
        file = self._work / "tasks.json"

        def write(items: list[Object]) -> None:
            file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

        def run() -> None:
            left = objects
            while True:
                done = subprocess.run(
                    ["martlet-wire", "submit", f"--kubeconfig={self._kubeconfig}", "-n", NAMESPACE, "-f", str(file)],
                    executable=self._martlet, capture_output=True, text=True, check=False)
                if done.returncode == 0:
                    return
                # kube-apiserver rejects some of the concurrent creates that a quota counts.
                rejected = sorted({int(number) for number in re.findall(r", item (\d+): ", done.stderr)})
                if not 0 < len(rejected) < len(left):
                    raise SystemExit(f"the submission has failed:\n{done.stderr[-2000:]}")
                left = [left[number - 1] for number in rejected]
                write(left)

        write(objects)
        return run

    def has(self, path: str, selector: str = "") -> bool:
        return bool(self.server.expect("GET", f"{path}?limit=1&fieldSelector={selector}")["items"])

    def count(self, path: str) -> int:
        page = self.server.expect("GET", f"{path}?limit=1")
        return len(page["items"]) + int(page["metadata"].get("remainingItemCount", 0))

    def final_count(self, path: str) -> int:
        """Waits for the objects that components still have in their queues."""
        before, now = -1, self.count(path)
        while now != before:
            time.sleep(POLL_SECONDS)
            before, now = now, self.count(path)
        return now

    def wait(self, what: str, is_done: Callable[[], bool]) -> None:
        end = time.monotonic() + WAIT_SECONDS_MAX
        while not is_done():
            if time.monotonic() > end or (self._nodes and self._nodes.poll() is not None):
                raise SystemExit(f"gave up waiting for {what}:\n" + Path(self.server.log.name).read_text()[-2000:])
            # kube-apiserver ends a watch that falls behind.
            self._watches |= {path: self._watch(path) for path, one in self._watches.items() if one.poll() == 0}
            if any(one.poll() for one in self._watches.values()):
                raise SystemExit(f"a watch has failed while waiting for {what}")
            self.anonymous_mb_max = max(self.anonymous_mb_max, sum(process.heap_mb for process in self.processes))
            time.sleep(POLL_SECONDS)

    def cpu_seconds(self) -> float:
        return float(sum(process.exact_cpu_s for process in self.processes))

    def _add_namespace(self, is_production: bool) -> None:
        if is_production:
            teams.add_image_policy(self.server)
            teams.add_team(self.server, NAMESPACE)
        else:
            self.server.expect("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
        self.wait("the service account", lambda: self.has(f"{CORE}/serviceaccounts"))
        self.server.expect("POST", f"{CORE}/configmaps", {"metadata": {"name": tasks.SETTINGS}})

    def _add_nodes(self, count: int) -> None:
        def are_ready() -> bool:
            nodes = self.server.expect("GET", "/api/v1/nodes")["items"]
            return len(nodes) == count and not any(node["spec"].get("taints") for node in nodes)

        labels = [f"--label={key}={value}" for key, value in tasks.NODE_LABEL.items()]
        self._nodes = self._start(
            "martlet-nodes", f"--kubeconfig={self._kubeconfig}", f"--count={count}", "--cpu=64", "--memory=512Gi",
            "--like-kubelets", "--simulated-run-duration=1s", *labels, executable=self._martlet)
        self.wait("the nodes", are_ready)

    def _watch(self, path: str) -> subprocess.Popen[bytes]:
        query = "watch=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan"
        return self._start("curl", "-fskN", "--noproxy", "*", "-H", f"Authorization: Bearer {TOKEN}", "-H",
                           f"Accept: {PROTOBUF}", f"https://127.0.0.1:{self.server.port}{path}?{query}")

    def _start(self, *command: str, executable: str | None = None) -> subprocess.Popen[bytes]:
        client = self._stack.enter_context(
            subprocess.Popen(command, executable=executable, stdout=subprocess.DEVNULL, stderr=self.server.log))
        self._stack.callback(client.kill)
        return client


def thread_nanoseconds(process: Process) -> Counter[str]:
    """CPU time by the names of the threads."""
    times: Counter[str] = Counter()
    for task in Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It has ended.
            times[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


def run(cluster: Cluster, load: str, objects: list[Object], count: int) -> Figures:
    """Returns the figures for each of `count` pods. The run ends when no Job and no pod is left."""
    submit = cluster.prepare_submission(objects)
    threads = [thread_nanoseconds(process) for process in cluster.processes]
    cpu = cluster.cpu_seconds()
    began = time.monotonic()
    submit()
    if load == "pods":
        cluster.wait("the pods to succeed", lambda: not cluster.has(f"{CORE}/pods", "status.phase!%3DSucceeded"))
        cluster.server.expect("DELETE", f"{CORE}/pods")
    cluster.wait("the removal of all tasks", lambda: not cluster.has(JOBS) and not cluster.has(f"{CORE}/pods"))
    rate = count / (time.monotonic() - began)
    events = f"{CORE}/events"
    event_count = cluster.final_count(events)
    figures = {CPU: (cluster.cpu_seconds() - cpu) * 1e3 / count, RATE: rate}
    used = [thread_nanoseconds(process) - before for process, before in zip(cluster.processes, threads, strict=True)]
    # A Job that fails expires too. The events about an Indexed Job's pods use up its limit before it completes.
    # A creation that fails is repeated, as after a conflict at a quota of Kubernetes.
    if cluster.has(events, "type%3DWarning,source%3Djob-controller,reason!%3DFailedCreate"):
        raise SystemExit("the Job controller has reported a failure")
    if load == "jobs" and not cluster.has(events, "reason%3DCompleted"):
        raise SystemExit("no Job has completed")
    figures |= {"stored Events": event_count / count, "peak anonymous memory, MB": cluster.anonymous_mb_max}
    return figures | {f"us on the thread {name}": max(one[name] for one in used) / 1e3 / count
                      for name in SERIAL_THREADS if any(name in one for one in used)}


def measure(asked: argparse.Namespace) -> dict[str, dict[str, list[Figures]]]:
    """Returns the figures of each round by load and side."""
    counts = {"Martlet": asked.jobs}
    if asked.kubernetes:
        counts["Kubernetes"] = max(1, int(asked.jobs * KUBERNETES_SHARE))
    rounds: dict[str, dict[str, list[Figures]]] = {load: defaultdict(list) for load in asked.loads or LOADS}
    for number in range(asked.rounds):
        for load, sides in rounds.items():
            for side, count in counts.items():
                print(f"round {number + 1} of {asked.rounds}: {load} on {side}", file=sys.stderr)
                pods = [tasks.template(index, asked.seed + number, asked.production) for index in range(count)]
                work = asked.work / side
                with contextlib.ExitStack() as stack:
                    cluster = Cluster(side == "Martlet", asked, work, stack, asked.martlet)
                    sides[side].append(run(cluster, load, LOADS[load](pods), count))
                shutil.rmtree(work)
    return rounds


def show(figures: dict[str, Any]) -> None:
    for load, sides in figures["rounds"].items():
        print(f"| {TITLES[load]} | Martlet | Kubernetes | ratio |\n|---|---:|---:|---:|")
        own, other = sides["Martlet"], sides.get("Kubernetes", [])
        for name in own[0]:
            cells = [f"{statistics.median(one[name] for one in side):,.2f}" if side and name in side[0] else ""
                     for side in (own, other)]
            ratios = [mine[name] / theirs[name] for mine, theirs in zip(own, other, strict=False) if theirs.get(name)]
            print(f"| {name} | {' | '.join(cells)} | {f'{statistics.median(ratios):.3f}' if ratios else ''} |")
        print()
    print("Medians of the rounds, and of their ratios.", yardstick.sentence(figures["machine"]))


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench jobs")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--etcd")
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute())
    parser.add_argument("--members", type=positive, default=1)
    parser.add_argument("--production", action="store_true")
    parser.add_argument("--nodes", type=positive, default=300)
    parser.add_argument("--jobs", type=positive, default=2_000)
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("loads", nargs="*", metavar="|".join(LOADS))
    parser.set_defaults(on_etcd=False)
    asked = parser.parse_args()
    for load in set(asked.loads) - LOADS.keys():
        parser.error(f"there is no load {load}: choose from {', '.join(LOADS)}")
    planes.check_programs(parser, asked, "apiserver", "controller-manager", "scheduler")
    machine = yardstick.measure(asked.work)
    try:
        figures = {"rounds": measure(asked), "machine": machine}
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps(figures))
    else:
        show(figures)


if __name__ == "__main__":
    main()
