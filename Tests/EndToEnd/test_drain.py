"""`martlet drain` and `martlet rebalance`, on Kubernetes' own control plane and on Martlet."""

import contextlib
import datetime
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from collections.abc import Iterator

import pytest

from kubectl import Kubectl, kubectl_program
from moving import APPS, BUDGETS, PODS, START_DELAY, Cluster, Object, app, is_ready
from plane import BIN, ROOT, ControlPlane
from upstream import COMPONENTS, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

NODES = 12
SERVICES = "/api/v1/namespaces/default/services"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
#: MARTLET_PROBATION=30s measures the default.
PROBATION = os.environ.get("MARTLET_PROBATION", "0s")


class Site(Cluster):
    """A cluster with the commands that an operator runs on it."""

    def __init__(self, plane: ControlPlane | MixedCluster, kubeconfig: pathlib.Path) -> None:
        super().__init__(plane)
        self.kubeconfig = kubeconfig
        self.kubectl = Kubectl(kubeconfig)
        self.started: list[subprocess.Popen[str]] = []

    def martlet(self, *words: str, answer: str = "") -> subprocess.CompletedProcess[str]:
        command = [BIN / "martlet", *words, "--kubeconfig", self.kubeconfig]
        return subprocess.run(command, input=answer, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)

    def start(self, *words: str) -> subprocess.Popen[str]:
        command = [BIN / "martlet", *words, "--yes", "--kubeconfig", self.kubeconfig]
        self.started.append(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        return self.started[-1]

    def serve(self, names: list[str], cpu: str = "420m", **options: object) -> None:
        """Returns when each name has a Deployment with one ready pod, and a Service."""
        for name in names:
            self.create(name, cpu, kind="deployments", **options)
            spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
            self.must("POST", SERVICES, {"metadata": {"name": name, "labels": {"app": name}}, "spec": spec})
        path = f"{APPS}/deployments"
        eventually(lambda: all(one["status"]["availableReplicas"] for one in self.must("GET", path)["items"]))

    @contextlib.contextmanager
    def only_node(self) -> Iterator[str]:
        """New pods get this node."""
        first, *others = self.kubectl("get", "nodes", "-o", "name").split()
        self.kubectl("cordon", *others)
        yield first.removeprefix("node/")
        self.kubectl("uncordon", *others)
        self.await_nodes(NODES)

    @contextlib.contextmanager
    def no_lost_endpoint(self, names: list[str]) -> Iterator[None]:
        """A separate client watches the EndpointSlices. Each Service has a ready endpoint after every event."""

        def served(slices: dict[str, Object]) -> set[str]:
            return {
                one["metadata"]["labels"]["kubernetes.io/service-name"]
                for one in slices.values()
                if any(endpoint["conditions"]["ready"] for endpoint in one.get("endpoints") or [])
            }

        def by_name(listed: Object) -> dict[str, Object]:
            return {one["metadata"]["name"]: one for one in listed["items"]}

        listed = eventually(lambda: served(by_name(found := self.must("GET", SLICES))) >= set(names) and found)
        slices, lost = by_name(listed), set()
        path = f"{SLICES}?watch=1&resourceVersion={listed['metadata']['resourceVersion']}"
        command = [kubectl_program(), "--kubeconfig", self.kubeconfig, "get", "--raw", path]

        def follow() -> None:
            for event in map(json.loads, watch.stdout):
                name = event["object"]["metadata"]["name"]
                slices[name] = event["object"] | ({"endpoints": []} if event["type"] == "DELETED" else {})
                lost.update(set(names) - served(slices))

        def endpoints() -> set[str]:
            return {end["targetRef"]["name"] for one in list(slices.values()) for end in one.get("endpoints") or []
                    if "targetRef" in end}

        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as watch:
            follower = threading.Thread(target=follow)
            follower.start()
            try:
                yield
                eventually(lambda: endpoints() == {pod["metadata"]["name"] for pod in self.pods() if app(pod) in names})
            finally:
                watch.kill()
                follower.join()
        assert not lost

    def leftovers(self) -> list[str]:
        pods = self.must("GET", f"{PODS}?labelSelector=scheduling.martlet.dev/mover")["items"]
        return [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]

    def clear(self) -> None:
        if not self.must("GET", PODS)["items"]:
            return
        self.kubectl("delete", "deployments,statefulsets,replicasets,pdb,services,pods", "-l", "app", "--wait=false")
        for path in (f"{APPS}/deployments", f"{APPS}/statefulsets", f"{APPS}/replicasets", BUDGETS):
            self.must("DELETE", path)
        self.kubectl("uncordon", "-l", "kubernetes.io/hostname")
        eventually(lambda: not self.must("GET", PODS)["items"])
        self.await_nodes(NODES)


@pytest.fixture(scope="module", params=["martlet", pytest.param("kubernetes", marks=needs_kubernetes)])
def shared_site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp(request.param)
    with contextlib.ExitStack() as stack:
        if request.param == "martlet":
            plane = ControlPlane(folder, "--simulated-nodes", str(NODES)).start()
            stack.callback(plane.stop)
            site = Site(plane, plane.kubeconfig)
        else:
            mixed = MixedCluster(folder)
            stack.callback(mixed.close)
            for name in COMPONENTS:
                mixed.use(name, "kubernetes")
            mixed.start_nodes(NODES)
            site = Site(mixed, folder / "admin.conf")
        site.await_nodes(NODES)
        yield site


@pytest.fixture
def site(shared_site: Site) -> Iterator[Site]:
    shared_site.clear()
    yield shared_site
    for process in shared_site.started:
        process.kill()
        process.communicate()
    shared_site.started = []


def test_a_drain_surges_under_a_budget_and_evicts_the_rest(site: Site) -> None:
    with site.only_node() as node:
        site.serve(["web"], spec={"volumes": [{"name": "tmp", "emptyDir": {}}]})
        site.run("db", "100m", kind="statefulsets")
        site.kubectl("run", "bare", "--image=main", "--labels=app=bare")
        eventually(lambda: sum(map(is_ready, site.pods())) == 3)
    site.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--max-unavailable=0")
    before = site.places()

    done = site.martlet("drain", node, "--yes")
    assert done.returncode == 1 and "use --force" in done.stdout and "use --delete-emptydir-data" in done.stdout
    words = ["drain", f"node/{node}", "--force=true", "--delete-emptydir-data", "--grace-period", "-1"]
    plan = json.loads(site.martlet(*words, "--dry-run=server", "--json").stdout)
    assert plan["downtime"] == ["Pod default/bare", "StatefulSet default/db"]
    assert site.martlet(*words, answer="n\n").returncode == 1
    assert site.places() == before and not site.must("GET", f"/api/v1/nodes/{node}")["spec"].get("unschedulable")

    with site.no_lost_endpoint(["web"]):
        done = site.martlet(*words, "--probation=1s", answer="y\n")
    assert done.returncode == 0, done.stdout + done.stderr
    assert sorted(name for name, place in site.places() if place != node) == ["db", "web"] and len(site.pods()) == 2
    assert site.must("GET", f"/api/v1/nodes/{node}")["spec"]["unschedulable"]


def test_an_interruption_is_harmless(site: Site) -> None:
    with site.only_node() as node:
        site.serve(["api", "web"])
    before = site.places()
    with site.no_lost_endpoint(["api", "web"]):
        drain = site.start("drain", node, "--probation=1h")
        eventually(lambda: len(site.leftovers()) == 2)
        assert "keeps its moves" in site.martlet("drain", node, "--probation=0s", answer="n\n").stdout
        assert len(site.leftovers()) == 2
        drain.send_signal(signal.SIGINT)
        assert drain.wait(PATIENCE_SECONDS) == 1
        assert site.places() == before and not site.leftovers()

        drain = site.start("drain", node, "--probation=1h")
        eventually(lambda: len(site.leftovers()) == 2)
        drain.kill()
        site.kubectl("rollout", "restart", "deployment/web")
        site.kubectl("rollout", "status", "deployment/web")
        assert "2 open moves" in site.martlet("scheduler", "advise").stdout

        for drain in [site.start("drain", node, "--probation=1s") for _ in range(2)]:
            assert drain.wait(PATIENCE_SECONDS) == 0, drain.stdout.read()
    assert site.places().total() == 2 and node not in {place for _, place in site.places()} and not site.leftovers()


def test_drains_of_two_nodes_take_one_pod_of_a_workload_at_a_time(site: Site) -> None:
    site.run("db", "3", replicas=3, annotations={START_DELAY: "1s"})
    old = site.pods()
    # Creation times have whole seconds, and a replacement must look newer.
    time.sleep(1)
    drains = [site.start("drain", pod["spec"]["nodeName"], "--probation=4s") for pod in old[:2]]
    for drain in drains:
        assert drain.wait(PATIENCE_SECONDS) == 0, drain.stdout.read()
    names = {pod["metadata"]["name"] for pod in old}
    new = [pod for pod in site.pods() if pod["metadata"]["name"] not in names]
    first, second = sorted(datetime.datetime.fromisoformat(pod["metadata"]["creationTimestamp"]) for pod in new)
    assert second - first >= datetime.timedelta(seconds=4)


def test_pods_stay_for_a_budget_and_for_lack_of_room(site: Site) -> None:
    with site.only_node() as node:
        site.serve(["web"], spec={"nodeSelector": {"kubernetes.io/hostname": node}})
        site.run("db", "100m", kind="statefulsets")
    site.kubectl("create", "poddisruptionbudget", "db", "--selector=app=db", "--min-available=1")
    eventually(lambda: site.must("GET", f"{BUDGETS}/db")["status"]["currentHealthy"] == 1)
    before = site.places()
    done = site.martlet("drain", node, "--yes", "--json", "--timeout=3s")
    reasons = {pod["workload"]: pod["reason"] for pod in json.loads(done.stdout)["pods"]}
    assert done.returncode == 1 and site.places() == before
    assert "budget" in reasons["StatefulSet default/db"].lower()
    assert "fits on no other node" in reasons["Deployment default/web"]


def test_the_kubectl_plugin_names_missing_permissions(site: Site, tmp_path: pathlib.Path) -> None:
    (tmp_path / "kubectl-martlet").symlink_to((BIN / "martlet").resolve())
    config = json.loads(site.kubectl("config", "view", "--raw", "--flatten", "-o", "json"))
    config["users"][0]["user"]["as"] = "visitor"
    (tmp_path / "config").write_text(json.dumps(config))
    environment = {**os.environ, "PATH": str(tmp_path), "KUBECONFIG": str(tmp_path / "config")}
    command = [kubectl_program(), "martlet", "rebalance"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert done.returncode == 1 and "list nodes" in done.stderr and "create pods/eviction" in done.stderr


def test_the_shipped_role_suffices_and_endpoints_are_not_checked_without_it(site: Site, tmp_path: pathlib.Path) -> None:
    role = (ROOT / "packaging/kubernetes/drain-role.yaml").read_text()
    for user, text in (("full", role), ("older", role.replace("[endpointslices]", "[others]"))):
        (tmp_path / "role.yaml").write_text(text.replace("martlet-drain", user))
        site.kubectl("apply", "-f", str(tmp_path / "role.yaml"))
        site.kubectl("create", "clusterrolebinding", user, f"--clusterrole={user}", f"--user={user}")
    site.serve(["api", "web"])
    node = site.pods()[0]["spec"]["nodeName"]
    packing = ["rebalance", "--dry-run", "--no-survive-node-loss"]
    assert "Moving 1 pod" in site.martlet(*packing, "--as=full").stdout
    text = site.martlet(*packing, "--as=older").stdout
    assert "No node can be freed" in text and "which is not checked" in text
    done = site.martlet("drain", node, "--dry-run", "--as=older")
    assert done.returncode == 0 and "not checked" in done.stdout and "No workload has downtime" not in done.stdout
    done = site.martlet("drain", node, "--yes", "--probation=0s", "--as=full", "--request-timeout=600")
    assert done.returncode == 0 and "No workload has downtime" in done.stdout, done.stdout + done.stderr
    # As with kubectl, an empty node needs no confirmation, and a selector needs no match.
    assert site.martlet("drain", node).returncode == site.martlet("drain", "-l", "pool=none").returncode == 0


def test_the_pod_of_a_job_leaves_if_it_arrives_during_the_prompt(site: Site) -> None:
    def add_job(name: str, node: str) -> None:
        term = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": name}}, "matchLabelKeys": ["job-name"]}
        spec = {
            "containers": [{"name": "main", "image": "main"}], "restartPolicy": "Never",
            "nodeSelector": {"kubernetes.io/hostname": node},
            "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}},
        }
        metadata = {"labels": {"app": name}, "annotations": {"simulated.martlet.dev/run-duration": "1h"}}
        template = {"metadata": metadata, "spec": spec}
        job = {"metadata": {"name": name}, "spec": {"backoffLimit": 0, "template": template}}
        site.must("POST", "/apis/batch/v1/namespaces/default/jobs", job)
        eventually(lambda: any(app(pod) == name and is_ready(pod) for pod in site.pods()))

    node = site.must("GET", "/api/v1/nodes")["items"][0]["metadata"]["name"]
    add_job("early", node)
    command = [BIN / "martlet", "drain", node, "--kubeconfig", site.kubeconfig]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as drain:
        plan = "".join(itertools.takewhile(lambda line: "downtime" not in line, drain.stdout))
        add_job("late", node)
        result = drain.communicate("y\n")[0]
    site.kubectl("uncordon", node)
    site.await_nodes(NODES)
    assert "may be rejected" not in plan
    assert drain.returncode == 0 and "2 of 2 pods removed" in result, result


def test_the_plan_lists_the_service_that_a_switchover_would_affect(site: Site) -> None:
    site.run("db", "3", replicas=2, kind="statefulsets")
    for pod, role in zip(site.pods(), ("rw", "ro"), strict=True):
        site.kubectl("label", "pod", pod["metadata"]["name"], f"role={role}")
        spec = {"selector": {"role": role}, "ports": [{"port": 80}]}
        site.must("POST", SERVICES, {"metadata": {"name": role, "labels": {"app": "db"}}, "spec": spec})
    plan = json.loads(site.martlet("drain", site.pods()[0]["spec"]["nodeName"], "--dry-run", "--json").stdout)
    assert plan["downtime"] == ["Service default/ro", "Service default/rw"]
    assert "after a switchover, Service default/ro" in plan["pods"][0]["reason"]


def test_the_help_of_rebalance_leads_with_few_flags() -> None:
    def flags(request: str) -> list[str]:
        text = subprocess.check_output([BIN / "martlet", "rebalance", request], text=True)
        return re.findall(r"(?m)^  (?:-\w, )?(--(?!help|version)[\w-]+)", text)

    assert len(flags("--help")) <= 8 and sum("percent" in flag for flag in flags("--help")) == 1
    assert {"--headroom-percent", "--kubeconfig", "--strategy"} < set(flags("--help-all"))


def test_36_single_replicas_end_on_five_nodes_without_a_lost_endpoint(site: Site) -> None:
    names = [f"app{number}" for number in range(36)]
    site.serve(names, annotations={START_DELAY: "1s"})
    assert len({node for _, node in site.places()}) == NODES
    flags = ["--strategy=bin-packing", "--survive-node-loss", "--json"]
    advice = json.loads(site.martlet("scheduler", "advise", *flags).stdout)
    with site.no_lost_endpoint(names):
        done = site.martlet("rebalance", "--yes", "--json", f"--probation={PROBATION}")
    assert done.returncode == 0, done.stderr
    result = json.loads(done.stdout)
    assert result["plan"]["moves"] == advice["strategies"][0]["plan"]["moves"]
    assert result["plan"]["nodeLoss"]["survives"] and result["downtime"] == []
    assert len({node for _, node in site.places()}) == NODES - len(result["freedNodes"]) == 5
    assert {pod["metadata"]["ownerReferences"][0]["kind"] for pod in site.pods()} == {"ReplicaSet"}
    for kind in ("deployments", "replicasets"):
        assert [one["metadata"]["generation"] for one in site.must("GET", f"{APPS}/{kind}")["items"]] == [1] * 36


def test_the_plan_lists_the_downtime_of_preempted_pods(site: Site) -> None:
    site.must("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": "high"}, "value": 1000})
    with site.only_node() as node:
        site.serve(["big"], "3", spec={"priorityClassName": "high"})
    site.serve([f"low{number}" for number in range(NODES - 1)], "3")
    plan = json.loads(site.martlet("drain", node, "--dry-run", "--json").stdout)
    [victim] = [app(pod) for pod in site.pods() if [f"default/{pod['metadata']['name']}"] == plan["preempted"]]
    assert plan["downtime"] == [f"Deployment default/{victim}", f"Service default/{victim}"]


def test_the_replica_set_surges_a_pod_with_scheduling_gates(site: Site) -> None:
    def lift_gates() -> list[Object]:
        for pod in site.pods():
            if pod["spec"].get("schedulingGates"):
                site.must("PATCH", f"{PODS}/{pod['metadata']['name']}", {"spec": {"schedulingGates": None}})
        return [pod for pod in site.pods() if is_ready(pod)]

    site.create("web", "100m", kind="deployments", spec={"schedulingGates": [{"name": "example.com/gate"}]})
    [old] = eventually(lift_gates)
    drain = site.start("drain", old["spec"]["nodeName"], "--probation=1s")
    eventually(lambda: lift_gates() and drain.poll() is not None)
    assert drain.returncode == 0 and "No workload has downtime" in drain.stdout.read()
    assert [is_ready(pod) and pod["spec"]["nodeName"] != old["spec"]["nodeName"] for pod in site.pods()] == [True]


# MutatingAdmissionPolicy is newer than the Kubernetes that CI installs.
@pytest.mark.parametrize("shared_site", ["martlet"], indirect=True)
@pytest.mark.parametrize(
    "condition",
    ["!has(object.spec.nodeName)", "request.userInfo.username.contains('controller')"],
    ids=["node", "user"],
)
def test_a_replacement_keeps_a_label_from_admission(site: Site, condition: str) -> None:
    admission = "/apis/admissionregistration.k8s.io/v1"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    change = {"expression": "Object{metadata: Object.metadata{labels: {'zone': 'restricted'}}}"}
    policy = {
        "matchConstraints": {"resourceRules": [rule]},
        "matchConditions": [{"name": "only", "expression": condition}],
        "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": change}],
        "reinvocationPolicy": "Never",
    }
    specs = {"mutatingadmissionpolicies": policy, "mutatingadmissionpolicybindings": {"policyName": "zone"}}

    def labeled_pod() -> Object | None:
        site.clear()
        site.run("web", "100m", kind="deployments")
        return next((pod for pod in site.pods() if "zone" in pod["metadata"]["labels"]), None)

    with contextlib.ExitStack() as stack:
        for resource, spec in specs.items():
            site.must("POST", f"{admission}/{resource}", {"metadata": {"name": "zone"}, "spec": spec})
            stack.callback(site.must, "DELETE", f"{admission}/{resource}/zone")
        done = site.martlet("drain", eventually(labeled_pod)["spec"]["nodeName"], "--yes", "--probation=0s")
        site.run("other", "100m", kind="deployments")
        # Unlike a drain, a rebalancing would create the replacement itself.
        plan = site.martlet("rebalance", "--dry-run", "--no-survive-node-loss").stdout
    assert done.returncode == 0 and "would lack the label zone" in plan, done.stdout + plan
    assert [pod["metadata"]["labels"].get("zone") for pod in site.pods()] == ["restricted"] * 2


def test_balancing_spreads_replicas_over_zones_again(site: Site) -> None:
    zone = "topology.kubernetes.io/zone"
    nodes = site.must("GET", "/api/v1/nodes")["items"]
    zones = {node["metadata"]["name"]: node["metadata"]["labels"][zone] for node in nodes}

    def counts() -> list[int]:
        return [sum(zones[pod["spec"]["nodeName"]] == f"zone-{number}" for pod in site.pods()) for number in (1, 2, 3)]

    site.kubectl("cordon", "-l", f"{zone}=zone-3")
    constraint = {"maxSkew": 1, "topologyKey": zone, "whenUnsatisfiable": "ScheduleAnyway",
                  "labelSelector": {"matchLabels": {"app": "web"}}}
    site.serve(["web"], replicas=6, spec={"topologySpreadConstraints": [constraint]})
    eventually(lambda: sum(map(is_ready, site.pods())) == 6)
    site.kubectl("rollout", "status", "deployment/web")
    assert counts() == [3, 3, 0]
    assert "No imbalance was found" in site.martlet("rebalance", "--balance").stdout
    site.kubectl("uncordon", "-l", f"{zone}=zone-3")
    site.await_nodes(NODES)
    assert "3/3/0 over zones" in site.martlet("scheduler", "advise").stdout

    before = {pod["metadata"]["name"] for pod in site.pods()}
    with site.no_lost_endpoint(["web"]):
        done = site.martlet("rebalance", "--balance", "--yes", "--probation=0s")
    assert done.returncode == 0 and "repairs 1 of 1 imbalance" in done.stdout, done.stdout + done.stderr
    assert counts() == [2, 2, 2] and len(before & {pod["metadata"]["name"] for pod in site.pods()}) == 4
    assert "No imbalance was found" in site.martlet("rebalance", "--balance").stdout
