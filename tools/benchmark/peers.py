"""Puts the same loads on kube-apiserver with etcd, on Martlet, and on Martlet with an etcd, in alternating rounds, and prints
the medians of their CPU and of its ratios. tools/bench calls this."""
import argparse
import contextlib
import json
import os
import statistics
import sys

import bulk_stream
import fixtures
import measure
import yardstick
from api import prepare
from etcd import Etcd, version
from server import KubeAPIServer, Server, StartFailed

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
MORE_PODS = "/api/v1/namespaces/more/pods"
MORE_POD = {**fixtures.POD, "metadata": {**fixtures.POD["metadata"], "namespace": "more"}}
JSON = "Content-Type: application/json"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
WRITES = 2_000
GETS = 10_000
LISTS = 4
WATCHERS = 1_000
PEER, OWN, ON_ETCD = "kube-apiserver", "Martlet", "Martlet on etcd"


class Loads:
    """The loads of one server. Each returns the server's CPU in microseconds, and the number of things that it is for."""

    def __init__(self, server, work, pods):
        self.server, self.work, self.round = server, work, 0
        prepare(server, api_only=True)
        self.create(measure.PODS, fixtures.POD, pods)
        self.create(DEPLOYMENTS, fixtures.deployment({"generateName": "load-"}), WRITES)
        self.pods, self.deployments = (self.paths(collection) for collection in (measure.PODS, DEPLOYMENTS))
        # Further pods are elsewhere, so that all lists have the same length.
        server.expect("POST", "/api/v1/namespaces", {"metadata": {"name": "more"}})
        server.expect("POST", "/api/v1/namespaces/more/serviceaccounts", {"metadata": {"name": "default"}})

    def paths(self, collection):
        items = self.server.expect("GET", f"{collection}?limit={WRITES}")["items"]
        return [f"{collection}/{item['metadata']['name']}" for item in items]

    def create(self, path, body, count=WRITES):
        cost = measure.load(self.server, path, count, [JSON], measure.write(self.work, "body.json", body))
        return cost["server_cpu_us"], count

    def stream(self):
        """kube-apiserver has no bulk service, and gets one request for each pod."""
        if isinstance(self.server, KubeAPIServer):
            return self.create(MORE_PODS, MORE_POD)
        body = os.path.join(self.work, "stream.grpc")
        with open(body, "wb") as file:
            file.write(bulk_stream.batch("more") * (WRITES // bulk_stream.BATCH_PODS))
        before = bulk_stream.pods(self.server, MORE_PODS)
        cost = measure.load(self.server, bulk_stream.SUBMIT, 1, bulk_stream.GRPC, body, connections=1, streams=1)
        if (created := bulk_stream.pods(self.server, MORE_PODS) - before) != WRITES:
            raise SystemExit(f"Submit has created {created} of {WRITES} pods")
        return cost["server_cpu_us"] / WRITES, WRITES

    def patch(self, paths, content_type, body):
        cost = measure.patches(self.server, self.work, paths, content_type, measure.write(self.work, "body.json", body))
        return cost["server_cpu_us"], len(paths)

    def list(self, accept):
        cost = measure.load(self.server, measure.PODS, LISTS, [f"Accept: {accept}"], connections=2, streams=1)
        return cost["server_cpu_us"], LISTS

    def get(self):
        return measure.load(self.server, self.pods[0], GETS)["server_cpu_us"], GETS

    def watch(self):
        cost = measure.watches(self.server, os.path.dirname(self.work), WATCHERS, f"watched-{self.round}")
        return cost["server_cpu_us_per_event"], WATCHERS * measure.UPDATES


LOADS = {
    "get a pod": Loads.get,
    "create a ConfigMap": lambda loads: loads.create(measure.CONFIG_MAPS, fixtures.CONFIG_MAP),
    "create a pod": lambda loads: loads.create(MORE_PODS, MORE_POD),
    "create a pod in a bulk stream": Loads.stream,
    "create a Deployment": lambda loads: loads.create(DEPLOYMENTS, fixtures.deployment({"generateName": "load-"})),
    "patch a pod's status": lambda loads: loads.patch(
        [path + "/status" for path in loads.pods], "application/strategic-merge-patch+json",
        fixtures.pod_status(loads.round)),
    "apply a Deployment": lambda loads: loads.patch(
        [path + "?fieldManager=bench&force=true" for path in loads.deployments], "application/apply-patch+yaml",
        fixtures.deployment({}, loads.round)),
    "list pods, JSON": lambda loads: loads.list("application/json"),
    "list pods, protobuf": lambda loads: loads.list(fixtures.PROTOBUF),
    "list pods, table": lambda loads: loads.list(TABLE),
    f"event to one of {WATCHERS:,} watchers": Loads.watch,
}


def main():
    asked = argparse.ArgumentParser()
    for name in ("martlet", "work", "etcd", "kube-apiserver"):
        asked.add_argument("--" + name, required=True)
    asked.add_argument("--pairs", type=int, default=3)
    asked.add_argument("--pods", type=int, default=10_000)
    asked.add_argument("--json", action="store_true")
    asked = asked.parse_args()
    machine = yardstick.measure(asked.work)
    try:
        with contextlib.ExitStack() as stack:
            figures = run(start(asked, stack), asked)
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps({**figures, "machine": machine}))
        return
    show(figures)
    print(f"\n{asked.pods:,} pods in lists, {asked.pairs} pairs, {version(asked.etcd)}. {yardstick.sentence(machine)}")


def start(asked, stack):
    """Returns the loads of each server, and its etcd if it has one."""
    started = {}
    for name in (PEER, OWN, ON_ETCD):
        print(f"starting {name}", file=sys.stderr)
        work = os.path.join(asked.work, name.replace(" ", "-"))
        os.mkdir(work)
        etcd = None if name == OWN else stack.enter_context(Etcd(asked.etcd, None, os.path.join(work, "etcd")))
        server = (KubeAPIServer(asked.kube_apiserver, work, etcd) if name == PEER
                  else Server(asked.martlet, work, True, ["--etcd-servers", etcd.url] if etcd else []))
        started[name] = Loads(stack.enter_context(server), work, asked.pods), etcd
    return started


def run(started, asked):
    """Returns, by load and server, what the server and its etcd took in each round."""
    figures = {title: {name: [] for name in started} for title in LOADS}
    for number in range(1, asked.pairs + 1):
        for title, load in LOADS.items():
            print(f"round {number} of {asked.pairs}: {title}", file=sys.stderr)
            for name, (loads, etcd) in started.items():
                loads.round = number
                before = etcd.process.cpu_s if etcd else 0
                cpu_us, count = load(loads)
                figures[title][name].append((cpu_us, (etcd.process.cpu_s - before) * 1e6 / count if etcd else 0))
    figures["memory after these loads, MB"] = {
        name: [(loads.server.memory_mb, etcd.process.resident_mb if etcd else 0)] for name, (loads, etcd) in started.items()}
    return figures


def show(figures):
    def median(values):
        return f"{statistics.median(values):,.0f}"

    def ratio(values, others):
        return f"{statistics.median(one / other for one, other in zip(values, others)):.3f}"

    print("| CPU in us | kube-apiserver; etcd | Martlet | of both | Martlet on etcd; etcd | of kube-apiserver |")
    print("|---|---:|---:|---:|---:|---:|")
    for title, rounds in figures.items():
        (peer, peers_etcd), (own, _), (on_etcd, etcd) = (zip(*rounds[name]) for name in (PEER, OWN, ON_ETCD))
        print(f"| {title} | {median(peer)}; {median(peers_etcd)} | {median(own)} | {ratio(own, map(sum, rounds[PEER]))} "
              f"| {median(on_etcd)}; {median(etcd)} | {ratio(on_etcd, peer)} |")


if __name__ == "__main__":
    main()
