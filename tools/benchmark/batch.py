"""What a batch system waits for: Jobs with their Secrets, the changes of a burst, and a quota. tools/bench calls this.

It uses a generated client, so that it measures the server alone, and any version of it.
"""

import argparse
import base64
import contextlib
import http.client
import importlib
import json
import multiprocessing
import random
import ssl
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

import grpc
import yaml

import varied
from etcd import Etcd
from kubernetes_plane import start_components, write_kubeconfig
from server import TOKEN, KubeAPIServer, Server
from workloads import JOBS, ready_nodes

ROOT = Path(__file__).resolve().parents[2]
BATCH_SIZE = 500
PAIR_ROUNDS = 5
NODE_COUNT = 100
QUOTA_PODS = 10
POLL_SECONDS = 0.5
#: Marks the last Job of a burst.
LAST = "last"


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--martlet", required=True, type=Path)
    parser.add_argument("--work", required=True, type=Path)
    parser.add_argument("--count", type=int)
    parser.add_argument("--kubernetes", type=Path)
    parser.add_argument("--etcd")
    parser.add_argument("--on-etcd", action="store_true")
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    parts = {"pairs": (pairs, 1_000), "follow": (follow, 10_000), "quota": (quota, 300)}
    if unknown := set(asked.parts) - set(parts):
        parser.error(f"there is no part {unknown.pop()}: choose from {', '.join(parts)}")
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "proto/martlet/bulk/v1",
                    f"--python_out={asked.work}", f"--grpc_python_out={asked.work}", "bulk.proto"], check=True)
    figures: dict[str, float] = {}
    for name in asked.parts or parts:
        (work := asked.work / name).mkdir()
        figures |= parts[name][0](asked, work, asked.count or parts[name][1])
    print(json.dumps(figures) if asked.json else "\n".join(f"{name:58}{one:>10,.3f}" for name, one in figures.items()))


def connect(work: Path) -> tuple[Any, Any]:
    """Returns the messages, and a stub for the server in a directory."""
    sys.path.insert(0, str(work.parent))
    cluster = yaml.safe_load((work / "data/admin.kubeconfig").read_text())["clusters"][0]["cluster"]
    credentials = grpc.composite_channel_credentials(
        grpc.ssl_channel_credentials(base64.b64decode(cluster["certificate-authority-data"])),
        grpc.access_token_call_credentials(TOKEN))
    channel = grpc.secure_channel(cluster["server"].removeprefix("https://"), credentials)
    return importlib.import_module("bulk_pb2"), importlib.import_module("bulk_pb2_grpc").BulkStub(channel)


def submit(work: Path, objects: list[dict[str, Any]]) -> float:
    """Creates objects in one stream, and returns the seconds."""
    pb, stub = connect(work)
    operations = [pb.Operation(create=pb.Create(object=json.dumps(one).encode())) for one in objects]
    batches = [pb.Batch(operations=operations[start:start + BATCH_SIZE], view=pb.VIEW_NONE,
                        defaults=pb.Target(namespace="default")) for start in range(0, len(operations), BATCH_SIZE)]
    began = time.monotonic()
    for result in stub.Submit(iter(batches)):
        if result.outcomes:
            raise SystemExit(f"an operation was rejected: {result.outcomes[0].message}")
    return time.monotonic() - began


def pairs(asked: argparse.Namespace, work: Path, count: int) -> dict[str, float]:
    rng = random.Random(1)
    rates: dict[bool, list[float]] = {True: [], False: []}
    with contextlib.ExitStack() as stack:
        etcd = stack.enter_context(Etcd(asked.etcd, None, str(work / "etcd"))) if asked.on_etcd else None
        stack.enter_context(Server(str(asked.martlet), work, True, ["--etcd-servers", etcd.url] if etcd else []))
        for turn, alternates in enumerate([True, False] * PAIR_ROUNDS):
            objects = []
            for job in (varied.job(turn * count + number, rng) for number in range(count)):
                secret = {"metadata": job["metadata"], "stringData": {"token": f"{rng.getrandbits(128):x}"}}
                objects += [{"apiVersion": "v1", "kind": "Secret"} | secret, job]
            rates[alternates].append(count / submit(work, objects if alternates else objects[::2] + objects[1::2]))
    ratios = [paired / by_kind for paired, by_kind in zip(rates[True], rates[False], strict=True)]
    return {"pairs of a Secret and its Job per second": statistics.median(rates[True]),
            "the same with all Secrets first": statistics.median(rates[False]),
            "the ratio of these rates": statistics.median(ratios)}


def follow(asked: argparse.Namespace, work: Path, count: int) -> dict[str, float]:
    rng = random.Random(1)
    burst = [varied.job(number, rng) for number in range(count)]
    burst[-1]["metadata"]["name"] = LAST
    with (Server(str(asked.martlet), work, False, ["--simulated-nodes", str(NODE_COUNT)]) as server,
          ProcessPoolExecutor(2, multiprocessing.get_context("spawn")) as readers):
        while ready_nodes(server) < NODE_COUNT:
            time.sleep(POLL_SECONDS)
        version = server.expect("GET", JOBS)["metadata"]["resourceVersion"]
        arrivals = [readers.submit(record, changes, work, server.port, version) for changes in (watched, followed)]
        while not all((work / changes.__name__).exists() for changes in (watched, followed)):
            if any(one.done() for one in arrivals):
                raise SystemExit(f"a reader has failed: {[one.exception() for one in arrivals if one.done()]}")
            time.sleep(POLL_SECONDS)
        submit(work, burst)
        over_rest, in_bulk = (one.result() for one in arrivals)
    lags = sorted(in_bulk[version] - moment for version, moment in over_rest.items())
    return {"seconds that Follow trails a watch, median": statistics.median(lags),
            "seconds that Follow trails a watch, 99th percentile": lags[len(lags) * 99 // 100]}


def record(changes: Any, work: Path, port: int, version: str) -> dict[str, float]:
    """Returns when each version of a Job has arrived, until the last Job has succeeded."""
    arrivals = {}
    (work / changes.__name__).touch()
    while True:
        # The server ends the stream of a reader that is far behind.
        for one in changes(work, port, version):
            version = one["metadata"]["resourceVersion"]
            if one["kind"] == "Job":
                arrivals[version] = time.monotonic()
                if one["metadata"]["name"] == LAST and one["status"].get("succeeded"):
                    return arrivals


def watched(_: Path, port: int, version: str) -> Iterator[dict[str, Any]]:
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=ssl._create_unverified_context())
    connection.request("GET", f"{JOBS}?watch=1&resourceVersion={version}", headers={"Authorization": f"Bearer {TOKEN}"})
    return (json.loads(line)["object"] for line in connection.getresponse())


def followed(work: Path, _: int, version: str) -> Iterator[dict[str, Any]]:
    """Follows Jobs, and ConfigMaps, which do not change."""
    pb, stub = connect(work)
    selections = [pb.Selection(target=pb.Target(api_version=api_version, resource=resource, namespace="default"))
                  for api_version, resource in (("batch/v1", "jobs"), ("v1", "configmaps"))]
    request = pb.FollowRequest(selections=selections, encoding=pb.ENCODING_JSON, view=pb.VIEW_OBJECT,
                               resource_version=version)
    try:
        yield from (json.loads(change.object.object) for result in stub.Follow(request) for change in result.changes)
    except grpc.RpcError as error:
        if "has ended" not in error.details():
            raise


def quota(asked: argparse.Namespace, work: Path, count: int) -> dict[str, float]:
    with Server(str(asked.martlet), work, False) as server:
        figures = {"seconds until all Jobs have passed the quota": pass_quota(asked, server, work, count)}
    if asked.kubernetes:
        with contextlib.ExitStack() as stack:
            (work := work / "kubernetes").mkdir()
            store = stack.enter_context(Etcd(asked.etcd, None, str(work / "etcd")))
            peer = stack.enter_context(KubeAPIServer(asked.kubernetes / "kube-apiserver", work, store))
            stack.callback(peer.process.kill)
            start_components(asked.kubernetes, peer, work, stack, has_default_rates=True)
            figures["the same on Kubernetes"] = pass_quota(asked, peer, work, count)
    return figures


def pass_quota(asked: argparse.Namespace, server: Server, work: Path, count: int) -> float:
    """Returns the seconds until each Job of two seconds has its pod."""
    rng = random.Random(1)
    tasks = [varied.job(number, rng) for number in range(count)]
    for task in tasks:
        task["spec"]["template"]["metadata"]["annotations"] = {"simulated.martlet.dev/run-duration": "2s"}
    quotas = "/api/v1/namespaces/default/resourcequotas"
    server.expect("POST", quotas, {"metadata": {"name": "pods"}, "spec": {"hard": {"pods": str(QUOTA_PODS)}}})
    command = ["martlet-nodes", f"--kubeconfig={write_kubeconfig(server, work)}", "--count=3"]
    with subprocess.Popen(command, executable=asked.martlet, stdout=server.log, stderr=server.log) as nodes:

        def wait() -> None:
            if nodes.poll() is not None:
                raise SystemExit("martlet-nodes has exited:\n" + Path(server.log.name).read_text()[-2000:])
            time.sleep(POLL_SECONDS)

        try:
            while not ready_nodes(server) or not server.expect("GET", f"{quotas}/pods")["status"].get("used"):
                wait()
            began = time.monotonic()
            varied.create(server, JOBS, tasks)
            while True:
                pods = server.expect("GET", "/api/v1/namespaces/default/pods?limit=1")
                if len(pods["items"]) + pods["metadata"].get("remainingItemCount", 0) >= count:
                    return time.monotonic() - began
                wait()
        finally:
            nodes.kill()


if __name__ == "__main__":
    main()
