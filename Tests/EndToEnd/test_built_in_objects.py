"""The objects that every cluster has, the server's health and its metrics, as clients find them."""
import json
import re
import subprocess

from members import Members
from plane import ControlPlane
from waiting import eventually

DEFAULT = "/api/v1/namespaces/default"
ENDPOINTS = f"{DEFAULT}/endpoints/kubernetes"
SLICE = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes"
CONFIGURATION = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"


def addresses(plane):
    """Where the service `kubernetes` leads, as its endpoints say."""
    return {(address["ip"], port["port"]) for subset in plane.get(ENDPOINTS)["subsets"]
            for address in subset["addresses"] for port in subset["ports"]}


def test_clients_find_what_every_cluster_has(plane):
    for path in ["/apis/networking.k8s.io/v1/servicecidrs/kubernetes",
                 "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/catch-all",
                 "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/exempt",
                 "/apis/networking.k8s.io/v1/ipaddresses/10.0.0.1", CONFIGURATION]:
        eventually(lambda: plane.curl(path)[0] == 200)
    services = plane.get("/apis/apiregistration.k8s.io/v1/apiservices")["items"]
    assert {"v1.", "v1.apps", "v1.rbac.authorization.k8s.io"} <= {s["metadata"]["name"] for s in services}
    assert all(s["status"]["conditions"][0]["status"] == "True" for s in services)
    statuses = eventually(lambda: plane.get("/api/v1/componentstatuses")["items"])
    assert {s["metadata"]["name"]: s["conditions"][0]["status"] for s in statuses} == {
        "controller-manager": "True", "etcd-0": "True", "scheduler": "True"}


def test_what_is_deleted_comes_back(plane):
    port = int(plane.url.rsplit(":", 1)[1])
    paths = [ENDPOINTS, SLICE, f"{DEFAULT}/services/kubernetes", CONFIGURATION]
    before = {path: eventually(lambda: plane.get(path))["metadata"]["uid"] for path in paths}
    for path in paths:
        assert plane.curl(path, "-X", "DELETE")[0] == 200
    for path in paths:
        assert eventually(lambda: plane.get(path))["metadata"]["uid"] != before[path]
    assert {found for _, found in addresses(plane)} == {port}
    assert plane.get(f"{DEFAULT}/services/kubernetes")["spec"]["clusterIP"] == "10.0.0.1"


def test_a_cluster_keeps_the_range_of_its_services(tmp_path):
    """Also its certificate names the address of the service `kubernetes`, whatever the flag says."""
    plane = ControlPlane(tmp_path, "--service-cluster-ip-range", "10.7.0.0/24").start()
    assert plane.stop() == 0
    plane.flags = ("--service-cluster-ip-range", "10.8.0.0/16")
    plane.start()
    service = {"metadata": {"name": "s"}, "spec": {"ports": [{"port": 80}]}}
    status, made = plane.curl(f"{DEFAULT}/services", "-H", "Content-Type: application/json",
                              "-d", json.dumps(service))
    assert status == 201, made
    assert json.loads(made)["spec"]["clusterIP"].startswith("10.7.0.")
    certificate = subprocess.run(["openssl", "x509", "-noout", "-text", "-in", plane.data / "pki/server.crt"],
                                 capture_output=True, text=True, check=True).stdout
    assert "IP Address:10.7.0.1" in certificate
    assert "--service-cluster-ip-range 10.8.0.0/16 is ignored" in (tmp_path / "stderr.txt").read_text()
    assert plane.stop() == 0


def test_the_endpoints_are_those_of_the_members_that_live(tmp_path):
    members = Members(tmp_path).start()
    ports = {plane.url: int(plane.url.rsplit(":", 1)[1]) for plane in members.planes}
    first, second, third = members.planes
    eventually(lambda: {port for _, port in addresses(first)} == set(ports.values()))
    third.kill()
    eventually(lambda: {port for _, port in addresses(first)} == {ports[first.url], ports[second.url]})
    assert all(status == 0 for status in members.stop())


def test_health_has_single_checks(plane):
    status, text = plane.curl("/livez?verbose")
    first, hooks, last = re.fullmatch(
        r"((?:\[\+\]\w+ ok\n)+)((?:\[\+\]poststarthook/\S+ ok\n)+)(.*)", text, re.DOTALL).groups()
    assert (status, first) == (200, "[+]ping ok\n[+]log ok\n[+]etcd ok\n")
    assert "[+]poststarthook/rbac/bootstrap-roles ok\n" in hooks
    assert last == "[+]autoregister-completion ok\n[+]poststarthook/apiservice-openapi-controller ok\nlivez check passed\n"
    status, text = plane.curl("/readyz?verbose&exclude=etcd")
    assert status == 200
    assert "[+]etcd excluded: ok\n" in text and "[+]shutdown ok\n" in text
    assert plane.curl("/readyz/informer-sync") == (200, "ok")
    assert "/readyz/etcd" in plane.get("/")["paths"]


def test_metrics_have_what_dashboards_and_alerts_read(plane):
    names = ["apiserver_request_total", "apiserver_request_duration_seconds_bucket",
             "apiserver_request_sli_duration_seconds_bucket", "apiserver_current_inflight_requests",
             "apiserver_longrunning_requests", "apiserver_client_certificate_expiration_seconds_bucket",
             "workqueue_adds_total", "workqueue_depth", "workqueue_queue_duration_seconds_bucket",
             "scheduler_schedule_attempts_total", "scheduler_scheduling_attempt_duration_seconds_bucket",
             "etcd_disk_wal_fsync_duration_seconds_bucket", "etcd_disk_backend_commit_duration_seconds_bucket",
             "etcd_mvcc_db_total_size_in_bytes", "process_cpu_seconds_total", "process_resident_memory_bytes",
             "process_open_fds", "process_max_fds", "process_start_time_seconds", "kubernetes_build_info"]
    watching = subprocess.Popen(
        ["curl", "-skN", "-H", "Authorization: Bearer admin-token",
         f"{plane.url}/api/v1/namespaces?watch=true"], stdout=subprocess.PIPE)
    assert watching.stdout.readline()
    _, text = plane.curl("/metrics")
    watching.kill()
    watching.wait()
    values = dict(re.findall(r"^(\w+)(?:\{[^}]*\})? (\S+)$", text, re.MULTILINE))
    assert [name for name in names if name not in values] == []
    for name in ["etcd_disk_wal_fsync_duration_seconds_count", "etcd_disk_backend_commit_duration_seconds_count",
                 "process_open_fds", "process_max_fds", "process_start_time_seconds"]:
        assert float(values[name]) > 0, name
