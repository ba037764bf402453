"""`martlet drain` and `martlet rebalance`, on Kubernetes' own control plane and on Martlet."""

import base64
import contextlib
import datetime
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

from egress import ConnectProxy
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
            self.expose(name)
        path = f"{APPS}/deployments"
        eventually(lambda: all(one["status"]["availableReplicas"] for one in self.must("GET", path)["items"]))

    def expose(self, name: str) -> None:
        spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
        self.must("POST", SERVICES, {"metadata": {"name": name, "labels": {"app": name}}, "spec": spec})

    def only_nodes(self, count: int) -> list[str]:
        """Cordons the other nodes until the next test."""
        names = [node["metadata"]["name"] for node in self.must("GET", "/api/v1/nodes")["items"]]
        self.kubectl("cordon", *names[count:])
        self.await_nodes(count)
        return names[:count]

    def put(self, name: str, nodes: list[str], cpu: str = "300m", kind: str = "deployments", **options: object) -> None:
        """Returns when a workload with a Service has a ready pod on each of these nodes."""
        usual = [one["metadata"]["name"] for one in self.must("GET", "/api/v1/nodes")["items"]
                 if not one["spec"].get("unschedulable")]
        self.kubectl("cordon", *usual)
        self.await_nodes(0)
        self.create(name, cpu, len(nodes), kind=kind, **options)
        self.expose(name)
        for node in nodes:
            pod = eventually(lambda: [one for one in self.pods() if app(one) == name and "nodeName" not in one["spec"]])
            binding = {"metadata": {"name": pod[0]["metadata"]["name"]}, "target": {"kind": "Node", "name": node}}
            self.must("POST", f"{PODS}/{binding['metadata']['name']}/binding", binding)
        eventually(lambda: self.must("GET", f"{APPS}/{kind}/{name}")["status"]["availableReplicas"] == len(nodes))
        self.kubectl("uncordon", *usual)
        self.await_nodes(len(usual))

    def high_priority(self) -> Object:
        """Returns a field for the spec of pods."""
        kind = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass"}
        self.kubectl("apply", "-f-", stdin=json.dumps({**kind, "metadata": {"name": "high"}, "value": 1000}))
        return {"priorityClassName": "high"}

    @contextlib.contextmanager
    def mutation(self, expression: str, condition: str = "true") -> Iterator[None]:
        """Admission changes new pods, after a short delay."""
        admission = "/apis/admissionregistration.k8s.io/v1"
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
        policy = {
            "matchConstraints": {"resourceRules": [rule]},
            "matchConditions": [{"name": "only", "expression": condition}],
            "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}],
            "reinvocationPolicy": "Never",
        }
        specs = {"mutatingadmissionpolicies": policy, "mutatingadmissionpolicybindings": {"policyName": "change"}}
        with contextlib.ExitStack() as stack:
            for resource, spec in specs.items():
                self.must("POST", f"{admission}/{resource}", {"metadata": {"name": "change"}, "spec": spec})
                stack.callback(self.must, "DELETE", f"{admission}/{resource}/change")
            yield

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
            own = [one for one in list(slices.values()) if one["metadata"]["labels"].get("app") in names]
            return {end["targetRef"]["name"] for one in own for end in one.get("endpoints") or []}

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
        assert not site.leftovers()
        eventually(lambda: site.places() == before)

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
    [node] = site.only_nodes(1)
    site.serve(["web"])
    site.run("db", "100m", kind="statefulsets")
    site.kubectl("create", "poddisruptionbudget", "db", "--selector=app=db", "--min-available=1")
    eventually(lambda: site.must("GET", f"{BUDGETS}/db")["status"]["currentHealthy"] == 1)
    before = site.places()
    plan = site.martlet("drain", node, "--dry-run").stdout
    assert "will wait for these:\n  Deployment default/web\n" in plan and "leaves 0" not in plan, plan
    done = site.martlet("drain", node, "--yes", "--json", "--timeout=10s")
    reasons = {pod["workload"]: pod["reason"] for pod in json.loads(done.stdout)["pods"]}
    assert done.returncode == 1 and "--allow-downtime" in done.stderr and "--disable-eviction" in done.stderr
    eventually(lambda: site.places() == before)
    assert "budget" in reasons["StatefulSet default/db"].lower()
    assert "has no node" in reasons["Deployment default/web"]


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
    assert "No node in use can be freed" in text and "which is not checked" in text
    done = site.martlet("drain", node, "--dry-run", "--as=older")
    assert done.returncode == 0 and "not checked" in done.stdout
    done = site.martlet("drain", node, "--yes", "--probation=0s", "--as=full", "--request-timeout=600")
    assert done.returncode == 0 and "No downtime was observed" in done.stdout, done.stdout + done.stderr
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
        plan = next(line for line in drain.stdout if "default/early-" in line)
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
    assert drain.returncode == 0 and "No downtime was observed" in drain.stdout.read()
    assert [is_ready(pod) and pod["spec"]["nodeName"] != old["spec"]["nodeName"] for pod in site.pods()] == [True]


# MutatingAdmissionPolicy is newer than the Kubernetes that CI installs.
@pytest.mark.parametrize("shared_site", ["martlet"], indirect=True)
@pytest.mark.parametrize(
    "condition",
    ["!has(object.spec.nodeName)", "request.userInfo.username.contains('controller')"],
    ids=["node", "user"],
)
def test_a_replacement_keeps_a_label_from_admission(site: Site, condition: str) -> None:
    def labeled_pod() -> Object | None:
        site.clear()
        site.run("web", "100m", kind="deployments")
        return next((pod for pod in site.pods() if "zone" in pod["metadata"]["labels"]), None)

    with site.mutation("Object{metadata: Object.metadata{labels: {'zone': 'restricted'}}}", condition):
        node = eventually(labeled_pod)["spec"]["nodeName"]
        site.run("other", "100m", kind="deployments")
        drain = site.martlet("drain", node, "--yes", "--probation=0s")
        packing = site.martlet("rebalance", "--yes", "--probation=0s", "--no-survive-node-loss")
    assert drain.returncode == packing.returncode == 0, drain.stdout + packing.stdout
    assert len({node for _, node in site.places()}) == 1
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


def test_a_drain_keeps_a_required_spread_over_zones(site: Site) -> None:
    """The old pod must not count when its replacement is placed, since the other zone has more room."""
    nodes = site.only_nodes(4)
    for node, zone in zip(nodes, "aabb", strict=True):
        site.kubectl("label", "node", node, f"area={zone}", "--overwrite")
    rule = {"maxSkew": 1, "topologyKey": "area", "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": "web"}}}
    site.put("other", [nodes[1]], "2")
    site.put("web", [nodes[0], nodes[2]], spec={"topologySpreadConstraints": [rule]})
    with site.no_lost_endpoint(["web"]):
        done = site.martlet("drain", nodes[0], "--yes", "--probation=1s")
        eventually(lambda: sum(map(is_ready, site.pods())) == 3)
    assert done.returncode == 0, done.stdout + done.stderr
    assert {node for name, node in site.places() if name == "web"} == {nodes[1], nodes[2]}


def test_a_drain_does_not_wait_for_a_surge_that_has_no_node(site: Site) -> None:
    nodes = site.only_nodes(3)
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "proxy"}}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    site.put("proxy", nodes, spec={"affinity": affinity})
    site.kubectl("create", "poddisruptionbudget", "proxy", "--selector=app=proxy", "--max-unavailable=1")
    # Without a timeout, no timer can end the wait.
    done = site.martlet("drain", nodes[0], "--yes", "--probation=1s")
    assert done.returncode == 0, done.stdout + done.stderr
    assert {node for _, node in site.places()} == {None, *nodes[1:]}


def test_pods_that_require_each_others_node_leave_together(site: Site) -> None:
    nodes = site.only_nodes(2)
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "close"}}}
    affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    site.put("close", nodes[:1] * 3, spec={"affinity": affinity})
    plan = json.loads(site.martlet("drain", nodes[0], "--dry-run", "--json").stdout)
    assert plan["downtime"] == ["Deployment default/close", "Service default/close"]
    assert site.martlet("drain", nodes[0], "--yes", "--probation=0s").returncode == 0
    if isinstance(site.plane, MixedCluster):
        # kube-scheduler would retry the pending pods only after five minutes.
        site.kubectl("delete", "pods", "--field-selector=spec.nodeName=")
    eventually(lambda: site.places() == {("close", nodes[1]): 3})


def test_the_plan_lists_the_downtime_of_pinned_pods(site: Site) -> None:
    nodes = site.only_nodes(3)
    site.put("web", nodes[:1], spec={"nodeSelector": {"kubernetes.io/hostname": nodes[0]}})
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": nodes[:2]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    site.run("db", "100m", 3, kind="statefulsets", spec={"affinity": affinity})
    plan = json.loads(site.martlet("drain", *nodes[:2], "--dry-run", "--json").stdout)
    assert plan["downtime"] == ["Deployment default/web", "Service default/web", "StatefulSet default/db"]
    done = site.martlet("drain", *nodes[:2], "--yes", "--probation=0s")
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_plan_lists_the_downtime_of_a_pod_whose_selector_matches_only_its_node(site: Site) -> None:
    node = site.only_nodes(2)[0]
    site.kubectl("label", "node", node, "ingress-ready=true", "--overwrite")
    site.put("web", [node], spec={"nodeSelector": {"ingress-ready": "true"}})
    plan = json.loads(site.martlet("drain", node, "--dry-run", "--json").stdout)
    assert plan["downtime"] == ["Deployment default/web", "Service default/web"] and plan["waitsFor"] == []
    done = site.martlet("drain", node, "--yes")
    assert done.returncode == 0, done.stdout + done.stderr


def test_pods_that_share_a_read_write_once_claim_leave_together(site: Site) -> None:
    node = site.only_nodes(2)[0]
    size = {"storage": "1Gi"}
    common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    volume = common | {"capacity": size, "nfs": {"server": "127.0.0.1", "path": "/"}}
    site.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "shared"}, "spec": volume})
    claims = "/api/v1/namespaces/default/persistentvolumeclaims"
    claim = common | {"volumeName": "shared", "resources": {"requests": size}}
    site.must("POST", claims, {"metadata": {"name": "shared"}, "spec": claim})
    eventually(lambda: site.must("GET", f"{claims}/shared")["status"]["phase"] == "Bound")
    spec = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "shared"}}]}
    site.put("web", [node] * 2, spec=spec)
    site.put("cron", [node], spec=spec)
    plan = json.loads(site.martlet("drain", node, "--dry-run", "--json").stdout)
    titles = [f"{kind} default/{name}" for kind in ("Deployment", "Service") for name in ("cron", "web")]
    assert plan["downtime"] == titles
    # A drain that awaited a replacement would not end.
    done = site.martlet("drain", node, "--yes", "--probation=1h")
    assert done.returncode == 0 and "3 of 3 pods removed" in done.stdout, done.stdout + done.stderr


@pytest.mark.parametrize("kind", ["deployments", "replicasets"])
def test_as_many_pods_move_at_once_as_the_budget_allows(site: Site, kind: str) -> None:
    nodes = site.only_nodes(2)
    site.put("web", nodes[:1] * 8, "100m", kind)
    site.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--max-unavailable=50%")
    eventually(lambda: site.must("GET", f"{BUDGETS}/web")["status"]["disruptionsAllowed"] == 4)
    drain = site.start("drain", nodes[0], "--probation=8s")
    eventually(lambda: site.places()["web", nodes[1]] >= 4)
    new = [pod["metadata"]["creationTimestamp"] for pod in site.pods() if pod["spec"].get("nodeName") == nodes[1]]
    times = sorted(map(datetime.datetime.fromisoformat, new))
    assert times[3] - times[0] < datetime.timedelta(seconds=3 * 8), "the pods have moved one at a time"
    output = drain.communicate(timeout=PATIENCE_SECONDS)[0]
    assert drain.returncode == 0 and "No downtime was observed" in output, output


@pytest.mark.parametrize("flag", ["--probation=2s", "--allow-downtime"])
def test_a_drain_succeeds_and_says_so_if_a_replacement_returns_to_the_node(site: Site, flag: str) -> None:
    node = site.only_nodes(1)[0]
    spec = {"tolerations": [{"operator": "Exists"}], "nodeSelector": {"kubernetes.io/hostname": node}}
    site.run("operator", "100m", kind="deployments", spec=spec,
             annotations={"simulated.martlet.dev/termination-delay": "5s"})
    done = site.martlet("drain", node, "--yes", flag)
    assert done.returncode == 0 and "1 of 1 pod removed" in done.stdout, done.stdout + done.stderr
    assert f"Node {node} is not empty" in done.stdout and "since the cordon" in done.stdout


def test_the_plan_and_the_result_list_a_lost_majority(site: Site) -> None:
    nodes = site.only_nodes(3)
    term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": nodes[:2]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
    site.run("db", "100m", 3, kind="statefulsets", spec={"affinity": affinity})
    # One pod stays on a node that is not drained, and that takes no replacement.
    kept = min(nodes[:2], key=lambda node: site.places()["db", node])
    assert site.places()["db", kept] == 1
    site.kubectl("cordon", kept)
    [drained] = set(nodes[:2]) - {kept}
    words = ["drain", drained, "--json"]
    assert json.loads(site.martlet(*words, "--dry-run").stdout)["waitsFor"] == ["StatefulSet default/db"]
    words.append("--allow-downtime")
    assert json.loads(site.martlet(*words, "--dry-run").stdout)["downtime"] == ["StatefulSet default/db"]
    done = site.martlet(*words, "--yes")
    assert done.returncode == 0 and json.loads(done.stdout)["downtime"] == ["StatefulSet default/db"], done.stderr


def test_balancing_separates_the_pods_of_a_stateful_set(site: Site) -> None:
    with site.only_node():
        site.run("db", "100m", 3, kind="statefulsets")
    done = site.martlet("rebalance", "--balance", "--yes", "--probation=0s")
    assert done.returncode == 0 and len(site.places()) == 3, done.stdout + done.stderr
    assert "No imbalance was found" in site.martlet("rebalance", "--balance").stdout


def test_a_drain_waits_for_a_replacement_that_restarts_once(site: Site) -> None:
    def restarts() -> int:
        return site.must("GET", path)["status"]["containerStatuses"][0]["restartCount"]

    def fail(duration: str | None, code: str | None) -> None:
        annotations = {"simulated.martlet.dev/run-duration": duration, "simulated.martlet.dev/exit-code": code}
        site.must("PATCH", path, {"metadata": {"annotations": annotations}})

    nodes = site.only_nodes(2)
    site.put("web", nodes[:1])
    with site.no_lost_endpoint(["web"]):
        drain = site.start("drain", nodes[0], "--probation=8s")
        [new] = eventually(lambda: [pod for pod in site.pods() if pod["spec"].get("nodeName") == nodes[1]])
        # However slow the machine is, the restart comes during the probation.
        drain.send_signal(signal.SIGSTOP)
        path = f"{PODS}/{new['metadata']['name']}"
        eventually(lambda: is_ready(site.must("GET", path)))
        fail("0s", "1")
        eventually(restarts)
        fail(None, None)
        drain.send_signal(signal.SIGCONT)
        assert drain.wait(2 * PATIENCE_SECONDS) == 0, drain.stdout.read()
    assert [pod["metadata"]["uid"] for pod in site.pods()] == [new["metadata"]["uid"]]


def test_a_drain_does_not_preempt_its_own_replacements(site: Site) -> None:
    """The other node has room for two of the three pods."""
    nodes = site.only_nodes(2)
    high = site.high_priority()
    site.put("base", nodes[1:], "2", spec=high)
    site.put("api", [nodes[0]] * 2, "1", spec=high)
    site.put("wiki", nodes[:1], "1")
    with site.no_lost_endpoint(["api", "base", "wiki"]):
        drain = site.start("drain", nodes[0], "--probation=1s")
        eventually(lambda: ("api", nodes[0]) not in site.places() and site.leftovers())
        drain.send_signal(signal.SIGINT)
        assert drain.wait(PATIENCE_SECONDS) == 1
        eventually(lambda: site.places() == {("base", nodes[1]): 1, ("api", nodes[1]): 2, ("wiki", nodes[0]): 1})


def test_the_result_lists_the_downtime_of_preempted_pods(site: Site) -> None:
    nodes = site.only_nodes(2)
    site.put("big", nodes[:1], "3", spec=site.high_priority())
    site.put("low", nodes[1:], "3")
    done = site.martlet("drain", nodes[0], "--yes", "--json", "--probation=1s")
    assert done.returncode == 0 and "No downtime" not in done.stderr, done.stderr
    assert json.loads(done.stdout)["downtime"] == ["Deployment default/low", "Service default/low"]


def test_the_plan_and_the_result_mention_the_preemption_of_a_bare_pod(site: Site) -> None:
    first, second = site.only_nodes(2)
    site.put("big", [first], cpu="3", spec=site.high_priority())
    container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": "3"}}}
    metadata = {"name": "bare", "labels": {"app": "bare"}}
    site.must("POST", PODS, {"metadata": metadata, "spec": {"nodeName": second, "containers": [container]}})
    eventually(lambda: sum(map(is_ready, site.pods())) == 2)
    result = json.loads(site.martlet("drain", first, "--yes", "--json", "--probation=1s").stdout)
    assert result["downtime"] == ["Pod default/bare"] and "preempt other pods" in result["notChecked"][-1]


def test_the_result_does_not_deny_downtime_after_an_interrupted_watch(site: Site, tmp_path: pathlib.Path) -> None:
    with site.only_node() as node:
        site.serve(["web"])
    proxy = ConnectProxy(("127.0.0.1", 0))
    config = site.kubectl.json("config", "view", "--raw", "--flatten")
    config["clusters"][0]["cluster"]["proxy-url"] = f"http://127.0.0.1:{proxy.server.server_address[1]}"
    (tmp_path / "config").write_text(json.dumps(config))
    behind_proxy = Site(site.plane, tmp_path / "config")
    behind_proxy.started = site.started
    with contextlib.ExitStack() as stack:
        stack.callback(proxy.stop)
        drain = behind_proxy.start("drain", node, "--probation=10s")
        eventually(site.leftovers)
        proxy.refuses = True
        for connection in list(proxy.open):
            proxy.hang_up(connection)
        failures = (line for line in drain.stdout if "the pods could not be listed" in line)
        assert next(failures)
        time.sleep(3)
        proxy.refuses = False
        output = drain.stdout.read()
    assert drain.wait() == 0, output
    assert "downtime during that time is unknown" in output and "No downtime" not in output


def test_the_last_endpoint_counts_if_its_service_publishes_unready_pods(site: Site) -> None:
    nodes = site.only_nodes(2)
    site.put("db", nodes[:1], kind="statefulsets")
    site.must("PATCH", f"{SERVICES}/db", {"spec": {"publishNotReadyAddresses": True}})
    site.kubectl("annotate", "pod", "db-0", "simulated.martlet.dev/ready=false")
    eventually(lambda: not any(map(is_ready, site.pods())))
    plan = json.loads(site.martlet("drain", nodes[0], "--dry-run", "--json").stdout)
    assert "Service default/db" in plan["downtime"]


def test_allow_downtime_keeps_disruption_budgets(site: Site) -> None:
    nodes = site.only_nodes(1)
    for name in ("guarded", "plain"):
        site.put(name, nodes)
    site.kubectl("create", "poddisruptionbudget", "guarded", "--selector=app=guarded", "--min-available=1")
    drain = site.start("drain", nodes[0], "--allow-downtime")
    assert any("waiting" in line and "guarded-" in line and "budget" in line for line in drain.stdout)
    eventually(lambda: site.places() == {("guarded", nodes[0]): 1, ("plain", None): 1})
    site.kubectl("delete", "poddisruptionbudget", "guarded")
    assert drain.wait(PATIENCE_SECONDS) == 0 and not site.leftovers()


# MutatingAdmissionPolicy is newer than the Kubernetes that CI installs.
@pytest.mark.parametrize("shared_site", ["martlet"], indirect=True)
@pytest.mark.parametrize("flag", ["--allow-downtime", "--disable-eviction"])
def test_a_flag_accepts_that_a_sidecar_is_no_longer_injected(site: Site, flag: str) -> None:
    def injected_pod() -> Object | None:
        site.clear()
        site.run("web", "100m", kind="deployments")
        return next((pod for pod in site.pods() if len(pod["spec"]["containers"]) == 2), None)

    with site.mutation("Object{spec: Object.spec{containers: [Object.spec.containers{name: 'proxy', image: 'p'}]}}"):
        node = eventually(injected_pod)["spec"]["nodeName"]
    probe = ["run", "probe", "--image=main", "--dry-run=server"]
    eventually(lambda: len(site.kubectl.json(*probe)["spec"]["containers"]) == 1)
    drain = site.start("drain", node, "--probation=0s")
    assert any("waiting" in line and "proxy" in line and "--allow-downtime" in line for line in drain.stdout)
    drain.send_signal(signal.SIGINT)
    assert drain.wait(PATIENCE_SECONDS) == 1
    assert ("web", node) in site.places()
    done = site.martlet("drain", node, "--yes", flag)
    assert done.returncode == 0 and ("web", node) not in site.places(), done.stdout + done.stderr


# Kubernetes' Deployment controller knows nothing of moves.
@pytest.mark.parametrize("shared_site", ["martlet"], indirect=True)
def test_the_pods_of_a_killed_drain_return_to_their_deployments(site: Site) -> None:
    nodes = site.only_nodes(2)
    for name in ("rolled", "stopped", "unchanged"):
        site.put(name, nodes[:1])
    with site.no_lost_endpoint(["rolled", "unchanged"]):
        drain = site.start("drain", nodes[0], "--probation=1h")
        eventually(lambda: len(site.leftovers()) == 3)
        drain.kill()
        site.kubectl("set", "image", "deployment/rolled", "main=second")
        site.kubectl("scale", "deployment/stopped", "--replicas=0")
        expected = [("rolled", "second"), ("unchanged", "main")]
        eventually(lambda: [(app(pod), pod["spec"]["containers"][0]["image"]) for pod in site.pods()] == expected)
    assert not site.leftovers()


def test_the_taints_of_a_killed_rebalancing_are_removed_and_those_of_an_active_one_stay(site: Site) -> None:
    def tainted() -> set[str]:
        nodes = site.must("GET", "/api/v1/nodes")["items"]
        return {node["metadata"]["name"] for node in nodes if "martlet.dev" in str(node["spec"].get("taints"))}

    def look_at_a_drain() -> str:
        return site.martlet("drain", nodes[0], answer="n\n").stdout

    nodes = site.only_nodes(4)
    for name, node in zip("abc", nodes, strict=False):
        site.put(name, [node])
    rebalance = site.start("rebalance", "--probation=1h", "--no-survive-node-loss")
    eventually(lambda: len(site.leftovers()) == 2)
    closed = tainted()
    assert nodes[3] in closed and "keeps its moves" in look_at_a_drain() and tainted() == closed
    rebalance.kill()
    if isinstance(site.plane, MixedCluster):
        # Kubernetes' components know nothing of moves.
        assert "keeps its moves" not in look_at_a_drain()
        assert not tainted()
    eventually(lambda: not tainted() and not site.leftovers())


def test_a_rebalancing_lists_the_nodes_that_were_empty_before_except_a_spare(site: Site) -> None:
    site.serve(["web"])
    [(_, used)] = site.places()
    empty = {node["metadata"]["name"] for node in site.must("GET", "/api/v1/nodes")["items"]} - {used}
    done = site.martlet("rebalance", "--yes", "--json", "--no-survive-node-loss")
    assert done.returncode == 0 and set(json.loads(done.stdout)["freedNodes"]) == empty
    assert empty <= set(re.findall(r"[\w-]+", done.stderr))
    advice = json.loads(site.martlet("scheduler", "advise", "--json", "--no-survive-node-loss").stdout)
    for loss in ("nodeLoss", "zoneLoss"):
        assert [advice["strategies"][0]["plan"][loss][key] for key in ("survivesBefore", "survives")] == [True, False]

    result = json.loads(site.martlet("rebalance", "--yes", "--json", "--cordon").stdout)
    [spare] = empty - set(result["freedNodes"])
    assert {"name": spare, "reason": "NodeLoss"}.items() <= result["plan"]["keptNodes"][-1].items()
    assert result["plan"]["nodeLoss"]["survives"]
    site.await_nodes(2)


def test_the_commands_take_the_global_flags_of_kubectl(site: Site, tmp_path: pathlib.Path) -> None:
    def run(*words: str, as_plugin: bool = True) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "PATH": str(tmp_path), "KUBECONFIG": str(tmp_path / "absent")}
        command = [kubectl_program(), "martlet", *words] if as_plugin else [BIN / "martlet", *words]
        return subprocess.run(command, env=environment, cwd=tmp_path, capture_output=True, text=True)

    (tmp_path / "kubectl-martlet").symlink_to((BIN / "martlet").resolve())
    config = site.kubectl.json("config", "view", "--raw", "--flatten")
    entries = config["clusters"][0]["cluster"] | config["users"][0]["user"]
    flags = ["-s", entries["server"]]
    for key in ("certificate-authority", "client-certificate", "client-key"):
        (tmp_path / key).write_bytes(base64.b64decode(entries[f"{key}-data"]))
        flags += [f"--{key}", key]
    site.serve(["web"])
    [pod] = site.pods()
    drain = ["drain", pod["spec"]["nodeName"], "--dry-run"]
    for words in (drain, ["rebalance", "--dry-run"], ["scheduler", "advise"]):
        assert run(*flags, *words).returncode == run(*words, *flags).returncode == 0
    assert "GET /api/v1/nodes" in run("-n", "other", "-v=6", *drain, *flags).stderr
    assert run(*drain, *flags, "--as=nobody").returncode == 1
    assert run("scheduler", "advise", "--pod", pod["metadata"]["name"], "-nother", *flags).returncode == 1
    done = run("rebalance", "-n", "other", *flags)
    assert done.returncode == 64 and "--namespace-selector" in done.stderr

    # No flag is unknown: with its default value, each is accepted.
    defaults = re.findall(r"(?m)^ +(?:-\w, )?(--[\w-]+)=(?:'(.*)'|\[\]|(.*)):$", site.kubectl("options"))
    assert len(defaults) > 25
    done = run(*(f"{name}={quoted or plain}" for name, quoted, plain in defaults), *drain, *flags, as_plugin=False)
    assert done.returncode == 0, done.stderr
