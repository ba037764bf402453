"""`martlet scheduler advise` on Kubernetes' own API server with a read-only user, and on what kubectl saves of it."""

import json
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from console import install_strategies
from kubectl import Kubectl
from plane import BIN, ordinary_user
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS

pytestmark = needs_kubernetes

PODS = "/api/v1/namespaces/default/pods"
KINDS = "nodes,namespaces,pods,deploy,rs,sts,hpa,services,endpointslices,pdb,pv,pvc,storageclasses,csinodes"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def add_node(cluster: MixedCluster, name: str, kind: str, gpus: int = 0) -> None:
    room = {"cpu": "8", "memory": "32Gi", "pods": "110", **({"nvidia.com/gpu": gpus} if gpus else {})}
    metadata = {"name": name, "labels": {"kubernetes.io/hostname": name, "node.kubernetes.io/instance-type": kind}}
    cluster.must("POST", "/api/v1/nodes", {"metadata": metadata, "status": {"capacity": room, "allocatable": room}})


def add_pod(cluster: MixedCluster, name: str, node: str | None, limits: dict[str, Any], **spec: Any) -> None:
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": True}
    metadata = {"name": name, "labels": {"app": name}, "ownerReferences": [owner]}
    container = {"name": "main", "image": "main", "resources": {"limits": {"memory": "1Gi", **limits}}}
    cluster.must("POST", PODS, {"metadata": metadata, "spec": {"nodeName": node, "containers": [container], **spec}})
    if node:
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        cluster.must("PATCH", f"{PODS}/{name}/status", {"status": status})


def add_reader(cluster: MixedCluster, name: str, resources: list[str]) -> None:
    """Writes NAME.conf for a user who may only list these resources."""
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    cluster.must("POST", accounts, {"metadata": {"name": name}})
    rule = {"apiGroups": ["*"], "resources": resources, "verbs": ["list"]}
    cluster.must("POST", f"{RBAC}/clusterroles", {"metadata": {"name": name}, "rules": [rule]})
    subject = {"kind": "ServiceAccount", "namespace": "default", "name": name}
    binding = {"metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": name}, "subjects": [subject]}
    cluster.must("POST", f"{RBAC}/clusterrolebindings", binding)
    config = yaml.safe_load((cluster.folder / "admin.conf").read_text())
    token = cluster.must("POST", f"{accounts}/{name}/token", {"spec": {}})["status"]["token"]
    config["users"][0]["user"] = {"token": token}
    (cluster.folder / f"{name}.conf").write_text(json.dumps(config))


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MixedCluster]:
    cluster = MixedCluster(tmp_path_factory.mktemp("cluster"))
    try:
        # There is no controller manager to create accounts and remove taints.
        cluster.use(SERVER, "kubernetes", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        cluster.until(lambda: not cluster.is_gone("/api/v1/namespaces/default"))
        for name, resources in (("reader", ["*"]), ("narrow", ["nodes", "pods"]), ("blind", ["nodes"])):
            add_reader(cluster, name, resources)
        for name in "abc":
            add_node(cluster, name, "small")
        for name in "gh":
            add_node(cluster, name, "gpu", gpus=4)
            add_pod(cluster, f"train-{name}", name, {"cpu": "1", "nvidia.com/gpu": 1})
        add_pod(cluster, "web", "a", {"cpu": "1"})
        add_pod(cluster, "db", "b", {"cpu": "1"})
        add_pod(cluster, "cache", "c", {"cpu": "1"}, volumes=[{"name": "data", "emptyDir": {}}])
        add_pod(cluster, "huge", None, {"cpu": "9"})
        budget = {"metadata": {"name": "db"}, "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "db"}}}}
        cluster.must("POST", "/apis/policy/v1/namespaces/default/poddisruptionbudgets", budget)
        install_strategies(cluster.folder / "plugins")
        yield cluster
    finally:
        cluster.close()


def advise(cluster: MixedCluster, *flags: str | pathlib.Path, stdin: str = "") -> subprocess.CompletedProcess[str]:
    words = [BIN / "martlet", "scheduler", "advise", "--plugin-dir", cluster.folder / "plugins", *flags]
    return subprocess.run(words, cwd=cluster.folder, input=stdin, capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, **ordinary_user())


def output(cluster: MixedCluster, *flags: str | pathlib.Path, stdin: str = "") -> str:
    done = advise(cluster, *flags, stdin=stdin)
    assert done.returncode == 0, done.stderr
    return done.stdout


def reader(cluster: MixedCluster) -> Kubectl:
    return Kubectl(cluster.folder / "reader.conf")


def test_a_read_only_user_sees_savings_reasons_and_pending_pods(cluster: MixedCluster) -> None:
    text = output(cluster, "--kubeconfig=reader.conf", "--price=small=0.5", "--price=gpu=4", "--allow=SingleReplicas")
    assert "would free 2 of 5 nodes in use, with 2 moves" in text
    rows = [" ".join(line.split()) for line in text.splitlines()]
    assert "cost 9.50 5.00 5.00 5.00" in rows
    assert "GPUs 8 4 4 4" in rows
    assert "survives a node's loss yes no no no" in rows
    assert "b pod default/db has the PodDisruptionBudget db, which allows no disruption" in rows
    assert "c pod default/cache has local data in emptyDir data" in rows
    assert "0/5 nodes are available: 5 Insufficient cpu." in rows
    assert rows[-2:] == ["Notes", "Overloaded nodes cannot be found without metrics: install metrics-server."]
    assert "Insufficient cpu" in output(cluster, "--kubeconfig=reader.conf", "--pod=default/huge")


def test_missing_permissions_are_named(cluster: MixedCluster) -> None:
    assert "poddisruptionbudgets" in output(cluster, "--kubeconfig=narrow.conf").split("\n\n")[0]
    done = advise(cluster, "--kubeconfig=blind.conf")
    assert done.returncode == 1 and 'cannot list resource "pods"' in done.stderr


@pytest.mark.parametrize(("form", "encoding"), [("json", "utf-8"), ("yaml", "utf-8"), ("yaml", "utf-16")])
def test_a_dump_gives_the_same_advice(cluster: MixedCluster, form: str, encoding: str) -> None:
    text = reader(cluster)("get", KINDS, "-A", "-o", form, "--show-managed-fields")
    (cluster.folder / "dump").write_text(text, encoding=encoding, newline="\r\n" if encoding == "utf-16" else "\n")
    live = json.loads(output(cluster, "--kubeconfig=reader.conf", "--json"))
    dumped = json.loads(output(cluster, "--from=dump", "--json"))
    assert dumped["strategies"] == live["strategies"]
    assert dumped["pendingPods"] == live["pendingPods"]


def test_no_subdirectory_of_a_dump_is_skipped(cluster: MixedCluster) -> None:
    deep = cluster.folder / "nested/1/2/3/4/5"
    deep.mkdir(parents=True)
    (deep / "all.json").write_text(reader(cluster)("get", KINDS, "-A", "-o", "json"))
    assert "running pods" in output(cluster, "--from=nested")
    (deep / "cycle").symlink_to(".")
    assert "skipped 1 link to a parent directory" in output(cluster, "--from=nested")


def test_an_incomplete_dump_says_what_is_missing(cluster: MixedCluster) -> None:
    pods, nodes = (reader(cluster)("get", kind, "-o", "yaml") for kind in ("pods", "nodes"))
    assert "no PodDisruptionBudgets" in output(cluster, "--from=-", stdin=pods + nodes)
    for text, problem in (
        (pods, "has no nodes"),
        ((nodes + pods)[:-200], "incomplete"),
        (reader(cluster)("get", "nodes"), "holds no object"),
    ):
        done = advise(cluster, "--from=-", stdin=text)
        assert done.returncode == 1 and problem in done.stderr and "kubectl get" in done.stderr, done.stderr
