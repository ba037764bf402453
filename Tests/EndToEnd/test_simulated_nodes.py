"""Simulated nodes find what a kubelet would, and answer logs and exec from annotations."""
import json
import subprocess

import kubernetes
import pytest

from kubectl import Kubectl
from plane import ControlPlane
from production import is_populated
from waiting import eventually

PREFIX = "simulated.martlet.dev/"
NEEDS_SECRET = {"env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "db", "key": "password"}}}]}
SCRIPT = """
- command: cat /etc/version
  stdout: "1.2\\n"
- command: pg_isready * -q
  stderr: "no response\\n"
  exitCode: 2
- command: ls *
  container: other
"""
new_kubectl = pytest.mark.parametrize("kubectl", ["new"], indirect=True)


def create(kubectl, namespace, name, container=None, annotations=None, **spec):
    kubectl("create", "-f", "-", stdin=json.dumps({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace,
                     "annotations": {PREFIX + key: value for key, value in (annotations or {}).items()}},
        "spec": {"containers": [{"name": "main", "image": "app", **(container or {})}], **spec}}))


def state(kubectl, namespace, name):
    status = kubectl.json("-n", namespace, "get", "pod", name)["status"]
    reason = status.get("reason") or status["containerStatuses"][0]["state"].get("waiting", {}).get("reason", "")
    return f"{status['phase']} {reason}".strip()


def wait_for(kubectl, namespace, name, wanted):
    def check():
        assert state(kubectl, namespace, name) == wanted
        return True
    eventually(check)


def warnings(kubectl, namespace, name):
    events = kubectl.json("-n", namespace, "get", "events", f"--field-selector=type=Warning,involvedObject.name={name}")
    return [(event["reason"], event["message"], event["count"]) for event in events["items"]]


@new_kubectl
def test_a_pod_starts_with_a_warning_unless_it_is_strict(kubectl, namespace):
    create(kubectl, namespace, "lenient", NEEDS_SECRET)
    create(kubectl, namespace, "strict", NEEDS_SECRET, {"strict": "true"})
    wait_for(kubectl, namespace, "lenient", "Running")
    wait_for(kubectl, namespace, "strict", "Pending CreateContainerConfigError")
    missing = ("Failed", 'Error: secret "db" not found', 1)
    eventually(lambda: warnings(kubectl, namespace, "lenient") == [missing])

    kubectl("-n", namespace, "create", "secret", "generic", "db", "--from-literal=other=1")
    no_key = ("Failed", f"Error: couldn't find key password in Secret {namespace}/db", 1)
    eventually(lambda: set(warnings(kubectl, namespace, "strict")) == {missing, no_key})
    kubectl("-n", namespace, "patch", "secret", "db", "-p", '{"stringData": {"password": "x"}}')
    wait_for(kubectl, namespace, "strict", "Running")


@new_kubectl
def test_a_namespace_makes_its_pods_strict(kubectl, namespace):
    kubectl("annotate", "namespace", namespace, PREFIX + "strict=true")
    port = {"ports": [{"containerPort": 80, "hostPort": 18080}]}
    create(kubectl, namespace, "image", {"image": "Registry/UPPER:${TAG}"})
    create(kubectl, namespace, "exempt", NEEDS_SECRET, {"strict": "false"})
    create(kubectl, namespace, "selector", nodeName="node-1", nodeSelector={"disk": "ssd"})
    create(kubectl, namespace, "port", port, nodeName="node-1", nodeSelector={"kubernetes.io/os": "linux"})
    create(kubectl, namespace, "same-port", port, nodeName="node-1")
    create(kubectl, namespace, "claim", {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, nodeName="node-1",
           volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "none"}}])
    for name, wanted in {"image": "Pending InvalidImageName", "exempt": "Running", "selector": "Failed NodeAffinity",
                         "port": "Running", "same-port": "Failed NodePorts",
                         "claim": "Pending ContainerCreating"}.items():
        wait_for(kubectl, namespace, name, wanted)
    eventually(lambda: warnings(kubectl, namespace, "claim")[0][1].endswith('persistentvolumeclaims "none" not found'))

    kubectl("-n", namespace, "set", "image", "pod/image", "main=app:2")
    wait_for(kubectl, namespace, "image", "Running")
    kubectl("-n", namespace, "set", "image", "pod/image", "main=app:")
    wait_for(kubectl, namespace, "image", "Running InvalidImageName")


@new_kubectl
def test_misspelled_annotations_are_reported(kubectl, namespace):
    kubectl("annotate", "namespace", namespace, PREFIX + "strikt=true")
    create(kubectl, namespace, "web", NEEDS_SECRET, {"run-duraton": "1s"})
    wait_for(kubectl, namespace, "web", "Running")
    eventually(lambda: sorted(message.split(" is ignored")[0] for reason, message, _ in warnings(
        kubectl, namespace, "web") if reason == "InvalidAnnotation") == [
        f"The annotation {PREFIX}run-duraton of the pod", f"The annotation {PREFIX}strikt of namespace {namespace}"])


def test_the_simulated_nodes_user_cannot_read_what_the_checks_read(plane):
    kubectl = Kubectl(plane)
    for resource in ("namespaces", "secrets", "configmaps"):
        done = kubectl.run("auth", "can-i", "get", resource, "--as=system:simulated-nodes", "--as-group=system:nodes")
        assert done.stdout.startswith("no"), resource


def test_a_node_registers_with_no_more_than_a_kubelet_sets(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1", "--disable", "controllers,scheduler").start()
    node = eventually(lambda: plane.get("/api/v1/nodes/node-1"))
    assert node["spec"].keys() - {"taints"} == {"providerID"}
    assert node["status"].keys() <= {"addresses", "allocatable", "capacity", "conditions", "daemonEndpoints",
                                     "declaredFeatures", "features", "nodeInfo"}
    assert {one["type"] for one in node["status"]["conditions"]} == {
        "Ready", "MemoryPressure", "DiskPressure", "PIDPressure"}


def test_the_flag_makes_all_pods_strict(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1", "--simulated-strict").start()
    eventually(lambda: is_populated(plane, "default"))
    kubectl = Kubectl(plane)
    create(kubectl, "default", "web", {"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
           volumes=[{"name": "v", "configMap": {"name": "settings"}}])
    message = 'MountVolume.SetUp failed for volume "v" : configmap "settings" not found'
    message += " (--no-simulated-strict runs such pods anyway)"
    eventually(lambda: ("FailedMount", message, 1) in warnings(kubectl, "default", "web"))
    wait_for(kubectl, "default", "web", "Pending ContainerCreating")
    kubectl("create", "configmap", "settings")
    wait_for(kubectl, "default", "web", "Running")


def test_a_flag_or_a_namespace_ends_pods_that_do_not_restart(tmp_path):
    flags = ("--simulated-run-duration=0s", "--disable-admission-plugins=ServiceAccount")
    kubectl = Kubectl(ControlPlane(tmp_path, "--simulated-nodes", "1", *flags).start())
    kubectl("annotate", "namespace", "kube-public", PREFIX + "run-duration=1h")
    create(kubectl, "default", "server")
    create(kubectl, "kube-public", "long", restartPolicy="Never")
    create(kubectl, "kube-public", "own", annotations={"run-duration": "0s"}, restartPolicy="Never")
    create(kubectl, "default", "task", restartPolicy="Never")
    wait_for(kubectl, "default", "task", "Succeeded")
    wait_for(kubectl, "kube-public", "own", "Succeeded")
    wait_for(kubectl, "default", "server", "Running")
    wait_for(kubectl, "kube-public", "long", "Running")


@new_kubectl
def test_logs_come_from_annotations_and_are_followed_until_the_end(kubectl, namespace):
    create(kubectl, namespace, "web", annotations={"logs": "one\r\ntwo\n\nfür\n", "logs.prepare": "prepared"},
           initContainers=[{"name": "prepare", "image": "app"}])
    wait_for(kubectl, namespace, "web", "Running")
    assert kubectl("-n", namespace, "logs", "web", "-c", "prepare", "-f") == "prepared\n"
    assert kubectl("-n", namespace, "logs", "web", "-c", "main", "--tail=3") == "two\n\nfür\n"
    with subprocess.Popen([kubectl.program, "--kubeconfig", kubectl.plane.kubeconfig, "-n", namespace, "logs", "web",
                           "-c", "main", "-f"], stdout=subprocess.PIPE) as following:
        try:
            assert following.stdout.readline() == b"one\r\n"
            kubectl("-n", namespace, "get", "pods")
            assert following.poll() is None
            kubectl("-n", namespace, "patch", "pod", "web", "-p", '{"spec": {"activeDeadlineSeconds": 1}}')
            assert following.wait(120) == 0
        finally:
            following.kill()
    wait_for(kubectl, namespace, "web", "Failed DeadlineExceeded")


@new_kubectl
@pytest.mark.parametrize("restart", ["Never", "Always"])
def test_kubectl_run_ends(kubectl, namespace, restart):
    done = kubectl.run("-n", namespace, "run", "once", "--image=app", "--rm", "-i", f"--restart={restart}",
                       f"--annotations={PREFIX}logs=done", "--", "true", stdin="")
    assert done.returncode == 0 and done.stdout.startswith("done\n"), done.stderr


def test_commands_come_from_an_annotation(kubectl, namespace):
    """kubectl 1.20 uses SPDY, and the newer one a WebSocket."""
    def run(*words, **options):
        done = kubectl.run("-n", namespace, "exec", *words, **options)
        return done.returncode, done.stdout, done.stderr

    create(kubectl, namespace, "db", annotations={"exec": SCRIPT})
    create(kubectl, namespace, "typo", annotations={"exec": "[{command: ls, stdot: x}]"})
    wait_for(kubectl, namespace, "db", "Running")
    assert run("db", "--", "cat", "/etc/version") == (0, "1.2\n", "")
    assert run("-i", "db", "--", "cat", "/etc/version", stdin="x" * 1_000_000)[:2] == (0, "1.2\n")
    assert run("db", "--", "pg_isready", "-h", "db", "-q") == (
        2, "", "no response\ncommand terminated with exit code 2\n")
    for command in ("ls /", "pg_isready -q", "cat /etc/version2"):
        status, _, error = run("db", "--", *command.split())
        assert status == 1 and f'has no entry for the command "{command}" in container main' in error
    wait_for(kubectl, namespace, "typo", "Running")
    assert 'is invalid: unknown field "exec[0].stdot"' in run("typo", "--", "ls")[2]


@new_kubectl
def test_the_python_client_runs_a_command(kubectl, namespace):
    create(kubectl, namespace, "db", annotations={"exec": SCRIPT})
    wait_for(kubectl, namespace, "db", "Running")
    api = kubernetes.client.CoreV1Api(kubernetes.config.new_client_from_config(kubectl.plane.kubeconfig))
    call = kubernetes.stream.stream(api.connect_get_namespaced_pod_exec, "db", namespace, stdout=True, stderr=True,
                                    command=["pg_isready", "x", "-q"], _preload_content=False)
    call.run_forever(timeout=120)
    assert (call.read_stderr(), call.returncode) == ("no response\n", 2)
