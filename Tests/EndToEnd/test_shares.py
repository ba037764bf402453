"""One user cannot take the connections, the watch memory or the store from the others."""

import contextlib
import json
import resource
import socket

import pytest
import yaml

from members import ask, connect
from plane import ControlPlane
from production import EXAMPLE, audit_and_encryption
from raw_client import Client
from tenants import CORE, RBAC, Tenant, named, names
from waiting import eventually

MAPS = CORE + "configmaps"
WATCH = MAPS + "?watch=1"
#: With 400 open files.
CONNECTIONS = 200


@pytest.fixture
def server(tmp_path):
    plane = ControlPlane(tmp_path, *audit_and_encryption(tmp_path))
    plane.options["preexec_fn"] = lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (400, 400))
    server = Tenant(plane.start())
    subjects = [{"kind": "Group", "name": "system:authenticated"}]
    server.set_up(RBAC + "rolebindings", named(roleRef={"kind": "ClusterRole", "name": "edit"}, subjects=subjects))
    eventually(lambda: plane.curl(MAPS, token="nobody-token")[0] == 200)
    return server


@pytest.fixture
def leak(server):
    """Sends a request on a connection that stays open, and returns the status."""
    with contextlib.ExitStack() as stack:

        def leak(user, path=WATCH):
            return stack.enter_context(contextlib.closing(Client(server.plane, user))).send(path, {}).status()

        leak.close = stack.close
        yield leak


def test_leaked_connections(server, leak):
    assert [leak("ann") for _ in range(CONNECTIONS)] == [200] * 60 + [429] * 140
    assert (leak("bob"), leak("ann", "/livez")) == (200, 200)
    assert {leak(user) for user in names(CONNECTIONS)} == {200, 429}
    assert server.plane.curl(MAPS)[0] == 200
    leak.close()
    eventually(lambda: leak("ann") == 200)


def test_connections_without_a_request_make_room(server, leak):
    watch = connect(server.plane)
    watch.request("GET", WATCH, headers={"Authorization": "Bearer nobody-token"})
    events = watch.getresponse()
    with contextlib.ExitStack() as stack:
        for _ in range(2 * CONNECTIONS):
            stack.enter_context(socket.create_connection(("127.0.0.1", int(server.plane.url.rpartition(":")[2]))))
        # They would time out after 32 s.
        eventually(lambda: leak("bob") == 200, seconds=20)
        server.set_up(MAPS, named("later"))
    assert any(b"later" in line for line in events)


def test_long_selectors(leak):
    path = f"{WATCH}&labelSelector=a+in+({','.join(names(15_000, 'n' * 56))})"
    assert [leak("ann", path) for _ in range(6)] == [200] * 5 + [429]
    assert leak("bob", path) == 200


@pytest.mark.release
def test_unread_watches(server, leak):
    server.fill(MAPS, map(named, names(30)))
    assert {leak("ann", f"{WATCH}&fieldSelector=metadata.name={name}") for name in names(30)} == {200}
    reader, writer = connect(server.plane), connect(server.plane)
    since = server.plane.get(MAPS)["metadata"]["resourceVersion"]
    path = f"{WATCH}&resourceVersion={since}&labelSelector=changed"
    reader.request("GET", path, headers={"Authorization": "Bearer nobody-token"})
    events = reader.getresponse()

    def change():
        for letter in "abcdefghijkl":
            for name in names(30):
                body = named(name, {"labels": {"changed": ""}}, data={"a": letter * 800_000})
                assert ask(writer, "PUT", f"{MAPS}/{name}", body)[0] == 200
                assert json.loads(events.readline())["object"]["data"] == body["data"]

    # The unread changes would take 500 MB.
    assert server.growth(change) < 250


def test_the_example_has_a_quota_for_all_that_a_team_can_create(server):
    [quota] = [one for one in yaml.safe_load_all((EXAMPLE / "team.yaml").read_text()) if one["kind"] == "ResourceQuota"]
    roles = server.plane.get("/apis/rbac.authorization.k8s.io/v1/clusterroles")["items"]
    creators = [role for role in roles if role["metadata"]["name"].startswith(("edit", "system:controller:"))]
    rules = [rule for role in creators for rule in role["rules"] if "create" in rule["verbs"]]
    created = {(group, name) for rule in rules for group in rule["apiGroups"] for name in rule["resources"]}
    groups = [one for one in server.plane.get("/apis")["groups"] if one["name"] != "events.k8s.io"]
    paths = {"": "/api/v1"} | {one["name"]: "/apis/" + one["preferredVersion"]["groupVersion"] for one in groups}
    needed = {
        f"count/{found['name']}.{group}".rstrip(".")
        for group, path in paths.items()
        for found in server.plane.get(path)["resources"]
        if found["namespaced"] and "list" in found["verbs"] and (group, found["name"]) in created
    }
    assert needed == {name for name in quota["spec"]["hard"] if name.startswith("count/")}


def test_a_quota_limits_events(server):
    server.set_up(CORE + "resourcequotas", named(spec={"hard": {"count/events": "15"}}))

    def create(name):
        return server.send("POST", CORE + "events", named(name, involvedObject={"namespace": "default"}))[0]

    assert [create(name) for name in names(16)] == [201] * 15 + [403]
    fields = dict.fromkeys(["action", "reason", "reportingController", "reportingInstance"], "a") | {"type": "Normal"}
    new = named(eventTime="2026-01-01T00:00:00.000000Z", regarding={"namespace": "default"}, **fields)
    assert "exceeded quota: x" in server.send("POST", "/apis/events.k8s.io/v1/namespaces/default/events", new)[1]
    assert server.send("PATCH", CORE + "events/n0", {"count": 2}, "merge-patch+json")[0] == 200
    assert server.send("DELETE", CORE + "events/n0")[0] == 200
    assert create("again") == 201
