"""How fast workloads run on simulated nodes: many Jobs of one pod each, a large Deployment, pods with GPUs, and
what the controllers cost when nothing happens. tools/bench calls this."""
import argparse
import json
import os
import subprocess
import time

from server import TOKEN, Server

JOBS = "/apis/batch/v1/namespaces/default/jobs"
DEPLOYMENT = "/apis/apps/v1/namespaces/default/deployments"
DEVICES = "/apis/resource.k8s.io/v1"
CLAIMS = [{"name": "gpu", "resourceClaimTemplateName": "gpu"}]
POLL_SECONDS = 0.1
IDLE_SECONDS = 20
CONTAINERS = [{"name": "main", "image": "registry.example/worker:1"}]
JOB = {
    "apiVersion": "batch/v1", "kind": "Job", "metadata": {"generateName": "once-"},
    "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": CONTAINERS}}},
}


def main():
    asked = argparse.ArgumentParser()
    asked.add_argument("--martlet", required=True)
    asked.add_argument("--work", required=True)
    asked.add_argument("--nodes", type=int, default=100)
    asked.add_argument("--jobs", type=int, default=5_000)
    asked.add_argument("--pods", type=int, default=5_000)
    asked.add_argument("--claims", type=int, default=0)
    asked.add_argument("--json", action="store_true")
    asked = asked.parse_args()
    options = ["--simulated-nodes", str(asked.nodes)]
    with Server(asked.martlet, asked.work, False, options) as server:
        wait(lambda: ready_nodes(server) == asked.nodes)
        before = server.cpu_s
        time.sleep(IDLE_SECONDS)
        figures = {"idle_cpu_percent": (server.cpu_s - before) * 100 / IDLE_SECONDS}
        if asked.jobs:
            figures |= measure(server, "job", asked.jobs, lambda: run_jobs(server, asked))
        if asked.pods:
            figures |= measure(server, "pod", asked.pods, lambda: run_deployment(server, "large", asked.pods))
        if asked.claims:
            add_gpus(server, asked.nodes)
            figures |= measure(server, "claim", asked.claims,
                               lambda: run_deployment(server, "gpus", asked.claims, resourceClaims=CLAIMS))
    figures = {name: round(figure, 2) for name, figure in figures.items()}
    if asked.json:
        print(json.dumps(figures))
    else:
        for name, figure in figures.items():
            print(f"{name.replace('_', ' '):24} {figure:>10,}")


def measure(server, what, count, load):
    """Seconds, server CPU and writes of a load of `count` things."""
    before, revision, began = server.cpu_s, revision_of(server), time.monotonic()
    load()
    seconds = time.monotonic() - began
    return {
        f"{what}s_seconds": seconds, f"{what}s_per_s": count / seconds,
        f"{what}_cpu_ms": (server.cpu_s - before) * 1000 / count,
        f"{what}_writes": (revision_of(server) - revision) / count,
        "memory_mb": server.memory_mb,
    }


def revision_of(server):
    """The store's revision, which each write raises by one."""
    return int(server.expect("GET", "/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])


def run_jobs(server, asked):
    """Creates the Jobs, and returns when all are complete."""
    body = os.path.join(asked.work, "job.json")
    with open(body, "w") as file:
        json.dump(JOB, file)
    said = subprocess.run(
        ["h2load", "-n", str(asked.jobs), "-c", "2", "-m", "16", "-t", "1", "-d", body,
         "-H", f"Authorization: Bearer {TOKEN}", "-H", "Content-Type: application/json",
         f"https://127.0.0.1:{server.port}{JOBS}"], capture_output=True, text=True, check=True).stdout
    if f"status codes: {asked.jobs} 2xx" not in said:
        raise SystemExit(f"Jobs could not be created:\n{said}")
    left = JOBS + "?limit=1&fieldSelector=status.successful%3D0"
    wait(lambda: not server.expect("GET", left)["items"])


def run_deployment(server, name, pods, **spec):
    """Creates a Deployment, and returns when all its pods are available."""
    labels = {"app": name}
    server.expect("POST", DEPLOYMENT, {
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
        "spec": {"replicas": pods, "selector": {"matchLabels": labels},
                 "template": {"metadata": {"labels": labels}, "spec": {"containers": CONTAINERS, **spec}}}})
    wait(lambda: server.expect("GET", f"{DEPLOYMENT}/{name}")["status"].get("availableReplicas") == pods)


def add_gpus(server, nodes):
    """Gives each node eight GPUs, and makes a template of claims for one."""
    for node in server.expect("GET", "/api/v1/nodes")["items"]:
        server.expect("PATCH", f"/api/v1/nodes/{node['metadata']['name']}",
                      {"metadata": {"labels": {"simulated.martlet.dev/gpus": "8"}}}, "application/merge-patch+json")
    server.expect("POST", DEVICES + "/deviceclasses", {
        "metadata": {"name": "gpu"},
        "spec": {"selectors": [{"cel": {"expression": 'device.driver == "gpu.simulated.martlet.dev"'}}]}})
    server.expect("POST", DEVICES + "/namespaces/default/resourceclaimtemplates", {
        "metadata": {"name": "gpu"},
        "spec": {"spec": {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}}})
    wait(lambda: len(server.expect("GET", DEVICES + "/resourceslices")["items"]) == nodes)


def ready_nodes(server):
    nodes = server.expect("GET", "/api/v1/nodes")["items"]
    return sum(any(one["type"] == "Ready" and one["status"] == "True"
                   for one in node["status"].get("conditions", [])) for node in nodes)


def wait(is_done):
    while not is_done():
        time.sleep(POLL_SECONDS)


if __name__ == "__main__":
    main()
