"""The rule with which `martlet setup` rejects NetworkPolicies, on a plain server."""

import json
import pathlib
from collections.abc import Iterator

import pytest

from kubectl import Kubectl
from plane import API_ONLY, ROOT, ControlPlane
from waiting import eventually

RULE = ROOT / "packaging/setup/network-policy-rule.yaml"
ANNOTATION = "martlet.dev/pod-network"


def policy(name: str, *types: str) -> str:
    fields = {"metadata": {"name": name}, "spec": {"policyTypes": types}}
    return json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", **fields})


def rejection(kubectl: Kubectl, *words: str) -> str:
    done = kubectl.run(*(words or ["create"]), "--dry-run=server", "-f-", stdin=policy("new"))
    assert done.returncode == 0 or "does not enforce NetworkPolicies" in done.stderr, done.stderr
    return done.stderr if done.returncode else ""


@pytest.fixture
def cluster(tmp_path: pathlib.Path) -> Iterator[Kubectl]:
    """Has the policy `old`, and two nodes with setup's network."""
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    kubectl = Kubectl(plane)
    for name in ("one", "two"):
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "annotations": {ANNOTATION: "setup"}}}
        kubectl("create", "-f-", stdin=json.dumps(node))
    kubectl("create", "-f-", stdin=policy("old"))
    kubectl("apply", "-f", str(RULE))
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


def test_the_message_names_the_guide_and_a_command_that_lifts_the_rule_for_good(cluster: Kubectl) -> None:
    message, _, command = rejection(cluster).strip().rpartition(": kubectl ")
    assert "docs/nodes.md#network-plugins" in message
    assert f"kubectl {command}\n" in (ROOT / "docs/nodes.md").read_text()
    cluster(*command.split())
    eventually(lambda: not rejection(cluster))
    cluster.plane.stop()
    restarted = Kubectl(cluster.plane.start())
    restarted("create", "-f-", stdin=policy("new"))
    # It keeps setup from applying the file again.
    restarted("get", "validatingadmissionpolicy", "martlet-network-policies")
