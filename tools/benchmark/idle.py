"""What whole control planes with default settings cost while nobody uses them."""

import contextlib
import time
from pathlib import Path

from etcd import Etcd
from kubernetes_plane import component, write_kubeconfig
from process import Process
from server import START_SECONDS_MAX, KubeAPIServer, Server, StartFailed

SIMULATED_NODES = 3
SETTLE_SECONDS = 15


def measure(martlet: str, kubernetes: Path, etcd: str, work: Path, seconds: int) -> dict[str, dict[str, float]]:
    """Both run at the same time. Martlet has simulated nodes, and Kubernetes has no nodes."""
    for name in ("martlet", "kubernetes"):
        (work / name).mkdir(parents=True)
    with contextlib.ExitStack() as stack:
        own = stack.enter_context(Server(martlet, work / "martlet", False, [f"--simulated-nodes={SIMULATED_NODES}"]))
        planes = {"martlet": [Process(own.process.pid)],
                  "kubernetes": start_kubernetes(kubernetes, etcd, work / "kubernetes", stack)}
        time.sleep(SETTLE_SECONDS)
        before = {name: sum(one.exact_cpu_s for one in processes) for name, processes in planes.items()}
        time.sleep(seconds)
        return {name: {"idle_millicores": (sum(one.exact_cpu_s for one in processes) - before[name]) * 1000 / seconds,
                       "idle_resident_mb": sum(one.resident_mb for one in processes),
                       "idle_anonymous_mb": sum(one.heap_mb for one in processes)}
                for name, processes in planes.items()}


def start_kubernetes(programs: Path, etcd: str, work: Path, stack: contextlib.ExitStack) -> list[Process]:
    """Returns when the controllers run."""
    store = stack.enter_context(Etcd(etcd, None, str(work / "etcd")))
    server = stack.enter_context(KubeAPIServer(programs / "kube-apiserver", work, store))
    stack.callback(server.process.kill)
    kubeconfig = f"--kubeconfig={write_kubeconfig(server, work)}"
    scheduler = stack.enter_context(component(server, programs / "kube-scheduler", kubeconfig))
    controllers = stack.enter_context(component(
        server, programs / "kube-controller-manager", kubeconfig, f"--flex-volume-plugin-dir={work}/volumes"))
    deadline = time.monotonic() + START_SECONDS_MAX
    while server.request("GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] != 200:
        if time.monotonic() > deadline:
            raise StartFailed("kube-controller-manager has not created the default service account")
        time.sleep(0.5)
    return [Process(child.pid) for child in (store.child, server.process, scheduler, controllers)]
