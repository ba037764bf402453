"""What a very large cluster of simulated nodes costs: to start, to fill, when idle, and to restart. tools/bench calls this."""
import argparse
import json
import os
import sys
import time

from server import Server

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
TABLE = "application/json;as=Table;g=meta.k8s.io;v=v1"
POLL_SECONDS = 1
LEASE_SECONDS = 240
#: Each node renews its lease once in this time.
IDLE_SECONDS = LEASE_SECONDS // 4


def main():
    asked = argparse.ArgumentParser()
    asked.add_argument("--martlet", required=True)
    asked.add_argument("--work", required=True)
    asked.add_argument("--nodes", type=int, default=100_000)
    asked.add_argument("--pods", type=int, default=200_000)
    asked.add_argument("--json", action="store_true")
    asked = asked.parse_args()
    figures = {}

    def note(name, figure):
        figures[name] = round(figure, 2)
        print(f"{name.replace('_', ' '):32} {figures[name]:>10,}", file=sys.stderr if asked.json else sys.stdout, flush=True)

    began = time.monotonic()
    with start(asked) as server:
        wait_for_nodes(server, asked.nodes)
        note("nodes_ready_seconds", time.monotonic() - began)
        note("pods_available_seconds", seconds_of(lambda: deploy(server, asked.pods)))
        before = server.cpu_s
        time.sleep(IDLE_SECONDS)
        note("idle_cores", (server.cpu_s - before) / IDLE_SECONDS)
        note("memory_mb", server.memory_mb)
        note("node_table_seconds", seconds_of(lambda: list_nodes(server, asked.nodes)))
        note("strategy_exchange_seconds", seconds_of(lambda: exchange_strategy(server, "bin-packing")))
    began = time.monotonic()
    with start(asked) as server:
        note("restart_api_seconds", time.monotonic() - began)
        deploy(server, 1, "after-restart")
        note("restart_new_pod_seconds", time.monotonic() - began)
    if asked.json:
        print(json.dumps(figures))


def start(asked):
    plugins = os.path.join(os.path.dirname(asked.martlet), "lib/martlet/plugins")
    return Server(asked.martlet, asked.work, False, [
        "--simulated-nodes", str(asked.nodes), "--node-lease-duration-seconds", str(LEASE_SECONDS),
        "--node-monitor-grace-period", "5m", "--plugin-dir", plugins])


def seconds_of(step):
    began = time.monotonic()
    step()
    return time.monotonic() - began


def wait(is_done, seconds=POLL_SECONDS):
    while not is_done():
        time.sleep(seconds)


def wait_for_nodes(server, count):
    """Simulated nodes are ready when they register. The node controller then removes the taint that keeps pods away."""
    wait(lambda: server.expect("GET", "/api/v1/nodes?limit=1")["metadata"].get("remainingItemCount", 0) + 1 >= count)
    wait(lambda: b'workqueue_depth{name="node-controller"} 0\n' in server.request("GET", "/metrics")[1])


def list_nodes(server, count):
    """Reads all pages of the table that `kubectl get nodes` prints."""
    token, rows = "", 0
    while rows == 0 or token:
        page = server.expect("GET", f"/api/v1/nodes?limit=500&continue={token}", accept=TABLE)
        token, rows = page["metadata"].get("continue", ""), rows + len(page["rows"])
    if rows != count:
        raise SystemExit(f"the table has {rows} of {count} nodes")


def deploy(server, pods, name="load"):
    """Creates up to 100 Deployments, and returns when all their pods are available."""
    count = min(100, pods)
    for number in range(count):
        labels = {"app": f"{name}-{number}"}
        container = {"name": "main", "image": "registry.example/worker:1",
                     "resources": {"requests": {"cpu": f"{100 + number % 5 * 100}m", "memory": "256Mi"}}}
        server.expect("POST", DEPLOYMENTS, {
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": labels["app"]},
            "spec": {"replicas": pods // count, "selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}})
    wait(lambda: all(one["status"].get("availableReplicas") == one["spec"]["replicas"]
                     for one in server.expect("GET", DEPLOYMENTS)["items"]))


def exchange_strategy(server, name):
    server.expect("PATCH", POLICY, {"spec": {"strategy": name}}, "application/merge-patch+json")
    wait(lambda: server.expect("GET", POLICY)["status"]["active"]["id"] == name, 0.01)


if __name__ == "__main__":
    main()
