"""The clients of `tools/bench bulk`. Each takes Jobs through some steps, and returns what each step has cost."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import kubernetes
import urllib3

from process import Process

ROOT = Path(__file__).resolve().parents[2]
PYTHON_THREADS = 16

#: `cpu_us` of the servers for each Job, and Jobs `per_s`.
Cost = dict[str, float]


@dataclass
class Target:
    kubeconfig: Path
    processes: list[Process]
    namespace: str


class Clients:
    """Builds the Go client, and the messages of the Python client, in the work directory."""

    def __init__(self, asked: argparse.Namespace) -> None:
        self._flags = ["-restricted"] if asked.production else []
        self._program = asked.work / "jobs_client"
        sources = asked.work / "go/src"
        shutil.copytree(ROOT / "packaging/go", sources / "martlet.dev/bulk")
        shutil.copytree(ROOT / "tools/benchmark/jobs_client", sources / "jobs_client")
        # Debian's libraries need GOPATH mode.
        environment = os.environ | {
            "GOROOT": f"{asked.go}/lib/go", "GOPATH": f"{sources.parent}:{asked.go}/share/gocode", "GO111MODULE": "off",
            "GOENV": "off", "CGO_ENABLED": "0"}
        subprocess.run([asked.go / "lib/go/bin/go", "build", "-trimpath", "-o", self._program, "jobs_client"],
                       env=environment, check=True)
        package = shutil.copytree(ROOT / "packaging/python", asked.work / "python")
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "proto", f"--python_out={package}",
                        "martlet/bulk/v1/bulk.proto"], check=True)
        sys.path.insert(0, str(package))

    def in_go(self, way: str, target: Target, count: int, steps: list[str], *flags: str) -> dict[str, Cost]:
        pids = ",".join(str(process.pid) for process in target.processes)
        lines = self._run(way, target, count, f"-kubeconfig={target.kubeconfig}", f"-pids={pids}", *flags, *steps)
        return {cost.pop("step"): cost for cost in map(json.loads, lines.splitlines())}

    def in_python(self, way: str, target: Target, count: int) -> Cost:
        """Creates the Jobs of the Go client."""
        jobs = json.loads(self._run("print", target, count))
        began = time.monotonic()
        before = sum(process.exact_cpu_s for process in target.processes)
        (_create_over_rest if way == "rest" else _create_in_bulk)(target, jobs)
        used = sum(process.exact_cpu_s for process in target.processes) - before
        return {"cpu_us": used * 1e6 / count, "per_s": count / (time.monotonic() - began)}

    def _run(self, way: str, target: Target, count: int, *words: str) -> str:
        command = [self._program, f"-way={way}", f"-namespace={target.namespace}", f"-jobs={count}", *self._flags]
        return subprocess.run([*command, *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def _create_over_rest(target: Target, jobs: list[dict[str, Any]]) -> None:
    # kube-apiserver has a self-signed certificate here.
    urllib3.disable_warnings(urllib3.exceptions.InsecureRequestWarning)
    configuration = kubernetes.client.Configuration()
    kubernetes.config.load_kube_config(str(target.kubeconfig), client_configuration=configuration)
    configuration.connection_pool_maxsize = PYTHON_THREADS
    with kubernetes.client.ApiClient(configuration) as client, ThreadPoolExecutor(PYTHON_THREADS) as pool:
        api = kubernetes.client.BatchV1Api(client)
        list(pool.map(lambda job: api.create_namespaced_job(target.namespace, job), jobs))


def _create_in_bulk(target: Target, jobs: list[dict[str, Any]]) -> None:
    from martlet.bulk import Client

    with Client(target.kubeconfig) as client:
        client.create(jobs)
