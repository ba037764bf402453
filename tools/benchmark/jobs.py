"""What a Job costs from its submission to its completion, if all Jobs differ. tools/bench calls this.

The nodes are simulated by another process, which is not measured.
"""

import argparse
import contextlib
import json
import random
import subprocess
import time
from collections import Counter
from pathlib import Path
from typing import Any

import varied
from etcd import Etcd
from kubernetes_plane import REQUESTS_PER_SECOND, component, write_kubeconfig
from process import Process
from server import KubeAPIServer, Server
from workloads import JOBS, ready_nodes

#: Every Job passes through each of these, so the busiest limits the rate on any number of cores.
SERIAL_THREADS = ("scheduler", "log-writer", "notifications")
POLL_SECONDS = 1


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--martlet", required=True, type=Path)
    parser.add_argument("--work", required=True, type=Path)
    parser.add_argument("--nodes", type=int, default=1_000)
    parser.add_argument("--jobs", type=int, default=5_000)
    parser.add_argument("--kubernetes", type=Path)
    parser.add_argument("--etcd")
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(Server(str(asked.martlet), asked.work, False))
        figures = {"Martlet": run(server, [Process(server.process.pid)], asked, asked.work)}
    if asked.kubernetes:
        with contextlib.ExitStack() as stack:
            (work := asked.work / "kubernetes").mkdir()
            figures["Kubernetes"] = run(*start_kubernetes(asked, work, stack), asked, work)
    if asked.json:
        print(json.dumps(figures))
        return
    print(f"{asked.jobs:,} Jobs on {asked.nodes:,} nodes".ljust(34) + "".join(f"{side:>12}" for side in figures))
    for name in figures["Martlet"]:
        print(f"{name:34}" + "".join(f"{one[name]:>12,}" for one in figures.values() if name in one))


def start_kubernetes(
    asked: argparse.Namespace, work: Path, stack: contextlib.ExitStack, has_default_rates: bool = False
) -> tuple[Server, list[Process]]:
    store = stack.enter_context(Etcd(asked.etcd, None, str(work / "etcd")))
    server = stack.enter_context(KubeAPIServer(asked.kubernetes / "kube-apiserver", work, store))
    stack.callback(server.process.kill)
    flags = [f"--kubeconfig={write_kubeconfig(server, work)}", "--leader-elect=false"]
    if not has_default_rates:
        flags += [f"--kube-api-qps={REQUESTS_PER_SECOND}", f"--kube-api-burst={REQUESTS_PER_SECOND}"]
    scheduler = stack.enter_context(component(server, asked.kubernetes / "kube-scheduler", *flags))
    controllers = stack.enter_context(
        component(
            server, asked.kubernetes / "kube-controller-manager", *flags, f"--flex-volume-plugin-dir={work}/volumes"
        )
    )
    return server, [Process(child.pid) for child in (store.child, server.process, scheduler, controllers)]


def job(number: int, rng: random.Random) -> dict[str, Any]:
    container = {
        "name": "main",
        "image": f"registry.example/worker-{rng.randrange(20)}:1",
        "args": ["--shard", str(number)],
        "env": [{"name": f"INPUT_{index}", "value": f"{rng.getrandbits(64):x}"} for index in range(rng.randrange(8))],
        "resources": {"requests": varied.requests(rng)},
    }
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": f"job-{number}"},
        "spec": {
            "template": {
                "metadata": {"labels": {"team": f"team-{rng.randrange(50)}"}},
                "spec": {"restartPolicy": "Never", "containers": [container]},
            }
        },
    }


def thread_nanoseconds(process: Process) -> Counter[str]:
    """CPU time by the names of the threads."""
    times: Counter[str] = Counter()
    for task in Path(f"/proc/{process.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # It has ended.
            times[(task / "comm").read_text().strip()] += int((task / "schedstat").read_text().split()[0])
    return times


def run(server: Server, processes: list[Process], asked: argparse.Namespace, work: Path) -> dict[str, int]:
    rng = random.Random(1)
    jobs = [job(number, rng) for number in range(asked.jobs)]
    command = ["martlet-nodes", f"--kubeconfig={write_kubeconfig(server, work)}", f"--count={asked.nodes}"]
    with subprocess.Popen(command, executable=asked.martlet, stdout=server.log, stderr=server.log) as nodes:

        def wait() -> None:
            if nodes.poll() is not None:
                raise SystemExit("martlet-nodes has exited:\n" + Path(server.log.name).read_text()[-2000:])
            time.sleep(POLL_SECONDS)

        try:
            while ready_nodes(server) < asked.nodes or any(
                node["spec"].get("taints") for node in server.expect("GET", "/api/v1/nodes")["items"]
            ):
                wait()
            cpu, began = sum(process.cpu_s for process in processes), time.monotonic()
            threads = thread_nanoseconds(processes[0])
            varied.create(server, JOBS, jobs)
            while server.expect("GET", JOBS + "?limit=1&fieldSelector=status.successful%3D0")["items"]:
                wait()
            figures = {
                "CPU µs per Job": (sum(process.cpu_s for process in processes) - cpu) * 1e6 / asked.jobs,
                "Jobs per second": asked.jobs / (time.monotonic() - began),
            }
            threads = thread_nanoseconds(processes[0]) - threads
        finally:
            nodes.kill()
    figures |= {f"µs per Job on {name}": threads[name] / 1e3 / asked.jobs for name in SERIAL_THREADS if name in threads}
    return {name: round(figure) for name, figure in figures.items()}


if __name__ == "__main__":
    main()
