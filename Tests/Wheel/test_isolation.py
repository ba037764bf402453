"""Runs that use the fixtures cannot reach the developer's own cluster, which is another Martlet cluster here."""
import shutil

import martlet
import pytest
from martlet.bulk import Selection

pytest_plugins = ["pytester"]

# All of this happens before pytest knows whether a test uses the fixtures.
CONFTEST = """
import json, os, subprocess
import kubernetes, kubernetes.aio.config, martlet.bulk

MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "test-", "labels": {"from": "test"}}}
environment = dict(os.environ)
path = os.environ.get("KUBECONFIG") or os.path.expanduser("~/.kube/config")
kubernetes.config.load_kube_config()
connected = kubernetes.client.CoreV1Api()
connected.list_namespace()
bulk = martlet.bulk.Client()

def submit(*flags, **options):
    subprocess.run(["martlet-wire", "submit", "-f", "-", *flags], executable=martlet.BINARY, input=json.dumps(MAP),
                   text=True, check=True, **options)
"""
TESTS = """
import asyncio, os, subprocess
import kubernetes, kubernetes.aio.client, martlet, pytest
from conftest import MAP, bulk, connected, environment, path, submit

pytestmark = pytest.mark.martlet(nodes=0)

def create(api=None):
    (api or kubernetes.client.CoreV1Api()).create_namespaced_config_map("default", MAP)

async def create_async(file=None):
    await kubernetes.aio.config.load_kube_config(file)
    async with kubernetes.aio.client.ApiClient() as api:
        await kubernetes.aio.client.CoreV1Api(api).create_namespaced_config_map("default", MAP)

@pytest.fixture(scope="session")
def wider():
    pytest.raises(subprocess.CalledProcessError, submit)
    yield
    pytest.raises(subprocess.CalledProcessError, submit)

def test_fixture(wider, martlet_cluster):
    for early in (create, lambda: create(connected), lambda: bulk.create([MAP]), lambda: submit("--kubeconfig", path),
                  lambda: asyncio.run(create_async(path))):
        with pytest.raises(martlet.ClusterError, match="is not the test's Martlet cluster"):
            early()
    for file in (None, "~/.kube/config"):
        kubernetes.config.load_kube_config(file)
        create()
    asyncio.run(create_async())
    for variables in (None, environment, {}):
        submit(env=variables)
    assert len(kubernetes.client.CoreV1Api().list_namespaced_config_map("default", label_selector="from").items) == 6
    assert "KUBERNETES_SERVICE_HOST" not in {**os.environ, **environment}

def test_other():
    assert all(os.environ[name] == value for name, value in environment.items() if "PYTEST" not in name)
    create()
    submit()

def test_late(request):
    request.getfixturevalue("martlet_cluster")
    pytest.raises(martlet.ClusterError, create)
"""


@pytest.fixture(scope="module")
def own():
    with martlet.Cluster(nodes=0) as cluster:
        yield cluster


def count(cluster):
    return sum("generateName" in one["metadata"] for one in cluster.bulk().read(Selection("v1", "configmaps")).objects)


@pytest.mark.parametrize(("is_in_home", "flags", "written"), [
    (False, ["-k", "test_fixture"], 0),
    (True, ["-k", "test_fixture", "-n1"], 0),
    (False, ["-k", "test_late"], 0),
    (False, ["-k", "test_other"], 2),
])
def test_only_runs_without_fixtures_reach_the_own_cluster(pytester, monkeypatch, own, is_in_home, flags, written):
    monkeypatch.setenv("KUBECONFIG", str(own.kubeconfig))
    if is_in_home:
        monkeypatch.delenv("KUBECONFIG")
        shutil.copy(own.kubeconfig, pytester.mkdir(".kube") / "config")
    pytester.makeconftest(CONFTEST + """
host, port = connected.api_client.configuration.host.removeprefix("https://").split(":")
for variables in (os.environ, environment):
    variables.update(KUBERNETES_SERVICE_HOST=host, KUBERNETES_SERVICE_PORT=port)
""")
    pytester.makepyfile(test_it=TESTS)
    before = count(own)
    pytester.runpytest_subprocess(*flags).assert_outcomes(passed=1)
    assert count(own) - before == written


def test_a_server_behind_a_proxy_is_recognized_by_its_name(pytester, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", str(pytester.makefile("", config="clusters: [cluster: {server: own.test}]")))
    pytester.makepyfile("""
        import martlet, pytest, ssl

        def test_it(martlet_cluster):
            for name, error in (("own.test", martlet.ClusterError), ("other.test", ssl.SSLWantReadError)):
                tls = ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_hostname=name)
                pytest.raises(error, tls.write, b"GET")
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=1)


def test_kr8s_follows_the_fixtures(pytester):
    pytester.makepyfile("""
        import asyncio, kr8s, kr8s.asyncio, pytest

        pytestmark = pytest.mark.martlet(nodes=1)
        # kr8s caches a client for as long as anything refers to it.
        kept = []

        async def names():
            return [node.name async for node in kr8s.asyncio.get("nodes")]

        def check(count):
            kept.append(kr8s.api())
            assert len(list(kr8s.get("nodes"))) == len(asyncio.run(names())) == count

        def test_module(martlet_module_cluster):
            check(1)

        @pytest.mark.parametrize("count", [pytest.param(n, marks=pytest.mark.martlet(nodes=n)) for n in (2, 3)])
        def test_own(martlet_cluster, count):
            check(count)

        def test_module_again(martlet_module_cluster):
            check(1)
    """)
    pytester.runpytest_subprocess().assert_outcomes(passed=4)


def test_the_setting_isolates_imports(pytester, monkeypatch, own):
    monkeypatch.setenv("KUBECONFIG", str(own.kubeconfig))
    pytester.makeconftest(CONFTEST)
    result = pytester.runpytest_subprocess("-o", "martlet_isolate=true")
    result.stderr.fnmatch_lines(["*is not the test's Martlet cluster*"])
