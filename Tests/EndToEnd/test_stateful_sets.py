"""Databases and agents as charts bring them: claims, stateful sets and daemon sets on simulated nodes."""
import json

import pytest

from kubectl import only_new_kubectl as only_new_kubectl
from waiting import KUBECTL_TIMEOUT, eventually

DATABASE = """
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 3
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - {name: db, image: "example.com/db:1", volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""

AGENT = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {terminationGracePeriodSeconds: 0, containers: [{name: agent, image: "example.com/agent:1"}]}
"""

LATE = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: late}
provisioner: martlet.dev/host-path
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: late}
spec: {storageClassName: late, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


@pytest.fixture
def here(kubectl, namespace):
    """kubectl in a namespace of the test's own."""
    def call(*words, stdin=None):
        return kubectl("-n", namespace, *words, stdin=stdin)
    call.json = lambda *words: kubectl.json("-n", namespace, *words)
    call.run = lambda *words, **more: kubectl.run("-n", namespace, *words, **more)
    return call


def names(here, kind, *words):
    return sorted(item["metadata"]["name"] for item in here.json("get", kind, *words)["items"])


def pod(name, claim):
    return json.dumps({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
        "spec": {"containers": [{"name": "c", "image": "example.com/c"}],
                 "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]}})


def test_a_database_is_scaled_updated_and_rolled_back(here):
    here("apply", "-f", "-", stdin=DATABASE)
    here("rollout", "status", "statefulset/db", KUBECTL_TIMEOUT)
    assert names(here, "pods") == ["db-0", "db-1", "db-2"]
    claims = here.json("get", "pvc")["items"]
    assert {claim["status"]["phase"] for claim in claims} == {"Bound"}
    assert {claim["spec"]["storageClassName"] for claim in claims} == {"standard"}
    before = here.json("get", "pvc", "data-db-1")["spec"]["volumeName"]

    here("scale", "statefulset/db", "--replicas=5")
    here("rollout", "status", "statefulset/db", KUBECTL_TIMEOUT)
    here("scale", "statefulset/db", "--replicas=3")
    eventually(lambda: names(here, "pods") == ["db-0", "db-1", "db-2"])
    assert len(names(here, "pvc")) == 5, "claims outlive their pods"

    here("set", "image", "statefulset/db", "db=example.com/db:2")
    here("delete", "pod", "db-1", "--wait=false", "--ignore-not-found")
    here("rollout", "status", "statefulset/db", KUBECTL_TIMEOUT)
    images = {pod["spec"]["containers"][0]["image"] for pod in here.json("get", "pods")["items"]}
    assert images == {"example.com/db:2"}
    assert here.json("get", "pvc", "data-db-1")["spec"]["volumeName"] == before

    history = here("rollout", "history", "statefulset/db")
    assert "1 " in history and "2 " in history
    here("rollout", "undo", "statefulset/db")
    here("rollout", "status", "statefulset/db", KUBECTL_TIMEOUT)
    images = {pod["spec"]["containers"][0]["image"] for pod in here.json("get", "pods")["items"]}
    assert images == {"example.com/db:1"}


def test_agents_run_on_every_node_and_are_rolled_out(here, kubectl):
    here("apply", "-f", "-", stdin=AGENT)
    here("rollout", "status", "daemonset/agent", KUBECTL_TIMEOUT)
    nodes = sorted(pod["spec"]["nodeName"] for pod in here.json("get", "pods")["items"])
    assert nodes == sorted(node["metadata"]["name"] for node in kubectl.json("get", "nodes")["items"])
    here("set", "image", "daemonset/agent", "agent=example.com/agent:2")
    here("rollout", "status", "daemonset/agent", KUBECTL_TIMEOUT)
    here("rollout", "undo", "daemonset/agent")
    here("rollout", "status", "daemonset/agent", KUBECTL_TIMEOUT)
    images = {pod["spec"]["containers"][0]["image"] for pod in here.json("get", "pods")["items"]}
    assert images == {"example.com/agent:1"}


def test_a_claim_may_wait_for_its_first_pod(here, kubectl):
    try:
        here("apply", "-f", "-", stdin=LATE)
        eventually(lambda: "WaitForFirstConsumer" in here("get", "events"))
        assert here.json("get", "pvc", "late")["status"]["phase"] == "Pending"
        here("create", "-f", "-", stdin=pod("first", "late"))
        here("wait", "--for=condition=Ready", "pod/first", KUBECTL_TIMEOUT)
        claim = here.json("get", "pvc", "late")
        node = here.json("get", "pod", "first")["spec"]["nodeName"]
        assert claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"] == node
    finally:
        kubectl("delete", "storageclass", "late")


def test_a_pod_says_that_it_waits_for_a_claim_that_nobody_binds(here):
    claim = LATE.split("---")[1].replace("storageClassName: late", 'storageClassName: ""')
    here("create", "-f", "-", stdin=claim)
    here("create", "-f", "-", stdin=pod("waits", "late"))

    def condition():
        conditions = here.json("get", "pod", "waits")["status"]["conditions"]
        return next(one["message"] for one in conditions if one["type"] == "PodScheduled")
    # The scheduler may see the pod before its claim, and say at first that the claim is not found.
    eventually(lambda: "not found" not in condition())
    assert eventually(condition) == (
        "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims. "
        "no new claims to deallocate, preemption: "
        "0/3 nodes are available: 3 Preemption is not helpful for scheduling.")


def test_a_claim_grows_and_its_volume_goes_with_it(here, kubectl):
    claim = LATE.split("---")[1].replace("storageClassName: late", "storageClassName: standard")
    here("create", "-f", "-", stdin=claim)
    here("wait", "--for=jsonpath={.status.phase}=Bound", "pvc/late", KUBECTL_TIMEOUT)
    here("patch", "pvc", "late", "-p", '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}')
    here("wait", "--for=jsonpath={.status.capacity.storage}=2Gi", "pvc/late", KUBECTL_TIMEOUT)
    volume = here.json("get", "pvc", "late")["spec"]["volumeName"]
    assert kubectl.json("get", "pv", volume)["spec"]["capacity"]["storage"] == "2Gi"
    here("delete", "pvc", "late")
    eventually(lambda: not kubectl("get", f"pv/{volume}", "--ignore-not-found"))
