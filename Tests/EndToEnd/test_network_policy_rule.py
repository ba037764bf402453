"""The rule with which `martlet setup` rejects NetworkPolicies, on a plain server."""

import json
import pathlib
import subprocess
from collections.abc import Iterator

import pytest

from kubectl import Kubectl, kubectl_program
from plane import API_ONLY, ROOT, ControlPlane
from waiting import eventually

ANNOTATION = "martlet.dev/pod-network"
FLANNEL = "flannel.alpha.coreos.com/backend-type"


def policy(name: str, *types: str) -> str:
    fields = {"metadata": {"name": name}, "spec": {"policyTypes": types}}
    return json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", **fields})


def rejection(kubectl: Kubectl, *words: str) -> str:
    done = kubectl.run(*(words or ["create"]), "--dry-run=server", "-f-", stdin=policy("new"))
    assert done.returncode == 0 or "does not enforce NetworkPolicies" in done.stderr, done.stderr
    return done.stderr if done.returncode else ""


def set_up(kubectl: Kubectl) -> None:
    """Runs only this step of setup, against the test's server."""
    script = """set -euo pipefail
        share=$1
        . "$share/common.sh"
        . "$share/server.sh"
        binaries=$2 kubeconfig=$3 work=$4
        prepare_for_nodes"""
    values = [ROOT / "packaging/setup", pathlib.Path(kubectl_program()).parent, kubectl.plane.kubeconfig]
    subprocess.run(["bash", "-c", script, "-", *values, kubectl.plane.folder], check=True)


@pytest.fixture
def cluster(tmp_path: pathlib.Path) -> Iterator[Kubectl]:
    """Has the policy `old`, and two nodes with setup's network."""
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    kubectl = Kubectl(plane)
    for name in ("one", "two"):
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "annotations": {ANNOTATION: "setup"}}}
        kubectl("create", "-f-", stdin=json.dumps(node))
    kubectl("create", "-f-", stdin=policy("old"))
    set_up(kubectl)
    eventually(lambda: rejection(kubectl))
    yield kubectl
    plane.stop()


def test_only_new_policies_are_rejected(cluster: Kubectl) -> None:
    assert rejection(cluster, "apply") and rejection(cluster, "apply", "--server-side")
    cluster("replace", "-f-", stdin=policy("old", "Egress"))
    cluster("apply", "--server-side", "--force-conflicts", "-f-", stdin=policy("old", "Ingress"))
    cluster("delete", "networkpolicy", "old")


def test_the_rule_ends_when_a_plugin_has_taken_over_the_last_node(cluster: Kubectl) -> None:
    cluster("annotate", "node", "one", f"{ANNOTATION}-")
    assert rejection(cluster)
    cluster("annotate", "node", "two", f"{ANNOTATION}-", "other=annotation")
    eventually(lambda: not rejection(cluster))


@pytest.mark.parametrize("network", ["setup", "Flannel", "another"])
def test_setup_on_a_cluster_that_has_its_network(tmp_path: pathlib.Path, network: str) -> None:
    kubectl = Kubectl(ControlPlane(tmp_path, *API_ONLY).start())
    annotation = {"setup": ANNOTATION, "Flannel": FLANNEL, "another": "projectcalico.org/IPv4Address"}[network]
    for name, annotations in (("first", {}), ("second", {annotation: "a"})):
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "annotations": annotations}}
        kubectl("create", "-f-", stdin=json.dumps(node))
    set_up(kubectl)
    set_up(kubectl)
    kubectl("get", "validatingadmissionpolicybinding", "martlet-network-policies")
    assert not rejection(kubectl) if network == "another" else f"{network} does not" in rejection(kubectl)


def test_the_file_that_lets_nodes_join_a_cluster_set_up_by_hand_has_the_rule(tmp_path: pathlib.Path) -> None:
    kubectl = Kubectl(ControlPlane(tmp_path, *API_ONLY).start())
    kubectl("apply", "-f", str(ROOT / "packaging/setup/nodes.yaml"))
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "one", "annotations": {ANNOTATION: "setup"}}}
    kubectl("create", "-f-", stdin=json.dumps(node))
    eventually(lambda: rejection(kubectl))


@pytest.mark.parametrize("has_flannel", [False, True])
def test_the_message_names_the_guide_and_a_command_that_lifts_the_rule(cluster: Kubectl, has_flannel: bool) -> None:
    if has_flannel:
        cluster("annotate", "nodes", "--all", f"{ANNOTATION}-", f"{FLANNEL}=vxlan")
    message, _, command = rejection(cluster).strip().rpartition(": kubectl ")
    assert "docs/nodes.md#network-plugins" in message
    assert f"kubectl {command}\n" in (ROOT / "docs/nodes.md").read_text()
    cluster(*command.split())
    eventually(lambda: not rejection(cluster))
    cluster.plane.stop()
    restarted = Kubectl(cluster.plane.start())
    restarted("delete", "clusterrolebinding", "martlet:setup-nodes")
    set_up(restarted)
    restarted("get", "clusterrolebinding", "martlet:setup-nodes")
    restarted("create", "-f-", stdin=policy("new"))
