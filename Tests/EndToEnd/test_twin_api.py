"""Seeded requests get the same responses from kube-apiserver and Martlet.

If both accept a request, the status, the media type, the warnings and the object are compared."""

import contextlib
import copy
import json
import pathlib
import random
import re

import pytest
import yaml

from members import ask, connect
from seeds import seeds
from tenants import definition
from twins import APPLY, JSON, MERGE, PROTOBUF, Request, Twins, differences, send
from upstream import needs_kubernetes
from waiting import eventually

pytestmark = [needs_kubernetes, pytest.mark.debug]

TEXT = pathlib.Path(__file__).with_name("twin-objects.yaml").read_text()
OBJECTS = yaml.safe_load(TEXT.replace("/NS/", "/namespaces/default/"))
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
PODS, TREES = "/api/v1/namespaces/default/pods", "/apis/example.com/v1/namespaces/default/trees"
REQUESTS_PER_KIND = 60
ABSENT = object()
VALUES = [ABSENT, ABSENT, None, "", "a", "A_b", "a/b", "1", 0, 1, -1, 70000, True, {}, [], {"unknown": 1}]
#: Swift's own strings would join these marks to a separator, and take the Kelvin sign for a K.
DISGUISES = [
    lambda text: re.sub(r"(\W|$)", "\\1\u0301", text, count=1),
    lambda text: f"{text}/../\u0301",
    lambda text: f"\u0600/../{text}",
    lambda text: f"/\u0301{text}",
    lambda text: text.replace("K", "\u212a") if "K" in text else f"{text}\r\n",
]
META = "g=meta.k8s.io;v=v1"
ACCEPTS = [
    f"{PROTOBUF},{JSON}",
    f"text/html,{JSON};q=0.5",
    f"application/yaml,{JSON};q=0.1",
    f"{JSON};as=Table;{META},{JSON}",
    f"{JSON};as=PartialObjectMetadata;{META}",
    f"{JSON};as=PartialObjectMetadata;{META}beta1",
    f"{JSON};as=Unknown;{META},{JSON}",
    f"{JSON};{META}",
    "text/html",
]

#: A pattern for "REQUEST -> DIFFERENCE", and the reason.
KNOWN = {
    r"as=(Partial|Table).*deprecated\.daemonset\.template": "oddity: only whole DaemonSets have this annotation",
    r"service\.name='1' -> 422 in Kubernetes": "version skew: v1.36 allows Service names that start with a digit",
    r"managed \[.*managedFields\.unknown/Update": "oddity: a manager named unknown takes over a custom object",
}


@pytest.fixture(scope="module")
def twins(tmp_path_factory):
    twins = Twins(tmp_path_factory.mktemp("twins"), "--disable-admission-plugins=ServiceAccount")
    try:
        for path in sorted(OBJECTS, key=lambda path: path != DEFINITIONS):
            for cluster in twins.clusters:
                cluster.until(lambda: cluster.must("POST", path, complete(path, twins)))  # noqa: B023
        yield twins
    finally:
        twins.close()


def complete(path, twins):
    """The valid object of a collection, with its type and name."""
    group, resource = path.replace("/namespaces/default", "").rsplit("/", 1)
    found = twins.clusters[0].get(group)
    [kind] = [entry["kind"] for entry in found["resources"] if entry["name"] == resource]
    metadata = {"name": "stored", "labels": {"a": "b"}, "finalizers": ["example.com/a"]}
    return {"apiVersion": found["groupVersion"], "kind": kind, "metadata": metadata, **copy.deepcopy(OBJECTS[path])}


def places(value, path=()):
    for key in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        yield value, key, (*path, key)
        yield from places(value[key], (*path, key))


def vary(document, chance):
    """Changes one place of a document, and describes the change."""
    fixed = [("apiVersion",), ("kind",), ("metadata",), ("metadata", "name")]
    parent, key, path = chance.choice([place for place in places(document) if place[2] not in fixed])
    value, name = chance.choice(VALUES), ".".join(map(str, path))
    if isinstance(parent, list) and chance.random() < 0.3:
        parent.append(copy.deepcopy(parent[key]))
        return f"{name} twice"
    if isinstance(parent[key], str) and chance.random() < 0.3:
        value = chance.choice(DISGUISES)(parent[key])
    if value is ABSENT:
        del parent[key]
        return f"{name} absent"
    parent[key] = value
    return f"{name}={value!r}"


def managed_fields(document, chance):
    def entry(manager, label):
        fields = {"f:metadata": {"f:labels": {f"f:{label}": {}}}}
        version = {"apiVersion": document["apiVersion"], "fieldsType": "FieldsV1"}
        return {"manager": manager, "operation": "Update", "fieldsV1": fields, **version}

    return chance.choice(
        [[], [{}], [entry("other", "a")], [entry("other", "b"), entry("other", "a")], [{"manager": "a"}]]
    )


def generate(path, valid, twins, chance):
    """Returns a description and a dry run."""
    document, one = copy.deepcopy(valid), f"{path}/{valid['metadata']['name']}"
    way = chance.choice(["create", "create", "strict", "protobuf", "merge", "merge", "apply", "managed", "accept"])
    if way == "accept":
        accept = chance.choice(ACCEPTS)
        return f"accept {accept}", Request("GET", one, accept=accept)
    if way == "managed":
        entries = managed_fields(valid, chance)
        return f"managed {entries}", Request(
            "PATCH", f"{one}?dryRun=All", {"metadata": {"managedFields": entries}}, MERGE
        )
    what = f"{way} {vary(document, chance)}"
    if way == "merge":
        return what, Request("PATCH", f"{one}?dryRun=All", document, MERGE)
    if way == "apply":
        return what, Request("PATCH", f"{one}?dryRun=All&fieldManager=applier&force=true", document, APPLY)
    document["metadata"]["name"] = "new"
    if path == DEFINITIONS and isinstance(document.get("spec"), dict):
        document["metadata"]["name"], document["spec"]["group"] = "trees.example.org", "example.org"
    request = Request("POST", f"{path}?dryRun=All{'&fieldValidation=Strict' * (way == 'strict')}", document)
    if way == "protobuf" and path != TREES:
        # kube-apiserver encodes the body.
        encoded = send(twins.clusters[0], request._replace(accept=PROTOBUF))
        if encoded.status < 300:
            return what, request._replace(body=encoded.body, content_type=PROTOBUF)
    return what, request


def compare(twins, what, request):
    """Returns whether Kubernetes accepts a request, and the differences that are not known."""
    theirs, ours = twins.send(request)
    if theirs.status >= 300 or ours.status >= 300:
        messages = [one.body.get("message", "") if isinstance(one.body, dict) else "" for one in (theirs, ours)]
        found = [f"{theirs.status} in Kubernetes, {ours.status} in Martlet: {' '.join(messages)}"]
        found = [] if min(theirs.status, ours.status) >= 300 else found
    else:
        found = differences(
            *({**one._asdict(), "body": one.body if isinstance(one.body, dict) else None} for one in (theirs, ours))
        )
    lines = [f"{what} -> {line}" for line in found]
    return theirs.status < 300, [line for line in lines if not any(re.search(known, line) for known in KNOWN)]


@pytest.mark.parametrize("path", OBJECTS, ids=lambda path: path.rpartition("/")[2])
@pytest.mark.parametrize("seed", seeds([1]))
def test_varied_objects(twins, path, seed):
    chance, valid = random.Random(f"{seed}{path}"), complete(path, twins)
    results = [compare(twins, *generate(path, valid, twins, chance)) for _ in range(REQUESTS_PER_KIND)]
    assert not (unknown := [line for _, lines in results for line in lines]), "\n".join(unknown)
    assert {is_accepted for is_accepted, _ in results} == {True, False}


OWNER = {"apiVersion": "v1", "kind": "Node", "name": "a", "uid": "a"}
SCALE = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "stored"}, "spec": {"replicas": 5}}
TREE = {"apiVersion": "example.com/v1", "kind": "Tree", "metadata": {"name": "new"}}
WATCH = "/api/v1/namespaces/default/secrets?watch=1&timeoutSeconds=1"
CLUSTER_TREES = "/apis/example.com/v1/trees"
SPEC = {"containers": [{"name": "a", "image": "a"}]}
RULE = {"verbs": ["get", "get"], "nonResourceURLs": ["/a"]}


def create(path, **fields):
    return Request("POST", f"{path}?dryRun=All", {"metadata": {"name": "new"}, **fields})


def apply(path, version, kind, **fields):
    document = {"apiVersion": version, "kind": kind, "metadata": {"name": "new"}, **fields}
    return Request("PATCH", f"/apis/{version}/{path}/new?dryRun=All&fieldManager=a", document, APPLY)


FIXED = {
    "empty ports of an ephemeral container": Request(
        "PATCH",
        f"{PODS}/stored/ephemeralcontainers?dryRun=All",
        {"spec": {"ephemeralContainers": [{"name": "e", "image": "a", "ports": []}]}},
        MERGE,
    ),
    "empty rules": create("/apis/rbac.authorization.k8s.io/v1/clusterroles", rules=[]),
    "empty limits": create("/api/v1/namespaces/default/limitranges", spec={"limits": []}),
    "step back before an accent": create(
        PODS, spec={**SPEC, "volumes": [{"name": "a", "hostPath": {"path": "/a/../\u0301"}}]}
    ),
    "empty policies": create(
        "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers",
        spec={
            "maxReplicas": 2,
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"},
            "behavior": {"scaleUp": {"policies": []}},
        },
    ),
    "repeated verb in an atomic list": apply(
        "flowschemas",
        "flowcontrol.apiserver.k8s.io/v1",
        "FlowSchema",
        spec={
            "priorityLevelConfiguration": {"name": "a"},
            "rules": [{"subjects": [{"kind": "User", "user": {"name": "a"}}], "nonResourceRules": [RULE]}],
        },
    ),
    "host with leading zeros": create(
        "/apis/networking.k8s.io/v1/namespaces/default/ingresses", spec={"rules": [{"host": "010.0.0.1"}]}
    ),
    "version with an empty group": create(PODS, apiVersion="/v1", kind="Pod", spec=SPEC),
    "empty limit": Request("GET", f"{PODS}?limit="),
    "watch in YAML": Request("GET", WATCH, accept="application/yaml"),
    "custom object without a version": create(TREES, kind="Tree"),
    "custom object with a malformed version": Request(
        "PATCH", f"{TREES}/stored?dryRun=All", {"apiVersion": "a/b/c"}, MERGE
    ),
    "binding of another pod": Request(
        "POST", f"{PODS}/stored/binding?dryRun=All", {"metadata": {"name": "b"}, "target": {"name": "a"}}
    ),
    "binding of an old version": Request(
        "POST",
        f"{PODS}/stored/binding?dryRun=All",
        {"metadata": {"name": "stored", "resourceVersion": "1"}, "target": {"name": "a"}},
    ),
    "binding of an absent pod": create("/api/v1/namespaces/default/bindings", target={"name": "a"}),
    "status without a name": Request("PUT", f"{PODS}/stored/status?dryRun=All", {"spec": SPEC}),
    "custom deletion in the second format": Request("DELETE", f"{TREES}/stored?dryRun=All", accept=ACCEPTS[0]),
    "custom scale in the second format": Request("GET", f"{TREES}/stored/scale", accept=ACCEPTS[0]),
    "dry run with a resourceVersion": create(PODS, metadata={"name": "new", "resourceVersion": "1"}, spec=SPEC),
    "watch with continue": Request("GET", f"{WATCH}&continue=a"),
    "ReplicaSets by replicas": Request("GET", "/apis/apps/v1/replicasets?fieldSelector=status.replicas=1"),
    "pods by host": Request("GET", f"{PODS}?fieldSelector=spec.host=absent"),
    "empty overhead": create(PODS, spec={**SPEC, "overhead": {}}),
    "small overhead": create("/apis/node.k8s.io/v1/runtimeclasses", handler="a", overhead={"podFixed": {"cpu": "1u"}}),
    "eviction without a name": Request(
        "POST", f"{PODS}/stored/eviction?dryRun=All", {"apiVersion": "policy/v1", "kind": "Eviction"}
    ),
    "scale without a version": Request("PUT", f"{TREES}/stored/scale?dryRun=All", SCALE),
    "scale with another name": Request("PATCH", f"{TREES}/stored/scale?dryRun=All", {"metadata": {"name": "b"}}, MERGE),
    "empty force in a merge patch": Request("PATCH", f"{PODS}/stored?dryRun=All&force=", {}, MERGE),
    "empty force in a JSON patch": Request(
        "PATCH", f"{PODS}/stored?dryRun=All&force", [], "application/json-patch+json"
    ),
    "changed pod": Request("PATCH", f"{PODS}/stored?dryRun=All", {"spec": {"hostname": "b"}}, MERGE),
    "export": Request("GET", f"{PODS}/stored?export=true"),
    "includeObject without a table": Request("GET", f"{PODS}/stored?includeObject=a"),
    "list as the metadata of one": Request("GET", PODS, accept=f"{JSON};as=PartialObjectMetadata;{META}"),
    "one as the metadata of a list": Request(
        "GET", f"{PODS}/stored", accept=f"{JSON};as=PartialObjectMetadataList;{META}"
    ),
    "head": Request("HEAD", f"{PODS}/stored"),
    "head of a custom object": Request("HEAD", f"{TREES}/stored"),
    **{
        f"{accept} for {path}": Request("GET", f"{path}/stored", accept=accept)
        for accept in ("application/*", "*", "application/*,*/*")
        for path in (PODS, TREES)
    },
    **{
        f"apply of {text}": Request(
            "PATCH",
            f"{PODS}/stored?dryRun=All&fieldManager=m",
            b'{"apiVersion": "v1", "kind": "Pod", "metadata": {"annotations": {"a": %b}}}' % text.encode(),
            APPLY,
        )
        for text in (r'"a\/b"', r'"a\\/b"', "a?b")
    },
    "watch of metadata": Request("GET", WATCH, accept=f"{JSON};as=PartialObjectMetadata;{META}beta1"),
    "watch of tables": Request("GET", WATCH, accept=f"{JSON};as=Table;{META}beta1"),
    "repeated owner": Request(
        "POST", f"{TREES}?dryRun=All", {**TREE, "metadata": {"name": "new", "ownerReferences": [OWNER, OWNER]}}
    ),
    "custom object without a kind": Request("POST", f"{TREES}?dryRun=All", {**TREE, "kind": None}),
    "custom object of another kind": Request("POST", f"{TREES}?dryRun=All", {**TREE, "kind": "Bush"}),
    "custom create without a namespace": Request("POST", f"{CLUSTER_TREES}?dryRun=All", TREE),
    "custom get without a namespace": Request("GET", f"{CLUSTER_TREES}/stored"),
    "custom deletion without a namespace": Request("DELETE", f"{CLUSTER_TREES}?dryRun=All"),
    "custom discovery": Request("GET", "/apis/example.com/v1"),
    "review of a subresource": Request(
        "POST",
        "/apis/authorization.k8s.io/v1/subjectaccessreviews",
        {
            "spec": {
                "user": "system:kube-scheduler",
                "resourceAttributes": {"verb": "create", "resource": "pods/binding"},
            }
        },
    ),
}


@pytest.mark.parametrize("what", FIXED)
def test_single_requests(twins, what):
    assert compare(twins, what, FIXED[what])[1] == []
    theirs, ours = twins.send(FIXED[what])
    assert theirs.status == ours.status or min(theirs.status, ours.status) < 300


@pytest.mark.parametrize("metadata, status", [({"name": "a"}, 422), ({"labels": {"a": "b"}}, 422), ({"uid": "1"}, 201)])
@pytest.mark.parametrize(
    "path", ["subjectaccessreviews", "selfsubjectaccessreviews", "namespaces/default/localsubjectaccessreviews"]
)
def test_metadata_of_access_reviews(twins, path, metadata, status):
    spec = {"user": "a", "resourceAttributes": {"namespace": "default", "verb": "get", "resource": "pods"}}
    request = Request("POST", f"/apis/authorization.k8s.io/v1/{path}", {"metadata": metadata, "spec": spec})
    assert [response.status for response in twins.send(request)] == [status, status]


def sized(amount):
    return {"containers": [{"name": "a", "image": "a", "resources": {"limits": {"memory": amount}}}]}


def workload(amount, **spec):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": sized(amount) | spec}
    return {"template": template, "selector": {"matchLabels": {"a": "b"}}}


def claim(amount):
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": amount}}}


WITH_AMOUNT = {
    PODS: sized,
    "/api/v1/namespaces/default/persistentvolumeclaims": claim,
    "/apis/apps/v1/namespaces/default/deployments": workload,
    "/apis/batch/v1/namespaces/default/jobs": lambda amount: (
        workload(amount, restartPolicy="Never") | {"manualSelector": True}
    ),
    "/apis/apps/v1/namespaces/default/statefulsets": lambda amount: (
        workload("1") | {"volumeClaimTemplates": [{"metadata": {"name": "a"}, "spec": claim(amount)}]}
    ),
}


@pytest.mark.parametrize("path", WITH_AMOUNT, ids=lambda path: path.rpartition("/")[2])
def test_other_units_are_no_change(twins, path):
    twins.must("POST", path, {"metadata": {"name": "units"}, "spec": WITH_AMOUNT[path]("1Gi")})
    for amount in ("1073741824", "1073741825"):
        body = {"spec": WITH_AMOUNT[path](amount)}
        request = Request("PATCH", f"{path}/units?dryRun=All", body, "application/strategic-merge-patch+json")
        is_accepted, lines = compare(twins, amount, request)
        assert lines == []
        assert is_accepted or amount.endswith("5")
    twins.must("DELETE", f"{path}/units?gracePeriodSeconds=0")


def test_an_address_changes_with_its_service(twins):
    services = "/api/v1/namespaces/default/services"
    for cluster in 10 * [*twins.clusters]:
        body = {"metadata": {"name": "brief"}, "spec": {"ports": [{"port": 1}]}}
        address = send(cluster, Request("POST", services, body)).body["spec"]["clusterIP"]
        read = Request("GET", f"/apis/networking.k8s.io/v1/ipaddresses/{address}")
        assert send(cluster, read).body["spec"]["parentRef"]["name"] == "brief"
        assert [send(cluster, one).status for one in (Request("DELETE", f"{services}/brief"), read)] == [200, 404]


def test_a_dropped_field_raises_the_generation_of_a_slice(twins):
    path = "/apis/resource.k8s.io/v1/resourceslices"
    spec = {"driver": "a", "nodeName": "a", "pool": {"name": "a", "resourceSliceCount": 1}, "devices": [{"name": "a"}]}
    twins.must("POST", path, {"metadata": {"name": "dropped"}, "spec": spec})
    # Kubernetes v1.34 drops the first field, and v1.36 the second.
    fields = [{"bindsToNode": True}, {"nodeAllocatableResourceMappings": {"cpu": {}}}]
    for cluster, field in zip(twins.clusters, fields, strict=True):
        patch = {"spec": {"devices": [{"name": "a", **field}]}}
        body = send(cluster, Request("PATCH", f"{path}/dropped", patch, MERGE)).body
        assert (body["spec"]["devices"], body["metadata"]["generation"]) == (spec["devices"], 2)


def test_a_duration_in_capitals(twins):
    rules = [{"rule": "self == duration('5m')"}]
    wait = {"type": "string", "format": "duration", "default": "5M", "x-kubernetes-validations": rules}
    request = Request("POST", f"{DEFINITIONS}?dryRun=All", definition(wait))
    assert [response.status for response in twins.send(request)] == [201, 201]


def test_managed_fields_have_the_same_bytes(twins):
    request = create(PODS, spec=OBJECTS[PODS]["spec"])._replace(accept=PROTOBUF)
    theirs, ours = (re.search(rb'\{"f:[ -~]*\}', response.body)[0] for response in twins.send(request))
    assert theirs == ours


def test_a_definition_with_an_invalid_ca_bundle_is_not_established(twins):
    document = complete(DEFINITIONS, twins)
    document["metadata"], document["spec"]["group"] = {"name": "trees.example.net"}, "example.net"
    client = {"url": "https://127.0.0.1:1", "caBundle": "Cg=="}
    webhook = {"clientConfig": client, "conversionReviewVersions": ["v1"]}
    document["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    twins.must("POST", DEFINITIONS, document)
    for cluster in twins.clusters:
        cluster.until(lambda: "InvalidCABundle" in str(cluster.get(f"{DEFINITIONS}/trees.example.net")))  # noqa: B023


@pytest.mark.parametrize("path", [PODS, TREES], ids=["pod", "custom"])
def test_the_size_limit_is_that_of_etcd(twins, plane, path):
    """`plane` has a store of its own."""
    if path == TREES:
        assert plane.curl(DEFINITIONS, "--json", json.dumps(complete(DEFINITIONS, twins)))[0] == 201
    eventually(lambda: plane.curl("/api/v1/namespaces/default/serviceaccounts/default")[0] == 200)
    eventually(lambda: plane.curl(path)[0] == 200)
    for room, is_stored in (3000, True), (100, False):
        owner = {**OWNER, "name": "x" * ((1536 << 10) - room)}
        body = complete(path, twins) | {"metadata": {"name": f"room-{room}", "ownerReferences": [owner]}}
        with contextlib.closing(connect(plane)) as connection:
            ours = ask(connection, "POST", path, body)[0]
            ask(connection, "DELETE", f"{path}/room-{room}")
        theirs = send(twins.clusters[0], Request("POST", path, body)).status
        send(twins.clusters[0], Request("DELETE", f"{path}/room-{room}"))
        assert (theirs, ours) == ((201, 201) if is_stored else (500, 413))
