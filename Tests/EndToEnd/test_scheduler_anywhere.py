"""Martlet's scheduler on Kubernetes' own API server: as the replacement, as a second scheduler, and with extenders."""

import http.server
import json
import subprocess
import threading

import pytest
import yaml

from plane import ROOT
from ports import free_ports
from upstream import KUBERNETES, SCHEDULER, SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS

pytestmark = needs_kubernetes

PODS = "/api/v1/namespaces/default/pods"
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
CONFIGURATION = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    cluster = MixedCluster(tmp_path_factory.mktemp("cluster"))
    try:
        # There is no controller manager to create accounts and remove taints.
        cluster.use(SERVER, "kubernetes", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        cluster.start_nodes()
        cluster.until(lambda: len(cluster.get("/api/v1/nodes")["items"]) == 2)
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def cluster(shared):
    yield shared
    process = shared.running.pop(SCHEDULER)
    process.process.terminate()
    assert process.process.wait(PATIENCE_SECONDS) == 0
    shared.must("DELETE", f"{PODS}?gracePeriodSeconds=0")


def start(cluster, *flags, kubeconfig="scheduler.conf"):
    connection = [f"--kubeconfig={cluster.folder / kubeconfig}"] if kubeconfig else []
    cluster.running[SCHEDULER] = cluster.launch(SCHEDULER, "martlet", *connection, "--secure-port=0", *flags)


def configured(cluster, text):
    (cluster.folder / "scheduler.yaml").write_text(text if isinstance(text, str) else json.dumps(CONFIGURATION | text))
    return f"--config={cluster.folder}/scheduler.yaml"


def create(cluster, name, limits=None, **spec):
    container = {"name": "a", "image": "a", "resources": {"limits": limits or {"cpu": "500m"}}}
    cluster.must("POST", PODS, {"metadata": {"name": name}, "spec": {"containers": [container], **spec}})


def place(cluster, name, **options):
    create(cluster, name, **options)
    return cluster.until(lambda: cluster.get(f"{PODS}/{name}")["spec"]["nodeName"])


def test_it_takes_the_configuration_that_kube_scheduler_writes(cluster):
    written = cluster.folder / "written.yaml"
    subprocess.run(
        [
            KUBERNETES / SCHEDULER,
            f"--kubeconfig={cluster.folder}/scheduler.conf",
            "--secure-port=0",
            f"--write-config-to={written}",
        ],
        check=True,
        capture_output=True,
    )
    start(cluster, f"--config={written}", kubeconfig=None)
    assert {place(cluster, name) for name in "ab"} == {"node-1", "node-2"}


def test_a_flag_selects_the_strategy(cluster):
    start(cluster, "--strategy=bin-packing")
    assert len({place(cluster, name) for name in "abc"}) == 1


def test_the_shipped_manifests_make_it_a_second_scheduler_with_a_policy(cluster):
    manifests = ROOT / "packaging/kubernetes"
    cluster.apply((manifests / "second-scheduler.yaml").read_text())
    account = "/api/v1/namespaces/kube-system/serviceaccounts/martlet-scheduler"
    config = yaml.safe_load((cluster.folder / "scheduler.conf").read_text())
    config["users"][0]["user"] = {"token": cluster.must("POST", f"{account}/token", {"spec": {}})["status"]["token"]}
    (cluster.folder / "second.conf").write_text(json.dumps(config))
    text = cluster.get("/api/v1/namespaces/kube-system/configmaps/martlet-scheduler")["data"]["config.yaml"]
    start(cluster, configured(cluster, text), kubeconfig="second.conf")
    create(cluster, "of-the-default-scheduler")
    assert {place(cluster, name, schedulerName="martlet") for name in "ab"} == {"node-1", "node-2"}
    assert cluster.holder("martlet-scheduler")

    cluster.apply((manifests / "scheduling-policy.yaml").read_text())
    policy = {
        "apiVersion": "scheduling.martlet.dev/v1",
        "kind": "SchedulingPolicy",
        "metadata": {"name": "default"},
        "spec": {"strategy": "bin-packing"},
    }
    cluster.until(lambda: cluster.must("POST", POLICY.removesuffix("/default"), policy))
    cluster.until(lambda: cluster.get(POLICY)["status"]["active"]["id"] == "bin-packing")
    assert len({place(cluster, name, schedulerName="martlet") for name in "cde"}) == 1
    assert "nodeName" not in cluster.get(f"{PODS}/of-the-default-scheduler")["spec"]
    cluster.must("DELETE", POLICY)


class Extender(http.server.ThreadingHTTPServer):
    """Excludes and prefers the nodes that a test names, and binds pods."""

    def __init__(self, cluster):
        extender, self.excluded, self.preferred, self.calls = self, set(), "", []

        class Handler(http.server.BaseHTTPRequestHandler):
            def log_message(self, *words):
                pass

            def do_POST(self):
                verb, asked = (
                    self.path.removeprefix("/e/"),
                    json.loads(self.rfile.read(int(self.headers["Content-Length"]))),
                )
                extender.calls.append(verb)
                self.send_response(200)
                self.end_headers()
                self.wfile.write(json.dumps(getattr(extender, verb)(asked)).encode())

        super().__init__(("127.0.0.1", *free_ports(1)), Handler)
        self.cluster, self.url = cluster, f"http://127.0.0.1:{self.server_address[1]}/e"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def filter(self, asked):
        failed = dict.fromkeys(self.excluded, "no license")
        if "NodeNames" in asked:
            return {"NodeNames": [name for name in asked["NodeNames"] if name not in failed], "FailedNodes": failed}
        items = [node for node in asked["Nodes"]["items"] if node["metadata"]["name"] not in failed]
        return {"nodes": {"items": items}, "failedNodes": failed, "error": ""}

    def prioritize(self, asked):
        # Go reads the first three as zero.
        return [{"Host": "node-1"}, {"Host": "node-2", "Score": None}, None, {"Host": self.preferred, "Score": 10}]

    def preempt(self, asked):
        def returned(pods):
            return [{"UID": pod["metadata"]["uid"]} for pod in pods if pod["metadata"]["name"] not in self.excluded]

        nodes = {node: victims for node, victims in asked["NodeNameToVictims"].items() if node not in self.excluded}
        return {"NodeNameToMetaVictims": {node: {"Pods": returned(victims["Pods"])} for node, victims in nodes.items()}}

    def bind(self, asked):
        binding = {"metadata": {"name": asked["PodName"], "uid": asked["PodUID"]}, "target": {"name": asked["Node"]}}
        self.cluster.must("POST", f"{PODS}/{asked['PodName']}/binding", binding)
        return {}


@pytest.fixture
def extender(shared):
    extender = Extender(shared)
    yield extender
    extender.shutdown()
    extender.server_close()


def reason(cluster, name):
    return cluster.get(f"{PODS}/{name}")["status"]["conditions"][0]["message"]


@pytest.mark.parametrize("has_node_cache, strategy", [(True, "spread"), (False, "bin-packing")])
def test_an_extender_filters_scores_and_binds_the_pods_that_it_manages(cluster, extender, has_node_cache, strategy):
    licensed = {"limits": {"example.com/license": "1"}}
    start(
        cluster,
        f"--strategy={strategy}",
        configured(
            cluster,
            {
                "extenders": [
                    {
                        "urlPrefix": f"{extender.url}",
                        "filterVerb": "filter",
                        "prioritizeVerb": "prioritize",
                        "bindVerb": "bind",
                        "weight": 10,
                        "nodeCacheCapable": has_node_cache,
                        "httpTimeout": "60s",
                        "managedResources": [{"name": "example.com/license", "ignoredByScheduler": True}],
                    }
                ]
            },
        ),
    )
    place(cluster, "plain")
    assert extender.calls == []
    for extender.preferred in ("node-1", "node-2"):
        assert place(cluster, f"to-{extender.preferred}", **licensed) == extender.preferred
    assert extender.calls == ["filter", "prioritize", "bind"] * 2
    extender.excluded = {"node-1", "node-2"}
    create(cluster, "late", **licensed)
    assert cluster.until(lambda: reason(cluster, "late")) == "0/2 nodes are available: 2 no license."
    extender.excluded = {"node-2"}
    assert cluster.until(lambda: cluster.get(f"{PODS}/late")["spec"]["nodeName"]) == "node-1"


def test_an_extender_that_fails_holds_up_pods_unless_it_is_ignorable(cluster, extender):
    extender.shutdown()
    extender.server_close()
    start(
        cluster,
        configured(
            cluster,
            {
                "extenders": [
                    {"urlPrefix": extender.url, "filterVerb": "filter", "ignorable": True},
                    {
                        "urlPrefix": extender.url,
                        "filterVerb": "filter",
                        "managedResources": [{"name": "example.com/license", "ignoredByScheduler": True}],
                    },
                ]
            },
        ),
    )
    create(cluster, "licensed", limits={"example.com/license": "1"})
    assert "failed filter with extender" in cluster.until(lambda: reason(cluster, "licensed"))
    place(cluster, "plain")


@pytest.mark.parametrize("excluded", [{"node-1"}, {"victim"}, {"victim", "other"}])
def test_an_extender_can_veto_a_preemption(cluster, extender, excluded):
    start(cluster, configured(cluster, {"extenders": [{"urlPrefix": extender.url, "preemptVerb": "preempt"}]}))
    on_one = {"nodeSelector": {"kubernetes.io/hostname": "node-1"}}
    for name in ("victim", "other"):
        place(cluster, name, limits={"cpu": "1500m"}, **on_one)
    extender.excluded = excluded
    create(cluster, "important", limits={"cpu": "3"}, priorityClassName="system-cluster-critical", **on_one)
    cluster.until(lambda: len(extender.calls) > 1)
    for name in ("victim", "other"):
        assert "deletionTimestamp" not in cluster.get(f"{PODS}/{name}")["metadata"]
    extender.excluded = set()
    assert cluster.until(lambda: cluster.get(f"{PODS}/important")["spec"]["nodeName"]) == "node-1"


@pytest.mark.parametrize("spared", ["node-1", "node-2"])
@pytest.mark.parametrize("prefix", ["", "on-"], ids=["node", "victim"])
def test_a_vetoed_preemption_is_tried_on_another_node(cluster, extender, spared, prefix):
    start(cluster, configured(cluster, {"extenders": [{"urlPrefix": extender.url, "preemptVerb": "preempt"}]}))
    for node in ("node-1", "node-2"):
        place(cluster, f"on-{node}", limits={"cpu": "3"}, nodeSelector={"kubernetes.io/hostname": node})
    extender.excluded = {prefix + spared}
    assert place(cluster, "important", limits={"cpu": "3"}, priorityClassName="system-cluster-critical") != spared
    assert "deletionTimestamp" not in cluster.get(f"{PODS}/on-{spared}")["metadata"]
