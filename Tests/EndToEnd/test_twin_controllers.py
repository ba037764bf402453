"""After each seeded action, Kubernetes' controllers and scheduler reach the same state as Martlet's."""

import collections
import random

import pytest

from seeds import seeds
from twins import MAKERS, MERGE, Request, Twins, differences, send
from upstream import CONTROLLERS, SCHEDULER, needs_kubernetes
from waiting import eventually

pytestmark = [needs_kubernetes, pytest.mark.debug]

STEPS = 8
#: A pod with this image stays pending, so that its rollout stops halfway.
STUCK = "stuck"
#: Fields of a status that are not compared, and the reason.
KNOWN = {
    "terminatingReplicas": "version skew: off by default in v1.34",
    "startTime": "version skew: v1.36 clears it when a Job is suspended",
    "currentRevision": "hashes depend on the version",
    "updateRevision": "hashes depend on the version",
    "conditions": "their reasons show intermediate states, whose timing differs",
}


@pytest.fixture(scope="module", params=seeds([1]))
def seed(request):
    return request.param


@pytest.fixture(scope="module")
def twins(tmp_path_factory, seed):
    """New for each seed, whose objects have the same names."""
    twins = Twins(tmp_path_factory.mktemp("twins"))
    try:
        for cluster, maker in zip(twins.clusters, MAKERS, strict=True):
            cluster.start_nodes()
            cluster.use(CONTROLLERS, maker, "--kube-api-qps=300", "--kube-api-burst=300")
            cluster.use(SCHEDULER, maker)
        for cluster in twins.clusters:
            cluster.until(lambda cluster=cluster: len(cluster.get("/api/v1/nodes")["items"]) == 2)
        yield twins
    finally:
        twins.close()


def template(name, image, **spec):
    selector = {"none": "true"} if image == STUCK else None
    containers = [{"name": "a", "image": image}]
    return {
        "metadata": {"labels": {"app": name}},
        "spec": {"containers": containers, "nodeSelector": selector, "terminationGracePeriodSeconds": 0, **spec},
    }


def workload(name, **spec):
    return {"selector": {"matchLabels": {"app": name}}, "template": template(name, "a"), **spec}


def rollout(name, chance):
    return {"template": template(name, chance.choice(["a", "b", "c", STUCK]))}


def deployment(chance):
    limits = {"maxSurge": chance.choice([1, "50%"]), "maxUnavailable": chance.choice([0, 2])}
    yield workload("deployments", replicas=4, strategy={"rollingUpdate": limits})
    while True:
        yield chance.choice([rollout("deployments", chance), {"replicas": chance.randint(0, 6)}])


def stateful_set(chance):
    yield workload("statefulsets", replicas=3, podManagementPolicy=chance.choice(["Parallel", "OrderedReady"]))
    while True:
        partition = {"updateStrategy": {"rollingUpdate": {"partition": chance.randint(0, 2)}}}
        image = {"template": template("statefulsets", chance.choice("abc"))}
        yield chance.choice([image, partition, {"replicas": chance.randint(0, 4)}])


def daemon_set(chance):
    yield workload("daemonsets")
    while True:
        strategy = {"updateStrategy": {"type": chance.choice(["OnDelete", "RollingUpdate"])}}
        yield chance.choice([rollout("daemonsets", chance), strategy])


def job(chance):
    yield {"completions": 9, "template": template("jobs", STUCK, restartPolicy="Never")}
    while True:
        yield chance.choice([{"parallelism": chance.randint(0, 4)}, {"suspend": chance.random() < 0.5}])


def state(cluster, path, name):
    """The status of a workload, and its pods by image and phase."""
    found = cluster.get(f"{path}/{name}")
    assert found["status"].get("observedGeneration", found["metadata"]["generation"]) == found["metadata"]["generation"]
    pods = cluster.get(f"/api/v1/namespaces/default/pods?labelSelector=app%3D{name}")["items"]
    counts = collections.Counter(f"{pod['spec']['containers'][0]['image']} {pod['status']['phase']}" for pod in pods)
    assert all(key.endswith("Running") != key.startswith(STUCK) for key in counts), counts
    return {"pods": dict(counts), "status": {key: value for key, value in found["status"].items() if key not in KNOWN}}


@pytest.mark.parametrize(
    "group, name, specs",
    [
        ("apps", "deployments", deployment),
        ("apps", "statefulsets", stateful_set),
        ("apps", "daemonsets", daemon_set),
        ("batch", "jobs", job),
    ],
)
def test_seeded_changes(twins, seed, group, name, specs):
    path, specs, history = f"/apis/{group}/v1/namespaces/default/{name}", specs(random.Random(f"{seed}{name}")), []
    recent = collections.deque(maxlen=5)

    def have_settled():
        recent.append([state(cluster, path, name) for cluster in twins.clusters])
        assert differences(*recent[-1]) == [], history
        return recent.count(recent[-1]) == recent.maxlen

    for step in range(STEPS):
        history.append(next(specs))
        if step == 0:
            twins.must("POST", path, {"metadata": {"name": name}, "spec": history[-1]})
        else:
            twins.must("PATCH", f"{path}/{name}", {"spec": history[-1]}, MERGE)
        recent.clear()
        eventually(have_settled)


def add_family(cluster, name):
    """Creates an owner, and dependents whose references are right or wrong. Returns the paths of all, by role."""
    here, there = "/api/v1/namespaces/default/configmaps", "/api/v1/namespaces/kube-public/configmaps"
    roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles"

    def create(collection, role, *owners):
        metadata = {"name": f"{name}-{role}", "ownerReferences": owners}
        response = send(cluster, Request("POST", collection, {"metadata": metadata}))
        assert response.status == 201, response.body
        paths[role] = f"{collection}/{name}-{role}"
        found = response.body
        return {key: (found | found["metadata"])[key] for key in ("apiVersion", "kind", "name", "uid")}

    paths = {}
    owner, other = create(here, "owner"), create(roles, "cluster-owner")
    create(here, "right", owner | {"blockOwnerDeletion": True})
    create(there, "other-namespace", owner)
    create(there, "other-namespace-and-cluster-owner", owner, other)
    create(roles, "cluster-scoped", owner)
    create(here, "other-kind", owner | {"kind": "Secret"})
    create(here, "other-name", owner | {"name": "other"})
    create(here, "other-kind-and-cluster-owner", owner | {"kind": "Secret"}, other)
    create(here, "unknown-kind", owner | {"apiVersion": "example.com/v1", "kind": "Unknown"})
    create(here, "unserved-version", owner | {"apiVersion": "extensions/v1beta1", "kind": "Deployment"})
    return paths


def owners(cluster, paths):
    """The kinds of each existing object's owners, by its role."""
    found = {role: send(cluster, Request("GET", path)) for role, path in paths.items()}
    return {
        role: [owner["kind"] for owner in response.body["metadata"].get("ownerReferences", [])]
        for role, response in found.items()
        if response.status != 404
    }


@pytest.mark.parametrize("policy", ["Background", "Foreground", "Orphan"])
def test_wrong_owner_references(twins, policy):
    paths, _ = (add_family(cluster, policy.lower()) for cluster in twins.clusters)

    def agree_without(*roles):
        theirs, ours = (owners(cluster, paths) for cluster in twins.clusters)
        assert differences(theirs, ours) == []
        return not theirs.keys() & set(roles)

    eventually(lambda: agree_without("other-namespace", "other-kind", "other-name"))
    assert {"owner", "right", "cluster-scoped", "unknown-kind"} <= owners(twins.clusters[1], paths).keys()
    twins.must("DELETE", paths["owner"], {"propagationPolicy": policy})
    eventually(lambda: agree_without("owner", *(["right"] if policy != "Orphan" else [])))


def test_the_rollback_annotation(twins):
    path = "/apis/apps/v1/namespaces/default/deployments"
    twins.must("POST", path, {"metadata": {"name": "undo"}, "spec": workload("undo", replicas=0)})

    def change(expected_image, revision, annotations, **spec):
        twins.must("PATCH", f"{path}/undo", {"metadata": {"annotations": annotations}, "spec": spec}, MERGE)

        def agree():
            found = [cluster.get(f"{path}/undo") for cluster in twins.clusters]
            for one in found:
                assert one["status"]["observedGeneration"] == one["metadata"]["generation"]
                assert one["spec"]["template"]["spec"]["containers"][0]["image"] == expected_image
                assert one["metadata"]["annotations"]["deployment.kubernetes.io/revision"] == str(revision)
            assert differences(*([one["metadata"]["annotations"], one["spec"]] for one in found)) == []
            return found[1]["metadata"]["annotations"]

        return eventually(agree)

    def events(cluster):
        found = cluster.get("/api/v1/namespaces/default/events?fieldSelector=involvedObject.name%3Dundo")["items"]
        return {(one["type"], one["reason"], one["message"]) for one in found if "Rollback" in one["reason"]}

    rollback = "deprecated.deployment.rollback.to"
    change("a", 1, {"cause": "first"})
    assert rollback not in change("a", 1, {rollback: "0"})
    change("b", 2, {"cause": "second", "extra": "1"}, template=template("undo", "b"))
    assert change("a", 3, {rollback: "0"}) == {"cause": "first", "deployment.kubernetes.io/revision": "3"}
    assert rollback not in change("a", 3, {rollback: "9"})
    assert rollback not in change("a", 3, {rollback: "3"})
    assert rollback in change("a", 3, {rollback: "2"}, paused=True)
    assert change("b", 4, {}, paused=False)["cause"] == "second"
    change("b", 6, {rollback: "0"}, template=template("undo", "c"))
    eventually(lambda: len(theirs := events(twins.clusters[0])) == 6 and theirs == events(twins.clusters[1]))


def test_restored_endpoints_wait_for_their_service(twins):
    core = "/api/v1/namespaces/default"
    labels = {"endpoints.kubernetes.io/managed-by": "endpoint-controller"}
    restored = {"metadata": {"name": "restored", "labels": labels}, "subsets": [{"addresses": [{"ip": "10.1.0.1"}]}]}
    twins.must("POST", f"{core}/endpoints", restored)
    # A later Service shows that the controller has got that far, and that Endpoints go with their Service.
    service = {"metadata": {"name": "later"}, "spec": {"selector": {"app": "none"}, "ports": [{"port": 80}]}}
    twins.must("POST", f"{core}/services", service)
    eventually(lambda: not any(cluster.is_gone(f"{core}/endpoints/later") for cluster in twins.clusters))
    twins.must("DELETE", f"{core}/services/later")
    eventually(lambda: all(cluster.is_gone(f"{core}/endpoints/later") for cluster in twins.clusters))
    twins.must("GET", f"{core}/endpoints/restored")
    for cluster, maker in zip(twins.clusters, MAKERS, strict=True):
        cluster.use(CONTROLLERS, maker)
    eventually(lambda: all(cluster.is_gone(f"{core}/endpoints/restored") for cluster in twins.clusters))
