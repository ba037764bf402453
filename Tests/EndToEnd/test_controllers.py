"""What controllers do for people: claims, volumes, nodes and pods go when they are deleted or drained."""
import base64
import json

from kubectl import only_new_kubectl as only_new_kubectl
from waiting import KUBECTL_TIMEOUT, eventually

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: example.com/web}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: %s, selector: {matchLabels: {app: web}}}
"""

STORAGE = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: deleted-volume}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /data}}
"""


def pods_on(kubectl, node):
    fields = f"spec.nodeName={node}"
    return kubectl.json("get", "pods", "-A", "--field-selector", fields)["items"]


def test_a_drained_node_is_empty_and_the_budget_is_kept(kubectl, namespace):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=WEB % 2)
    kubectl("-n", namespace, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    eventually(lambda: kubectl.json("-n", namespace, "get", "pdb", "web")["status"]["disruptionsAllowed"] == 1)
    node = kubectl.json("-n", namespace, "get", "pods")["items"][0]["spec"]["nodeName"]
    kubectl("drain", node, KUBECTL_TIMEOUT, "--ignore-daemonsets", "--delete-emptydir-data", "--force")
    try:
        assert pods_on(kubectl, node) == []
        kubectl("-n", namespace, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    finally:
        kubectl("uncordon", node)


def test_a_drain_that_a_budget_forbids_says_so_and_ends_in_time(kubectl, namespace):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=WEB % 3)
    kubectl("-n", namespace, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    eventually(lambda: kubectl.json("-n", namespace, "get", "pdb", "web")["status"]["currentHealthy"] == 3)
    node = kubectl.json("-n", namespace, "get", "pods")["items"][0]["spec"]["nodeName"]
    drain = kubectl.run("drain", node, "--timeout=8s", "--pod-selector=app=web")
    try:
        assert drain.returncode != 0
        assert "Cannot evict pod as it would violate the pod's disruption budget." in drain.stderr
        assert "global timeout reached: 8s" in drain.stderr
    finally:
        kubectl("uncordon", node)


def test_a_budget_ignores_a_terminating_pod_whose_controller_is_gone(kubectl, namespace):
    def budget():
        return kubectl.json("-n", namespace, "get", "pdb", "web")["status"]

    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "pruned", "uid": "1", "controller": True}
    pod = {"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"name": "c", "image": "example.com/web"}]},
           "metadata": {"name": "old", "labels": {"app": "web"}, "ownerReferences": [owner], "finalizers": ["example.com/hold"]}}
    kubectl("-n", namespace, "apply", "-f", "-", stdin=WEB % "50%")
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod))
    eventually(lambda: "deletionTimestamp" in kubectl.json("-n", namespace, "get", "pod", "old")["metadata"])
    kubectl("-n", namespace, "scale", "deployment/web", "--replicas=4")
    eventually(lambda: (budget()["expectedPods"], budget()["disruptionsAllowed"]) == (4, 2))
    kubectl("-n", namespace, "patch", "pod", "old", "--type=merge", "-p", '{"metadata":{"finalizers":null}}')


def test_claims_volumes_and_their_namespace_go(kubectl):
    kubectl("create", "namespace", "storage")
    kubectl("-n", "storage", "create", "-f", "-", stdin=STORAGE)
    kubectl("-n", "storage", "delete", "pvc/data", "pv/deleted-volume", KUBECTL_TIMEOUT)
    kubectl("-n", "storage", "create", "-f", "-", stdin=STORAGE.split("---")[0])
    kubectl("delete", "namespace", "storage", KUBECTL_TIMEOUT)


def test_pods_of_a_deleted_node_go(kubectl, namespace):
    kubectl("create", "-f", "-", stdin='{"apiVersion":"v1","kind":"Node","metadata":{"name":"lost"}}')
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "left"},
           "spec": {"nodeName": "lost", "containers": [{"name": "c", "image": "example.com/c"}]}}
    eventually(lambda: kubectl.run("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod)).returncode == 0)
    kubectl("delete", "node", "lost")
    eventually(lambda: not kubectl("-n", namespace, "get", "pod/left", "--ignore-not-found"))


def test_a_deployment_says_why_it_has_no_replica_set(kubectl, namespace):
    name = "n" * 245
    deployment = WEB.split("---")[0].replace("name: web}\nspec", f"name: {name}}}\nspec", 1)
    kubectl("-n", namespace, "create", "-f", "-", stdin=deployment)
    eventually(lambda: [
        condition["reason"] for condition in
        kubectl.json("-n", namespace, "get", "deployment", name)["status"]["conditions"]
        if condition["type"] == "Progressing"] == ["ReplicaSetCreateError"])
    eventually(lambda: "ReplicaSetCreateError" in kubectl("-n", namespace, "get", "events"))


DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: rollouts.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: rollouts, kind: Rollout}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources:
      scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}
"""

AUTOSCALER = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: %s}
spec:
  scaleTargetRef: {apiVersion: %s, kind: %s, name: web}
  minReplicas: %d
  maxReplicas: 5
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 60}}}]
"""


def test_an_autoscaler_follows_what_simulated_pods_use(kubectl, namespace):
    deployment = json.loads(kubectl("create", "deployment", "web", "--image=example.com/web", "--dry-run=client", "-o", "json"))
    template = deployment["spec"]["template"]
    template["metadata"]["annotations"] = {"simulated.martlet.dev/cpu": "90m"}
    template["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "100m"}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(deployment))
    kubectl("-n", namespace, "rollout", "status", "deployment/web", KUBECTL_TIMEOUT)
    kubectl("-n", namespace, "create", "-f", "-", stdin=AUTOSCALER % ("web", "apps/v1", "Deployment", 1))
    kubectl("-n", namespace, "wait", "--for=jsonpath={.spec.replicas}=2", "deployment/web", KUBECTL_TIMEOUT)


def test_an_autoscaler_scales_custom_resources(kubectl, namespace):
    kubectl("create", "-f", "-", stdin=DEFINITION)
    try:
        kubectl("wait", "--for=condition=established", "crd/rollouts.example.com", KUBECTL_TIMEOUT)
        rollout = {"apiVersion": "example.com/v1", "kind": "Rollout", "metadata": {"name": "web"}, "spec": {"replicas": 1}}
        eventually(lambda: kubectl.run("-n", namespace, "create", "-f", "-", stdin=json.dumps(rollout)).returncode == 0)
        kubectl("-n", namespace, "create", "-f", "-", stdin=AUTOSCALER % ("web", "example.com/v1", "Rollout", 3))
        kubectl("-n", namespace, "wait", "--for=jsonpath={.spec.replicas}=3", "rollout.example.com/web",
                KUBECTL_TIMEOUT)
    finally:
        kubectl("delete", "crd", "rollouts.example.com", "--wait=false")


def test_the_token_secret_of_an_account_lets_it_in(kubectl, namespace):
    secret = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
              "metadata": {"name": "token", "annotations": {"kubernetes.io/service-account.name": "default"}}}
    kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(secret))
    data = eventually(lambda: kubectl.json("-n", namespace, "get", "secret", "token")["data"])
    token = base64.b64decode(data["token"]).decode()
    status, body = kubectl.plane.curl(f"/api/v1/namespaces/{namespace}/secrets", token=token)
    assert status == 403 and f"system:serviceaccount:{namespace}:default" in body
    kubectl("-n", namespace, "delete", "serviceaccount", "default")
    eventually(lambda: not kubectl("-n", namespace, "get", "secret/token", "--ignore-not-found"))


def test_a_pod_leaves_a_device_that_breaks(kubectl, plane, namespace):
    """A driver reports the device with a taint that the pod's claim does not tolerate."""
    pool, device = f"pool-{namespace}", {"driver": "gpu.example.com", "device": "gpu-1"}
    slice = {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": pool},
             "spec": {"driver": device["driver"], "allNodes": True, "devices": [{"name": device["device"]}],
                      "pool": {"name": pool, "generation": 1, "resourceSliceCount": 1}}}
    claim = {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": {"name": "gpu"},
             "spec": {"devices": {"requests": [{"name": "one", "exactly": {"deviceClassName": "gpu"}}]}}}
    node = kubectl.json("get", "nodes")["items"][0]["metadata"]["name"]
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "trainer"}, "spec": {
        "nodeName": node, "terminationGracePeriodSeconds": 0, "containers": [{"name": "c", "image": "example.com/trainer"}],
        "resourceClaims": [{"name": "gpu", "resourceClaimName": "gpu"}]}}
    kubectl("apply", "-f", "-", stdin=json.dumps(slice))
    for thing in (claim, pod):
        kubectl("-n", namespace, "apply", "-f", "-", stdin=json.dumps(thing))
    uid = kubectl.json("-n", namespace, "get", "pod", "trainer")["metadata"]["uid"]
    allocated = {"status": {
        "allocation": {"devices": {"results": [{"request": "one", "pool": pool, **device}]}},
        "reservedFor": [{"resource": "pods", "name": "trainer", "uid": uid}]}}
    status, body = plane.curl(
        f"/apis/resource.k8s.io/v1/namespaces/{namespace}/resourceclaims/gpu/status", "-X", "PATCH",
        "-d", json.dumps(allocated), "-H", "Content-Type: application/merge-patch+json")
    assert status == 200, body
    slice["spec"]["devices"][0]["taints"] = [{"key": "example.com/broken", "effect": "NoExecute"}]
    kubectl("apply", "-f", "-", stdin=json.dumps(slice))
    eventually(lambda: not kubectl("-n", namespace, "get", "pod/trainer", "--ignore-not-found"))
    eventually(lambda: "DeviceTaintManagerEviction" in kubectl("-n", namespace, "get", "events"))
    kubectl("delete", "resourceslice", pool)
