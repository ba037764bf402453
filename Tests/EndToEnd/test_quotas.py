"""Resource quotas, as users meet them with kubectl."""
import json

import pytest

from waiting import eventually

QUOTA = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: team}
spec: {hard: {pods: "5", requests.cpu: "1", count/deployments.apps: "2"}}
"""

DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 8
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web, resources: {requests: {cpu: 100m}}}]}
"""

pytestmark = pytest.mark.self_checks


def test_a_deployment_gets_what_its_quota_allows(kubectl):
    namespace = kubectl.program.parent.name.replace(".", "-")
    kubectl("create", "namespace", namespace)

    def used():
        return kubectl.json("-n", namespace, "get", "quota", "team")["status"]["used"]

    def ready():
        status = kubectl.json("-n", namespace, "get", "deployment", "web")["status"]
        return status.get("readyReplicas"), status.get("unavailableReplicas", 0)

    kubectl("-n", namespace, "create", "-f", "-", stdin=QUOTA)
    eventually(lambda: used() == {"pods": "0", "requests.cpu": "0", "count/deployments.apps": "0"})
    refused = kubectl.run("-n", namespace, "run", "greedy", "--image=app")
    assert refused.returncode and "failed quota: team: must specify requests.cpu for: greedy" in refused.stderr
    kubectl("-n", namespace, "create", "-f", "-", stdin=DEPLOYMENT)
    eventually(lambda: ready() == (5, 3))
    assert used() == {"pods": "5", "requests.cpu": "500m", "count/deployments.apps": "1"}
    kubectl("-n", namespace, "patch", "quota", "team", "-p", json.dumps({"spec": {"hard": {"pods": "20"}}}))
    eventually(lambda: ready() == (8, 0))
    kubectl("-n", namespace, "delete", "deployment", "web")
    eventually(lambda: used() == {"pods": "0", "requests.cpu": "0", "count/deployments.apps": "0"})
    kubectl("delete", "namespace", namespace)
