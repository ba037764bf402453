"""How many pods a second get a node from the whole control plane, with every binding synced. tools/bench calls this.

As in kube-scheduler's own benchmark, nodes run nothing, and no controllers work beside the scheduler.
"""
import argparse
import json
import os
import random
import time

import measure
import varied
from api import prepare
from etcd import Etcd
from kubernetes_plane import KubernetesPlane
from server import Server

NODES = "/api/v1/nodes"
POLL_SECONDS = 0.05
ZONES = 10
PODS = "/api/v1/namespaces/default/pods"
DEVICES = "/apis/resource.k8s.io/v1"
#: The load "claims" has its own size.
GPU_NODES, GPU_PODS = 1_000, 2_000
SELECTOR = {"matchLabels": {"app": "load"}}


def term(topology):
    return {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"labelSelector": SELECTOR, "topologyKey": topology}]}


#: What pods ask for, by the name of the load. In "varied", each pod has requests of its own.
LOADS = {
    "plain": {},
    "varied": None,
    "hard spread": {"topologySpreadConstraints": [
        {"maxSkew": 5, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule",
         "labelSelector": SELECTOR}]},
    "affinity": {"affinity": {"podAffinity": term("topology.kubernetes.io/zone")}},
    "anti-affinity": {"affinity": {"podAntiAffinity": term("kubernetes.io/hostname")}},
}


def main():
    asked = argparse.ArgumentParser()
    asked.add_argument("--martlet", required=True)
    asked.add_argument("--work", required=True)
    asked.add_argument("--nodes", type=int, default=5_000)
    asked.add_argument("--pods", type=int, default=10_000)
    asked.add_argument("--json", action="store_true")
    for name in ("etcd", "kube-apiserver", "kube-scheduler"):
        asked.add_argument("--" + name)
    asked = asked.parse_args()
    if bool(asked.kube_apiserver) != bool(asked.kube_scheduler):
        raise SystemExit("the comparison needs both --kube-apiserver and --kube-scheduler")
    if asked.pods > asked.nodes * 100:
        raise SystemExit("a node has room for 100 pods: ask for more nodes or fewer pods")
    figures = {}
    for name, spec in LOADS.items():
        # With anti-affinity, a node takes one pod.
        count = min(asked.pods, asked.nodes) if name == "anti-affinity" else asked.pods
        work = os.path.join(asked.work, name.replace(" ", "-"))
        os.mkdir(work)
        with Server(asked.martlet, work, False, ["--disable", "controllers"]) as server:
            figures[name] = run(server, work, asked.nodes, count, spec)
        if asked.kube_scheduler:
            os.mkdir(work := os.path.join(work, "kubernetes"))
            with (Etcd(asked.etcd, None, os.path.join(work, "etcd")) as etcd,
                  KubernetesPlane(asked.kube_apiserver, asked.kube_scheduler, etcd, work) as plane):
                figures[f"{name}, Kubernetes"] = run(plane, work, asked.nodes, count, spec)
    os.mkdir(work := os.path.join(asked.work, "claims"))
    figures["claims"] = run_claims(asked.martlet, work)
    if asked.json:
        print(json.dumps(figures))
        return
    print(f"{asked.nodes:,} nodes{'pods':>27}{'pods/s':>10}{'CPU ms/pod':>12}{'memory MB':>11}")
    for name, one in figures.items():
        print(f"{name:27}{one['pods']:>11,}{one['pods_per_s']:>10,}{one['cpu_ms']:>12}{one['memory_mb']:>11}")


def run(server, work, nodes, count, spec):
    prepare(server, api_only=True)
    create_nodes(server, nodes)
    rng = random.Random(1)
    before, began = server.cpu_s, time.monotonic()
    if spec is None:
        varied.create(server, PODS, [pod({}, varied.requests(rng)) for _ in range(count)])
    else:
        measure.load(server, PODS, count, ["Content-Type: application/json"], measure.write(work, "pod.json", pod(spec)))
    return when_all_are_bound(server, count, before, began)


def run_claims(martlet, work):
    """Pods with a claim each wait when the server starts, whose start counts too."""
    with Server(martlet, work, True) as server:
        prepare(server, api_only=True)
        create_nodes(server, GPU_NODES)
        server.expect("POST", DEVICES + "/deviceclasses", {
            "metadata": {"name": "gpu"}, "spec": {"selectors": [{"cel": {"expression": 'device.driver == "gpu.example"'}}]}})
        for node in (f"node-{number}" for number in range(GPU_NODES)):
            server.expect("POST", DEVICES + "/resourceslices", {"metadata": {"name": node}, "spec": {
                "driver": "gpu.example", "nodeName": node, "devices": [{"name": f"gpu-{one}"} for one in range(8)],
                "pool": {"name": node, "generation": 1, "resourceSliceCount": 1}}})
        for claim in (f"claim-{number}" for number in range(GPU_PODS)):
            server.expect("POST", DEVICES + "/namespaces/default/resourceclaims", {
                "metadata": {"name": claim},
                "spec": {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}})
            server.expect("POST", PODS, pod({"resourceClaims": [{"name": "gpu", "resourceClaimName": claim}]}))
    began = time.monotonic()
    with Server(martlet, work, False, ["--disable", "controllers"]) as server:
        return when_all_are_bound(server, GPU_PODS, 0, began)


def pod(spec, requests=None):
    return {
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"generateName": "load-", "labels": {"app": "load"}},
        "spec": {
            # The taint of a node whose kubelet has not reported yet.
            "tolerations": [{"operator": "Exists"}],
            "containers": [{"name": "main", "image": "registry.example/worker:1",
                            "resources": {"requests": requests or {"cpu": "100m", "memory": "500Mi"}}}], **spec}}


def when_all_are_bound(server, count, cpu_before, began):
    while server.expect("GET", PODS + "?limit=1&fieldSelector=spec.nodeName%3D")["items"]:
        if isinstance(server, KubernetesPlane):
            server.check()
        # Rare polls cost a slow server little, and add 2 % to its time at most.
        time.sleep(max(POLL_SECONDS, (time.monotonic() - began) / 50))
    seconds = time.monotonic() - began
    return {"pods": count, "pods_per_s": round(count / seconds),
            "cpu_ms": round((server.cpu_s - cpu_before) * 1000 / count, 2), "memory_mb": round(server.memory_mb)}


def create_nodes(server, count):
    """Nodes as their kubelets register them, spread over zones."""
    for number in range(count):
        name = f"node-{number}"
        server.expect("POST", NODES, {
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {
                "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{number % ZONES}"}},
            "status": {resources: {"cpu": "32", "memory": "256Gi", "pods": "110"}
                       for resources in ("capacity", "allocatable")}})


if __name__ == "__main__":
    main()
