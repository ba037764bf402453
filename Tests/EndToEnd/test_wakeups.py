"""A change wakes only the reconciles that it concerns."""
import re

from api_requests import post
from plane import ControlPlane
from production import is_populated
from waiting import eventually

ROLES = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
COUNT = 40


def wakeups(plane, queue):
    return float(re.search(rf'^workqueue_adds_total{{name="{queue}"}} (\S+)$', plane.curl("/metrics")[1], re.M)[1])


def test_a_role_wakes_only_the_roles_that_aggregate_it(tmp_path):
    plane = ControlPlane(tmp_path).start()
    for number in range(COUNT):
        post(plane, ROLES, {"metadata": {"name": f"team-{number}"},
                            "aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"team": str(number)}}]}})
    eventually(lambda: plane.get(ROLES + "/admin")["rules"])
    before = wakeups(plane, "clusterrole-aggregation-controller")
    for number in range(COUNT):
        rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": [f"verb-{number}"]}]
        post(plane, ROLES, {"metadata": {"name": f"part-{number}", "labels": {"team": str(number)}}, "rules": rules})
        eventually(lambda number=number, rules=rules: plane.get(f"{ROLES}/team-{number}")["rules"] == rules)
    assert wakeups(plane, "clusterrole-aggregation-controller") - before <= 10 * COUNT


def test_a_pod_wakes_only_the_budgets_that_select_it(tmp_path):
    plane = ControlPlane(tmp_path).start()
    eventually(lambda: is_populated(plane, "default"))
    for number in range(COUNT):
        selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": [str(number)]}]}
        post(plane, BUDGETS, {"metadata": {"name": f"app-{number}"}, "spec": {"minAvailable": 1, "selector": selector}})
    before = wakeups(plane, "disruption-controller")
    for number in range(COUNT):
        post(plane, "/api/v1/namespaces/default/pods", {
            "metadata": {"name": f"app-{number}", "labels": {"app": str(number)}},
            "spec": {"containers": [{"name": "main", "image": "example.com/app:1"}]}})
        eventually(lambda number=number: plane.get(f"{BUDGETS}/app-{number}")["status"]["expectedPods"] == 1)
    assert wakeups(plane, "disruption-controller") - before <= 10 * COUNT
