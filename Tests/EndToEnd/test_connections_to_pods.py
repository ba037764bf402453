"""kubectl logs, exec, attach, cp and port-forward, with a kubelet of the test's own and on simulated nodes."""
import json
import socket
import subprocess
import time

import pytest

from kubectl import kubectl_program
from kubelet import ENDLESS
from kubelet_node import kubelet as kubelet
from kubelet_node import patch
from kubelet_node import pod as pod
from members import connect
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually


def test_logs_come_from_the_kubelet_as_they_are_written(kubelet, kubectl, namespace, pod):
    assert pod("logs", "web").stdout == "first\n"
    assert ("GET", f"/containerLogs/{namespace}/web/main", "kube-apiserver-kubelet-client") in kubelet.seen
    kubelet.going_on.clear()
    following = subprocess.Popen(
        [kubectl.program, "--kubeconfig", kubectl.plane.kubeconfig, "-n", namespace, "logs", "-f", "web"],
        stdout=subprocess.PIPE, text=True)
    assert following.stdout.readline() == "first\n"
    kubelet.going_on.set()
    assert following.stdout.readline() == "second\n"
    assert following.wait(PATIENCE_SECONDS) == 0


@pytest.mark.parametrize("kubectl", ["new"], indirect=True)
def test_a_stalled_reader_of_a_log_is_dropped(kubelet, plane, namespace, pod):
    connection = connect(plane)
    path = f"/api/v1/namespaces/{namespace}/pods/web/log?tailLines={ENDLESS}"
    connection.request("GET", path, headers={"Authorization": "Bearer admin-token"})
    with connection.getresponse() as response:
        assert response.status == 200
        assert pod("logs", "web").stdout == "first\n"
        assert kubelet.dropped.wait(400)
    assert kubelet.endless_bytes < 100 << 20


@pytest.mark.parametrize("speaks_websocket", [True, False])
def test_commands_run_in_a_pod(pod, plane, kubectl, kubelet, speaks_websocket):
    """Kubelets before v1.36 get commands over SPDY, also if the client uses a WebSocket."""
    features = ["ExtendWebSocketsToKubelet"] if speaks_websocket else []
    assert patch(plane, "/api/v1/nodes/of-the-test/status", {"status": {"declaredFeatures": features}}) == 200
    kubelet.speaks_websocket = speaks_websocket
    assert pod("exec", "web", "--", "echo", "a b").stdout == "echo a b\n"
    assert pod("exec", "-i", "web", "--", "cat", stdin="to and fro\n" * 20_000).stdout == "to and fro\n" * 20_000
    failed = pod("exec", "web", "--", "false")
    assert failed.returncode == 3 and "exit code 3" in failed.stderr
    commands = [method for method, path, _ in kubelet.seen if path.startswith("/exec/")][-3:]
    assert commands == ["GET" if speaks_websocket and kubectl.program == kubectl_program() else "POST"] * 3


def test_files_are_copied_from_a_pod(pod, tmp_path):
    done = pod("cp", "web:/etc/motd", str(tmp_path / "motd"))
    assert (tmp_path / "motd").read_text() == "from the pod\n", done.stderr


def test_ports_are_forwarded(kubectl, namespace, pod):
    forwarding = subprocess.Popen(
        [kubectl.program, "--kubeconfig", kubectl.plane.kubeconfig, "-n", namespace, "port-forward", "web", ":80"],
        stdout=subprocess.PIPE, text=True)
    try:
        port = int(forwarding.stdout.readline().split("127.0.0.1:")[1].split()[0])
        for _ in range(2):
            with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_SECONDS) as connection:
                connection.sendall(b"hello")
                assert connection.recv(5) == b"HELLO"
    finally:
        forwarding.terminate()
        forwarding.wait()


def test_simulated_pods_say_what_they_are(kubectl, namespace):
    kubectl("-n", namespace, "run", "mock", "--image=example.com/mock")
    kubectl("-n", namespace, "wait", "--for=condition=ready", "pod/mock", KUBECTL_TIMEOUT)
    assert "Simulated: nothing runs" in kubectl("-n", namespace, "logs", "mock")
    refused = kubectl.run("-n", namespace, "exec", "mock", "--", "ls")
    assert refused.returncode != 0 and "where nothing runs" in refused.stderr


def test_a_pod_that_waits_has_no_log(kubectl, namespace):
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "slow", "annotations": {"simulated.martlet.dev/start-delay": "1h"}},
           "spec": {"containers": [{"name": "main", "image": "example.com/slow"}]}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod))
    eventually(lambda: "is waiting to start: ContainerCreating" in kubectl.run("-n", namespace, "logs", "slow").stderr)


def test_top_without_a_metrics_server(pod, kubelet, namespace):
    """A container that has just started needs one measurement only."""
    now = int(time.time())
    labels = f'{{container="main",namespace="{namespace}",pod="web"}}'
    kubelet.metrics = "".join(f"{name}{labels} {value} {now * 1000}\n" for name, value in [
        ("container_cpu_usage_seconds_total", 3), ("container_memory_working_set_bytes", 8 << 20),
        ("container_start_time_seconds", now - 12)])
    usage = eventually(lambda: pod("top", "pod", "web", "--no-headers").stdout.split())
    assert usage == ["web", "250m", "8Mi"]
