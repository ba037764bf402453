"""One client floods the server, and others still get through."""
import json
import re
import subprocess
import threading

import pytest

from plane import ControlPlane
from waiting import eventually

FLOWS = "/apis/flowcontrol.apiserver.k8s.io/v1"


def requests(plane, path, user, count, at_once, *flags):
    """The status of each of many requests that curl sends over its own connections."""
    words = ["curl", "-sk", "-o", "/dev/null", "-w", "%{http_code}\n", "-Z", "--parallel-immediate",
             "--parallel-max", str(at_once), "-H", "Authorization: Bearer admin-token",
             "-H", f"Impersonate-User: {user}", "-H", "Impersonate-Group: system:authenticated", *flags]
    done = subprocess.run([*words, f"{plane.url}{path}?n=[1-{count}]"], capture_output=True, text=True)
    return done.stdout.split()


def metric(plane, name, **labels):
    """The sum of a metric's values with these labels."""
    found = re.findall(rf"^apiserver_flowcontrol_{name}{{(.*)}} (\S+)$", plane.curl("/metrics")[1], re.M)
    return sum(float(value) for text, value in found
               if all(f'{key}="{label}"' in text for key, label in labels.items()))


def create(plane, path, **content):
    status, body = plane.curl(path, "-H", "Content-Type: application/json", "-d", json.dumps(content))
    assert status == 201, body


@pytest.mark.release
def test_a_flood_keeps_neither_other_clients_nor_nodes_from_the_server(tmp_path):
    """With ten seats, the flood's level has one or two."""
    plane = ControlPlane(
        tmp_path, "--max-requests-inflight", "6", "--max-mutating-requests-inflight", "4", "--simulated-nodes", "1"
    ).start()
    create(plane, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", metadata={"name": "all"},
           roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
           subjects=[{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "system:authenticated"}])
    for number in range(20):
        create(plane, "/api/v1/namespaces/default/configmaps", metadata={"name": f"c{number}"},
               data={"a": "x" * 100_000})
    over = threading.Event()
    statuses = []

    def flood():
        while not over.is_set():
            statuses.extend(requests(plane, "/api/v1/configmaps", "flood", 400, 300))

    floods = [threading.Thread(target=flood) for _ in range(2)]
    for thread in floods:
        thread.start()
    try:
        eventually(lambda: metric(plane, "current_inqueue_requests", flow_schema="global-default") > 20)
        lease = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/"
        node = eventually(lambda: plane.get("/api/v1/nodes")["items"][0]["metadata"]["name"])
        before = eventually(lambda: plane.get(lease + node)["spec"]["renewTime"])
        # On a busy machine, a request may wait for too long. Clients repeat it then.
        for _ in range(5):
            eventually(lambda: requests(plane, "/api/v1/namespaces/default/configmaps/c1", "other", 2, 1) == ["200", "200"])
        # The node's heartbeat comes every ten seconds.
        eventually(lambda: plane.get(lease + node)["spec"]["renewTime"] > before)
    finally:
        over.set()
        for thread in floods:
            thread.join()
    assert set(statuses) <= {"200", "429"}
    assert metric(plane, "rejected_requests_total", priority_level="node-high") == 0
    assert metric(plane, "dispatched_requests_total", flow_schema="system-node-high") > 0
    assert plane.stop() == 0


def test_flow_schemas_say_whether_their_level_is_there(plane):
    create(plane, f"{FLOWS}/flowschemas", metadata={"name": "lost"},
           spec={"priorityLevelConfiguration": {"name": "later"}, "matchingPrecedence": 500, "rules": [{
               "subjects": [{"kind": "User", "user": {"name": "nobody"}}],
               "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}]}]})

    def dangling():
        found = plane.get(f"{FLOWS}/flowschemas/lost").get("status", {}).get("conditions", [])
        return found and (found[0]["status"], found[0]["reason"])
    eventually(lambda: dangling() == ("True", "NotFound"))
    create(plane, f"{FLOWS}/prioritylevelconfigurations", metadata={"name": "later"},
           spec={"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}})
    eventually(lambda: dangling() == ("False", "Found"))
    plane.curl(f"{FLOWS}/flowschemas/lost", "-X", "DELETE")
    plane.curl(f"{FLOWS}/prioritylevelconfigurations/later", "-X", "DELETE")
