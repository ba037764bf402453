"""A cluster's own etcd in place of Martlet's log, and both ways between them."""
import base64
import http.client
import json
import re
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from api_requests import post
from config_maps import CONFIGMAPS, configmap
from encryption import write
from etcd import VERSIONS, Etcd, serve
from kubectl import Kubectl
from members import connect
from plane import BIN, ControlPlane
from store_commands import fail
from waiting import PATIENCE_SECONDS, eventually

TREES = {
    "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
    "metadata": {"name": "trees.example.com"},
    "spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "trees", "kind": "Tree"},
             "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {
                 "type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}}


@pytest.mark.parametrize("version", VERSIONS)
def test_objects_are_in_etcd_as_kubernetes_has_them(tmp_path, etcd, version):
    etcd = etcd(version=version)
    plane = serve(tmp_path / "a", etcd)
    made = post(plane, CONFIGMAPS, configmap("a"))
    [stored] = etcd.get("/registry/configmaps/default/a")
    assert str(stored["mod_revision"]) == made["metadata"]["resourceVersion"]
    value = base64.b64decode(stored["value"])
    assert value.startswith(b"k8s\0\n\x0f\n\x02v1\x12\tConfigMap")
    post(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", TREES)
    eventually(lambda: post(plane, "/apis/example.com/v1/namespaces/default/trees", {
        "apiVersion": "example.com/v1", "kind": "Tree", "metadata": {"name": "oak"}, "spec": {"height": 12}}))
    [tree] = etcd.get("/registry/example.com/trees/default/oak")
    assert json.loads(base64.b64decode(tree["value"]))["spec"] == {"height": 12}
    service = post(plane, "/api/v1/namespaces/default/services", {
        "metadata": {"name": "s"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}})
    address = service["spec"]["clusterIP"]
    assert f"/registry/ipaddresses/{address}" in etcd.keys("/registry/ipaddresses/")
    assert etcd.keys("/registry/ranges/") == ["/registry/ranges/servicenodeports"]
    # Whoever else writes there is seen.
    etcd.ctl("del", "/registry/configmaps/default/a")
    assert plane.curl(f"{CONFIGMAPS}/a")[0] == 404
    # All is there after a start, whether the copy is or not.
    assert plane.stop() == 0
    assert serve(tmp_path / "a", etcd).get("/apis/example.com/v1/trees")["items"][0]["spec"] == {"height": 12}
    other = serve(tmp_path / "b", etcd, keys_of=plane)
    assert other.get("/apis/example.com/v1/trees")["items"][0]["spec"] == {"height": 12}


def test_lists_by_label_follow_other_writers(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd)
    trees = "/apis/example.com/v1/namespaces/default/trees"
    post(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", TREES)
    eventually(lambda: plane.curl(trees)[0] == 200)

    def put(name, row):
        etcd.ctl("put", f"/registry/example.com/trees/default/{name}", json.dumps({
            "apiVersion": "example.com/v1", "kind": "Tree",
            "metadata": {"name": name, "namespace": "default", "uid": name, "labels": {"row": str(row)}}}))

    def names(query=""):
        return [tree["metadata"]["name"] for tree in plane.get(f"{trees}?labelSelector=row%3D1{query}")["items"]]

    # Enough for an index.
    for number in range(10, 46):
        put(f"t{number}", number % 10)
    token = plane.get(f"{trees}?labelSelector=row%3D1&limit=1")["metadata"]["continue"]
    put("t21", 2)
    put("t22", 1)
    etcd.ctl("del", "/registry/example.com/trees/default/t31")
    assert names() == ["t11", "t22", "t41"]
    assert names(f"&continue={token}") == ["t21", "t31", "t41"]


def holder(plane, lease):
    return plane.get(f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{lease}")["spec"]["holderIdentity"]


def test_several_servers_share_a_cluster(tmp_path, etcd):
    etcd = etcd()
    one = serve(tmp_path / "one", etcd, "--name", "one", "--advertise-address", "192.0.2.1")
    eventually(lambda: holder(one, "kube-controller-manager"))
    shutil.copytree(one.data / "pki", tmp_path / "two/data/pki")
    two = serve(tmp_path / "two", etcd, "--name", "two", "--advertise-address", "192.0.2.2")
    for number in range(20):
        # What one has acknowledged, the other has at once.
        made = post(one if number % 2 else two, CONFIGMAPS, configmap(f"c{number}"))
        assert (two if number % 2 else one).get(f"{CONFIGMAPS}/c{number}") == made
        version = post(one, CONFIGMAPS, configmap(f"w{number}"))["metadata"]["resourceVersion"]
        post(one, CONFIGMAPS, configmap(f"x{number}"))
        watch = connect(two)
        watch.request("GET", f"{CONFIGMAPS}?watch=1&resourceVersion={version}", headers={"Authorization": "Bearer admin-token"})
        assert json.loads(watch.getresponse().readline())["type"] == "ADDED"
        watch.close()
    assert post(one, CONFIGMAPS, configmap("c0"), 409)["reason"] == "AlreadyExists"
    ports = set()
    for number in range(10):
        service = post(one if number % 2 else two, "/api/v1/namespaces/default/services", {
            "metadata": {"name": f"s{number}"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}})["spec"]
        ports |= {service["clusterIP"], service["ports"][0]["nodePort"]}
    assert len(ports) == 20, "no address and no port is given twice"
    services = "/api/v1/namespaces/default/services"
    with ThreadPoolExecutor(40) as threads:
        made = list(threads.map(lambda number: post(one if number % 2 else two, services, {
            "metadata": {"name": f"at-once-{number}"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}})["spec"], range(80)))
    ports |= {value for spec in made for value in (spec["clusterIP"], spec["ports"][0]["nodePort"])}
    assert len(ports) == 180, "not even to those that are created at once"
    # A list goes on at the other server.
    first = one.get(f"{CONFIGMAPS}?limit=5")
    rest = two.get(f"{CONFIGMAPS}?continue={first['metadata']['continue']}")
    assert first["items"] + rest["items"] == one.get(CONFIGMAPS)["items"]
    slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
    eventually(lambda: {endpoint["addresses"][0] for endpoint in two.get(slices)["endpoints"]} == {"192.0.2.1", "192.0.2.2"})
    # The controllers run at one of them, and move when it stops.
    first = eventually(lambda: holder(two, "kube-controller-manager"))
    assert first.startswith("one_")
    assert one.stop() == 0
    eventually(lambda: holder(two, "kube-controller-manager").startswith("two_"))
    eventually(lambda: {endpoint["addresses"][0] for endpoint in two.get(slices)["endpoints"]} == {"192.0.2.2"})


def test_the_range_of_node_ports_can_change(tmp_path, etcd):
    def create(plane, name, port=0, expected=201):
        return post(plane, "/api/v1/namespaces/default/services", {
            "metadata": {"name": name}, "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": port}]}}, expected)

    def stored_range():
        return base64.b64decode(etcd.get("/registry/ranges/servicenodeports")[0]["value"])

    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, "--service-node-port-range=80-81")
    assert {create(plane, name)["spec"]["ports"][0]["nodePort"] for name in "ab"} == {80, 81}
    assert "range is full" in create(plane, "c", expected=500)["message"]
    assert create(plane, "c", 30000, 422)["message"].endswith("The range of valid ports is 80-81")
    assert b"80-81" in stored_range()
    assert plane.stop() == 0
    plane = serve(tmp_path / "a", etcd, "--service-node-port-range=81-82")
    assert create(plane, "c")["spec"]["ports"][0]["nodePort"] == 82
    assert b"81-82" in stored_range()
    # The service with a port outside of the range keeps it, and can be changed.
    for name in "ab":
        status, body = plane.curl(f"/api/v1/namespaces/default/services/{name}", "-X", "PATCH", "-H",
                                  "Content-Type: application/merge-patch+json", "-d", '{"metadata":{"labels":{"a":"b"}}}')
        assert status == 200, body


class Writer(threading.Thread):
    """Creates objects until it is stopped, and knows which ones were acknowledged."""

    def __init__(self, plane, name):
        super().__init__()
        self.plane, self.name, self.acknowledged, self.refused, self.ends = plane, name, [], 0, threading.Event()
        self.slowest = 0

    def run(self):
        number = 0
        while not self.ends.wait(0.02):
            number += 1
            began = time.monotonic()
            status, answer = self.plane.curl(
                CONFIGMAPS, "-H", "Content-Type: application/json", "-d", json.dumps(configmap(f"{self.name}-{number}")))
            self.slowest = max(self.slowest, time.monotonic() - began)
            if status == 201:
                self.acknowledged.append((f"{self.name}-{number}", json.loads(answer)["metadata"]["resourceVersion"]))
            else:
                assert json.loads(answer)["kind"] == "Status", answer
                self.refused += 1

    def stop(self):
        self.ends.set()
        self.join()


class Watcher(threading.Thread):
    """The events of a watch that begins anew where it has ended."""

    def __init__(self, plane, version):
        super().__init__(daemon=True)
        self.plane, self.version, self.events = plane, version, []

    def run(self):
        while self.plane.process.poll() is None:
            try:
                connection = connect(self.plane)
                connection.request("GET", f"{CONFIGMAPS}?watch=true&resourceVersion={self.version}",
                                   headers={"Authorization": "Bearer admin-token"})
                response = connection.getresponse()
                if response.status == 429:  # The server is cut off from etcd.
                    time.sleep(1)
                    continue
                for line in response:
                    event = json.loads(line)
                    assert event["type"] != "ERROR", event
                    self.version = event["object"]["metadata"]["resourceVersion"]
                    self.events.append((event["object"]["metadata"]["name"], self.version))
            except (OSError, http.client.HTTPException):
                time.sleep(0.1)


def test_nothing_is_lost_while_members_fail(tmp_path, etcd):
    etcd = etcd(members=3)
    plane = serve(tmp_path / "a", etcd)
    version = plane.get(CONFIGMAPS)["metadata"]["resourceVersion"]
    watcher = Watcher(plane, version)
    watcher.start()
    writers = [Writer(plane, f"w{number}") for number in range(3)]
    for writer in writers:
        writer.start()

    def wait_for_writes():
        goals = [len(writer.acknowledged) + 5 for writer in writers]
        eventually(lambda: all(len(writer.acknowledged) >= goal for writer, goal in zip(writers, goals)))

    try:
        wait_for_writes()
        for member in range(3):
            etcd.kill(member) if member else etcd.pause(member)
            wait_for_writes()
            etcd.start(member) if member else etcd.resume(member)
            etcd.wait()
            wait_for_writes()
    finally:
        for writer in writers:
            writer.stop()
    for writer in writers:
        assert len(writer.acknowledged) > 20, (len(writer.acknowledged), writer.refused)
        assert writer.slowest < 45, "no request waits for its timeout"
    acknowledged = dict(sum((writer.acknowledged for writer in writers), []))
    stored = {item["metadata"]["name"]: item["metadata"]["resourceVersion"] for item in plane.get(CONFIGMAPS)["items"]}
    assert acknowledged.items() <= stored.items()
    eventually(lambda: set(stored) - {"kube-root-ca.crt"} <= {name for name, _ in watcher.events})
    versions = [int(version) for _, version in watcher.events]
    assert versions == sorted(set(versions)), "each event comes once and in order"


def test_without_etcd_old_data_is_served_and_all_recovers(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd)
    post(plane, CONFIGMAPS, configmap("a"))
    etcd.kill()
    assert plane.curl(f"{CONFIGMAPS}/a?resourceVersion=0")[0] == 200
    status, answer = plane.curl(f"{CONFIGMAPS}/a")
    assert status == 500 and "etcdserver" in answer, answer
    status, answer = plane.curl(CONFIGMAPS, "-H", "Content-Type: application/json", "-d", json.dumps(configmap("b")))
    assert status == 500 and "etcdserver" in answer, answer
    eventually(lambda: re.search(r"\[-\]etcd", plane.curl("/readyz?verbose")[1]))
    etcd.start()
    eventually(lambda: plane.curl("/readyz")[0] == 200)
    post(plane, CONFIGMAPS, configmap("c"))


def watch_from(plane, version):
    connection = connect(plane)
    path = f"{CONFIGMAPS}?watch=1&resourceVersion={version}"
    connection.request("GET", path, headers={"Authorization": "Bearer admin-token"})
    return connection.getresponse()


def test_a_watch_does_not_resume_within_a_batch(tmp_path, etcd):
    plane = serve(tmp_path / "a", etcd(), "--disable=controllers,scheduler")
    before = post(plane, CONFIGMAPS, configmap("before"))["metadata"]["resourceVersion"]
    head = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: "
    batch = "".join(f"{head}{{name: {name}, namespace: default}}\n" for name in "ab")
    words = [BIN / "martlet-wire", "submit", "--kubeconfig", plane.kubeconfig, "--atomic", "-f", "-"]
    subprocess.run(words, input=batch, text=True, check=True)
    listed = plane.get(CONFIGMAPS)["metadata"]["resourceVersion"]
    within = json.loads(watch_from(plane, before).readline())["object"]["metadata"]["resourceVersion"]
    assert json.loads(watch_from(plane, within).readline())["object"]["code"] == 410
    post(plane, CONFIGMAPS, configmap("after"))
    assert json.loads(watch_from(plane, listed).readline())["object"]["metadata"]["name"] == "after"


def test_reads_write_nothing_to_a_shared_etcd(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, "--disable=controllers,scheduler")
    for _ in range(20):
        etcd.put("/neighbor", b"x")
        revision = etcd.revision
        assert int(plane.get(CONFIGMAPS)["metadata"]["resourceVersion"]) >= revision
    # A write is the last resort if a notification is late.
    assert sum(mark["version"] for mark in etcd.get("/registry/martlet/position")) < 10


def test_history_that_etcd_gives_up_is_made_up_for(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd)
    for name in "abc":
        newest = post(plane, CONFIGMAPS, configmap(name))["metadata"]["resourceVersion"]
    value = base64.b64decode(etcd.get("/registry/configmaps/default/a")[0]["value"])
    events = watch_from(plane, newest)
    plane.process.send_signal(signal.SIGSTOP)
    # The changes must not be on their way when the connection ends.
    etcd.kill()
    etcd.start()
    etcd.wait()
    etcd.ctl("del", "/registry/configmaps/default/a")
    etcd.ctl("put", "/registry/configmaps/default/a", stdin=value)
    etcd.ctl("del", "/registry/configmaps/default/b")
    etcd.ctl("put", "/registry/configmaps/default/d", stdin=value)
    revision = json.loads(etcd.ctl("get", "x", "-w", "json"))["header"]["revision"]
    etcd.ctl("compact", revision)
    plane.process.send_signal(signal.SIGCONT)

    def names():
        status, answer = plane.curl(CONFIGMAPS)
        return status == 200 and [item["metadata"]["name"] for item in json.loads(answer)["items"]]

    eventually(lambda: names() and "b" not in names())
    assert [name for name in names() if len(name) == 1] == ["a", "c", "a"]  # The name is in the value.
    seen = [json.loads(line) for line in events]
    assert seen[-1]["object"]["code"] == 410 and "DELETED" not in [event["type"] for event in seen]


def test_a_full_etcd_accepts_deletions(tmp_path, etcd):
    etcd = etcd(flags=["--quota-backend-bytes", str(16 * 1024 * 1024)])
    plane = serve(tmp_path / "a", etcd)
    body = tmp_path / "body"
    for number in range(40):
        body.write_text(json.dumps(configmap(f"large-{number}", "x" * 900_000)))
        status, answer = plane.curl(CONFIGMAPS, "-H", "Content-Type: application/json", "-d", f"@{body}")
        if status != 201:
            break
    assert status == 500 and "database space exceeded" in answer, answer
    assert plane.curl(f"{CONFIGMAPS}/large-0", "-X", "DELETE")[0] == 200


def test_users_and_certificates(tmp_path, etcd):
    """TLS with client certificates is openssl's; the password is etcd's own."""
    etcd = etcd()
    for words in (["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
        etcd.ctl(*words)
    password = tmp_path / "password"
    password.write_text("root:secret\n")
    password.chmod(0o644)
    plane = serve(tmp_path / "a", etcd, "--etcd-user-file", password)
    post(plane, CONFIGMAPS, configmap("a"))
    password.write_text("root:wrong\n")
    refused = ControlPlane(tmp_path / "a", "--etcd-servers", etcd.urls, "--etcd-user-file", password)
    plane.stop()
    refused.launch()
    assert refused.process.wait(PATIENCE_SECONDS) != 0
    assert "authentication failed" in (tmp_path / "a/stderr.txt").read_text()


def test_secrets_are_encrypted_as_kubernetes_does_it(tmp_path, etcd):
    etcd, keys = etcd(), tmp_path / "keys.json"
    write(keys, "one", identity=True)
    keys.chmod(0o644)
    flags = ["--encryption-provider-config", keys]
    plane = serve(tmp_path / "a", etcd, *flags)
    kubectl = Kubectl(plane)
    kubectl("create", "secret", "generic", "s", "--from-literal=word=w")

    def stored():
        return base64.b64decode(etcd.get("/registry/secrets/default/s")[0]["value"])

    assert stored().startswith(b"k8s:enc:aesgcm:v1:one:")
    assert plane.stop() == 0
    # A server that has never seen the object knows as well that its key is an old one.
    write(keys, "two", "one", identity=True)
    plane = serve(tmp_path / "b", etcd, *flags, keys_of=plane)
    kubectl = Kubectl(plane)
    kubectl("replace", "-f", "-", stdin=kubectl("get", "secret", "s", "-o", "json"))
    assert stored().startswith(b"k8s:enc:aesgcm:v1:two:")
    assert kubectl.json("get", "secret", "s")["data"] == {"word": "dw=="}


def test_objects_move_to_a_store_and_back(tmp_path, etcd):
    first = etcd()
    plane = serve(tmp_path / "a", first)
    post(plane, CONFIGMAPS, configmap("a", "kept"))
    post(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", TREES)
    eventually(lambda: post(plane, "/apis/example.com/v1/namespaces/default/trees", {
        "apiVersion": "example.com/v1", "kind": "Tree", "metadata": {"name": "oak"}, "spec": {"height": 12}}))
    made = plane.get(f"{CONFIGMAPS}/a")
    assert plane.stop() == 0
    snapshot = tmp_path / "snapshot.db"
    first.ctl("snapshot", "save", snapshot)
    (tmp_path / "other").mkdir()
    second = Etcd(tmp_path / "other")
    try:
        for number, source in enumerate((["--etcd", first.urls], ["--etcd-snapshot", snapshot])):
            folder = tmp_path / f"moved-{number}"
            folder.mkdir()
            subprocess.run([BIN / "martlet", "store", "import", *source, "--data-dir", folder / "data"], check=True)
            shutil.copytree(plane.data / "pki", folder / "data/pki")
            plane = ControlPlane(folder).start()
            assert plane.get(f"{CONFIGMAPS}/a") == made
            assert plane.get("/apis/example.com/v1/trees")["items"][0]["spec"] == {"height": 12}
            assert plane.stop() == 0
        assert "raise etcd's revision" in fail("export", folder / "data", "--etcd", second.urls)
        for key in ("/registry/configmaps/default/a", "/registry/example.com/trees/default/oak",
                    "/registry/apiextensions.k8s.io/customresourcedefinitions/trees.example.com"):
            assert second.get(key)[0]["value"] == first.get(key)[0]["value"], "byte for byte"
    finally:
        second.stop()
