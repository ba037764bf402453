"""Healthy workloads that look like loops, or that share a full quota with waiting Jobs."""

import time

import pytest

from api_requests import request
from plane import ControlPlane
from waiting import eventually

APPS, BATCH = "/apis/apps/v1", "/apis/batch/v1"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    plane = ControlPlane(tmp_path_factory.mktemp("healthy"), "--simulated-nodes", "3")
    plane.start()
    yield plane
    plane.stop()


class Space:
    """A namespace, and what a user does in it."""

    def __init__(self, plane, name):
        self.plane, self.name = plane, name
        assert request(plane, "POST", "/api/v1/namespaces", {"metadata": {"name": name}})[0] == 201
        eventually(lambda: self.get("serviceaccounts/default"))

    def call(self, method, path, body=None, group="/api/v1"):
        status, answer = request(self.plane, method, f"{group}/namespaces/{self.name}/{path}", body)
        assert status // 100 == 2, answer
        return answer

    def get(self, path, group="/api/v1"):
        return self.call("GET", path, group=group)

    def create(self, resource, name, group="/api/v1", **spec):
        self.call("POST", resource, {"metadata": {"name": name}, "spec": spec}, group)

    def change(self, path, edit, group="/api/v1"):
        def attempt():
            found = self.get(path, group)
            edit(found)
            return self.call("PUT", path, found, group)

        eventually(attempt)

    def workload(self, resource, name, pod=None, **spec):
        self.create(
            resource, name, APPS, selector={"matchLabels": {"app": name}}, template=pod or template(name), **spec
        )

    def quota(self, hard):
        self.create("resourcequotas", "team", hard=hard)
        eventually(lambda: self.get("resourcequotas/team")["status"]["used"])

    def pods(self, app):
        return self.get(f"pods?labelSelector=app%3D{app}")["items"]

    def ready(self, app):
        return [
            pod
            for pod in self.pods(app)
            if "deletionTimestamp" not in pod["metadata"]
            and any((one["type"], one["status"]) == ("Ready", "True") for one in pod["status"].get("conditions", []))
        ]

    def events(self, reason):
        return self.get(f"events?fieldSelector=reason%3D{reason}")["items"]


@pytest.fixture
def space(cluster):
    count = len(cluster.get("/api/v1/namespaces")["items"])
    return Space(cluster, f"space-{count}")


def template(app, simulated=None, **spec):
    annotations = {f"simulated.martlet.dev/{name}": value for name, value in (simulated or {}).items()}
    return {
        "metadata": {"labels": {"app": app}, "annotations": annotations},
        "spec": {"containers": [{"name": "main", "image": "web:1"}], **spec},
    }


WITHOUT_GRACE = template("web", terminationGracePeriodSeconds=0)


def fill_quota(space, count):
    """Leaves a Job two pods beside `count` of the workload `web`. The Job wants more."""
    eventually(lambda: len(space.ready("web")) == count)
    space.quota({"pods": str(count + 2)})
    space.create(
        "jobs",
        "batch",
        BATCH,
        parallelism=20,
        completions=20,
        template=template("batch", {"run-duration": "1h"}, restartPolicy="Never"),
    )
    eventually(lambda: len(space.ready("batch")) == 2 and space.events("FailedCreate"))
    eventually(lambda: space.get("jobs/batch", BATCH)["status"]["ready"] == 2)


@pytest.mark.parametrize(
    ("resource", "count", "spec"),
    [
        ("deployments", 8, {"replicas": 8, "strategy": {"type": "Recreate"}}),
        ("deployments", 8, {"replicas": 8}),
        ("deployments", 3, {"replicas": 3, "strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}),
        ("statefulsets", 3, {"replicas": 3}),
        ("daemonsets", 3, {}),
        ("deployments", 3, {"replicas": 3, "strategy": {"type": "Recreate"}, "pod": WITHOUT_GRACE}),
        ("statefulsets", 3, {"replicas": 3, "pod": WITHOUT_GRACE}),
    ],
    ids=["recreate", "surge", "no-surge", "stateful", "daemon", "recreate-at-once", "stateful-at-once"],
)
def test_a_rollout_keeps_its_room_beside_a_waiting_job(space, resource, count, spec):
    space.workload(resource, "web", **spec)
    fill_quota(space, count)
    space.create("limitranges", "new", limits=[{"type": "Container", "defaultRequest": {"cpu": "1m"}}])
    space.change(
        f"{resource}/web", lambda it: it["spec"]["template"]["spec"]["containers"][0].update(image="web:2"), APPS
    )
    eventually(
        lambda: (
            len(space.pods("batch")) > 2
            or sum(pod["spec"]["containers"][0]["image"] == "web:2" for pod in space.ready("web")) == count
        )
    )
    assert len(space.pods("batch")) == 2


def test_an_evicted_pod_is_replaced_and_unneeded_room_goes_to_those_that_wait(space):
    space.workload("deployments", "web", replicas=4)
    fill_quota(space, 4)
    name = space.ready("web")[0]["metadata"]["name"]
    space.call(
        "POST", f"pods/{name}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    )
    eventually(
        lambda: len(space.pods("batch")) > 2 or sum(pod["metadata"]["name"] != name for pod in space.ready("web")) == 4
    )
    assert len(space.pods("batch")) == 2
    space.workload("replicasets", "next", replicas=2)
    eventually(lambda: space.get("replicasets/next", APPS)["status"]["conditions"])
    space.change("deployments/web", lambda it: it["spec"].update(replicas=2), APPS)
    eventually(lambda: len(space.ready("next")) == 2)


def test_a_workload_that_comes_back_finds_its_room(space):
    space.workload("deployments", "web", replicas=3)
    fill_quota(space, 3)
    # Room is kept from the Job for as long as it has waited.
    time.sleep(20)
    space.call("DELETE", "deployments/web", {"propagationPolicy": "Foreground"}, APPS)
    eventually(lambda: not space.get("deployments", APPS)["items"])
    space.workload("deployments", "web", replicas=3)
    eventually(lambda: len(space.pods("batch")) > 2 or len(space.ready("web")) == 3)
    assert len(space.pods("batch")) == 2


def test_a_bare_pod_that_comes_back_finds_its_room(space):
    pod = {**WITHOUT_GRACE, "metadata": {"name": "web", "labels": {"app": "web"}}}
    space.call("POST", "pods", pod)
    fill_quota(space, 1)
    time.sleep(10)
    space.call("DELETE", "pods/web")
    time.sleep(1)
    space.call("POST", "pods", pod)
    assert len(space.pods("batch")) == 2


def test_pods_that_their_node_does_not_end_keep_their_room(space):
    pod = template("web", terminationGracePeriodSeconds=1, nodeName="absent")
    space.workload("statefulsets", "web", pod, replicas=2, podManagementPolicy="Parallel")
    eventually(lambda: len(space.pods("web")) == 2)
    space.quota({"pods": "2"})
    space.create("jobs", "batch", BATCH, template=template("batch", {"run-duration": "1h"}, restartPolicy="Never"))
    eventually(lambda: space.events("FailedCreate"))
    space.call("DELETE", "pods")
    eventually(lambda: space.pods("batch") or space.get("resourcequotas/team")["status"]["used"]["pods"] == "0")
    time.sleep(2)
    assert not space.pods("batch")


def test_a_job_keeps_its_only_pod_from_task_to_task(space):
    space.quota({"pods": "1"})
    pod = template("web", restartPolicy="Never", schedulerName="none")
    space.create("jobs", "steps", BATCH, completions=5, template=pod)
    eventually(lambda: space.pods("web"))
    space.create("jobs", "batch", BATCH, template=template("batch", {"run-duration": "1h"}, restartPolicy="Never"))
    space.workload("replicasets", "growing", template("growing"))
    eventually(lambda: len({event["involvedObject"]["name"] for event in space.events("FailedCreate")}) == 2)
    for _ in range(5):
        [task] = eventually(lambda: space.get("pods?fieldSelector=status.phase%3DPending")["items"])
        assert not space.pods("batch") + space.pods("growing")
        space.change(f"pods/{task['metadata']['name']}/status", lambda it: it["status"].update(phase="Succeeded"))
    eventually(lambda: space.pods("growing"))


def test_a_job_that_is_resumed_finds_its_room(space):
    space.create("jobs", "web", BATCH, template=template("web", {"run-duration": "1h"}, restartPolicy="Never"))
    fill_quota(space, 1)
    time.sleep(15)
    space.change("jobs/web", lambda it: it["spec"].update(suspend=True), BATCH)
    eventually(lambda: not space.pods("web"))
    space.change("jobs/web", lambda it: it["spec"].update(suspend=False), BATCH)
    eventually(lambda: len(space.pods("batch")) > 2 or space.ready("web"))
    assert len(space.pods("batch")) == 2


def test_a_rollback_to_no_number_is_removed(space):
    key = "deprecated.deployment.rollback.to"
    space.workload("deployments", "web", replicas=0)
    space.change("deployments/web", lambda it: it["metadata"].setdefault("annotations", {}).update({key: "x"}), APPS)
    eventually(lambda: space.events("DeploymentRollbackRevisionNotFound"))
    assert key not in space.get("deployments/web", APPS)["metadata"]["annotations"]


def test_a_job_without_completions_replaces_its_pod(space):
    pod = template("web", {"run-duration": "1h"}, restartPolicy="Never")
    space.create("jobs", "queue", BATCH, parallelism=3, template=pod)
    fill_quota(space, 3)
    name = space.ready("web")[0]["metadata"]["name"]
    space.call("DELETE", f"pods/{name}")
    eventually(
        lambda: len(space.pods("batch")) > 2 or sum(pod["metadata"]["name"] != name for pod in space.ready("web")) == 3
    )
    assert len(space.pods("batch")) == 2


def test_an_older_job_with_short_tasks_leaves_room_for_others(space):
    space.quota({"pods": "4"})
    pod = template("batch", {"run-duration": "2s"}, restartPolicy="Never")
    space.create("jobs", "batch", BATCH, parallelism=20, completions=10000, template=pod)
    eventually(lambda: space.events("FailedCreate"))
    space.create("jobs", "backup", BATCH, template=template("backup", {"run-duration": "1s"}, restartPolicy="Never"))
    eventually(lambda: space.get("jobs/backup", BATCH)["status"]["succeeded"])
    space.workload("deployments", "web", replicas=3)
    eventually(lambda: len(space.ready("web")) == 3)
    space.call("DELETE", "jobs/batch", {"propagationPolicy": "Background"}, BATCH)


def test_a_changed_limit_range_wakes_all_that_wait(space):
    """Among so many, the ReplicaSet would try again by itself only after four minutes."""
    space.quota({"requests.cpu": "1"})
    space.create("limitranges", "defaults", limits=[{"type": "Container", "defaultRequest": {"cpu": "2"}}])
    large = template("large", restartPolicy="Never")
    large["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "2"}}
    for number in range(25):
        space.create("jobs", f"large-{number}", BATCH, template=large)
    space.workload("replicasets", "web")
    eventually(lambda: space.get("replicasets/web", APPS)["status"]["conditions"])
    space.change("limitranges/defaults", lambda it: it["spec"]["limits"][0].update(defaultRequest={"cpu": "100m"}))
    eventually(lambda: space.ready("web"))


def test_a_changed_limit_range_applies_while_pods_keep_ending(space):
    space.quota({"requests.cpu": "1"})
    space.create("limitranges", "defaults", limits=[{"type": "Container", "defaultRequest": {"cpu": "2"}}])
    task = template("batch", {"run-duration": "1s"}, restartPolicy="Never")
    task["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "500m"}}
    space.workload("replicasets", "web")
    eventually(lambda: space.get("replicasets/web", APPS)["status"]["conditions"])
    space.create("jobs", "batch", BATCH, completions=10000, template=task)
    eventually(lambda: space.get("jobs/batch", BATCH)["status"]["succeeded"])
    space.change("limitranges/defaults", lambda it: it["spec"]["limits"][0].update(defaultRequest={"cpu": "100m"}))
    eventually(lambda: space.ready("web"))
    space.call("DELETE", "jobs/batch", {"propagationPolicy": "Background"}, BATCH)


def test_a_warm_pool_is_no_loop(space):
    space.workload("replicasets", "pool", template("pool", {"start-delay": "500ms"}), replicas=3)
    for _ in range(60):
        eventually(lambda: space.get("replicasets/pool", APPS)["status"]["readyReplicas"])
        name = eventually(lambda: space.ready("pool"))[0]["metadata"]["name"]
        space.change(f"pods/{name}", lambda pod: pod["metadata"]["labels"].update(app="taken"))
    eventually(lambda: len(space.ready("pool")) == 3)
    assert not space.events("NoProgress")


def test_annotating_a_deployment_is_no_loop(space):
    space.workload("deployments", "web", replicas=0)
    for number in map(str, range(40)):
        space.change(
            "deployments/web", lambda it, n=number: it["metadata"].setdefault("annotations", {}).update(n=n), APPS
        )
        eventually(lambda n=number: space.get("replicasets", APPS)["items"][0]["metadata"]["annotations"]["n"] == n)
    assert not space.events("NoProgress")


def test_bad_nodes_keep_no_daemon_off_new_ones(space):
    """Runs last, because it adds nodes."""

    def add_node(name, system):
        assert (
            request(
                space.plane,
                "POST",
                "/api/v1/nodes",
                {
                    "metadata": {
                        "name": name,
                        "labels": {"kubernetes.io/os": system},
                        "annotations": {"simulated.martlet.dev/node": "true"},
                    }
                },
            )[0]
            == 201
        )

    for number in range(40):
        add_node(f"windows-{number}", "windows")
    space.workload("daemonsets", "agent", template("agent", {"strict": "true"}, os={"name": "linux"}))
    eventually(lambda: space.events("NoProgress"))
    for number in range(8):
        add_node(f"new-{number}", "linux")
        # Two random creations in ten seconds would need 200 seconds for each node on average.
        eventually(lambda name=f"new-{number}": any(pod["spec"]["nodeName"] == name for pod in space.ready("agent")))
