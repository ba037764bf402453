"""Lists of several parts are the same in every format, and long requests get clear responses."""

import contextlib
import json

import pytest
import yaml
from members import ask, connect
from tenants import CORE, THINGS, named, names, start_tenant, thing

META = ";g=meta.k8s.io;v=v1"
TEXTS = ["", "a\n\n", "\nitems: []\n", "a\n...\n", "1:30", "- a", " é ", "word " * 40]


@pytest.fixture(scope="module")
def tenant(tmp_path_factory):
    tenant = start_tenant(tmp_path_factory.mktemp("plane"))
    tenant.define({"x-kubernetes-preserve-unknown-fields": True})
    metadata = {"annotations": {"a": "x" * 30_000}}
    texts = dict(zip(names(24), TEXTS * 3, strict=True))
    tenant.fill(CORE + "configmaps", (named(name, metadata, data={"a": text}) for name, text in texts.items()))
    tenant.fill(THINGS, (thing({"a": text}, name=name, **metadata) for name, text in texts.items()))
    return tenant


def without_times(tree):
    tree["metadata"] = sorted(tree["metadata"])
    for row in tree.get("rows", []):
        row["cells"].pop()
    return tree


@pytest.mark.parametrize("path", [CORE + "configmaps", THINGS], ids=["built-in", "custom"])
@pytest.mark.parametrize("shape", ["", ";as=Table" + META, ";as=PartialObjectMetadataList" + META])
def test_a_yaml_list_equals_the_json_list(tenant, path, shape):
    for query in ("", "?limit=1", "?labelSelector=none", "?fieldSelector=metadata.name=n1"):
        expected = json.loads(tenant.read(path + query, "application/json" + shape))
        found = yaml.safe_load(tenant.read(path + query, "application/yaml" + shape))
        assert without_times(found) == without_times(expected)


def fields(message):
    """The numbers and contents of a protobuf message's length-delimited fields."""
    rest = iter(message)

    def varint(byte):
        return byte if byte < 128 else byte - 128 + 128 * varint(next(rest))

    for first in rest:
        tag = varint(first)
        length = varint(next(rest))
        if tag & 7 == 2:
            yield tag >> 3, bytes(next(rest) for _ in range(length))


@pytest.mark.parametrize("path", [CORE + "configmaps", THINGS], ids=["built-in", "custom"])
def test_a_protobuf_metadata_list_has_the_metadata_of_each_object(tenant, path):
    accept = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata"
    envelope = dict(fields(tenant.read(path, accept + "List" + META)[4:]))
    assert dict(fields(envelope[1])) == {1: b"meta.k8s.io/v1", 2: b"PartialObjectMetadataList"}
    paths = [f"{path}/{item['metadata']['name']}" for item in tenant.plane.get(path)["items"]]
    expected = [dict(fields(tenant.read(one, accept + META)[4:]))[2] for one in paths]
    assert [item for number, item in fields(envelope[2]) if number == 2] == expected


def test_a_label_selector_has_a_limit(tenant):
    path = THINGS + "?labelSelector=" + ",".join(names(10_000, "!n"))
    assert len(json.loads(tenant.read(path))["items"]) == 24
    assert b"limit of 10000 requirements" in tenant.read(path + ",!a", status=400)


def test_a_response_says_that_a_long_unread_body_closes_the_connection(tenant):
    with contextlib.closing(connect(tenant.plane)) as connection:
        headers = {"Authorization": "Bearer nobody-token", "Content-Length": "2000000"}
        connection.request("POST", "/api/v1/nodes", "{", headers)
        response = connection.getresponse()
        assert (response.status, response.headers["connection"]) == (403, "close")
        assert ask(connection, "GET", "/version")[0] == 200
