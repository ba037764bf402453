"""Whatever the spelling of a target, and whichever way it comes in, a user's rights decide about what is executed."""

import json
import random
import urllib.parse

import pytest

from api_requests import as_user, send
from bulk_service import bulk as bulk
from bulk_service import connect, grpc
from console import Console
from plane import ControlPlane
from seeds import seeds
from waiting import eventually

USERS = ("owner", "viewer", "reader", "stranger")
NAMESPACES = ("own", "other")
RBAC = "rbac.authorization.k8s.io/v1"
# A custom resource with the name of a built-in one, which paths treat specially.
LOOKALIKE = "example.com/v1"
#: API version, resource, and whether it is namespaced.
RESOURCES = [
    ("v1", "configmaps", True),
    ("v1", "namespaces", False),
    ("v1", "nodes", False),
    (RBAC, "clusterroles", False),
    (LOOKALIKE, "namespaces", False),
]
METHODS = {"get": "GET", "list": "GET", "patch": "PATCH", "delete": "DELETE"}


def is_allowed(user, verb, version, resource, namespace, name):
    """What the roles below permit for an object. Kubernetes counts a namespace as being in itself."""
    if (name if (version, resource) == ("v1", "namespaces") else namespace) != "own":
        return False
    if user == "reader":
        return verb in ("get", "list") and (resource, name) == ("configmaps", "own")
    return user == "owner" or user == "viewer" and verb in ("get", "list") and version == "v1"


def through(console, method, path, body=None):
    return send(console.origin, method, "/cluster" + path, {"x-martlet-key": console.key}, body)


def path_of(version, resource, namespace, name):
    prefix = f"/apis/{version}" if "." in version else "/api/v1"
    return prefix + (f"/namespaces/{namespace}" if namespace else "") + f"/{resource}" + (f"/{name}" if name else "")


def respelled(path, chance):
    """The same path with some letters percent-encoded and some slashes doubled."""
    head, rest = path[:5], path[5:]
    spellings = (("//" if c == "/" else f"%{ord(c):02x}") if chance.random() < 0.05 else c for c in rest)
    return head + "".join(spellings)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    plane = ControlPlane(tmp_path_factory.mktemp("targets"), "--disable", "controllers,scheduler")
    plane.tokens.write_text(plane.tokens.read_text() + "".join(f"{user}-token,{user},{user}\n" for user in USERS))
    plane.start()

    def create(version, resource, namespace, name, **fields):
        path = path_of(version, resource, namespace, "")
        status, body = as_user(plane, "admin", "POST", path, {"metadata": {"name": name}, **fields})
        assert status == 201, body

    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "namespaces", "kind": "Space"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    create("apiextensions.k8s.io/v1", "customresourcedefinitions", "", "namespaces.example.com", spec=spec)
    for name in NAMESPACES:
        for version, resource in (("v1", "namespaces"), ("v1", "nodes"), (RBAC, "clusterroles")):
            create(version, resource, "", name)
        for inner in NAMESPACES:
            create("v1", "configmaps", name, inner)
    eventually(lambda: as_user(plane, "admin", "GET", f"/apis/{LOOKALIKE}/namespaces")[0] == 200)
    for name in NAMESPACES:
        create(LOOKALIKE, "namespaces", "", name, apiVersion=LOOKALIKE, kind="Space")
    rules = {
        "owner": {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]},
        "viewer": {"apiGroups": [""], "resources": ["*"], "verbs": ["get", "list"]},
        "reader": {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get", "list"], "resourceNames": ["own"]},
    }
    for user, rule in rules.items():
        create(RBAC, "roles", "own", user, rules=[rule])
        binding = {"roleRef": {"kind": "Role", "name": user}, "subjects": [{"kind": "User", "name": user}]}
        create(RBAC, "rolebindings", "own", user, **binding)
    yield plane
    assert plane.stop() == 0


@pytest.fixture(scope="module")
def consoles(server, tmp_path_factory):
    directory, running = tmp_path_factory.mktemp("kubeconfigs"), {}
    for user in USERS:
        kubeconfig = {
            "clusters": [
                {
                    "name": "c",
                    "cluster": {"server": server.url, "certificate-authority": str(server.data / "pki/ca.crt")},
                }
            ],
            "users": [{"name": "u", "user": {"token": f"{user}-token"}}],
            "contexts": [{"name": "x", "context": {"cluster": "c", "user": "u"}}],
            "current-context": "x",
        }
        (directory / user).write_text(json.dumps(kubeconfig))
        running[user] = Console(directory / user)
    yield running
    for console in running.values():
        console.stop()


def reached_over_http(response, namespace, name):
    """The namespaces and names of the objects that a request has reached; None if it was rejected."""
    status, body = response
    if status != 200:
        return None
    if body["kind"] == "Status":
        return {(namespace, name)}
    return {(item["metadata"].get("namespace", ""), item["metadata"]["name"]) for item in body.get("items", [body])}


def reached_over_grpc(messages, stub, verb, target, selector):
    if verb in ("get", "list"):
        name, target.name = target.name, ""
        selection = messages.Selection(target=target, names=[name] if name else [], field_selector=selector)
        try:
            results = list(stub.Read(messages.ReadRequest(selections=[selection])))
        except grpc.RpcError:
            return None
        return {(found.namespace, found.name) for result in results for found in result.objects}
    action = {"delete": messages.Delete()} if verb == "delete" else {"patch": messages.Patch(patch=b"{}")}
    operations = [messages.Operation(target=target, **action)]
    outcome = stub.Write(messages.Batch(operations=operations, encoding=messages.ENCODING_JSON, dry_run=True)).outcomes[
        0
    ]
    return {(target.namespace, target.name)} if outcome.code == 200 else None


@pytest.mark.parametrize("seed", seeds([1, 2]))
def test_http_grpc_and_the_console_allow_the_same(bulk, server, consoles, seed):  # noqa: F811
    chance, successes = random.Random(seed), 0
    channels = {user: connect(server, f"{user}-token") for user in USERS}
    for _ in range(400):
        user, verb = chance.choice(USERS + ("owner",) * 2), chance.choice(list(METHODS))
        version, resource, is_namespaced = chance.choice(RESOURCES)
        namespace = chance.choice(NAMESPACES + ("own",) + (() if is_namespaced else ("", "")))
        name = "" if verb == "list" else chance.choice(NAMESPACES)
        selectors = [
            "",
            "metadata.name=own",
            "metadata.name==own",
            "metadata.name!=own",
            r"metadata.name!=x\,metadata.name\=own",
        ]
        selector = chance.choice(selectors) if verb == "list" else ""
        query = "?" + urllib.parse.urlencode(
            {"fieldSelector": selector} if verb in ("get", "list") else {"dryRun": "All"}
        )
        path = respelled(path_of(version, resource, namespace, name), chance) + query
        request = (METHODS[verb], path, {} if verb == "patch" else None)
        spelling = chance.choice([version, "/v1"]) if version == "v1" else version
        target = bulk.Target(api_version=spelling, resource=resource, namespace=namespace, name=name)
        case = (user, verb, spelling, path)

        direct = reached_over_http(as_user(server, user, *request), namespace, name)
        by_console = reached_over_http(through(consoles[user], *request), namespace, name)
        by_grpc = reached_over_grpc(bulk, bulk.Stub(channels[user]), verb, target, selector)
        for reached in (direct, by_console, by_grpc):
            assert all(is_allowed(user, verb, version, resource, *found) for found in reached or ()), (case, reached)
        assert direct == by_console, case
        # A path with a namespace leads to no Namespace, whereas the bulk service has no use for that field there.
        if not (namespace and (version, resource) == ("v1", "namespaces")):
            assert direct == by_grpc, case
        if name and is_namespaced == bool(namespace):
            assert (direct is not None) == is_allowed(user, verb, version, resource, namespace, name), case
        successes += direct is not None
    assert successes >= 20
    for channel in channels.values():
        channel.close()


@pytest.mark.parametrize("seed", seeds([1]))
def test_a_read_only_console_changes_nothing(server, seed):
    def objects():
        lists = (as_user(server, "admin", "GET", path_of(*kind[:2], "", ""))[1] for kind in RESOURCES)
        return [found["items"] for found in lists]

    chance, before, statuses = random.Random(seed), objects(), set()
    queries = ["", "dryRun=All", "dryRun=All", "dryRun=", "dryRun=All&dryRun=", "x=1;dryRun=All", "dry%52un=All"]
    bodies = [None, {}, {"propagationPolicy": "Background"}, {"metadata": {"name": "own", "labels": {"a": "b"}}}]
    with Console(server.kubeconfig, "--read-only") as console:
        for _ in range(400):
            version, resource, is_namespaced = chance.choice(RESOURCES)
            path = path_of(version, resource, "own" if is_namespaced else "", chance.choice(["", "own"]))
            method = chance.choice(["POST", "PUT", "PATCH", "DELETE"])
            target = respelled(path, chance) + "?" + chance.choice(queries)
            statuses.add(through(console, method, target, chance.choice(bodies))[0])
    assert objects() == before
    assert {200, 403} <= statuses
