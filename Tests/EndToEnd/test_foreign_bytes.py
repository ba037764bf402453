"""Martlet reads what kube-apiserver has stored or served. kube-apiserver's own JSON is the judge."""

import http.client
import json
import re
import subprocess

import pytest

from kubectl import kubectl_program
from plane import API_ONLY, BIN, ControlPlane
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS

pytestmark = needs_kubernetes
PROTOBUF = "application/vnd.kubernetes.protobuf"
DEFAULT = "/api/v1/namespaces/default"
#: Latin-1, a character that is cut off, a surrogate, and an overlong slash.
NOT_UTF8 = b"Gr\xfc\xdfe \xe8\xaf \xed\xa0\x80 \xc0\xaf \xf0\x9f\x98"
ODD = ("pods/odd", "configmaps/odd", "events/odd")
LARGE_PODS = 24


def field(number, *parts):
    content = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    length, size = b"", len(content)
    while size > 127:
        length, size = length + bytes([size & 127 | 128]), size >> 7
    return bytes([number << 3 | 2]) + length + bytes([size]) + content


def enveloped(kind, *fields, version="v1"):
    return b"k8s\0" + field(1, field(1, version), field(2, kind)) + field(2, *fields)


def odd_objects():
    metadata = field(1, field(1, "odd"), field(12, field(1, "note"), field(2, NOT_UTF8)))
    container = field(2, field(1, "c"), field(2, "app:1"), field(7, field(1, "GREETING"), field(2, NOT_UTF8)))
    subject = field(2, field(1, "Pod"), field(2, "default"), field(3, "odd"))
    return {
        "pods": enveloped("Pod", metadata, field(2, container, field(10, "one"))),
        "configmaps": enveloped("ConfigMap", metadata, field(2, field(1, "text"), field(2, NOT_UTF8))),
        "events": enveloped("Event", metadata, subject, field(4, NOT_UTF8)),
    }


def protobuf(cluster, path, body=None):
    connection = http.client.HTTPSConnection("127.0.0.1", cluster.port, context=cluster.tls, timeout=PATIENCE_SECONDS)
    connection.request("POST" if body else "GET", path, body, {"Content-Type": PROTOBUF, "Accept": PROTOBUF})
    response = connection.getresponse()
    content = response.read()
    assert response.status < 300, content
    return content


def kept_count(server, path, folder):
    """How often a server's protobuf of an object has the bytes."""
    server.curl(f"{DEFAULT}/{path}", "-H", f"Accept: {PROTOBUF}", "-o", folder / "response")
    return (folder / "response").read_bytes().count(NOT_UTF8)


def run(*words, stdin=b"", status=0):
    done = subprocess.run([BIN / words[0], *words[1:]], input=stdin, capture_output=True, timeout=PATIENCE_SECONDS)
    assert done.returncode == status, done.stderr.decode()
    return done.stdout.decode() + done.stderr.decode()


def decoded(content):
    text, objects = run("martlet-wire", "decode", "--json", stdin=content), []
    assert ("is not UTF-8" in text) == (NOT_UTF8 in content)
    text = re.sub(r"(?m)^.*warning: \S+ is not UTF-8.*$", "", text).strip()
    while text:
        one, end = json.JSONDecoder().raw_decode(text)
        objects += one["items"] if one["kind"] == "List" else [one]
        text = text[end:].strip()
    return objects


def content(one):
    """Without what depends on the store, or on Kubernetes' version."""
    if isinstance(one, list):
        return [content(item) for item in one]
    if not isinstance(one, dict):
        return one
    return {key: content(value) for key, value in one.items() if key not in ("resourceVersion", "managedFields")}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    cluster = MixedCluster(tmp_path_factory.mktemp("foreign"))
    cluster.use(SERVER, "kubernetes")
    cluster.must("POST", f"{DEFAULT}/serviceaccounts", {"metadata": {"name": "default"}})
    for name in ("one", "two"):
        room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
        cluster.must("POST", "/api/v1/nodes", {"metadata": {"name": name}, "status": {"allocatable": room}})
    for resource, body in odd_objects().items():
        protobuf(cluster, f"{DEFAULT}/{resource}", body)
    # Together they are larger than any object may be.
    for number in range(LARGE_PODS):
        metadata = {"name": f"large-{number}", "annotations": {"text": "x" * 250_000}}
        spec = {"nodeName": "two", "containers": [{"name": "c", "image": "app:1"}]}
        cluster.must("POST", f"{DEFAULT}/pods", {"metadata": metadata, "spec": spec})
    cluster.must("POST", f"{DEFAULT}/secrets", {"metadata": {"name": "db"}, "stringData": {"word": "w"}})
    yield cluster
    cluster.close()


def etcdctl(cluster, *words):
    done = cluster.etcd.run("get", *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("path", ODD)
def test_a_value_from_etcd_is_decoded(cluster, path):
    resource, name = path.split("/")
    key, expected = f"/registry/{resource}/default/{name}", content([cluster.get(f"{DEFAULT}/{path}")])
    value = etcdctl(cluster, key, "--print-value-only")
    for given in value, value[:-1], etcdctl(cluster, key), protobuf(cluster, f"{DEFAULT}/{path}"):
        assert content(decoded(given)) == expected
        assert '"odd"' in run("martlet-wire", "inspect", stdin=given)


@pytest.mark.parametrize("flags", [[], ["--print-value-only"]])
def test_several_values_from_etcd_are_decoded(cluster, flags):
    # APIServices are stored as JSON, and come first.
    given = b"".join(
        etcdctl(cluster, "--prefix", f"/registry/{prefix}", *flags)
        for prefix in ("apiregistration.k8s.io", "namespaces")
    )
    lists = ("/apis/apiregistration.k8s.io/v1/apiservices", "/api/v1/namespaces")
    expected = [one["metadata"]["uid"] for path in lists for one in cluster.get(path)["items"]]
    assert [one["metadata"]["uid"] for one in decoded(given)] == expected


def test_an_encrypted_value_names_its_provider_and_key(cluster):
    value = etcdctl(cluster, "/registry/secrets/default/db", "--print-value-only")
    provider = value.split(b":")[2].decode()
    assert f'encrypted with key "one" of {provider}' in run("martlet-wire", "inspect", stdin=value)
    assert f'encrypted with key "one" of {provider}' in run("martlet-wire", "decode", stdin=value, status=65)
    others = etcdctl(cluster, "/registry/namespaces/default")
    assert "name: default" in run("martlet-wire", "decode", stdin=value + others, status=65)
    sealed = b"k8s:enc:kms:v2:vault:" + field(1, b"\x00\n\xff") + field(2, "key-7") + b"\n"
    assert 'key "key-7" of the kms provider "vault"' in run("martlet-wire", "inspect", stdin=sealed)


def test_lists_and_watches_are_decoded(cluster):
    pods = [{"kind": "Pod", "apiVersion": "v1", **pod} for pod in cluster.get(f"{DEFAULT}/pods")["items"]]
    assert content(decoded(protobuf(cluster, f"{DEFAULT}/pods"))) == content(pods)
    query = "watch=1&timeoutSeconds=3&allowWatchBookmarks=true&fieldSelector=metadata.name=odd"
    stream = cluster.until(lambda: protobuf(cluster, f"{DEFAULT}/pods?{query}"))
    assert content(decoded(stream)) == content(pods[-1:])
    assert run("martlet-wire", "inspect", stdin=stream).startswith("ADDED\nv1 Pod\n")
    interrupted = run("martlet-wire", "decode", stdin=stream + stream[:40], status=65)
    assert "name: odd" in interrupted and "the watch ends within an event" in interrupted


def test_the_tools_read_every_pod(cluster):
    kubeconfig = cluster.folder / "admin.conf"
    assert f"{LARGE_PODS + 1} running pods" in run("martlet", "scheduler", "advise", "--kubeconfig", kubeconfig)
    assert "default/odd" in run("martlet", "drain", "one", "--dry-run", "--force", "--kubeconfig", kubeconfig)


def test_an_unreadable_object_is_named_and_hides_no_other(cluster, request):
    kubeconfig, revisions = cluster.folder / "admin.conf", "/apis/apps/v1/namespaces/default/controllerrevisions"
    for name, data in ("deep", {"nested": json.loads("[" * 300 + "]" * 300)}), ("plain", {}):
        cluster.must("POST", revisions, {"metadata": {"name": name}, "data": data, "revision": 1})
    request.addfinalizer(lambda: cluster.must("DELETE", f"{revisions}/deep"))
    warning = "ControllerRevision default/deep is left out, because it cannot be read"
    text = run("martlet-wire", "export", "controllerrevisions", "--kubeconfig", kubeconfig)
    assert warning in text and "name: plain" in text
    text = run("martlet", "dev", "--from", kubeconfig, "--", kubectl_program(), "get", "--raw", revisions)
    assert warning in text and '"name":"plain"' in text


def test_a_server_reads_the_same_on_etcd_and_after_an_import(cluster, tmp_path):
    keys = f"--encryption-provider-config={cluster.folder}/keys.json"
    identity = [flag for flag in cluster.server_flags() if flag.startswith(("--etcd-c", "--etcd-k"))]
    for name in "copy", "imported":
        (tmp_path / name).mkdir()
    on_etcd = ControlPlane(tmp_path / "copy", keys, *API_ONLY, "--etcd-servers", cluster.etcd.urls, *identity)
    imported = ControlPlane(tmp_path / "imported", keys, *API_ONLY)
    run("martlet", "store", "import", "--etcd", cluster.etcd.urls, *identity, keys, "--data-dir", imported.data)
    for server in on_etcd.start(), imported.start():
        for path in ODD:
            assert content(server.get(f"{DEFAULT}/{path}")) == content(cluster.get(f"{DEFAULT}/{path}"))
            assert kept_count(server, path, tmp_path) == 2
        assert len(server.get("/api/v1/pods")["items"]) == LARGE_PODS + 1
    odd, patch = f"{DEFAULT}/configmaps/odd", ("-X", "PATCH", "-H", "Content-Type: application/merge-patch+json", "-d")
    for server in on_etcd, imported:
        for labels in '{"a": "b"}', "null":
            assert server.curl(odd, *patch, f'{{"metadata": {{"labels": {labels}}}}}')[0] == 200
        assert kept_count(server, "configmaps/odd", tmp_path) == 2
    assert protobuf(cluster, odd).count(NOT_UTF8) == 2
    assert imported.curl(odd, *patch, '{"metadata": {"finalizers": ["example.com/a"]}}')[0] == 200
    assert imported.curl(odd, "-X", "DELETE")[0] == 200
    assert imported.curl(odd, *patch, '{"metadata": {"finalizers": null}}')[0] == 200
    assert imported.curl(odd)[0] == 404


def test_a_server_stores_text_that_is_not_utf8(cluster, plane, tmp_path):
    for resource in "configmaps", "events":
        (tmp_path / "body").write_bytes(odd_objects()[resource])
        flags = ("-H", f"Content-Type: {PROTOBUF}", "--data-binary", f"@{tmp_path}/body")
        assert plane.curl(f"{DEFAULT}/{resource}", *flags)[0] == 201
        ours, theirs = plane.get(f"{DEFAULT}/{resource}/odd"), cluster.get(f"{DEFAULT}/{resource}/odd")
        assert ours["metadata"]["annotations"] == theirs["metadata"]["annotations"]
        assert {**ours, "metadata": None} == {**theirs, "metadata": None}
        assert kept_count(plane, f"{resource}/odd", tmp_path) == 2
        assert plane.curl(f"{DEFAULT}/{resource}/odd", "-X", "DELETE")[0] == 200


def test_submit_keeps_text_that_is_not_utf8(plane, tmp_path):
    (tmp_path / "odd.pb").write_bytes(odd_objects()["events"])
    run("martlet-wire", "submit", "-f", tmp_path / "odd.pb", "--kubeconfig", plane.kubeconfig)
    assert kept_count(plane, "events/odd", tmp_path) == 2


@pytest.mark.parametrize("path", ["configmaps/odd", "configmaps?fieldSelector=metadata.name=odd"])
def test_apply_rejects_text_that_is_not_utf8(cluster, plane, tmp_path, path):
    (tmp_path / "odd.pb").write_bytes(protobuf(cluster, f"{DEFAULT}/{path}"))
    words = [BIN / "martlet-wire", "apply", "-f", tmp_path / "odd.pb", "--kubeconfig", plane.kubeconfig]
    done = subprocess.run(words, capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert done.returncode != 0 and "not UTF-8" in done.stdout + done.stderr, done.stderr
    assert plane.curl(f"{DEFAULT}/configmaps/odd")[0] == 404
