"""martlet dev --from: a twin of another cluster."""

import base64
import contextlib
import json
import pathlib
import select
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from kubectl import Kubectl
from plane import BIN
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

PASSWORD = "hunter2-hunter2"
CLUSTER = """
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
- apiVersion: v1
  kind: Secret
  metadata: {name: db, namespace: shop, annotations: {kapp.k14s.io/original: PASSWORD}}
  data: {password: ENCODED}
- apiVersion: v1
  kind: Service
  metadata: {name: web, namespace: shop}
  spec: {type: LoadBalancer, clusterIP: 10.96.7.7, ports: [{port: 80, nodePort: 30080}]}
  status: {loadBalancer: {ingress: [{hostname: web.example.com}]}}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: disk.example.com}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: boats.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: boats, kind: Boat}
    conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: URL}}}
    versions:
    - {name: v1, served: true, storage: true, schema: &any {openAPIV3Schema: {type: object}}}
    - {name: v2, served: true, storage: false, schema: *any}
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: guard}
  webhooks:
  - name: guard.example.com
    sideEffects: None
    admissionReviewVersions: [v1]
    clientConfig: {url: URL}
    rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [persistentvolumeclaims]}]
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: {name: v1.down.example.com}
  spec: {group: down.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1,
    service: {namespace: a, name: a}}
"""
BOAT = {"apiVersion": "example.com/v1", "kind": "Boat", "metadata": {"name": "ferry", "namespace": "shop"}}
CLAIM = """
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: new},
 spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
"""
SPEC = {"serviceAccountName": "web", "containers": [{"name": "a", "image": "web:1"}]}


def node(name: str, ready: str) -> dict[str, Any]:
    size = {"cpu": "7", "memory": "9Gi", "pods": "20"}
    status = {
        "capacity": size,
        "allocatable": size,
        "conditions": [{"type": "Ready", "status": ready}],
        "addresses": [{"type": "InternalIP", "address": "192.0.2.1"}],
    }
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status}


def pod(name: str, owner: str, uid: str, state: dict[str, Any]) -> dict[str, Any]:
    ready = "running" in state
    reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": owner, "uid": uid, "controller": True}
    container = {"name": "a", "image": "registry.example.com/web:1", "imageID": "", "restartCount": 3}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": "shop", "labels": {"app": owner}, "ownerReferences": [reference]},
        "spec": {**SPEC, "nodeName": "node-1"},
        "status": {
            "phase": "Running",
            "podIP": "198.51.100.9",
            "startTime": "2020-01-01T00:00:00Z",
            "conditions": [{"type": "Ready", "status": str(ready)}],
            "containerStatuses": [{**container, "ready": ready, "state": state, "containerID": "containerd://1"}],
        },
    }


def objects(webhook: socket.socket) -> list[dict[str, Any]]:
    text = CLUSTER.replace("URL", f'"https://127.0.0.1:{webhook.getsockname()[1]}"').replace("PASSWORD", PASSWORD)
    replicas = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": "web", "namespace": "shop", "uid": "of-web"},
        "spec": {
            "selector": {"matchLabels": {"app": "web"}},
            "template": {"metadata": {"labels": {"app": "web"}}, "spec": SPEC},
        },
    }
    return [
        *yaml.safe_load(text.replace("ENCODED", base64.b64encode(PASSWORD.encode()).decode())),
        *(node("node-1", "True"), node("spare", "True"), node("broken", "False"), replicas),
        pod("web-1", "web", "of-web", {"running": {}}),
        pod("crashing", "gone", "not-copied", {"waiting": {"reason": "CrashLoopBackOff"}}),
    ]


class Twin:
    def __init__(self, kubeconfig: str, said: str) -> None:
        self.kubeconfig = pathlib.Path(kubeconfig)
        self.said = said
        self.kubectl = Kubectl(self.kubeconfig, "-n", "shop")

    def get(self, *words: str) -> Any:
        return self.kubectl.json("get", *words)


@contextlib.contextmanager
def twin_of(source: pathlib.Path, *flags: str) -> Iterator[Twin]:
    log = source.with_suffix(".said")
    with log.open("w") as errors:
        command = [BIN / "martlet", "dev", "--from", source, *flags]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, text=True)
    try:
        assert process.stdout and process.stdout.readline().startswith("ready "), log.read_text()
        yield Twin(process.stdout.readline().strip().partition("=")[2], log.read_text())
    finally:
        process.terminate()
        process.wait()


@pytest.fixture
def webhook() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server
        assert not select.select([server], [], [], 0)[0], "the webhook was called"


def rehearse(twin: Twin) -> None:
    assert "Extension API servers are left out: v1.down.example.com." in twin.said
    assert "nothing replaces their evicted pods: ReplicaSet." in twin.said
    assert twin.get("boats.v2.example.com", "ferry")["apiVersion"] == "example.com/v2"
    assert "is not called" in twin.kubectl.succeed("create", "-f-", stdin=CLAIM).stderr
    eventually(lambda: twin.get("pvc", "new")["status"]["phase"] == "Bound")
    copied = twin.get("pod", "web-1")
    assert (copied["spec"]["nodeName"], copied["status"]["podIP"]) == ("node-1", "198.51.100.9")

    twin.kubectl("drain", "node-1", "--pod-selector=app=web")

    def moved() -> list[str]:
        pods = twin.get("pods", "-l", "app=web")["items"]
        return [one["spec"]["nodeName"] for one in pods if one["status"]["phase"] == "Running"]

    assert eventually(moved) in (["spare"], ["node-2"])
    [crashing] = twin.get("pod", "crashing")["status"]["containerStatuses"]
    assert crashing["state"]["waiting"]["reason"] == "CrashLoopBackOff"
    broken = twin.get("node", "broken")["status"]
    assert broken["allocatable"]["cpu"] == "7"
    assert [one["status"] for one in broken["conditions"] if one["type"] == "Ready"] == ["False"]
    # As before Kubernetes v1.20, the dump has no clusterIPs.
    twin.kubectl("label", "service", "web", "tier=front")
    service = twin.get("service", "web")
    assert service["spec"]["clusterIP"] == "10.96.7.7"
    assert service["status"]["loadBalancer"]["ingress"] == [{"hostname": "web.example.com"}]
    assert [one["metadata"]["name"] for one in twin.get("storageclasses")["items"]] == ["fast"]


def test_a_drain_is_rehearsed_on_a_dump(tmp_path: pathlib.Path, webhook: socket.socket) -> None:
    unknown = {"apiVersion": "example.com/v1", "kind": "Raft", "metadata": {"name": "a"}}
    dump = tmp_path / "dump.yaml"
    items = json.loads(json.dumps([BOAT, unknown, *objects(webhook)]))
    dump.write_text(yaml.safe_dump({"apiVersion": "v1", "kind": "List", "items": items}), "utf-16", newline="\r\n")
    with twin_of(dump, "--simulated-nodes", "1") as twin:
        assert "3 nodes, 2 pods" in twin.said and "no definition: example.com/v1 Raft." in twin.said
        names = [one["metadata"]["name"] for one in twin.get("nodes")["items"]]
        assert names == ["broken", "node-1", "node-2", "spare"]
        assert twin.get("secret", "db")["data"] == {"password": ""}
        files = [path for path in twin.kubeconfig.parent.rglob("*") if path.is_file()]
        assert files and not any(PASSWORD.encode() in path.read_bytes() for path in files)
        rehearse(twin)


@needs_kubernetes
def test_a_reader_copies_kubernetes(tmp_path: pathlib.Path, webhook: socket.socket) -> None:
    rule = {"level": "Metadata", "users": ["system:serviceaccount:shop:web"]}
    policy = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}
    (tmp_path / "audit.yaml").write_text(json.dumps(policy))
    cluster = MixedCluster(tmp_path)
    try:
        audit = [f"--audit-policy-file={tmp_path}/audit.yaml", f"--audit-log-path={tmp_path}/audit.log"]
        cluster.use(SERVER, "kubernetes", *audit)
        admin = Twin(str(tmp_path / "admin.conf"), "")
        *others, web, crashing = objects(webhook)
        # kube-apiserver would call it for its own caches.
        del next(one for one in others if one["kind"] == "CustomResourceDefinition")["spec"]["conversion"]
        cluster.apply(*others)
        admin.kubectl("create", "serviceaccount", "web")
        web["metadata"]["ownerReferences"][0]["uid"] = admin.get("replicaset", "web")["metadata"]["uid"]
        cluster.apply(web, crashing)
        for one in (web, crashing, others[2]):
            patch = json.dumps({"status": one["status"]})
            admin.kubectl("patch", one["kind"], one["metadata"]["name"], "--subresource=status", "-p", patch)
        eventually(lambda: cluster.request("POST", "/apis/example.com/v1/namespaces/shop/boats", BOAT)[0] == 201)

        config = yaml.safe_load(admin.kubeconfig.read_text())
        config["users"][0]["user"] = {"token": admin.kubectl("create", "token", "web").strip()}
        reader = tmp_path / "reader.conf"
        reader.write_text(yaml.safe_dump(config))
        done = dev("--from", str(reader))
        assert done.returncode == 1 and "use a kubeconfig that may list nodes and all pods" in done.stderr

        groups = ["apps", "example.com", "storage.k8s.io"]
        groups += [f"{name}.k8s.io" for name in ("apiextensions", "apiregistration", "admissionregistration")]
        rules = [
            {"verbs": ["list"], "apiGroups": groups, "resources": ["*"]},
            {"verbs": ["list"], "apiGroups": [""], "resources": ["nodes", "pods", "services"]},
        ]
        role = {"metadata": {"name": "r"}, "rules": rules}
        cluster.must("POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", role)
        admin.kubectl("create", "clusterrolebinding", "r", "--clusterrole=r", "--serviceaccount=shop:web")
        eventually(lambda: admin.kubectl("auth", "can-i", "list", "nodes", "--as=system:serviceaccount:shop:web"))
        with twin_of(reader) as twin:
            assert "You may not list these resources" in twin.said
            assert twin.get("pod", "web-1")["metadata"]["uid"] == admin.get("pod", "web-1")["metadata"]["uid"]
            rehearse(twin)
        requests = [json.loads(line) for line in (tmp_path / "audit.log").read_text().splitlines()]
        assert {one["verb"] for one in requests} == {"get", "list"}
        assert not [one for one in requests if "down.example.com" in one["requestURI"]]
    finally:
        cluster.close()


def dev(*words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    command = [BIN / "martlet", "dev", *words, "--", "true"]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE_SECONDS)


@pytest.mark.parametrize(
    ("words", "stdin", "status", "message"),
    [
        (["--from", "-"], json.dumps(BOAT), 1, "standard input has no nodes"),
        (["--from", "-"], '{"kind": "List", "items": [{', 1, "standard input:1: the file ends"),
        (["--from", "-"], json.dumps(node("a/b", "True")), 1, 'the invalid name "a/b"'),
        (["--from", "missing.yaml"], "", 1, "missing.yaml"),
        (["--context", "a"], "", 64, "needs a kubeconfig in --from"),
    ],
)
def test_unusable_sources(words: list[str], stdin: str, status: int, message: str) -> None:
    done = dev(*words, stdin=stdin)
    assert done.returncode == status and message in done.stderr, done.stderr
