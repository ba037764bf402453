"""Healthy workloads that look like loops, or that wait for a quota."""

import itertools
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


def test_a_failing_job_keeps_no_room_from_a_healthy_one(space):
    space.quota({"pods": "1"})
    failing = template("failing", {"run-duration": "1s", "exit-code": "1"}, restartPolicy="Never")
    space.create("jobs", "failing", BATCH, backoffLimit=100, template=failing)
    eventually(lambda: space.pods("failing"))
    space.create("jobs", "healthy", BATCH, template=template("healthy", {"run-duration": "1s"}, restartPolicy="Never"))
    eventually(lambda: space.get("jobs/healthy", BATCH)["status"]["succeeded"])
    # The pauses after its first three failures add up to 70 seconds.
    assert len(space.pods("failing")) <= 3
    space.call("DELETE", "jobs/failing", {"propagationPolicy": "Background"}, BATCH)


def test_jobs_pass_a_quota_in_the_order_in_which_they_began_to_wait(space):
    space.quota({"pods": "1"})
    space.create("jobs", "first", BATCH, template=template("first", restartPolicy="Never", schedulerName="none"))
    [pod] = eventually(lambda: space.pods("first"))
    names = [f"task-{number}" for number in range(20)]
    for name in names:
        space.create("jobs", name, BATCH, template=template("task", {"run-duration": "100ms"}, restartPolicy="Never"))
        eventually(lambda name=name: space.get(f"events?fieldSelector=involvedObject.name%3D{name}")["items"])
    space.change(f"pods/{pod['metadata']['name']}/status", lambda it: it["status"].update(phase="Succeeded"))
    assert_pods_pass_in_order(space, "task", names)


@pytest.mark.parametrize("policy", ["Background", "Foreground", "Orphan"])
def test_the_room_of_a_deleted_job_goes_to_the_longest_waiter(space, policy):
    space.quota({"pods": "1"})
    names, order = [f"task-{number}" for number in range(20)], []
    for name in names:
        space.create("jobs", name, BATCH, template=template("task", restartPolicy="Never", schedulerName="none"))
        eventually(lambda name=name: space.get(f"events?fieldSelector=involvedObject.name%3D{name}")["items"])

    def number(pod):
        return names.index(pod["metadata"]["labels"]["job-name"])

    for _ in names:
        [pod] = eventually(lambda: [pod for pod in space.pods("task") if number(pod) not in order])
        order.append(number(pod))
        name = names[order[-1]]
        space.call("DELETE", f"jobs/{name}", {"propagationPolicy": policy}, BATCH)
        if policy == "Orphan":
            eventually(lambda name=name: not space.get(f"jobs?fieldSelector=metadata.name%3D{name}", BATCH)["items"])
            space.change(f"pods/{pod['metadata']['name']}/status", lambda it: it["status"].update(phase="Succeeded"))
    assert sum(earlier < later for earlier, later in itertools.pairwise(order)) >= 14, order


def assert_pods_pass_in_order(space, app, names):
    eventually(lambda: [pod["status"]["phase"] for pod in space.pods(app)] == ["Succeeded"] * 20)
    pods = sorted(space.pods(app), key=lambda pod: int(pod["metadata"]["resourceVersion"]))
    order = [names.index(pod["metadata"]["labels"]["job-name"]) for pod in pods]
    # A Job whose backoff ends just after a pod takes that pod's room.
    assert sum(earlier < later for earlier, later in itertools.pairwise(order)) >= 14, order


@pytest.mark.parametrize("large", ["requests", "limits", "defaults"])
def test_jobs_that_do_not_fit_hold_up_no_smaller_ones(space, large):
    def job(name, app, resources, **spec):
        task = template(app, {"run-duration": "100ms"}, restartPolicy="Never", **spec)
        task["spec"]["containers"][0]["resources"] = resources
        space.create("jobs", name, BATCH, template=task)
        eventually(lambda: space.get(f"events?fieldSelector=involvedObject.name%3D{name}")["items"])

    space.quota({"requests.cpu": "1"})
    space.create("limitranges", "defaults", limits=[{"type": "Container", "defaultRequest": {"cpu": "2"}}])
    small = {"requests": {"cpu": "1"}}
    job("first", "first", small, schedulerName="none")
    [pod] = eventually(lambda: space.pods("first"))
    for number in range(10):
        job(f"large-{number}", "large", {large: {"cpu": str(20 - number)}} if large != "defaults" else {})
    names = [f"small-{number}" for number in range(20)]
    for name in names:
        job(name, "small", small)
    # Until the backoffs are so long that their random parts shuffle the Jobs.
    time.sleep(16)
    space.change(f"pods/{pod['metadata']['name']}/status", lambda it: it["status"].update(phase="Succeeded"))
    assert_pods_pass_in_order(space, "small", names)


def test_a_job_leaves_its_room_free_between_tasks_while_others_wait(space):
    space.quota({"requests.cpu": "1"})
    large, task = template("large"), template("task", restartPolicy="Never", schedulerName="none")
    large["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "2"}}
    task["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "1"}}
    space.workload("replicasets", "large", large)
    eventually(lambda: space.get("replicasets/large", APPS)["status"]["conditions"])
    space.create("jobs", "steps", BATCH, completions=3, template=task)
    pending = "pods?fieldSelector=status.phase%3DPending"
    pauses = []
    for _ in range(2):
        [pod] = eventually(lambda: space.get(pending)["items"])
        # Until the Job has handled the creation of that pod.
        time.sleep(2)
        began = time.monotonic()
        space.change(f"pods/{pod['metadata']['name']}/status", lambda it: it["status"].update(phase="Succeeded"))
        eventually(lambda: space.get(pending)["items"])
        pauses.append(time.monotonic() - began)
    assert max(pauses) >= 1


def test_a_rollback_to_no_revision_is_removed(space):
    key = "deprecated.deployment.rollback.to"
    space.workload("deployments", "web", replicas=0)
    space.change("deployments/web", lambda it: it["metadata"].setdefault("annotations", {}).update({key: "9"}), APPS)
    eventually(lambda: space.events("DeploymentRollbackRevisionNotFound"))
    assert key not in space.get("deployments/web", APPS)["metadata"]["annotations"]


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
    # The delay counts from `startTime`, which has whole seconds, so a pod takes 0.5 to 1.5 seconds to start.
    space.workload("replicasets", "pool", template("pool", {"start-delay": "1500ms"}), replicas=3)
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
