"""What nodes cost when each has its own connection and the watches of a kubelet. tools/bench calls this."""
import argparse
import json
import re
import resource
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import fixtures
import measure
import scale
from server import Server

LEASE_SECONDS = 40
IDLE_SECONDS = 20
#: Pods, the node, Services, RuntimeClasses and CSIDrivers.
WATCHES_OF_IDLE_NODE = 5
REQUESTS = 1_000
SPARE_FILES = 1_000


def watch_count(server: Server) -> int:
    metrics = server.request("GET", "/metrics")[1].decode()
    return sum(map(int, re.findall(r"^apiserver_longrunning_requests\{.*\} (\d+)$", metrics, re.MULTILINE)))


def run(server: Server, nodes: "subprocess.Popen[bytes]", asked: argparse.Namespace,
        note: Callable[[str, float], None]) -> None:
    def has_all_watches() -> bool:
        if nodes.poll() is not None:
            raise SystemExit(f"martlet-nodes has exited with status {nodes.returncode}")
        return watch_count(server) >= int(asked.nodes) * WATCHES_OF_IDLE_NODE

    began = time.monotonic()
    scale.wait(has_all_watches)
    scale.wait_for_nodes(server, asked.nodes)
    note("nodes_ready_seconds", time.monotonic() - began)
    before = server.cpu_s
    note("pods_available_seconds", scale.seconds_of(lambda: scale.deploy(server, asked.pods)))
    note("pod_cpu_ms", (server.cpu_s - before) * 1000 / asked.pods)
    time.sleep(IDLE_SECONDS)
    before = server.cpu_s
    time.sleep(IDLE_SECONDS)
    note("idle_cores", (server.cpu_s - before) / IDLE_SECONDS)
    note("watches", watch_count(server))
    note("memory_mb", server.memory_mb)
    # These include the heartbeats that arrive meanwhile.
    body = measure.write(str(asked.work), "body.json", fixtures.CONFIG_MAP)
    cost = measure.load(server, measure.CONFIG_MAPS, REQUESTS, ["Content-Type: application/json"], body)
    note("config_map_create_cpu_us", cost["server_cpu_us"])
    cost = measure.load(server, "/api/v1/pods?fieldSelector=spec.nodeName%3Dnode-1", REQUESTS)
    note("node_pod_list_cpu_us", cost["server_cpu_us"])


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--martlet", required=True, type=Path)
    parser.add_argument("--work", required=True, type=Path)
    parser.add_argument("--nodes", type=int, default=5_000)
    parser.add_argument("--pods", type=int, default=50_000)
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    if files < asked.nodes + SPARE_FILES:
        raise SystemExit(
            f"{asked.nodes:,} nodes need {asked.nodes + SPARE_FILES:,} open files: raise `ulimit -Hn` or lower --nodes")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    figures: dict[str, float] = {}

    def note(name: str, figure: float) -> None:
        figures[name] = round(figure, 2)
        print(f"{name.replace('_', ' '):32} {figures[name]:>10,}",
              file=sys.stderr if asked.json else sys.stdout, flush=True)

    with Server(str(asked.martlet), str(asked.work), False, ["--node-monitor-grace-period", "5m"]) as server:
        nodes = subprocess.Popen([
            "martlet-nodes", "--kubeconfig", asked.work / "data/admin.kubeconfig", "--like-kubelets",
            "--count", str(asked.nodes), "--node-lease-duration-seconds", str(LEASE_SECONDS)],
            executable=asked.martlet, stdout=sys.stderr)
        try:
            run(server, nodes, asked, note)
        finally:
            nodes.kill()
            nodes.wait()
    if asked.json:
        print(json.dumps(figures))


if __name__ == "__main__":
    main()
