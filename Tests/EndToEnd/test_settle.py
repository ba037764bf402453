"""`martlet settle`, on Martlet and on Kubernetes' own API server."""

import contextlib
import http.server
import itertools
import json
import pathlib
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

import pytest

from certificates import make_authority
from kubectl import Kubectl
from moving import Cluster, Object, is_ready
from plane import BIN, ControlPlane
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

CORE = "/api/v1/namespaces/default"
GROUP = "/apis/example.com/v1/namespaces/default"
DEFINITION = {
    "metadata": {"name": "ponds.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "ponds", "kind": "Pond"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
            }
        ],
    },
}
#: Long enough for a busy machine to list everything, and to send the next write.
RESTLESS = ("--for=5s", "--timeout=12s")


class Site(Cluster):
    kubeconfig: pathlib.Path

    def settle(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [BIN / "martlet", "settle", "--kubeconfig", self.kubeconfig, *words]
        return subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS)


@pytest.fixture(scope="module", params=["martlet", pytest.param("kubernetes", marks=needs_kubernetes)])
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp(request.param)
    with contextlib.ExitStack() as stack:
        if request.param == "martlet":
            plane = ControlPlane(folder, "--simulated-nodes", "2").start()
            stack.callback(plane.stop)
        else:
            plane = MixedCluster(folder)
            stack.callback(plane.close)
            plane.use(SERVER, "kubernetes")
        site = Site(plane)
        site.kubeconfig = plane.kubeconfig if request.param == "martlet" else folder / "admin.conf"
        yield site


@contextlib.contextmanager
def repeating(write: Callable[[int], object]) -> Iterator[None]:
    stopped = threading.Event()

    def run() -> None:
        for number in itertools.takewhile(lambda _: not stopped.wait(0.1), itertools.count()):
            write(number)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def test_it_names_what_keeps_changing_and_no_value_of_a_secret(site: Site) -> None:
    site.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", DEFINITION)
    eventually(
        lambda: site.must(
            "POST",
            f"{GROUP}/ponds",
            {"apiVersion": "example.com/v1", "kind": "Pond", "metadata": {"name": "a"}, "status": {"conditions": []}},
        )
    )
    site.must("POST", f"{CORE}/secrets", {"metadata": {"name": "key"}})

    def write(number: int) -> None:
        conditions = [{"type": "Ready", "status": str(number % 2 == 0)}, {"type": "Full", "status": "False"}]
        site.must("PATCH", f"{GROUP}/ponds/a?fieldManager=writer-{number % 2}", {"status": {"conditions": conditions}})
        site.must(
            "PATCH",
            f"{CORE}/secrets/key",
            {"metadata": {"annotations": {"copy": f"sesame{number}"}}, "stringData": {"password": f"sesame{number}"}},
        )
        made = site.must(
            "POST",
            f"{CORE}/configmaps?fieldManager=maker",
            {"metadata": {"generateName": "again-"}, "data": {"a": "b"}},
        )
        site.must("DELETE", f"{CORE}/configmaps/{made['metadata']['name']}")

    with repeating(write):
        text, result = site.settle(*RESTLESS), site.settle(*RESTLESS, "--json")
        assert site.settle("--namespace=kube-public", "--for=1s").returncode == 0
        ignored = ["--ignore=Secret/key", "--ignore=ConfigMap", "--ignore=.status.conditions[*].status"]
        assert site.settle("--namespace=default", "--for=1s", *ignored).returncode == 0
    assert "written by" not in text.stdout and "Not checked: authors, and empty or rejected writes" in text.stdout
    assert (text.returncode, result.returncode) == (1, 1), text.stderr + result.stderr
    assert '.status.conditions[type="Ready"].status alternates between "False" and "True"' in text.stdout
    assert ".data.password changes (values hidden)" in text.stdout
    assert not any(word in text.stdout + result.stdout for word in ("sesame", "c2VzYW1l"))
    found: dict[str, Object] = {one["kind"]: one for one in json.loads(result.stdout)["changing"]}
    assert found.keys() == {"Pond", "Secret", "ConfigMap"}
    assert found["Pond"]["managers"] == ["writer-0", "writer-1"] and len(found["Pond"]["fields"]) == 1
    assert (found["ConfigMap"]["name"], found["ConfigMap"]["managers"]) == ("again-*", ["maker"])
    assert min(found["ConfigMap"]["creations"], found["ConfigMap"]["deletions"], found["Pond"]["changes"]) >= 2


def test_leases_events_and_heartbeats_do_not_count(site: Site) -> None:
    lease = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    site.must("POST", lease, {"metadata": {"name": "a"}})
    site.must("POST", "/api/v1/nodes", {"metadata": {"name": "own"}})

    def write(number: int) -> None:
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + number))
        site.must("PATCH", f"{lease}/a", {"spec": {"holderIdentity": str(number)}})
        site.must(
            "POST", f"{CORE}/events", {"metadata": {"name": f"e{number}"}, "involvedObject": {"namespace": "default"}}
        )
        site.must(
            "PATCH",
            "/api/v1/nodes/own/status",
            {"status": {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now}]}},
        )

    with repeating(write):
        done = site.settle("--for=2s", "--json")
    site.must("DELETE", "/api/v1/nodes/own")
    assert done.returncode == 0 and json.loads(done.stdout)["atRest"], done.stdout + done.stderr


def test_it_replaces_a_sleep(tmp_path: pathlib.Path) -> None:
    site = Site(ControlPlane(tmp_path, "--simulated-nodes", "2").start())
    site.kubeconfig = site.plane.kubeconfig
    site.create(
        "db", "10m", replicas=8, kind="statefulsets", annotations={"simulated.martlet.dev/start-delay": "300ms"}
    )
    assert site.settle("--for=5s").stdout.startswith("At rest: ")
    assert sum(map(is_ready, site.pods())) == 8


def test_it_needs_fewer_open_files_than_there_are_kinds(site: Site) -> None:
    command = ["prlimit", "--nofile=32", BIN / "martlet", "settle", "--kubeconfig", site.kubeconfig, "--for=1s"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0 and "between two lists" not in done.stdout, done.stdout + done.stderr


def test_a_gateway_needs_no_http2_and_its_watches_can_be_left_out(tmp_path: pathlib.Path) -> None:
    documents = {
        "/apis": {"groups": []},
        "/api/v1": {"resources": [{"name": "pods", "kind": "Pod", "verbs": ["list", "watch"]}]},
        "/api/v1/pods": {"apiVersion": "v1", "kind": "PodList", "metadata": {"resourceVersion": "1"}, "items": []},
    }

    class Gateway(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            found = None if "watch=" in self.path else documents.get(self.path.split("?")[0])
            body = json.dumps(found).encode()
            self.send_response(200 if found else 403)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*make_authority(tmp_path, "gateway"))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Gateway) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cluster = {"server": f"https://127.0.0.1:{server.server_port}", "insecure-skip-tls-verify": True}
        contexts = [{"name": "a", "context": {"cluster": "a"}}]
        config = {"clusters": [{"name": "a", "cluster": cluster}], "contexts": contexts, "current-context": "a"}
        (tmp_path / "config").write_text(json.dumps(config))
        command = [BIN / "martlet", "settle", "--kubeconfig", tmp_path / "config", "--for=1ms"]
        strict = subprocess.run(command, capture_output=True, text=True)
        done = subprocess.run([*command, "--ignore=unreadable"], capture_output=True, text=True)
        server.shutdown()
    assert strict.returncode == 1 and "you may not list or watch pods;" in strict.stderr, strict
    assert done.returncode == 0 and "two lists of pods: you may not watch them" in done.stdout, done


def test_it_says_what_it_cannot_see(site: Site, tmp_path: pathlib.Path) -> None:
    done = site.settle("--namespace=defualt")
    assert done.returncode == 1 and '"defualt" not found' in done.stderr
    assert "--timeout must be longer" in site.settle("--for=1m").stderr

    kubectl = Kubectl(site.kubeconfig)
    config = kubectl.json("config", "view", "--flatten")
    config["users"][0]["user"]["as"] = "viewer"
    viewer = Site(site.plane)
    viewer.kubeconfig = tmp_path / "viewer"
    viewer.kubeconfig.write_text(json.dumps(config))
    assert "you may list nothing" in viewer.settle().stderr
    kubectl("create", "role", "pods", "--verb=list,watch", "--resource=pods")
    kubectl("create", "rolebinding", "pods", "--role=pods", "--user=viewer")
    words = ("-n", "default", "--for=1s")
    done = eventually(lambda: (done := viewer.settle(*words, "--ignore=unreadable")).returncode == 0 and done)
    assert "secrets" in done.stdout and "you may not list them" in done.stdout
    done = viewer.settle(*words)
    assert (done.returncode, done.stdout) == (1, "") and "you may not list or watch configmaps" in done.stderr
    assert done.stderr.endswith("--ignore unreadable\n")


def test_an_extension_server_that_is_down_must_be_left_out(site: Site) -> None:
    spec = {"group": "down.example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 1}
    spec |= {"service": {"namespace": "default", "name": "down"}, "insecureSkipTLSVerify": True}
    services = "/apis/apiregistration.k8s.io/v1/apiservices"
    site.must("POST", services, {"metadata": {"name": "v1.down.example.com"}, "spec": spec})
    try:
        eventually(lambda: "Not watched: down.example.com/v1" in site.settle("--for=1s", "--ignore=unreadable").stdout)
        done = site.settle("--for=1s", "--timeout=12s")
    finally:
        site.must("DELETE", f"{services}/v1.down.example.com")
    assert (done.returncode, done.stdout) == (1, "") and "could not observe down.example.com/v1" in done.stderr, done
