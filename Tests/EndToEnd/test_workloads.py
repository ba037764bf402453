"""Every kind of workload on simulated nodes: while the server is killed, while templates change, and with volumes that a
driver attaches."""
import collections
import json
import random
import time

import pytest

from kubectl import Kubectl
from kubectl import only_new_kubectl as only_new_kubectl
from members import connect
from plane import ControlPlane
from seeds import seeds
from waiting import KUBECTL_TIMEOUT, eventually

NODES = 3
ROLLED = ["deployment/web", "deployment/careful", "statefulset/db", "daemonset/agent", "daemonset/doubled"]
KINDS = "pods,pvc,deployments,statefulsets,daemonsets,replicasets,replicationcontrollers,jobs,cronjobs"
#: How many pods of each workload may be missing and be added in the middle of an update.
PROMISES = {"web": (4, 1, 1), "careful": (3, 0, 1), "db": (3, 1, 0), "agent": (NODES, 1, 0), "doubled": (NODES, 0, NODES)}


def workload(kind, name, delay="0s", **spec):
    """A workload whose pods take `delay` to start."""
    template = {
        "metadata": {"labels": {"app": name}, "annotations": {"simulated.martlet.dev/start-delay": delay}},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [{"name": "main", "image": "example.com/main:1"}]}}
    return {"apiVersion": "v1" if kind == "ReplicationController" else "apps/v1", "kind": kind,
            "metadata": {"name": name}, "spec": {
                "selector": {"app": name} if kind == "ReplicationController" else {"matchLabels": {"app": name}},
                "template": template, **spec}}


def job(name, **spec):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "example.com/job"}]}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name},
            "spec": {"template": {"spec": pod}, **spec}}


def rolling(**limits):
    return {"type": "RollingUpdate", "rollingUpdate": limits}


def long_running(delay="0s"):
    claim = {"metadata": {"name": "data"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
    return [
        workload("Deployment", "web", delay, replicas=4, strategy=rolling(maxSurge=1, maxUnavailable=1)),
        workload("Deployment", "careful", delay, replicas=3, strategy=rolling(maxSurge=1, maxUnavailable=0)),
        workload("StatefulSet", "db", delay, replicas=3, serviceName="db", volumeClaimTemplates=[claim]),
        workload("DaemonSet", "agent", delay),
        workload("DaemonSet", "doubled", delay, updateStrategy=rolling(maxSurge="100%", maxUnavailable=0)),
    ]


def text(objects):
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})


# Killed servers


def create(kubectl):
    kubectl("apply", "-f", "-", stdin=text([
        *long_running(), workload("ReplicaSet", "copies", replicas=2),
        workload("ReplicationController", "old", replicas=2), job("once"),
        job("indexed", completionMode="Indexed", completions=6, parallelism=3), job("gone", ttlSecondsAfterFinished=0)]))
    kubectl("create", "cronjob", "yearly", "--image=example.com/job", "--schedule=0 0 1 1 *")


def change(kubectl):
    kubectl("set", "image", *ROLLED, "*=example.com/main:2")
    kubectl("create", "job", "--from=cronjob/yearly", "by-hand")


def scale(kubectl):
    for name, size in {"deployment/web": 2, "statefulset/db": 4, "rs/copies": 3, "rc/old": 1}.items():
        kubectl("scale", name, f"--replicas={size}")


def end_state(kubectl):
    """What remains when all is done, without what differs from run to run: times, and the ends of names."""
    items = kubectl.json("get", KINDS)["items"]
    assert not [item for item in items if item["metadata"]["name"] == "gone"]
    for item in items:
        assert is_settled(item["kind"], item["metadata"], item["spec"], item["status"]), item["metadata"]["name"]
    # kubectl lists one kind after another, so the pods can be older than the status of their owners.
    assert kubectl.json("get", KINDS)["items"] == items
    return collections.Counter(map(describe, items))


def is_settled(kind, meta, spec, status):
    """Whether its controllers and its node have nothing left to do."""
    if "deletionTimestamp" in meta or status.get("terminatingReplicas") or status.get("numberMisscheduled"):
        return False
    if "observedGeneration" in status and kind != "Pod" and status["observedGeneration"] != meta["generation"]:
        return False
    match kind:
        case "Pod":
            return status["phase"] == "Succeeded" and "finalizers" not in meta or status["phase"] == "Running"
        case "PersistentVolumeClaim":
            return status["phase"] == "Bound"
        case "Job":
            return any(one["type"] == "Complete" for one in status.get("conditions", []))
        case "DaemonSet":
            return status["desiredNumberScheduled"] == status.get("numberAvailable") == status["updatedNumberScheduled"]
        case "CronJob":
            return "active" not in status
    counts = {status.get(key, 0) for key in ("replicas", "availableReplicas")}
    updated = status.get("updatedReplicas", 0) if kind in ("Deployment", "StatefulSet") else spec["replicas"]
    return counts | {updated} == {spec["replicas"]}


def describe(item):
    meta, status = item["metadata"], item["status"]
    owner = meta.get("ownerReferences", [{"kind": "nobody"}])[0]["kind"]
    name = meta.get("labels", {}).get("job-name") or meta.get("labels", {}).get("app") or meta["name"]
    counts = {key: count for key, count in status.items() if isinstance(count, int) and key != "observedGeneration"}
    conditions = [(one["type"], one["status"]) for one in status.get("conditions", [])]
    images = [one["image"] for one in item["spec"].get("containers", [])]
    return " ".join(map(str, [item["kind"], name, "of", owner, status.get("phase"), sorted(counts.items()),
                              sorted(conditions), images]))


def revision(plane):
    return int(plane.get("/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])


def wait_for_changes(plane, count):
    """Until so many changes are written, or none is for a second: a fast server may have ended its work."""
    last = revision(plane)
    until, quiet = last + count, time.monotonic() + 1
    while last < until and time.monotonic() < quiet:
        time.sleep(0.01)
        if revision(plane) > last:
            last, quiet = revision(plane), time.monotonic() + 1


@pytest.mark.parametrize("seed", seeds([1]))
def test_a_killed_server_leaves_what_an_undisturbed_one_does(tmp_path, seed):
    states = []
    for kills in (False, True):
        points = random.Random(seed)
        folder = tmp_path / str(kills)
        folder.mkdir()
        plane = ControlPlane(folder, "--simulated-nodes", str(NODES)).start()
        kubectl = Kubectl(plane)
        try:
            eventually(lambda: kubectl.run("get", "serviceaccount", "default").returncode == 0)
            for step in (create, change, scale):
                step(kubectl)
                for _ in range(2 if kills else 0):
                    wait_for_changes(plane, points.randrange(30))
                    plane.kill()
                    plane.start()
            states.append(eventually(lambda: end_state(kubectl), 180))
        finally:
            plane.kill()
    assert states[1] == states[0]


# Updates


def test_an_update_keeps_enough_pods_available_at_every_moment(kubectl, namespace, plane):
    def here(*words, **more):
        return kubectl("-n", namespace, *words, **more)
    here("apply", "-f", "-", stdin=text(long_running("200ms")))
    for name in ROLLED:
        here("rollout", "status", name, KUBECTL_TIMEOUT)
    path = f"/api/v1/namespaces/{namespace}/pods"
    before = plane.get(path)
    here("set", "image", *ROLLED, "*=example.com/main:2")
    for name in ROLLED:
        here("rollout", "status", name, KUBECTL_TIMEOUT)
    after = int(plane.get(path)["metadata"]["resourceVersion"])

    # The history of all changes in between, each of which is a moment.
    start = before["metadata"]["resourceVersion"]
    here("run", "end-of-history", "--image=example.com/main:1")
    watch = connect(plane)
    watch.request("GET", f"{path}?watch=1&resourceVersion={start}", headers={"Authorization": "Bearer admin-token"})
    events = watch.getresponse()
    assert events.status == 200
    pods = {pod["metadata"]["name"]: pod for pod in before["items"]}
    updated = set()
    for event in map(json.loads, events):
        pod = event["object"]
        if int(pod["metadata"]["resourceVersion"]) > after:
            break
        pods[pod["metadata"]["name"]] = pod
        if event["type"] == "DELETED":
            del pods[pod["metadata"]["name"]]
        name = pod["metadata"]["labels"]["app"]
        mine = [one for one in pods.values() if one["metadata"]["labels"]["app"] == name]
        lasting = [one for one in mine if "deletionTimestamp" not in one["metadata"]]
        available = [one for one in lasting if is_ready(one)]
        wanted, missing, surplus = PROMISES[name]
        assert len(available) >= wanted - missing, f"{name}: {event['type']} {pod['metadata']['name']}"
        assert len(lasting) <= wanted + surplus, f"{name}: {event['type']} {pod['metadata']['name']}"
        if pod["spec"]["containers"][0]["image"].endswith(":2"):
            updated.add(name)
    watch.close()
    assert updated == set(PROMISES)


def is_ready(pod):
    return any(one["type"] == "Ready" and one["status"] == "True" for one in pod["status"].get("conditions", []))


@pytest.mark.parametrize("kind", ["StatefulSet", "DaemonSet"])
def test_a_revision_from_before_a_default_is_kept(kubectl, namespace, kind):
    owner = workload(kind, "db")
    template = {"$patch": "replace", **owner["spec"]["template"]}
    revision = {"apiVersion": "apps/v1", "kind": "ControllerRevision", "revision": 1,
                "metadata": {"name": "db-old", "labels": {"app": "db", "controller-revision-hash": "db-old"}},
                "data": {"spec": {"template": template}}}
    # The workload gets that template when the controller has adopted the revision, which it may see late.
    owner["spec"]["template"] = {**owner["spec"]["template"], "spec": {**template["spec"], "hostname": "other"}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(revision) + json.dumps(owner))

    def revisions():
        return kubectl.json("-n", namespace, "get", "controllerrevisions")["items"]
    eventually(lambda: ["ownerReferences" in one["metadata"] for one in revisions()] == [True, True])
    kubectl("-n", namespace, "patch", kind, "db", "-p", '{"spec":{"template":{"spec":{"hostname":null}}}}')
    eventually(lambda: kubectl.json("-n", namespace, "get", kind, "db")["status"]["observedGeneration"] == 2)
    assert len(revisions()) == 2


# Volumes of drivers


def test_a_pod_starts_when_its_volume_is_attached(kubectl, namespace):
    """The test is the driver: it says that the volume is attached."""
    def here(*words, **more):
        return kubectl("-n", namespace, *words, **more)
    size = {"storage": "1Gi"}
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "remote"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "capacity": size, "storageClassName": "remote",
        "csi": {"driver": "driver.example.com", "volumeHandle": "1"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "remote"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "storageClassName": "remote", "resources": {"requests": size}}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "reader"}, "spec": {
        "terminationGracePeriodSeconds": 0, "containers": [{"name": "main", "image": "example.com/main"}],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "remote"}}]}}
    here("create", "-f", "-", stdin=text([volume, claim, pod]))
    try:
        [attachment] = eventually(lambda: kubectl.json("get", "volumeattachments")["items"])
        assert attachment["spec"]["attacher"] == "driver.example.com"
        assert attachment["spec"]["source"] == {"persistentVolumeName": "remote"}
        eventually(lambda: "ContainerCreating" in here("get", "pod", "reader"))
        kubectl("patch", "volumeattachment", attachment["metadata"]["name"], "--subresource=status", "--type=merge",
                "-p", '{"status": {"attached": true}}')
        here("wait", "--for=condition=ready", "pod/reader", KUBECTL_TIMEOUT)
        eventually(lambda: "AttachVolume.Attach succeeded for volume \"remote\"" in here("get", "events"))
        here("delete", "pod", "reader")
        eventually(lambda: kubectl.json("get", "volumeattachments")["items"] == [])
        node = kubectl.json("get", "node", attachment["spec"]["nodeName"])
        assert "volumesAttached" not in node["status"]
    finally:
        here("delete", "pod,pvc", "--all")
        kubectl("delete", "pv", "remote")
