"""Fixtures that give a test, or a module of tests, a new cluster. pytest loads this module by itself."""

import sys
from collections.abc import Iterator

import pytest

from martlet.cluster import Cluster, as_paths

# The official client reads $KUBECONFIG only once, when it is imported.
_CLIENT_MODULES = ["kubernetes.config", "kubernetes.config.kube_config"]


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "martlet(nodes=3, strict=False, apply=[], flags=[]): settings of the test's Martlet cluster")


def pytest_runtest_setup(item: pytest.Item) -> None:
    fixtures = getattr(item, "fixturenames", ())
    if "martlet_module_cluster" in fixtures and "martlet_cluster" not in fixtures and any(
            not isinstance(node, pytest.Module) for node, _ in item.iter_markers_with_node("martlet")):
        pytest.fail("a test's marker cannot change martlet_module_cluster: set pytestmark = pytest.mark.martlet(...) "
                    "in the module, or use martlet_cluster", pytrace=False)


def _cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Martlet cluster, with $KUBECONFIG set. The marker `martlet` has its settings."""
    settings = {}
    # A test's marker overrides single settings of its class and its module.
    for marker in reversed(list(request.node.iter_markers("martlet"))):
        if marker.args:
            raise TypeError("the marker martlet takes keyword arguments only, such as nodes=5")
        settings.update(marker.kwargs)
    settings["apply"] = [request.config.rootpath / path for path in as_paths(settings.get("apply", ()))]
    with Cluster(**settings) as cluster, pytest.MonkeyPatch.context() as patch:
        patch.setenv("KUBECONFIG", str(cluster.kubeconfig))
        for name in _CLIENT_MODULES:
            if name in sys.modules:
                patch.setattr(sys.modules[name], "KUBE_CONFIG_DEFAULT_LOCATION", str(cluster.kubeconfig), raising=False)
        yield cluster


martlet_cluster = pytest.fixture(_cluster, name="martlet_cluster")
martlet_module_cluster = pytest.fixture(_cluster, name="martlet_module_cluster", scope="module")
