"""All eight combinations of Kubernetes' and Martlet's three components, one swap after another, on one etcd."""

import base64
import difflib
import json
import pathlib

import pytest

from authorities import FOREIGN
from extension import VERSION, Extension
from upstream import COMPONENTS, CONTROLLERS, SCHEDULER, SERVER, MixedCluster, needs_kubernetes

pytestmark = needs_kubernetes

#: Each swap leads to a new combination, and the last one back to Kubernetes' own.
SWAPS = [SCHEDULER, CONTROLLERS, SCHEDULER, SERVER, SCHEDULER, CONTROLLERS, SCHEDULER, SERVER]
RESOURCES = {
    "/api/v1": ["pods", "services", "endpoints", "secrets", "configmaps", "serviceaccounts", "resourcequotas"],
    "/apis/apps/v1": ["deployments", "replicasets", "statefulsets", "daemonsets", "controllerrevisions"],
    "/apis/discovery.k8s.io/v1": ["endpointslices"],
    "/apis/policy/v1": ["poddisruptionbudgets"],
    "/apis/example.com/v1": ["trees"],
    "/apis/example.com/v2": ["trees"],
}
REVISIONS = "/apis/apps/v1/namespaces/shop/controllerrevisions"


@pytest.fixture
def cluster(tmp_path):
    cluster = MixedCluster(tmp_path, FOREIGN)
    cluster.extension = Extension(tmp_path)
    yield cluster
    cluster.close()
    cluster.extension.stop()


def shop(cluster):
    """All objects of the namespace, by their paths."""
    found = {}
    for version, resources in RESOURCES.items():
        for resource in resources:
            for item in cluster.get(f"{version}/namespaces/shop/{resource}")["items"]:
                # Servers differ in whether the items of a list have these.
                item.pop("apiVersion", None), item.pop("kind", None)
                if resource in ("deployments", "replicasets"):
                    # v1.36's controllers write this field once, and v1.34 does not have it by default.
                    item["status"].pop("terminatingReplicas", None)
                    del item["metadata"]["resourceVersion"], item["metadata"]["managedFields"]
                found[f"{version}/{resource}/{item['metadata']['name']}"] = item
    return found


def age_revisions(cluster):
    """Gives the ControllerRevisions the form of Kubernetes v1.33, and takes a default from those of StatefulSets."""
    for revision in cluster.get(REVISIONS)["items"]:
        cluster.must("DELETE", f"{REVISIONS}/{revision['metadata']['name']}")
        template = revision["data"]["spec"]["template"]
        template["metadata"] = {"creationTimestamp": None, **template["metadata"]}
        if revision["metadata"]["ownerReferences"][0]["kind"] == "StatefulSet":
            del template["spec"]["containers"][0]["terminationMessagePolicy"]
        kept = ("name", "labels", "annotations", "ownerReferences")
        revision["metadata"] = {key: value for key, value in revision["metadata"].items() if key in kept}
        cluster.must("POST", REVISIONS, revision)


def set_up(cluster):
    cluster.use(SERVER, "kubernetes")
    cluster.start_nodes()
    cluster.apply(pathlib.Path(__file__).with_name("mixed-cluster.yaml").read_text(), *cluster.extension.registration)
    cluster.until(lambda: cluster.get(f"/apis/{VERSION}") and cluster.get("/apis/example.com/v1/trees"))
    cluster.use(SCHEDULER, "kubernetes")
    cluster.use(CONTROLLERS, "kubernetes")
    tree = {"apiVersion": "example.com/v1", "kind": "Tree", "metadata": {"name": "oak"}, "height": 12}
    cluster.until(lambda: cluster.must("POST", "/apis/example.com/v1/namespaces/shop/trees", tree))
    cluster.until(lambda: [pod["status"]["phase"] for pod in cluster.get("/api/v1/pods")["items"]] == ["Running"] * 6)
    # At its start, kube-controller-manager exits if a node has a pod CIDR outside of --cluster-cidr.
    cluster.until(lambda: all("podCIDR" in node["spec"] for node in cluster.get("/api/v1/nodes")["items"]))
    assert [node["spec"]["podCIDR"][:7] for node in cluster.get("/api/v1/nodes")["items"]] == ["10.244."] * 2
    cluster.running.pop(CONTROLLERS).stop()
    age_revisions(cluster)
    cluster.use(CONTROLLERS, "kubernetes")


def exercise(cluster, name):
    """Has the controllers and the scheduler work, in a namespace that is deleted afterwards."""
    core, trees, widgets = (
        f"{version}/namespaces/{name}" for version in ("/api/v1", "/apis/example.com/v2", f"/apis/{VERSION}")
    )

    def owned(kind, version, owner, own_name):
        reference = {
            "apiVersion": owner["apiVersion"],
            "kind": owner["kind"],
            "blockOwnerDeletion": True,
            **{key: owner["metadata"][key] for key in ("name", "uid")},
        }
        return {"apiVersion": version, "kind": kind, "metadata": {"name": own_name, "ownerReferences": [reference]}}

    cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    tree = cluster.must(
        "POST", f"{trees}/trees", {"apiVersion": "example.com/v2", "kind": "Tree", "metadata": {"name": "elm"}}
    )
    leaf = cluster.must("POST", f"{core}/configmaps", owned("ConfigMap", "v1", tree, "leaf"))
    cluster.until(lambda: cluster.must("POST", f"{widgets}/widgets", owned("Widget", VERSION, leaf, "owned")))
    free = {"apiVersion": VERSION, "kind": "Widget", "metadata": {"name": "free"}}
    cluster.until(lambda: cluster.must("POST", f"{widgets}/widgets", free))
    template = {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    cluster.must(
        "POST",
        f"/apis/apps/v1/namespaces/{name}/deployments",
        {"metadata": {"name": "a"}, "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": template}},
    )
    cluster.until(lambda: cluster.get(f"/apis/apps/v1/namespaces/{name}/deployments/a")["status"]["readyReplicas"])
    hard = {"count/trees.example.com": "9", "count/widgets.widgets.example.org": "9"}
    cluster.must("POST", f"{core}/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": hard}})
    cluster.until(
        lambda: cluster.get(f"{core}/resourcequotas/q")["status"]["used"] == dict(zip(hard, "12", strict=True))
    )
    cluster.must("DELETE", f"{trees}/trees/elm?propagationPolicy=Foreground")
    cluster.until(lambda: cluster.is_gone(f"{trees}/trees/elm") and cluster.is_gone(f"{core}/configmaps/leaf"))
    cluster.until(lambda: cluster.extension.names(name) == ["free"])
    cluster.must("DELETE", core)
    cluster.until(lambda: cluster.is_gone(core))
    assert cluster.extension.names(name) == []


def differences(path, old, new):
    old, new = (json.dumps(item, indent=1, sort_keys=True).splitlines() for item in (old, new))
    return difflib.unified_diff(old, new, path, path, lineterm="")


def test_a_swap_restarts_moves_and_rewrites_nothing(cluster):
    set_up(cluster)
    exercise(cluster, "first")
    before = shop(cluster)
    assert base64.b64decode(cluster.etcd.get("/registry/secrets/shop/db")[0]["value"]).startswith(b"k8s:enc:aesgcm:")
    makers, seen, changes = dict.fromkeys(COMPONENTS, "kubernetes"), set(), []
    for number, name in enumerate(SWAPS):
        makers[name] = "martlet" if makers[name] == "kubernetes" else "kubernetes"
        seen.add(tuple(makers.values()))
        print(makers)
        cluster.use(name, makers[name])
        exercise(cluster, f"after-swap-{number}")
        after = shop(cluster)
        for path in sorted(before | after):
            changes += differences(f"{path} at swap {number}", before.get(path), after.get(path))
        before = after
    assert not changes, "\n".join(changes)
    assert len(seen) == 8


def test_martlets_controllers_free_the_quotas_of_kube_apiserver(cluster):
    """kube-apiserver only adds to a quota. A count of all quotas would take five minutes."""
    cluster.use(SERVER, "kubernetes")
    cluster.use(CONTROLLERS, "martlet")
    base = "/api/v1/namespaces/default"
    cluster.until(lambda: cluster.get(f"{base}/serviceaccounts/default"))
    quota = {"metadata": {"name": "q"}, "spec": {"hard": {"pods": "5", "secrets": "1"}}}
    cluster.must("POST", f"{base}/resourcequotas", quota)
    pod = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "c"}]}}
    cluster.until(lambda: cluster.must("POST", f"{base}/pods", pod))
    cluster.must("POST", f"{base}/secrets", {"metadata": {"name": "s"}})

    def used():
        return cluster.get(f"{base}/resourcequotas/q")["status"]["used"]

    cluster.until(lambda: used() == {"pods": "1", "secrets": "1"})
    cluster.must("PATCH", f"{base}/pods/p/status", {"status": {"phase": "Succeeded"}})
    cluster.until(lambda: used() == {"pods": "0", "secrets": "1"})
    cluster.must("DELETE", f"{base}/secrets/s")
    cluster.until(lambda: used() == {"pods": "0", "secrets": "0"})
