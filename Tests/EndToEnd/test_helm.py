"""Helm 4 with a chart that uses what published ones use: definitions, hooks, lookups, a subchart, a StatefulSet."""
import pathlib

import pytest

from kubectl import Kubectl
from waiting import KUBECTL_TIMEOUT, PATIENCE_SECONDS, eventually

helm = pytest.importorskip("helm_python", reason="Helm's library could not be fetched")
CHART = pathlib.Path(__file__).parent / "charts/shop"


def test_a_release_is_installed_upgraded_rolled_back_tested_and_removed(plane):
    kubectl = Kubectl(plane)

    def names(kinds):
        return sorted(name for name in kubectl("get", kinds, "-n", "shop", "-o", "name").split() if "shop" in name)

    def setting(key):
        return kubectl("get", "configmap", "shop-settings", "-n", "shop", "-o", f"jsonpath={{.data.{key}}}")

    with helm.Config(kubeconfig_path=plane.kubeconfig, namespace="shop") as release:
        release.install(str(CHART), "shop", create_namespace=True, timeout=PATIENCE_SECONDS, wait="watcher")
        assert names("pods")[:2] == ["pod/shop-db-0", "pod/shop-db-1"]
        eventually(lambda: len(names("pods")) == 4)
        assert kubectl.json("get", "menu", "shop", "-n", "shop")["spec"]["count"] == 1, "a default of the schema"
        assert names("jobs") == [], "the hook has succeeded and is gone"

        release.upgrade(str(CHART), "shop", {"color": "red", "replicas": 3}, timeout=PATIENCE_SECONDS, wait="watcher")
        assert setting("color") == "red"
        assert "blue" in setting("before"), "the chart has looked up what was there"
        assert kubectl.json("get", "deployment", "shop-web", "-n", "shop")["status"]["readyReplicas"] == 3

        release.rollback("shop", version=1, timeout=PATIENCE_SECONDS, wait="watcher")
        assert setting("color") == "blue"
        release.test("shop", timeout=PATIENCE_SECONDS)

        release.uninstall("shop", timeout=PATIENCE_SECONDS)
        eventually(lambda: names("deployments,statefulsets,pods,configmaps,menus") == [])
    assert kubectl("get", "crd", "menus.shop.example.com", "-o", "name"), "Helm leaves definitions alone"
    # The StatefulSet's claims are left, and the demo uses this namespace too.
    kubectl("delete", "namespace", "shop", KUBECTL_TIMEOUT)
