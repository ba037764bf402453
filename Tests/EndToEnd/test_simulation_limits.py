"""Simulation stays away from real nodes, and hides no failure."""

import json
import os
import pathlib
import subprocess
from typing import Any

import pytest
import yaml

from kubectl import Kubectl, kubectl_program
from members import Members
from plane import BIN, ControlPlane
from production import is_populated
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually

MARK = "simulated.martlet.dev/node"
SKIPPED = "are on simulated nodes, which run no containers"
NO_ENDPOINTS = 'no endpoints available for service "hook"'
HOOK = {"service": {"namespace": "default", "name": "hook"}}
NEEDS_SECRET = """
{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [
  {name: web, image: web, envFrom: [{secretRef: {name: db}}]}]}}
"""
CHART = f"""
apiVersion: v1
kind: Service
metadata: {{name: hook}}
spec: {{selector: {{app: hook}}, ports: [{{port: 443}}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {{name: hook}}
webhooks:
- name: hook.example.com
  sideEffects: None
  admissionReviewVersions: [v1]
  clientConfig: {json.dumps(HOOK)}
  rules: [{{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}}]
"""


def serve(folder: pathlib.Path, *flags: str) -> Kubectl:
    plane = ControlPlane(folder, *flags).start()
    eventually(lambda: is_populated(plane, "default"))
    return Kubectl(plane)


def join(kubectl: Kubectl, name: str) -> None:
    """Registers a node as its kubelet would. It has no address to connect to."""
    status = {
        "capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"},
        "conditions": [{"type": "Ready", "status": "True"}],
        "nodeInfo": {"kubeletVersion": "v1.36.2", "containerRuntimeVersion": "containerd://2.1.4"},
    }
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status}
    kubectl("create", "-f-", stdin=json.dumps(node))


def run(kubectl: Kubectl, name: str, **spec: Any) -> None:
    kubectl("run", name, "--image=a", f"--labels=app={name}", "--overrides", json.dumps({"spec": spec}))


def wait_until_ready(kubectl: Kubectl, pod: str) -> None:
    kubectl("wait", "pod", pod, "--for=condition=Ready", KUBECTL_TIMEOUT)


def nodes_command(kubeconfig: object, *flags: str) -> list[str]:
    return [str(BIN / "martlet-nodes"), f"--kubeconfig={kubeconfig}", "--count=1", *flags]


def finish(command: list[Any], **options: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, **options)


def test_the_name_of_a_real_node_is_not_taken(tmp_path: pathlib.Path) -> None:
    kubectl = serve(tmp_path)
    join(kubectl, "node-1")
    run(kubectl, "real", nodeName="node-1")
    refused = finish(nodes_command(kubectl.plane.kubeconfig))
    assert (refused.returncode, refused.stdout) == (1, "")
    assert "another node named node-1: choose another --prefix" in refused.stderr

    assert kubectl.plane.stop() == 0
    kubectl.plane.flags += ("--simulated-nodes=2",)
    kubectl.plane.start()
    run(kubectl, "witness", nodeName="node-2")
    wait_until_ready(kubectl, "witness")
    eventually(lambda: "node-1: not simulated" in (tmp_path / "stderr.txt").read_text())
    assert kubectl.json("get", "node", "node-1")["status"]["capacity"]["cpu"] == "16"
    assert "containerStatuses" not in kubectl.json("get", "pod", "real")["status"]


@pytest.mark.parametrize("is_separate", [False, True], ids=["server", "martlet-nodes"])
def test_pods_need_a_toleration_once_a_real_node_has_joined(
    tmp_path: pathlib.Path, request: pytest.FixtureRequest, is_separate: bool
) -> None:
    kubectl = serve(tmp_path, f"--simulated-nodes={int(not is_separate)}")
    if is_separate:
        nodes = subprocess.Popen(nodes_command(kubectl.plane.kubeconfig))
        request.addfinalizer(nodes.wait)
        request.addfinalizer(nodes.terminate)
    run(kubectl, "before")
    wait_until_ready(kubectl, "before")
    join(kubectl, "worker")
    eventually(lambda: MARK in kubectl("get", "node", "node-1", "-o=jsonpath={.spec.taints}"))
    # The pods of a cluster that has lost its last real node must wait for the next one.
    kubectl("delete", "node", "worker")
    run(kubectl, "tolerant", tolerations=[{"key": MARK, "operator": "Exists"}])
    wait_until_ready(kubectl, "tolerant")
    run(kubectl, "ordinary")
    eventually(lambda: "untolerated taint" in kubectl("get", "pod", "ordinary", "-o=jsonpath={.status}"))


@pytest.mark.parametrize("count", [0, 1])
def test_a_node_cannot_turn_off_a_webhook(tmp_path: pathlib.Path, count: int) -> None:
    kubectl = serve(tmp_path, f"--simulated-nodes={count}")
    join(kubectl, "worker")
    run(kubectl, "hook", nodeName="worker")
    kubectl("create", "-f-", stdin=CHART)
    node = Kubectl(kubectl.plane, "--as=system:node:worker", "--as-group=system:nodes")
    node("annotate", "node", "worker", f"{MARK}=true")
    kubectl("patch", "node", "worker", "--subresource=status", "--type=merge", '-p={"status":{"nodeInfo":null}}')
    if count:
        eventually(lambda: "that of a real kubelet" in kubectl("get", "events"))
        run(kubectl, "witness", nodeName="node-1")
        wait_until_ready(kubectl, "witness")
    assert NO_ENDPOINTS in kubectl.run("create", "secret", "generic", "a").stderr
    assert "containerStatuses" not in kubectl.json("get", "pod", "hook")["status"]


def test_each_member_with_the_flag_skips_the_webhook(tmp_path: pathlib.Path) -> None:
    members = Members(tmp_path)
    for plane in members.planes:
        plane.flags += ("--simulated-nodes=1",)
    members.start()
    first = Kubectl(members.planes[0])
    eventually(lambda: is_populated(members.planes[0], "default"))
    first("create", "-f-", stdin=CHART)
    run(first, "hook")
    for plane in members.planes:
        words = ("create", "secret", "generic", "a", "--dry-run=server")
        eventually(lambda plane=plane, words=words: SKIPPED in Kubectl(plane).succeed(*words).stderr)


def test_a_conversion_is_skipped_only_for_ready_pods_and_with_a_warning(tmp_path: pathlib.Path) -> None:
    kubectl = serve(tmp_path, "--simulated-nodes=1")
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "boats", "kind": "Boat"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
        ],
        "conversion": {"strategy": "Webhook", "webhook": {"clientConfig": HOOK, "conversionReviewVersions": ["v1"]}},
    }
    definition = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": spec}
    kubectl("create", "-f-", stdin=CHART)
    kubectl("create", "-f-", stdin=json.dumps({**definition, "metadata": {"name": "boats.example.com"}}))
    eventually(lambda: kubectl("create", "-f-", stdin="{apiVersion: example.com/v1, kind: Boat, metadata: {name: a}}"))
    assert NO_ENDPOINTS in kubectl.run("get", "boats.v2.example.com").stderr
    run(kubectl, "hook")
    eventually(lambda: kubectl("get", "boats.v2.example.com"))
    for words in (("get",), ("get",), ("label", "--all", "a=b")):
        said = kubectl.succeed(words[0], "boats.v2.example.com", *words[1:]).stderr
        assert "the conversion webhook of boats.example.com is not called" in said


def dev(script: str, *flags: object, stdin: str) -> subprocess.CompletedProcess[str]:
    """Applies `stdin`, and runs a script in which `$0` is kubectl."""
    return finish(
        [BIN / "martlet", "dev", "--apply=-", *flags, "--", "sh", "-ec", script, kubectl_program()], input=stdin
    )


def test_dev_applies_a_chart_whose_webhook_is_listed_before_what_it_checks() -> None:
    chart = CHART + "---\n{apiVersion: v1, kind: Secret, metadata: {name: db}}\n---" + NEEDS_SECRET
    done = dev(
        """
        $0 create secret generic early 2>&1 | grep -q 'no endpoints'
        $0 label pod web app=hook
        until $0 create secret generic trial >/dev/null 2>&1; do :; done
        $0 create secret generic a
        $0 create secret generic b
        """,
        stdin=chart,
    )
    assert done.returncode == 0 and done.stderr.count(SKIPPED) == 2, done.stderr


@pytest.mark.parametrize(
    ("flags", "is_twin", "is_strict"),
    [
        ([], False, True),
        (["--no-simulated-strict"], False, False),
        ([], True, False),
        (["--simulated-strict"], True, True),
    ],
)
def test_dev_is_strict_except_in_a_twin(
    tmp_path: pathlib.Path, flags: list[str], is_twin: bool, is_strict: bool
) -> None:
    (tmp_path / "dump.yaml").write_text("{apiVersion: v1, kind: Namespace, metadata: {name: a}}")
    source = ["--from", tmp_path / "dump.yaml", "--simulated-nodes=1"] if is_twin else []
    state = "waiting.reason}=CreateContainerConfigError" if is_strict else "running.startedAt}"
    done = dev(
        f"""
        $0 wait pod web --for='jsonpath={{.status.containerStatuses[0].state.{state}' {KUBECTL_TIMEOUT}
        until $0 get events --field-selector=reason=Failed | grep 'secret "db" not found'; do :; done
        """,
        *source,
        *flags,
        stdin=NEEDS_SECRET,
    )
    assert done.returncode == 0, done.stderr
    assert ("--no-simulated-strict" in done.stdout) == is_strict


def test_strict_nodes_do_not_pass_what_they_cannot_check(
    tmp_path: pathlib.Path, request: pytest.FixtureRequest
) -> None:
    kubectl = serve(tmp_path)
    kubectl("create", "serviceaccount", "nodes")
    resources = "nodes,nodes/status,pods,pods/status,namespaces,events,leases.coordination.k8s.io"
    kubectl("create", "clusterrole", "nodes", "--verb=get,list,watch,create,update,patch", f"--resource={resources}")
    kubectl("create", "clusterrolebinding", "nodes", "--clusterrole=nodes", "--serviceaccount=default:nodes")
    config = yaml.safe_load(kubectl("config", "view", "--raw", "--flatten"))
    config["users"][0]["user"] = {"token": kubectl("create", "token", "nodes").strip()}
    limited = tmp_path / "limited.yaml"
    limited.write_text(yaml.safe_dump(config))
    for command in (
        nodes_command(limited, "--simulated-strict"),
        [BIN / "martlet", "dev", "--from", limited, "--simulated-nodes=1", "--simulated-strict", "--", "true"],
    ):
        refused = finish(command)
        assert refused.returncode == 1 and "--simulated-strict needs" in refused.stderr, refused.stderr

    nodes = subprocess.Popen(nodes_command(limited))
    request.addfinalizer(nodes.wait)
    request.addfinalizer(nodes.terminate)
    kubectl("annotate", "namespace", "default", "simulated.martlet.dev/strict=true")
    kubectl("create", "-f-", stdin=NEEDS_SECRET)
    eventually(lambda: "FailedCheck" in kubectl("get", "events"))
    eventually(lambda: "ContainerCreating" in kubectl("get", "pod", "web"))


def test_the_export_line_can_be_pasted(tmp_path: pathlib.Path) -> None:
    temporary = tmp_path / "it's a; $b"
    temporary.mkdir()
    environment = {**os.environ, "TMPDIR": str(temporary)}
    with subprocess.Popen([BIN / "martlet", "dev"], env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout and process.stdout.readline().startswith("ready ")
            assert finish(["sh", "-c", process.stdout.readline() + 'test -f "$KUBECONFIG"']).returncode == 0
        finally:
            process.terminate()
