"""Fixtures that give a test, or a module of tests, a new cluster. pytest loads this module by itself."""

import contextlib
import os
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from martlet.cluster import Cluster, as_paths
from martlet.isolation import Isolation, loaded_go_client
from martlet.own_clusters import OwnClusters

_FIXTURES = {"martlet_cluster", "martlet_module_cluster"}
_ISOLATION = pytest.StashKey[Isolation]()
#: The running clusters, and those that have stopped since the last report.
_CLUSTERS = pytest.StashKey[list[Cluster]]()
_STOPPED = pytest.StashKey[list[Cluster]]()
_COUNT = "Martlet's faults and notes"
# conftest.py and test modules may change the environment after a client has read it.
_FIRST_ENVIRONMENT = dict(os.environ)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("martlet_isolate", "hide your own clusters before conftest.py is imported", "bool", default=False)


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    if early_config.getini("martlet_isolate"):
        _isolate(early_config)


def pytest_collection_finish(session: pytest.Session) -> None:
    # For the whole run, since tests share fixtures of wider scopes, and with them clients and cleanups.
    if any(_FIXTURES.intersection(getattr(item, "fixturenames", ())) for item in session.items):
        _isolate(session.config)


def _isolate(config: pytest.Config) -> Isolation:
    isolation: Isolation | None = config.stash.get(_ISOLATION, None)
    if isolation:
        return isolation
    if not config.getini("martlet_isolate") and (library := loaded_go_client()):
        raise pytest.UsageError(f"{library} has already read your own KUBECONFIG: "
                                "set martlet_isolate = true in pytest's configuration")
    stack = contextlib.ExitStack()
    config.add_cleanup(stack.close)
    isolation = Isolation(OwnClusters(_FIRST_ENVIRONMENT, os.environ), stack)
    config.stash[_ISOLATION] = isolation
    return isolation


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "martlet(nodes=3, strict=True, apply=[], faults=None, fault_seed=None, flags=[]): "
        "settings of the test's Martlet cluster")


def pytest_runtest_setup(item: pytest.Item) -> None:
    fixtures = getattr(item, "fixturenames", ())
    if "martlet_module_cluster" in fixtures and "martlet_cluster" not in fixtures and any(
            not isinstance(node, pytest.Module) for node, _ in item.iter_markers_with_node("martlet")):
        pytest.fail("a test's marker cannot change martlet_module_cluster: set pytestmark = pytest.mark.martlet(...) "
                    "in the module, or use martlet_cluster", pytrace=False)


def _add_logs(item: pytest.Item) -> Generator[None, Any, None]:
    report = (yield).get_result()
    if report.failed:
        report.sections += [("Martlet's log", one.log) for one in item.config.stash.get(_CLUSTERS, []) if one.log]
    # A report also reaches the main process of pytest-xdist.
    stopped = item.config.stash.get(_STOPPED, [])
    while stopped:
        lines = dict.fromkeys(stopped.pop().log.splitlines())
        report.sections += [(_COUNT, line) for line in lines if line.startswith(("faults: ", "settle: "))]


pytest_runtest_makereport = pytest.hookimpl(_add_logs, hookwrapper=True)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    lines = [f"{report.nodeid}: {text}" for reports in terminalreporter.stats.values() for report in reports
             for title, text in getattr(report, "sections", ()) if title == _COUNT]
    if lines:
        terminalreporter.section(_COUNT)
        terminalreporter.line("\n".join(lines))


def _cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A new Martlet cluster, with $KUBECONFIG set. The marker `martlet` has its settings."""
    settings = {}
    # A test's marker overrides single settings of its class and its module.
    for marker in reversed(list(request.node.iter_markers("martlet"))):
        if marker.args:
            raise TypeError("the marker martlet takes keyword arguments only, such as nodes=5")
        settings.update(marker.kwargs)
    settings["apply"] = [request.config.rootpath / path for path in as_paths(settings.get("apply", ()))]
    # The collection does not show calls of request.getfixturevalue.
    isolation = _isolate(request.config)
    with Cluster(**settings) as cluster, isolation.using(cluster.kubeconfig):
        request.config.stash.setdefault(_CLUSTERS, []).append(cluster)
        yield cluster
        request.config.stash[_CLUSTERS].remove(cluster)
        request.config.stash.setdefault(_STOPPED, []).append(cluster)


martlet_cluster = pytest.fixture(_cluster, name="martlet_cluster")
martlet_module_cluster = pytest.fixture(_cluster, name="martlet_module_cluster", scope="module")
