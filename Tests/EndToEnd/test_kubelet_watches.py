"""The connections of `martlet-nodes`. With `--like-kubelets`, each node has its own, and the watches of a kubelet."""

import collections
import os
import re
import subprocess
from pathlib import Path

from kubectl import Kubectl
from plane import BIN, ControlPlane, ordinary_user
from ports import free_ports
from waiting import eventually


def watches(plane):
    metrics = plane.curl("/metrics")[1]
    found = re.findall(r'^apiserver_longrunning_requests\{.*\bresource="(\w+)".*\} (\d+)$', metrics, re.M)
    counts = collections.Counter()
    for resource, count in found:
        counts[resource] += int(count)
    return counts


def test_nodes_watch_what_their_pods_need(tmp_path):
    plane = ControlPlane(tmp_path, "--listen", f"127.0.0.1:{free_ports(1)[0]}").start()
    kubectl = Kubectl(plane)
    command = [BIN / "martlet-nodes", "--kubeconfig", plane.kubeconfig, "--count", "3", "--like-kubelets"]
    nodes = subprocess.Popen(command, **ordinary_user())
    try:
        idle = {name: 3 for name in ("pods", "services", "runtimeclasses", "csidrivers")}
        idle["nodes"] = 4  # One more serves the simulated devices of all nodes.
        eventually(lambda: idle.items() <= watches(plane).items())
        kubectl("create", "deployment", "web", "--image=web", "--replicas=6")
        kubectl("rollout", "status", "deployment/web")
        used = {pod["spec"]["nodeName"] for pod in kubectl.json("get", "pods")["items"]}
        # The volume with a pod's token has the ConfigMap kube-root-ca.crt.
        eventually(lambda: watches(plane)["configmaps"] == len(used))

        assert plane.stop() == 0
        plane.start()
        kubectl("delete", "deployment", "web", "--cascade=foreground")
        assert kubectl.json("get", "pods")["items"] == []
        eventually(lambda: watches(plane)["configmaps"] == 0 and idle.items() <= watches(plane).items())
    finally:
        nodes.kill()
        nodes.wait()


def test_other_nodes_send_a_burst_over_one_connection(tmp_path):
    plane = ControlPlane(tmp_path).start()
    kubectl = Kubectl(plane)
    command = [BIN / "martlet-nodes", "--kubeconfig", plane.kubeconfig, "--count", "20"]
    nodes = subprocess.Popen(command, **ordinary_user())
    try:
        kubectl("create", "deployment", "web", "--image=web", "--replicas=100")
        kubectl("rollout", "status", "deployment/web")
        files = [os.readlink(link) for link in Path(f"/proc/{nodes.pid}/fd").iterdir()]
        sockets = [f"socket:[{line.split()[9]}]" for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
        assert len(set(files) & set(sockets)) == 1
    finally:
        nodes.kill()
        nodes.wait()
        plane.stop()
