"""Consolidation plans, and their execution with the real controllers, the Eviction API and simulated nodes."""

import pathlib
import re
from collections.abc import Iterator

import pytest

from console import install_strategies
from kubectl import Kubectl
from members import Members
from moving import APPS, BUDGETS, PODS, POLICY, SCHEDULING, START_DELAY, TERMINATION_DELAY, Cluster, Object, is_ready
from plane import ROOT, ControlPlane
from upstream import CONTROLLERS, SCHEDULER, SERVER, MixedCluster, needs_kubernetes
from waiting import eventually



@pytest.fixture
def cluster(tmp_path: pathlib.Path) -> Iterator[Cluster]:
    plane = ControlPlane(tmp_path, "--simulated-nodes", "4", "--node-zones", "1",
                         "--plugin-dir", install_strategies(tmp_path / "plugins"))
    cluster = Cluster(plane.start())
    cluster.await_nodes(4)
    yield cluster
    assert plane.stop() == 0


def test_the_nodes_of_the_reviewed_plan_are_freed(cluster: Cluster) -> None:
    cluster.run("web", "500m", 4, kind="deployments", annotations={TERMINATION_DELAY: "1s"})
    cluster.run("db", "700m", 2, kind="statefulsets")
    cluster.run("api", "300m", 4)
    budget = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    cluster.must("POST", BUDGETS, {"metadata": {"name": "web"}, "spec": budget})
    plan = eventually(lambda: len((plan := cluster.plan(strategy="bin-packing")).get("freedNodes", [])) == 2 and plan)
    kept = {node for _, node in cluster.places()} - set(plan["freedNodes"])

    cluster.must("PATCH", POLICY, {"spec": {"strategy": "bin-packing"}})
    cluster.rebalance(mode="Plan")
    status = cluster.await_phase("Planned")
    assert status["moves"] == [{**move, "phase": "Planned"} for move in plan["moves"]]
    assert status["evictions"] == 0

    cluster.rebalance(mode="Apply")
    status = cluster.await_phase("Balanced")
    assert {node for _, node in cluster.places()} == kept and cluster.places().total() == 10
    assert (status["evictions"], status["freedNodes"]) == (len(plan["moves"]), 2)
    assert "moves" not in cluster.plan()
    eventually(lambda: {one["involvedObject"]["name"] for one in cluster.events("NodeFreed")} == {*plan["freedNodes"]})
    eventually(lambda: len(cluster.events("Rebalanced")) == len(plan["moves"]))
    metrics = cluster.plane.curl("/metrics")[1]
    counts = re.findall(r'martlet_rebalance_moves_total\{result="(?:as_planned|other_node)"\} (\d+)', metrics)
    assert sum(map(int, counts)) == len(plan["moves"])
    assert "martlet_rebalance_freed_nodes_total 2\n" in metrics


def test_single_replicas_are_packed_without_downtime(tmp_path: pathlib.Path) -> None:
    plane = ControlPlane(tmp_path, "--simulated-nodes", "12", "--plugin-dir", install_strategies(tmp_path / "plugins"))
    cluster = Cluster(plane.start())
    cluster.await_nodes(12)
    for number in range(36):
        cluster.create(f"app{number}", "420m", kind="deployments", annotations={START_DELAY: "1s"})
    eventually(lambda: sum(map(is_ready, cluster.pods())) == 36)
    assert len({node for _, node in cluster.places()}) == 12
    pods, since = cluster.pods(), cluster.revision()

    cluster.must("PATCH", POLICY, {"spec": {"strategy": "bin-packing"}})
    # The policy has the defaults of `martlet rebalance`, so a fifth node stays for the loss of a node.
    cluster.must("PATCH", POLICY, {"spec": {"rebalance": {"mode": "Apply", "probation": "0s"}}})
    assert cluster.await_phase("Balanced")["nodeLoss"]["survives"]
    assert len({node for _, node in cluster.places()}) == 5
    cluster.assert_always_ready(pods, since)
    for kind in ("deployments", "replicasets"):
        assert [one["metadata"]["generation"] for one in cluster.must("GET", f"{APPS}/{kind}")["items"]] == [1] * 36
    assert plane.stop() == 0


def test_a_drain_waits_for_the_replacement_of_a_single_replica(cluster: Cluster) -> None:
    cluster.run("web", "500m", kind="deployments", annotations={START_DELAY: "2s"})
    [pod], since = cluster.pods(), cluster.revision()
    kubectl = Kubectl(cluster.plane)
    kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=1")
    cluster.rebalance(surgeOnCordon=True, probation="1h")
    kubectl("drain", pod["spec"]["nodeName"], "--ignore-daemonsets")
    # The ReplicaSet has a pod too many until the replacement is handed over.
    [new] = eventually(lambda: len(pods := cluster.pods()) == 1 and pods)
    assert new["spec"]["nodeName"] != pod["spec"]["nodeName"]
    cluster.assert_always_ready([pod], since)


def test_a_node_that_karpenter_removes_is_drained_within_the_quota_and_with_reasons(cluster: Cluster) -> None:
    nodes = [node["metadata"]["name"] for node in cluster.must("GET", "/api/v1/nodes")["items"]]
    kubectl = Kubectl(cluster.plane)
    kubectl("cordon", *nodes[1:])
    for name in "ab":
        cluster.run(name, "500m", kind="deployments")
    cluster.run("cache", "500m", kind="deployments", spec={"volumes": [{"name": "tmp", "emptyDir": {}}]})
    kubectl("uncordon", *nodes[1:])
    kubectl("create", "quota", "team", "--hard=pods=4")
    eventually(lambda: kubectl.json("get", "quota", "team")["status"]["used"] == {"pods": "3"})
    cluster.rebalance(surgeOnCordon=True)
    kubectl("taint", "node", nodes[0], "karpenter.sh/disrupted:NoSchedule")
    eventually(lambda: [name for name, node in cluster.places() if node == nodes[0]] == ["cache"])
    eventually(lambda: [kept["reason"] for kept in cluster.status()["keptNodes"]] == ["LocalData"])
    eventually(lambda: any("emptyDir" in event["message"] for event in cluster.events("PodNotMoved")))


def test_a_pod_surges_although_its_autoscaler_is_near_its_target(cluster: Cluster) -> None:
    for name in "ab":
        cluster.run(name, "500m", kind="deployments", annotations={"simulated.martlet.dev/memory": "64Mi"})
        metric = {"name": "memory", "target": {"type": "AverageValue", "averageValue": "80Mi"}}
        spec = {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
            "maxReplicas": 5,
            "metrics": [{"type": "Resource", "resource": metric}],
        }
        path = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
        cluster.must("POST", path, {"metadata": {"name": name}, "spec": spec})
    eventually(lambda: [move["surge"] for move in cluster.plan()["moves"]] == [True])


def test_a_replacement_that_cannot_start_pauses_rebalancing_across_a_crash(cluster: Cluster) -> None:
    maps = "/api/v1/namespaces/default/configmaps"
    cluster.must("POST", maps, {"metadata": {"name": "settings"}})
    strict, source = {"simulated.martlet.dev/strict": "true"}, {"configMapRef": {"name": "settings"}}
    for name in "ab":
        cluster.run(name, "500m", kind="deployments", annotations=strict, envFrom=[source])
    uids = {pod["metadata"]["uid"] for pod in cluster.pods()}
    cluster.must("DELETE", f"{maps}/settings")
    cluster.rebalance(mode="Apply")
    eventually(lambda: cluster.tainted() and len(cluster.pods()) == 3)
    cluster.plane.kill()
    cluster.plane.start()

    assert "CreateContainerConfigError" in cluster.await_phase("Paused")["message"]
    Kubectl(cluster.plane)("wait", "--for=condition=RebalancePaused", "schedulingpolicy/default")
    eventually(lambda: {pod["metadata"]["uid"] for pod in cluster.pods()} == uids and not cluster.tainted())

    cluster.must("POST", maps, {"metadata": {"name": "settings"}})
    cluster.rebalance(mode="Plan")
    cluster.rebalance(mode="Apply")
    eventually(lambda: cluster.status()["freedNodes"] == 1)


def test_no_pod_is_evicted_whose_replacement_would_be_rejected(cluster: Cluster) -> None:
    cluster.run("web", "500m", 4)
    labels = {"pod-security.kubernetes.io/enforce": "restricted"}
    cluster.must("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": labels}})
    cluster.rebalance(mode="Apply")
    status = eventually(lambda: "violates PodSecurity" in (status := cluster.status())["message"] and status)
    assert (status["phase"], status["evictions"]) == ("Waiting", 0)


def test_the_hourly_limit_holds_across_a_restart(cluster: Cluster) -> None:
    for name in "abcd":
        cluster.run(name, "500m")
    cluster.rebalance(mode="Apply", maxEvictionsPerHour=2, options={"allow": ["SingleReplicas"]})
    eventually(lambda: "maxEvictionsPerHour leaves 0 moves" in cluster.status()["message"])
    assert len({node for _, node in cluster.places()}) == 2

    pods = {pod["metadata"]["uid"] for pod in cluster.pods()}
    assert cluster.plane.stop() == 0
    cluster.plane.start()
    cluster.rebalance(mode="Off")
    cluster.await_phase("Off")
    cluster.rebalance(mode="Apply")
    eventually(lambda: "maxEvictionsPerHour leaves 0 moves" in cluster.status()["message"])
    assert {pod["metadata"]["uid"] for pod in cluster.pods()} == pods

    cluster.rebalance(maxEvictionsPerHour=10)
    cluster.await_phase("Balanced")
    assert len({node for _, node in cluster.places()}) == 1


def slow_down(cluster: Cluster, name: str) -> None:
    """Further pods of a ReplicaSet do not become ready, so that the first move does not end."""
    template = {"metadata": {"annotations": {START_DELAY: "1h"}}}
    cluster.must("PATCH", f"{APPS}/replicasets/{name}", {"spec": {"template": template}})


def test_off_stops_at_once(cluster: Cluster) -> None:
    cluster.run("web", "500m", 8)
    slow_down(cluster, "web")
    cluster.rebalance(mode="Apply")
    first, *rest = eventually(lambda: (moves := cluster.status()["moves"])[0]["phase"] == "Starting" and moves)
    assert rest

    cluster.rebalance(mode="Off")
    cluster.must("DELETE", f"{PODS}/{first['replacement']}")
    status = eventually(lambda: "moves" not in (status := cluster.status()) and status)
    assert (status["phase"], status["evictions"]) == ("Off", 1)
    assert {move["uid"] for move in rest} <= {pod["metadata"]["uid"] for pod in cluster.pods()}


@pytest.mark.parametrize("verb", ["apply", "apply --server-side --force-conflicts", "replace"])
def test_off_needs_no_quotes_in_yaml(plane: ControlPlane, verb: str) -> None:
    Cluster(plane).must("PATCH", POLICY, {"spec": {"rebalance": {"mode": "Plan"}}})
    head = "apiVersion: scheduling.martlet.dev/v1\nkind: SchedulingPolicy\nmetadata: {name: default}\n"
    kubectl = Kubectl(plane)
    kubectl(*verb.split(), "-f-", stdin=head + "spec: {strategy: spread, rebalance: {mode: Off}}")
    assert plane.get(POLICY)["spec"]["rebalance"] == {"mode": "Off"}


def test_a_budget_without_disruptions_keeps_nodes_until_it_is_relaxed(cluster: Cluster) -> None:
    cluster.run("web", "500m", 4)
    budget = {"minAvailable": 4, "selector": {"matchLabels": {"app": "web"}}}
    cluster.must("POST", BUDGETS, {"metadata": {"name": "web"}, "spec": budget})
    eventually(lambda: [node["reason"] for node in cluster.plan()["keptNodes"]] == ["DisruptionBudget"] * 4)
    cluster.rebalance(mode="Apply")
    assert cluster.await_phase("Balanced")["evictions"] == 0
    cluster.must("PATCH", f"{BUDGETS}/web", {"spec": {"minAvailable": 3}})
    eventually(lambda: cluster.status()["freedNodes"] == 2)


def test_a_replacement_that_waits_for_its_predecessor_gets_another_node(cluster: Cluster) -> None:
    Kubectl(cluster.plane)("label", "nodes", "--all", "rack=a")
    cluster.create("web", "500m", 0, annotations={TERMINATION_DELAY: "1h"})
    term = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "web"}}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    template = {"spec": {"affinity": affinity, "terminationGracePeriodSeconds": 3600}}
    cluster.must("PATCH", f"{APPS}/replicasets/web", {"spec": {"replicas": 1, "template": template}})
    [old] = eventually(lambda: [pod for pod in cluster.pods() if is_ready(pod)])
    cluster.run("db", "500m", annotations={"karpenter.sh/do-not-disrupt": "true"})
    [target] = [node for name, node in cluster.places() if name == "db"]

    cluster.rebalance(mode="Apply", options={"allow": ["SingleReplicas"]})
    eventually(lambda: any("Unschedulable" in str(pod["status"]) for pod in cluster.pods()))
    cluster.must("DELETE", f"{PODS}/{old['metadata']['name']}?gracePeriodSeconds=0")
    eventually(lambda: ("web", target) in cluster.places())


def test_an_upgrade_moves_the_rights_for_moves_from_the_scheduler_to_their_own_user(cluster: Cluster) -> None:
    def has_no_rights() -> bool:
        asked = ["create pods", "patch pods", "create pods --subresource=eviction", "patch nodes"]
        scheduler = Kubectl(cluster.plane, "--as=system:kube-scheduler")
        return all(scheduler.run("auth", "can-i", *words.split()).stdout.startswith("no") for words in asked)

    def add_rules_of_last_release() -> None:
        path = "/apis/rbac.authorization.k8s.io/v1/clusterroles/system:scheduling.martlet.dev:scheduler"
        earlier = {"pods/eviction": ["create"], "pods": ["create", "patch"], "nodes": ["patch"]}
        rules = [{"apiGroups": [""], "resources": [name], "verbs": verbs} for name, verbs in earlier.items()]
        cluster.must("PATCH", path, {"rules": cluster.must("GET", path)["rules"] + rules})

    for name in "ab":
        cluster.run(name, "500m", kind="deployments")
    assert has_no_rights()
    add_rules_of_last_release()
    role = "system:scheduling.martlet.dev:rebalancer"
    Kubectl(cluster.plane)("delete", "clusterrole,clusterrolebinding", role, "--wait=false")
    assert cluster.plane.stop() == 0

    cluster.plane.start()
    eventually(has_no_rights)
    # As a member does that is not upgraded yet, and restarts.
    add_rules_of_last_release()
    eventually(has_no_rights)
    cluster.rebalance(mode="Apply")
    eventually(lambda: cluster.status()["freedNodes"] == 1, 180)


def test_a_scale_down_frees_a_node(cluster: Cluster) -> None:
    cluster.rebalance(mode="Apply", maxEvictionsPerHour=0)
    cluster.run("web", "100m", 4)
    for name in "abc":
        cluster.run(name, "3")
    shared = {node for name, node in cluster.places() if name != "web"}
    cluster.must("PATCH", f"{APPS}/replicasets/web", {"spec": {"replicas": 3}})
    eventually(lambda: cluster.places().total() == 6)
    assert {node for _, node in cluster.places()} == shared
    assert cluster.status()["evictions"] == 0


def test_a_new_leader_keeps_the_replacement_off_the_emptied_node(tmp_path: pathlib.Path) -> None:
    members = Members(tmp_path, 3, "--simulated-nodes", "3").start()
    try:
        leader = members.leader()
        cluster = Cluster(members.planes[leader - 1])
        cluster.await_nodes(3)
        for name in ("db", "queue"):
            cluster.run(name, "500m", kind="statefulsets")
        # A StatefulSet replaces a pod only when it is gone.
        for pod in cluster.pods():
            cluster.must("PATCH", f"{PODS}/{pod['metadata']['name']}", {"metadata": {"finalizers": ["example.com/a"]}})
        cluster.rebalance(mode="Apply", options={"allow": ["SingleReplicas"]})
        [move] = eventually(lambda: (moves := cluster.status()["moves"])[0]["phase"] == "Evicting" and moves)
        path = f"{PODS}/{move['name']}"
        eventually(lambda: cluster.must("GET", path)["metadata"]["deletionGracePeriodSeconds"] == 0)

        members.planes[leader].kill()
        members.leader()
        eventually(lambda: cluster.must("PATCH", path, {"metadata": {"finalizers": None}}))
        eventually(lambda: cluster.status()["freedNodes"] == 1, 180)
        assert eventually(lambda: cluster.must("GET", path)["spec"]["nodeName"]) == move["to"]
        assert cluster.status()["evictionsLastHour"] == 1
    finally:
        members.stop()


@pytest.mark.parametrize(
    ("method", "path", "spec", "field"),
    [
        ("PATCH", POLICY, {"rebalance": {"mode": "On"}}, "spec.rebalance.mode"),
        ("PATCH", POLICY, {"rebalance": {"probation": "-1s"}}, "spec.rebalance.probation"),
        ("PATCH", POLICY, {"rebalance": {"maxEvictionsPerHour": -1}}, "spec.rebalance.maxEvictionsPerHour"),
        ("PATCH", POLICY, {"rebalance": {"windows": [{"schedule": "nightly", "duration": "1h"}]}}, r"0\].schedule"),
        ("PATCH", POLICY, {"rebalance": {"windows": [{"schedule": "0 1 * * *"}]}}, r"0\].duration"),
        ("PATCH", POLICY, {"rebalance": {"windows": [{"timeZone": "Mars"}]}}, r"0\].timeZone"),
        ("PATCH", POLICY, {"rebalance": {"plan": {"moves": [{"name": "web"}]}}}, r"moves\[0\].uid"),
        ("POST", f"{SCHEDULING}/schedulingsimulations", {"consolidate": {"maxEvictions": -1}}, "maxEvictions"),
        ("POST", f"{SCHEDULING}/schedulingsimulations", {"consolidate": {}, "drain": ["node-1"]}, "spec.drain"),
    ],
)
def test_invalid_requests_name_their_field(
    plane: ControlPlane, method: str, path: str, spec: Object, field: str
) -> None:
    with pytest.raises(AssertionError, match=field):
        Cluster(plane).must(method, path, {"spec": spec})


@needs_kubernetes
@pytest.mark.parametrize("maker", ["kubernetes", "martlet"])
def test_a_separate_scheduler_moves_pods_once_it_may_act_as_their_user(tmp_path: pathlib.Path, maker: str) -> None:
    mixed = MixedCluster(tmp_path)
    try:
        mixed.use(SERVER, maker)
        mixed.use(CONTROLLERS, maker)
        if maker == "kubernetes":
            mixed.apply((ROOT / "packaging/kubernetes/scheduling-policy.yaml").read_text())
            kind = {"apiVersion": "scheduling.martlet.dev/v1", "kind": "SchedulingPolicy"}
            policy = {**kind, "metadata": {"name": "default"}, "spec": {}}
            mixed.until(lambda: mixed.must("POST", POLICY.removesuffix("/default"), policy))
        mixed.use(SCHEDULER, "martlet")
        mixed.start_nodes()
        cluster = Cluster(mixed)
        cluster.await_nodes(2)
        for name in "ab":
            cluster.run(name, "500m", kind="deployments")
        cluster.rebalance(mode="Apply", windows=[{"schedule": "* * * * *", "duration": "1h"}])
        mixed.until(lambda: "apply the manifest rebalancing.yaml" in cluster.status()["message"])
        cluster.rebalance(mode="Plan")
        mixed.apply((ROOT / "packaging/kubernetes/rebalancing.yaml").read_text())
        [move] = cluster.await_phase("Planned")["moves"]
        cluster.rebalance(mode="Apply", plan={"moves": [move]})
        mixed.until(lambda: cluster.tainted() == {move["from"]})
        assert cluster.await_phase("Completed")["freedNodes"] == 1
        cluster.rebalance(mode="Off")
        cluster.await_nodes(2)
        assert len({node for _, node in cluster.places()}) == 1
        for verb, resource in (("create", ""), ("patch", ""), ("create", "eviction")):
            attributes = {"verb": verb, "resource": "pods", "subresource": resource}
            review = {"spec": {"user": "system:kube-scheduler", "resourceAttributes": attributes}}
            response = mixed.must("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)
            assert not response["status"]["allowed"]
    finally:
        mixed.close()
