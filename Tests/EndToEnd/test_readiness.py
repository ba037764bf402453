"""A server is ready while it can serve: not when it is cut off, but during elections and with a full store."""

import json
import queue
import re
import signal
import subprocess

import grpc
import pytest
import websocket

import bulk_service
import web_sockets
from bulk_service import bulk as bulk
from disks import small_disk
from kubectl import Kubectl
from members import COLLECTION, Members, ask, connect
from plane import ControlPlane
from raw_client import Client
from server_output import metric, said
from waiting import PATIENCE_SECONDS, eventually

API_ONLY = "--disable=controllers,scheduler"
WATCH = f"{COLLECTION}?watch=1"


def watch(plane, query=""):
    connection = connect(plane, PATIENCE_SECONDS)
    connection.request("GET", WATCH + query, headers={"Authorization": "Bearer admin-token"})
    return connection.getresponse()


def create(plane, text=""):
    return ask(connect(plane), "POST", COLLECTION, {"metadata": {"generateName": "m-"}, "data": {"a": text}})


def check_watches_end_and_resume(plane, bulk, cut, mend):
    version = create(plane)[1]["metadata"]["resourceVersion"]
    since = f"&resourceVersion={version}"
    response = watch(plane, since)
    assert response.status == 200
    socket = web_sockets.connect(plane, WATCH + since, "base64.binary.k8s.io")
    with bulk_service.connect(plane) as channel:
        request = bulk.FollowRequest(selections=[bulk_service.selection(bulk, "configmaps")])
        following = bulk.Stub(channel).Follow(request, timeout=5 * PATIENCE_SECONDS)
        next(following)
        cut()
        assert response.read() == b""
        assert socket.recv_data(control_frame=True)[0] == websocket.ABNF.OPCODE_CLOSE
        for call in (following, bulk.Stub(channel).Follow(request)):
            with pytest.raises(grpc.RpcError) as failure:
                list(call)
            assert failure.value.code() == grpc.StatusCode.UNAVAILABLE
    assert [watch(plane, query).status for query in ("", since)] == [429, 429]
    command = ["nghttp", "-v", "-H", "authorization: Bearer admin-token", plane.url + WATCH]
    assert "recv GOAWAY" in subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert [plane.curl(path)[0] for path in ("/readyz", "/livez", f"{COLLECTION}?resourceVersion=0")] == [500, 200, 200]
    assert metric(plane, "martlet_store_cut_off") == 1
    eventually(lambda: "ends its watches" in said(plane))

    mend()
    eventually(lambda: plane.curl("/readyz")[0] == 200 and create(plane, "after")[0] == 201)
    assert json.loads(watch(plane, since).readline())["object"]["data"] == {"a": "after"}


@pytest.mark.clients("nghttp2-client")
def test_watches_survive_an_election_and_end_without_quorum(tmp_path, bulk):
    members = Members(tmp_path, 3, API_ONLY).start()
    leader = members.planes[members.leader()]
    plane, other = (one for one in members.planes if one is not leader)
    response = watch(plane)
    leader.kill()
    readiness = set()

    def is_elected():
        readiness.add(plane.curl("/readyz")[0])
        return any(metric(one, "etcd_server_is_leader") for one in (plane, other))

    eventually(is_elected)
    eventually(lambda: create(plane)[0] == 201)
    assert readiness == {200}
    assert json.loads(response.readline())["type"] == "ADDED"
    send = other.process.send_signal
    check_watches_end_and_resume(plane, bulk, lambda: send(signal.SIGSTOP), lambda: send(signal.SIGCONT))


def test_a_member_without_quorum_sends_its_bulk_clients_away(tmp_path, bulk):
    members = Members(tmp_path, 3, API_ONLY).start()
    plane, *others = members.planes
    create = bulk.Create(object=b'{"metadata": {"generateName": "m-"}}')
    batch = bulk_service.batch(bulk, [bulk.Operation(target=bulk_service.target(bulk, ""), create=create)])
    batches = queue.Queue()
    idle = Client(plane, "admin", window=1 << 16).write_batch()
    with bulk_service.connect(plane) as channel:
        results = bulk.Stub(channel).Submit(iter(batches.get, None), timeout=5 * PATIENCE_SECONDS)
        batches.put(batch)
        assert next(results).outcomes[0].code == 201
        for other in others:
            other.kill()
        eventually(lambda: "ends its watches" in said(plane))
        batches.put(batch)
        with pytest.raises(grpc.RpcError) as failure:
            next(results)
        batches.put(None)
        assert failure.value.code() == grpc.StatusCode.UNAVAILABLE
    idle.wait_for_goaway(PATIENCE_SECONDS)


@pytest.mark.clients("nghttp2-client")
def test_watches_end_without_etcd(tmp_path, bulk, etcd):
    server = etcd()
    plane = ControlPlane(tmp_path, API_ONLY, "--etcd-servers", server.urls).start()
    check_watches_end_and_resume(plane, bulk, server.kill, server.start)


def test_history_is_compacted_although_no_leader_lasts(tmp_path):
    members = Members(tmp_path, 3, API_ONLY, "--etcd-compaction-interval=3s").start()
    plane = members.planes[0]
    version = create(plane)[1]["metadata"]["resourceVersion"]
    create(plane)

    def is_compacted():
        plane.curl("/martlet/store/leader", "-XPOST")
        return plane.curl(f"{COLLECTION}?resourceVersion={version}&resourceVersionMatch=Exact")[0] == 410

    eventually(is_compacted)


def test_an_administrator_stops_the_workloads_of_a_full_store(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes=1", "--quota-backend-bytes=900000").start()
    kubectl = Kubectl(plane)
    kubectl("create", "deployment", "culprit", "--image=a")
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "a"}]}}
    agent = {"metadata": {"name": "agent"}, "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": template}}
    assert ask(connect(plane), "POST", "/apis/apps/v1/namespaces/default/daemonsets", agent)[0] == 201

    def phases():
        return [pod["status"]["phase"] for pod in plane.get("/api/v1/namespaces/default/pods")["items"]]

    eventually(lambda: phases() == ["Running"] * 2)
    assert [create(plane, "x" * size)[0] for size in (1_000_000, 1)] == [201, 500]
    assert plane.curl("/readyz")[0] == 200
    kubectl("scale", "deployment", "culprit", "--replicas=0")
    kubectl("patch", "daemonset", "agent", "-p", '{"spec":{"template":{"spec":{"nodeSelector":{"no":"node"}}}}}')
    eventually(lambda: not phases())
    kubectl("cordon", "-l", "kubernetes.io/hostname")
    kubectl("create", "quota", "stop", "--hard=count/configmaps=1")
    eventually(lambda: plane.get("/api/v1/namespaces/default/resourcequotas/stop")["status"]["used"])
    assert metric(plane, "martlet_store_full") == 1


def test_a_loop_of_updates_does_not_fill_the_disk(tmp_path):
    with small_disk(tmp_path / "data", 12):
        plane = ControlPlane(tmp_path, API_ONLY).start()
        assert metric(plane, "etcd_server_quota_backend_bytes") == 4 << 20
        path = f"{COLLECTION}/{create(plane, 'x' * 100_000)[1]['metadata']['name']}"
        connection = connect(plane)
        # A debug build is slow with large JSON.
        headers = {
            "Authorization": "Bearer admin-token",
            "Content-Type": "application/merge-patch+json",
            "Accept": "application/vnd.kubernetes.protobuf",
        }
        for number in range(160):
            connection.request("PATCH", path, json.dumps({"metadata": {"labels": {"n": str(number)}}}), headers)
            response = connection.getresponse()
            body = response.read()
            assert response.status == 200, body
        assert metric(plane, "martlet_store_early_compactions_total") > 0
        eventually(lambda: "compacted early" in said(plane))
        assert plane.stop() == 0


def test_metrics_count_encrypted_and_custom_objects_once(plane):
    def values(series):
        return [int(value) for value in re.findall(rf"\n{re.escape(series)} (\d+)", plane.curl("/metrics")[1])]

    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "reports", "kind": "Report"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
        ],
    }
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    assert (
        ask(connect(plane), "POST", definitions, {"metadata": {"name": "reports.example.com"}, "spec": spec})[0] == 201
    )
    counted = 'apiserver_storage_objects{resource="reports.example.com"}'
    eventually(lambda: values(counted) == [0])
    report = {"apiVersion": "example.com/v2", "kind": "Report", "metadata": {"name": "r"}, "text": "x" * 50_000}
    assert ask(connect(plane), "POST", "/apis/example.com/v2/reports", report)[0] == 201
    assert ask(connect(plane), "POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "s"}})[0] == 201
    assert values(counted) == [1]
    assert 50_000 < values('apiserver_resource_size_estimate_bytes{group="example.com",resource="reports"}')[0] < 51_000
    secrets = plane.get("/api/v1/secrets")["items"]
    assert values('apiserver_resource_objects{group="",resource="secrets"}') == [len(secrets)]
    assert ask(connect(plane), "DELETE", f"{definitions}/reports.example.com")[0] == 200
    eventually(lambda: values(counted) == [])
