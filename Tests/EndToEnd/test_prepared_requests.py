"""A connection that repeats the heads of its requests gets the same responses as new connections."""

import json
import random

from members import connect
from plane import ControlPlane

CORE, RBAC = "/api/v1/namespaces/default", "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
SCHEMAS = "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas"
TREES = "/apis/example.com/v1/namespaces/default/trees"
ACCOUNT = {"kind": "ServiceAccount", "name": "user", "namespace": "default"}
NAMES = ["a", "b", "status", "missing", "%61", "a/status", "a/b", "..", "a?pretty=1", ""]


class Client:
    def __init__(self, plane, token):
        self.connection = connect(plane)
        self.token = token

    def send(self, method, path, body=None):
        media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": media_type}
        self.connection.request(method, path, body and json.dumps(body), headers)
        response = self.connection.getresponse()
        fields = sorted(one for one in response.getheaders() if one[0] not in ("date", "audit-id"))
        return response.status, response.read(), fields


def definition(plural):
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    names = {"plural": plural, "kind": "Tree"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    return {"metadata": {"name": f"{plural}.example.com"}, "spec": spec}


def test_changes_of_roles_tokens_definitions_and_flow_schemas_apply_at_once(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    admin, chance = Client(plane, "admin-token"), random.Random(1)

    def must(*request):
        status, body, _ = admin.send(*request)
        assert status < 300, body
        return json.loads(body)

    def new_user():
        admin.send("DELETE", f"{CORE}/serviceaccounts/user")
        must("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "user"}})
        return must("POST", f"{CORE}/serviceaccounts/user/token", {"spec": {}})["status"]["token"]

    def change_role():
        rule = {"apiGroups": ["*"], "resources": ["*"], "verbs": chance.choice([["*"], ["*"], ["get"]])}
        must("PATCH", f"{RBAC}/roles/user", {"rules": [{**rule, "resourceNames": chance.choice([[], [], ["a"]])}]})

    def change_definition():
        change = chance.choice([{}, {"served": False}, {"deprecated": True}])
        version = {**definition("trees")["spec"]["versions"][0], **change}
        must("PATCH", f"{DEFINITIONS}/trees.example.com", {"spec": {"versions": [version]}})

    def change_schema():
        subject = {"kind": "Group", "group": {"name": "system:serviceaccounts"}}
        rule = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}
        spec = {
            "matchingPrecedence": 2,
            "priorityLevelConfiguration": {"name": chance.choice(["system", "workload-high"])},
            "rules": [{"subjects": [subject], "resourceRules": [rule]}],
        }
        admin.send("DELETE", f"{SCHEMAS}/user")
        must("POST", SCHEMAS, {"metadata": {"name": "user"}, "spec": spec})

    must("POST", DEFINITIONS, definition("trees"))
    must("POST", f"{RBAC}/roles", {"metadata": {"name": "user"}})
    binding = {"metadata": {"name": "user"}, "subjects": [ACCOUNT], "roleRef": {"kind": "Role", "name": "user"}}
    must("POST", f"{RBAC}/rolebindings", binding)
    for name in NAMES[:3]:
        must("POST", f"{CORE}/configmaps", {"metadata": {"name": name}})
    regular, statuses = Client(plane, new_user()), set()
    for step in range(40):
        # A new account makes the token invalid, until the client takes a new one.
        token = chance.choice([change_role, change_role, change_definition, change_schema, new_user])()
        method, collection = chance.choice(["GET", "PATCH"]), chance.choice([f"{CORE}/configmaps", TREES])
        for name in chance.choices(NAMES, [9, 9, *[1] * 8], k=12):
            request = (method, f"{collection}/{name}", {"metadata": {}} if method == "PATCH" else None)
            if not name and method == "GET":
                continue  # The revision of a list may change meanwhile.
            fresh = Client(plane, regular.token)
            expected = fresh.send(*request)
            fresh.connection.close()
            assert regular.send(*request) == expected, (step, request)
            statuses.add(expected[0])
        regular.token = token or regular.token
    assert statuses >= {200, 401, 403, 404}
    assert plane.stop() == 0


def test_repeated_requests_have_the_audit_events_of_the_first(tmp_path):
    policy, log = tmp_path / "policy.json", tmp_path / "audit.log"
    rules = [{"level": "RequestResponse", "namespaces": ["default"], "resources": [{"resources": ["pods"]}]}]
    policy.write_text(json.dumps({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": rules}))
    flags = ["--disable", "controllers,scheduler", "--audit-policy-file", policy, "--audit-log-path", log]
    plane = ControlPlane(tmp_path, *flags).start()
    client = Client(plane, "admin-token")
    client.send("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
    names, spec = [f"pod-{number}" for number in range(10, 40)], {"containers": [{"name": "a", "image": "a:1"}]}
    responses = [client.send("POST", f"{CORE}/pods", {"metadata": {"name": name}, "spec": spec}) for name in names]
    for method, body in [("GET", None), ("PATCH", {"metadata": {"labels": {"a": "b"}}})]:
        responses += [client.send(method, f"{CORE}/pods/{name}?timeout=50s", body) for name in names]
    assert plane.stop() == 0

    events = [json.loads(line) for line in log.read_text().splitlines()]
    assert [event["stage"] for event in events] == ["RequestReceived", "ResponseComplete"] * len(responses)
    assert len({event.pop("auditID") for event in events}) == len(responses)
    first = {}
    for name, (status, body, _), event in zip(names * 3, responses, events[1::2], strict=True):
        assert status < 300 and event.pop("responseObject") == json.loads(body)
        assert event["objectRef"]["name"] == name and event["sourceIPs"] == ["127.0.0.1"]
        del event["requestReceivedTimestamp"], event["stageTimestamp"]
        event["annotations"].pop("apiserver.latency.k8s.io/total", None)
        text = json.dumps(event).replace(name, "NAME")
        assert text == first.setdefault(event["verb"], text)
