"""Controllers that meet quotas, policies and elections. The simulation in ControllersWithAPITests checks the times."""
import datetime
import json
import subprocess
import time

import pytest

from api_requests import post, request
from members import Members
from plane import BIN
from production import is_populated
from waiting import eventually

SPEC = {"containers": [{"name": "main", "image": "web:1"}]}


def populated(plane, namespace):
    post(plane, "/api/v1/namespaces", {"metadata": {"name": namespace}})
    eventually(lambda: is_populated(plane, namespace))
    return f"/api/v1/namespaces/{namespace}"


def martlet(plane, *words):
    return subprocess.run([BIN / "martlet", *words, "--kubeconfig", plane.kubeconfig], capture_output=True, text=True)


def test_a_loop_slows_down_is_reported_and_ends_with_its_cause(plane):
    space = populated(plane, "loop")
    post(plane, "/api/v1/nodes", {"metadata": {"name": "closed"},
                                  "spec": {"taints": [{"key": "closed", "effect": "NoExecute"}]}})
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {**SPEC, "nodeName": "closed"}}
    post(plane, "/apis/apps/v1/namespaces/loop/replicasets", {"metadata": {"name": "web"}, "spec": {
        "replicas": 3, "selector": {"matchLabels": {"app": "web"}}, "template": template}})
    event, = eventually(lambda: plane.get(f"{space}/events?fieldSelector=reason%3DNoProgress")["items"])
    assert event["message"].startswith(
        "The controller slows down on ReplicaSet loop/web, because each Pod that it creates is deleted at once")

    def findings():
        report = json.loads(martlet(plane, "doctor", "--json").stdout)
        return [one for one in report["findings"] if one["check"] == "controllers" and "loop/web" in one["message"]]

    assert eventually(findings, seconds=400)[0]["status"] == "note"
    metrics = plane.curl("/metrics")[1]
    assert 'martlet_controller_stalled_objects{cause="looping",name="replicaset-controller"} 1' in metrics
    assert 'stalled_seconds{cause="looping",name="replicaset-controller",object="loop/web"}' in metrics
    assert 'workqueue_longest_running_processor_seconds{name="replicaset-controller"}' in metrics
    eventually(lambda: request(plane, "PUT", "/api/v1/nodes/closed",
                               {**plane.get("/api/v1/nodes/closed"), "spec": {}})[0] == 200)
    eventually(lambda: not findings())


def test_a_controller_whose_role_allows_no_events_reports_too(plane):
    space = populated(plane, "held")
    post(plane, f"{space}/configmaps", {"metadata": {"name": "a", "finalizers": ["example.com/f"]}})
    assert request(plane, "DELETE", space)[0] == 200
    events = "/api/v1/namespaces/default/events?fieldSelector=reason%3DNoProgress"
    event, = eventually(lambda: plane.get(events)["items"], seconds=400)
    assert event["message"].startswith("The controller slows down on Namespace held, because nothing changes.")


@pytest.fixture
def three(tmp_path):
    members = Members(tmp_path, 3, "--node-monitor-grace-period", "20s", "--node-startup-grace-period", "20s").start()
    yield members
    members.stop()


def test_elections_restart_no_timer(three):
    plane = three.planes[0]
    pods = populated(plane, "timers") + "/pods"
    now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    post(plane, "/api/v1/nodes", {
        "metadata": {"name": "lost"}, "spec": {"taints": [{"key": "closed", "effect": "NoExecute"}]},
        "status": {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now}]}})
    began = time.monotonic()
    post(plane, pods, {"metadata": {"name": "web"}, "spec": {**SPEC, "nodeName": "lost", "tolerations": [
        {"key": "closed", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 20}]}})

    def has_expired():
        martlet(plane, "store", "transfer")
        time.sleep(3)
        return "deletionTimestamp" in plane.get(f"{pods}/web")["metadata"]

    eventually(has_expired)
    assert time.monotonic() - began >= 20
    node = "/api/v1/nodes/lost"
    eventually(lambda: has_expired() and plane.get(node)["status"]["conditions"][0]["status"] == "Unknown")
