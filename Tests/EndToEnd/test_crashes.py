"""After crashes, a component skips their cause, says so, and does its other work.

No object is known to crash Martlet, so these tests have a debug build trap, or write the history themselves."""

import subprocess
import time

import pytest

from api_requests import as_user
from plane import BIN, ControlPlane
from waiting import PATIENCE_SECONDS, eventually

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
PODS = "/api/v1/namespaces/default/pods"
SPEC = {"containers": [{"name": "a", "image": "a"}]}


def create(plane, path, name, spec):
    assert as_user(plane, "admin", "POST", path, {"metadata": {"name": name}, "spec": spec})[0] == 201


def deploy(plane, name):
    template = {"metadata": {"labels": {"app": name}}, "spec": SPEC}
    create(plane, DEPLOYMENTS, name, {"selector": {"matchLabels": {"app": name}}, "template": template})


def restart_after(plane, crashes):
    """Starts all components after crashes, each a component, a kind, a namespace and a name."""
    assert plane.stop() == 0
    lines = ["\t".join([str(int(time.time())), *crash, ""]) + "\n" for crash in crashes]
    (plane.data / "crashes").write_text("".join(lines))
    plane.flags = ("--simulated-nodes", "1")
    plane.start()


def reports(plane):
    events = plane.get("/api/v1/events?fieldSelector=reason=SkippedAfterCrashes")["items"]
    return {(event["involvedObject"]["kind"], event["involvedObject"]["name"]): event["message"] for event in events}


def skips(plane):
    return [line for line in plane.curl("/metrics")[1].splitlines() if line.startswith("martlet_skipped_after_crashes")]


def is_ready(plane, name):
    return plane.get(f"{DEPLOYMENTS}/{name}")["status"].get("readyReplicas")


@pytest.fixture
def server(tmp_path):
    """An API server alone, which stores the objects before any component sees them."""
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    create(plane, "/api/v1/namespaces/default/serviceaccounts", "default", None)
    yield plane
    assert plane.stop() == 0


@pytest.mark.parametrize(
    "component, kind", [("deployment-controller", ""), ("deployment-controller", "Deployment"), ("scheduler", "Pod")]
)
@pytest.mark.debug
def test_the_api_stays_up_after_two_traps(server, component, kind):
    """Without a kind, the trap is in the controller's worker. With one, it is where the object arrives."""
    deploy(server, "fatal")
    deploy(server, "harmless")
    create(server, PODS, "fatal", SPEC)
    assert server.stop() == 0
    server.flags = ("--simulated-nodes", "1")
    server.environment["MARTLET_TRAP_AT"] = f"{component}/{kind}/fatal"
    for _ in range(2):
        server.launch()
        assert server.process.wait(PATIENCE_SECONDS) < 0
    server.start()
    eventually(lambda: is_ready(server, "harmless") and list(reports(server)) == [(kind or "Deployment", "fatal")])
    assert skips(server) == [f'martlet_skipped_after_crashes{{component="{component}",scope="object"}} 1']


def test_an_object_is_skipped_after_its_second_crash_until_it_changes(server):
    for name in ("twice", "once"):
        deploy(server, name)
    create(server, PODS, "twice", SPEC)
    controller = ("deployment-controller", "", "default")
    restart_after(
        server, [(*controller, "once"), *2 * [(*controller, "twice"), ("scheduler", "Pod", "default", "twice")]]
    )

    eventually(lambda: is_ready(server, "once") and len(reports(server)) == 2)
    said = reports(server)["Deployment", "twice"]
    assert said.startswith("deployment-controller skips default/twice, which has crashed it twice")
    assert said in (server.folder / "stderr.txt").read_text()
    assert reports(server)["Pod", "twice"].startswith("scheduler skips Pod default/twice")
    assert skips(server) == [
        'martlet_skipped_after_crashes{component="deployment-controller",scope="object"} 1',
        'martlet_skipped_after_crashes{component="scheduler",scope="object"} 1',
    ]
    assert server.get(DEPLOYMENTS + "/twice")["status"] == {}
    assert "nodeName" not in server.get(PODS + "/twice")["spec"]

    assert as_user(server, "admin", "PATCH", DEPLOYMENTS + "/twice", {"spec": {"replicas": 2}})[0] == 200
    assert as_user(server, "admin", "DELETE", PODS + "/twice")[0] == 200
    create(server, PODS, "twice", SPEC)
    eventually(lambda: is_ready(server, "twice") == 2 and server.get(PODS + "/twice")["spec"]["nodeName"])
    eventually(lambda: skips(server) == [] and "twice" not in (server.data / "crashes").read_text())


def test_many_crashes_skip_a_namespace_and_then_a_component(server):
    deploy(server, "web")
    pods = [("scheduler", "Pod", "default", f"pod-{number}") for number in range(5)]
    restart_after(server, pods + 10 * [("job-controller", "", "", "")])

    eventually(lambda: len(reports(server)) == 2)
    assert reports(server)["Namespace", "default"].startswith("scheduler skips the namespace default")
    assert reports(server)["Namespace", "kube-system"].startswith("job-controller does not run")
    words = [BIN / "martlet", "doctor", "--kubeconfig", server.kubeconfig]
    doctor = subprocess.run(words, capture_output=True, text=True, check=False)
    assert doctor.returncode == 1
    assert "job-controller does not run" in doctor.stdout and "scheduler skips 1 namespace" in doctor.stdout
    eventually(lambda: server.get(PODS)["items"])
    other = "/api/v1/namespaces/kube-public/pods"
    eventually(lambda: server.curl("/api/v1/namespaces/kube-public/serviceaccounts/default")[0] == 200)
    create(server, other, "other", SPEC)
    eventually(lambda: server.get(other + "/other")["spec"]["nodeName"])
    assert ["nodeName" in pod["spec"] for pod in server.get(PODS)["items"]] == [False]
