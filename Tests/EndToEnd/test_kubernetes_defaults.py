"""What Kubernetes' components forbid or leave off by default, and what their flags turn off."""

import json
import subprocess

import pytest

from api_requests import as_user, post
from certificates import make_authority, sign
from machine import Machine
from plane import API_ONLY, ControlPlane
from server_output import said
from waiting import eventually

CORE, APPS, BATCH = (f"/{version}/namespaces/default" for version in ("api/v1", "apis/apps/v1", "apis/batch/v1"))
LABELS = {"a": "b"}
PLAIN = {"name": "a", "image": "a"}
PRIVILEGED = {"name": "b", "image": "a", "securityContext": {"privileged": True}}
BANNED = [
    {"containers": [PRIVILEGED]},
    {"containers": [PLAIN], "initContainers": [PRIVILEGED]},
    {"containers": [PLAIN], "hostNetwork": True, "securityContext": {"windowsOptions": {"hostProcess": True}}},
]


def workloads(name, spec):
    """An object of each kind that has a pod's spec, by the path of its collection."""
    template = {"metadata": {"labels": LABELS}, "spec": spec}
    selecting = {"spec": {"selector": {"matchLabels": LABELS}, "template": template}}
    job = {"spec": {"template": {"spec": spec | {"restartPolicy": "Never"}}}}
    bodies = {
        f"{CORE}/pods": {"spec": spec},
        f"{CORE}/podtemplates": {"template": template},
        f"{CORE}/replicationcontrollers": {"spec": {"template": template}},
        **{f"{APPS}/{kind}": selecting for kind in ("deployments", "replicasets", "daemonsets", "statefulsets")},
        f"{BATCH}/jobs": job,
        f"{BATCH}/cronjobs": {"spec": {"schedule": "* * * * *", "jobTemplate": job}},
    }
    return {path: {"metadata": {"name": name}, **body} for path, body in bodies.items()}


def restart(plane, *flags):
    assert plane.stop() == 0
    plane.flags = flags
    plane.start()


def test_privileged_containers_can_be_banned(tmp_path):
    def is_banned(method, path, body):
        status, answer = as_user(plane, "admin", method, path, body)
        assert status < 300 or (status == 422 and "disallowed by cluster policy" in answer["message"]), answer
        return status == 422

    flags = (*API_ONLY, "--disable-admission-plugins=ServiceAccount")
    plane = ControlPlane(tmp_path, *flags).start()
    for number, spec in enumerate(BANNED):
        for path, body in workloads(f"old-{number}", spec).items():
            post(plane, path, body)
    restart(plane, *flags, "--allow-privileged=false")
    for number, spec in enumerate(BANNED):
        for path, body in workloads("new", spec).items():
            assert is_banned("POST", path, body), path
            old = f"{path}/old-{number}"
            assert is_banned("PATCH", old, {"metadata": {"labels": {"c": "d"}}}) == ("statefulsets" not in path), path
            assert "podtemplates" in path or not is_banned("PATCH", f"{old}/status", {"status": {}})
            assert not is_banned("DELETE", old, None)
    allowed = {"containers": [PLAIN | {"securityContext": {"privileged": False}}]}
    for path, body in workloads("new", allowed).items():
        post(plane, path, body)
    assert is_banned("PATCH", f"{CORE}/pods/new/ephemeralcontainers", {"spec": {"ephemeralContainers": [PRIVILEGED]}})
    assert is_banned("PATCH", f"{APPS}/statefulsets/new", {"spec": {"template": {"spec": BANNED[0]}}})
    assert plane.stop() == 0


def test_nothing_acts_on_disabled_resources_and_other_work_continues(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    disabled = {path: body for path, body in workloads("a", {"containers": [PLAIN]}).items() if "/pod" not in path}
    for path, body in disabled.items():
        post(plane, path, body)
    entries = "apps/v1=false,batch/v1=false,v1/replicationcontrollers=false,resource.k8s.io/v1=false"
    restart(plane, f"--runtime-config={entries}")

    def waits(path):
        resource = path.rsplit("/", 1)[1]
        return any(resource in line and "what needs it waits" in line for line in said(plane).splitlines())

    eventually(lambda: all(map(waits, disabled)))
    namespace = "/api/v1/namespaces/other"
    post(plane, "/api/v1/namespaces", {"metadata": {"name": "other"}})
    hard = {"pods": "1", "count/jobs.batch": "1"}
    post(plane, f"{namespace}/resourcequotas", {"metadata": {"name": "a"}, "spec": {"hard": hard}})
    eventually(lambda: plane.get(f"{namespace}/resourcequotas/a")["status"]["used"] == {"pods": "0"})
    assert as_user(plane, "admin", "DELETE", namespace)[0] == 200
    eventually(lambda: plane.curl(namespace)[0] == 404)
    restart(plane, *API_ONLY)
    assert plane.get(f"{CORE}/pods")["items"] == []
    for path in disabled:
        [found] = plane.get(path)["items"]
        assert not any(found["status"].values()), found
    assert plane.stop() == 0


def test_tls_12_has_the_cipher_suites_of_go(tmp_path):
    (tmp_path / "data/pki").mkdir(parents=True)
    authority = make_authority(tmp_path / "data/pki", "ca")
    certificate, key = sign(tmp_path, authority, "server", "/CN=a", "subjectAltName=IP:127.0.0.1")
    files = (f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}")
    plane = ControlPlane(tmp_path, *API_ONLY, *files).start()

    def agrees(suites):
        words = ["openssl", "s_client", "-connect", plane.url.removeprefix("https://"), "-tls1_2", "-cipher", suites]
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True).returncode == 0

    ciphers = ("AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305", "AES128-SHA", "AES256-SHA")
    suites = [f"ECDHE-RSA-{cipher}" for cipher in ciphers]
    assert all(map(agrees, suites))
    assert not agrees(":!".join(["ALL", *suites]))
    restart(plane, *API_ONLY, *files, "--tls-cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA")
    assert agrees(":!".join(["ALL", *suites]))
    assert plane.stop() == 0


@pytest.fixture
def machine(tmp_path):
    machine = Machine(tmp_path)
    yield machine
    machine.stop()


def without(flags, *starts):
    return [flag for flag in flags if not flag.startswith(starts)]


def test_the_components_are_as_strict_as_those_of_kubernetes_without_their_flags(machine):
    pki = machine.folder / "pki"

    def status(port, path, *flags, user=None):
        pair = ["--cert", f"{pki}/{user}.crt", "--key", f"{pki}/{user}.key"] if user else []
        words = ["curl", "-sko/dev/null", "-w%{http_code}", *pair, *flags, f"https://127.0.0.1:{port}{path}"]
        return int(subprocess.run(words, capture_output=True).stdout)

    def create(path, body):
        return status(machine.port, path, "-HContent-Type: application/json", "-d", json.dumps(body), user="admin")

    flags = without(machine.server_flags(), "--allow-privileged", "--enable-bootstrap", "--requestheader-username")
    machine.start("kube-apiserver", *flags)
    eventually(lambda: machine.healthy(machine.port, "/readyz"))
    flags = without(machine.controller_flags(), "--authentication-", "--authorization-", "--root-ca-file")
    machine.start("kube-controller-manager", *flags, f"--secure-port={machine.controllers}")

    assert create(f"{CORE}/podtemplates", {"metadata": {"name": "a"}, "template": {"spec": BANNED[0]}}) == 422
    token = {"token-id": "abcdef", "token-secret": "0123456789abcdef", "usage-bootstrap-authentication": "true"}
    secret = {"metadata": {"name": "bootstrap-token-abcdef"}, "type": "bootstrap.kubernetes.io/token"}
    assert create("/api/v1/namespaces/kube-system/secrets", secret | {"stringData": token}) == 201
    assert status(machine.port, "/api", "-HAuthorization: Bearer abcdef.0123456789abcdef") == 401
    assert status(machine.port, "/api", "-HX-Remote-User: a", user="front-proxy-client") == 401

    published = eventually(lambda: machine.kubectl.json("get", "configmap", "kube-root-ca.crt"))
    assert published["data"]["ca.crt"] == (pki / "ca.crt").read_text()
    machine.authority.issue(pki / "monitor", "CN=monitor,O=system:monitoring")
    assert status(machine.port, "/metrics", user="monitor") == 200
    assert [status(machine.controllers, "/metrics", user=user) for user in ("admin", "monitor")] == [200, 403]
