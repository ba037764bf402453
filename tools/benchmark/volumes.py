"""The server's CPU time to bind claims to existing volumes, with their creation. tools/bench calls this."""
import argparse
import json
import os
import subprocess
import tempfile
import time
from typing import Any

from server import Server

Object = dict[str, Any]
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
PODS = "/api/v1/namespaces/default/pods"
HOST = "kubernetes.io/hostname"
POLL_SECONDS = 0.25


def volume(number: int, node: str | None) -> Object:
    spec: Object = {"capacity": {"storage": f"{1 + number % 3}Gi"}, "accessModes": ["ReadWriteOnce"],
                    "storageClassName": "disks"}
    if node is None:
        spec["nfs"] = {"server": "localhost", "path": f"/{number}"}
    else:
        spec["local"] = {"path": f"/disks/{number}"}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [
            {"matchExpressions": [{"key": HOST, "operator": "In", "values": [node]}]}]}}
    return {"apiVersion": "v1", "kind": "PersistentVolume",
            "metadata": {"name": f"disk-{number}", "labels": {"disk": str(number)}}, "spec": spec}


def claim(number: int, selects: bool) -> Object:
    spec: Object = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks",
                    "resources": {"requests": {"storage": "1Gi"}}}
    if selects:
        spec["selector"] = {"matchLabels": {"disk": str(number)}}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": f"data-{number}"}, "spec": spec}


def pod(number: int) -> Object:
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"app-{number}"}, "spec": {
        "containers": [{"name": "main", "image": "registry.example/app:1"}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": f"data-{number}"}}]}}


def submit(martlet: str, work: str, objects: list[Object]) -> None:
    subprocess.run(["martlet-wire", "submit", "-f", "-", "--kubeconfig", os.path.join(work, "data/admin.kubeconfig")],
                   executable=martlet, input=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}),
                   text=True, check=True, capture_output=True)


def measure(server: Any, work: str, nodes: int, count: int, is_delayed: bool, volumes_first: bool,
            selects: bool) -> float:
    """Returns the CPU seconds until all claims are bound, and their pods have nodes."""
    def items(path: str) -> list[Object]:
        return list(server.expect("GET", path)["items"])

    while len(items("/api/v1/nodes")) < nodes or not items("/api/v1/namespaces/default/serviceaccounts"):
        time.sleep(POLL_SECONDS)
    names = [node["metadata"]["labels"][HOST] for node in items("/api/v1/nodes")]
    server.expect("POST", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "disks"}, "provisioner": "kubernetes.io/no-provisioner",
        "volumeBindingMode": "WaitForFirstConsumer" if is_delayed else "Immediate"})
    volumes = [volume(number, names[number % nodes] if is_delayed else None) for number in range(count)]
    users = [claim(number, selects) for number in range(count)]
    users += [pod(number) for number in range(count if is_delayed else 0)]
    before = server.cpu_s
    for objects in (volumes, users) if volumes_first else (users, volumes):
        submit(server.process.args[0], work, objects)
    while items(PODS + "?limit=1&fieldSelector=spec.nodeName%3D") \
            or any(one["status"]["phase"] != "Bound" for one in items(CLAIMS)):
        time.sleep(POLL_SECONDS)
    return float(server.cpu_s - before)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", required=True)
    parser.add_argument("--nodes", type=int, default=100)
    parser.add_argument("--claims", type=int, default=2_000)
    parser.add_argument("--json", action="store_true")
    asked = parser.parse_args()
    rows: list[Object] = []
    if not asked.json:
        print(f"{'binding':22}{'first':9}{'selectors':11}CPU seconds")
    for mode in ("Immediate", "WaitForFirstConsumer"):
        for first in ("volumes", "claims"):
            for selects in (False, True):
                with tempfile.TemporaryDirectory(dir=asked.work) as work, \
                        Server(asked.martlet, work, False, ["--simulated-nodes", str(asked.nodes)]) as server:
                    seconds = measure(server, work, asked.nodes, asked.claims, mode != "Immediate",
                                      first == "volumes", selects)
                rows.append({"binding": mode, "first": first, "selectors": selects, "cpu_s": round(seconds, 2)})
                if not asked.json:
                    print(f"{mode:22}{first:9}{'yes' if selects else 'no':11}{seconds:11.2f}", flush=True)
    if asked.json:
        print(json.dumps(rows))


if __name__ == "__main__":
    main()
