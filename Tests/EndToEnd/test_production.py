"""examples/production on Martlet and on kube-apiserver, and the production settings of the shared server."""

import base64
import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

from evidence import open_log
from kubectl import Kubectl, kubectl_program
from members import ask, connect
from plane import BIN, hand_over, ordinary_user
from production import EXAMPLE, REJECTED_BY, write_encryption
from upstream import CONTROLLERS, SERVER, MixedCluster, needs_kubernetes
from waiting import eventually

PASSWORD = "correct-horse-battery-staple"
ALICE = ("--as=alice", "--as-group=team-a", "--namespace=team-a")
WEB = yaml.safe_load((EXAMPLE / "web.yaml").read_text())


def audited(folder, resource, name):
    """The event of an object's creation."""

    def find():
        events = map(json.loads, (folder / "audit.log").read_bytes().split(b"\n")[:-1])
        for event in events:
            target = [event.get("objectRef", {}).get(key) for key in ("resource", "name", "subresource")]
            if event["verb"] == "create" and target == [resource, name, None]:
                return event
        return None

    return eventually(find)


def check_secrets(kubectl, folder, store):
    kubectl("create", "secret", "generic", "database-login", f"--from-literal=password={PASSWORD}")
    encoded = kubectl.json("get", "secret", "database-login")["data"]["password"]
    assert base64.b64decode(encoded).decode() == PASSWORD
    assert audited(folder, "secrets", "database-login")["level"] == "Metadata"
    assert encoded not in (folder / "audit.log").read_text()
    stored = b"".join(file.read_bytes() for file in store.iterdir())
    assert (b"database-login" in stored, PASSWORD.encode() in stored) == (True, False)


def check_admission(kubectl, folder):
    def try_pod(*flags, spec=None, **container):
        valid = WEB["spec"]["template"]["spec"]
        spec = valid | {"containers": [valid["containers"][0] | container]} | (spec or {})
        pod = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "one"}, "spec": spec})
        return kubectl.run(*flags, "create", "--dry-run=server", "--validate=false", "-f-", stdin=pod).stderr

    # kube-apiserver loads policies in the background.
    eventually(lambda: "image web:latest needs a digest" in try_pod(*ALICE, image="web:latest"))
    assert "image host:5000/web needs a digest" in try_pod(*ALICE, image="host:5000/web")
    assert "image setup needs a digest" in try_pod(spec={"initContainers": [{"name": "i", "image": "setup"}]})
    assert try_pod(*ALICE, image="web@sha256:" + "0" * 64) == ""
    assert 'violates PodSecurity "restricted' in try_pod(*ALICE, securityContext={})
    assert 'violates PodSecurity "baseline' in try_pod(spec={"hostNetwork": True})
    assert try_pod("--namespace=kube-system", spec={"hostNetwork": True}, image="web") == ""
    assert "exceeded quota: team" in try_pod(*ALICE, resources={"requests": {"cpu": "21"}})
    assert "Forbidden" in kubectl.run(*ALICE, "delete", "quota", "team").stderr
    assert audited(folder, "deployments", "web")["impersonatedUser"]["username"] == "alice"
    assert audited(folder, "rolebindings", "team")["requestObject"]["roleRef"]["name"] == "edit"

    kubectl("run", "older", "--image=web", "--namespace=kube-system")
    everywhere = '{"spec": {"matchResources": null}}'
    kubectl("patch", "validatingadmissionpolicybinding", "versioned-images", "--type=merge", "-p", everywhere)
    eventually(lambda: "needs a digest" in try_pod("--namespace=kube-system", image="web"))
    kubectl("label", "pod", "older", "still=writable", "--namespace=kube-system")


def test_the_readme_works_for_an_ordinary_user(tmp_path):
    key, serve, deploy, rejected, _ = re.findall(r"(?m)(?:^    .*\n)+", (EXAMPLE / "README.md").read_text())
    folder = shutil.copytree(EXAMPLE, tmp_path / "production")
    if user := ordinary_user():
        hand_over(folder, user["user"])
    environment = {"HOME": str(folder), "PATH": f"{BIN}:{kubectl_program().parent}:{os.defpath}"}
    options = {"cwd": folder, "env": environment, "text": True, **user}

    def run(commands):
        return subprocess.run(["sh", "-ec", commands], capture_output=True, timeout=300, **options)

    without_key = run("martlet serve --listen 127.0.0.1:0 --encryption-provider-config encryption.template.yaml")
    assert without_key.returncode == 64 and "base64" in without_key.stderr
    assert run(key).returncode == 0
    assert (folder / "encryption.yaml").stat().st_mode & 0o777 == 0o600
    assert "exist" in run(key).stderr

    with open_log(tmp_path / "stderr.txt") as log:
        words = ["sh", "-ec", serve.replace("martlet serve", "exec martlet serve")]
        server = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=log, **options)
    try:
        assert server.stdout.readline().startswith("ready ")
        done = run(deploy + rejected)
        assert "successfully rolled out" in done.stdout, done.stderr
        assert done.returncode == 1 and "image nginx:latest needs a digest" in done.stderr
        kubectl = Kubectl(folder / "martlet-data/admin.kubeconfig")
        check_admission(kubectl, folder)
        check_secrets(kubectl, folder, folder / "martlet-data/log")
        eventually(lambda: list(folder.glob("snapshots/*.snap.gz")))
    finally:
        server.kill()
        server.wait()


@needs_kubernetes
def test_the_files_mean_the_same_to_kubernetes(tmp_path):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    write_encryption(tmp_path)
    settings = yaml.safe_load(re.sub("/(etc|var/log)/martlet", str(tmp_path), (EXAMPLE / "config.yaml").read_text()))
    for own in ("listen", "snapshot-interval", "snapshot-dir", "snapshot-retention"):
        del settings[own]
    cluster = MixedCluster(tmp_path)
    try:
        cluster.use(SERVER, "kubernetes", *(f"--{name}={value}" for name, value in settings.items()))
        cluster.use(CONTROLLERS, "kubernetes")
        kubectl = Kubectl(tmp_path / "admin.conf")
        kubectl("apply", "-f", str(EXAMPLE / "image-policy.yaml"), "-f", str(EXAMPLE / "team.yaml"))
        cluster.until(lambda: cluster.get("/api/v1/namespaces/team-a/resourcequotas/team")["status"]["used"])
        cluster.until(lambda: kubectl(*ALICE, "apply", "-f", str(EXAMPLE / "web.yaml")))
        cluster.until(lambda: len(cluster.get("/api/v1/namespaces/team-a/pods")["items"]) == 2)
        status = cluster.until(lambda: kubectl.json("get", "validatingadmissionpolicy", "versioned-images")["status"])
        assert status["typeChecking"] == {}
        check_admission(kubectl, tmp_path)
        check_secrets(kubectl, tmp_path, tmp_path / "etcd-0/member/wal")
    finally:
        cluster.close()


def test_the_shared_server_audits_and_encrypts(plane):
    kubectl = Kubectl(plane)
    check_secrets(kubectl, plane.folder, plane.data / "log")
    kubectl("run", "untagged", "--image=web")
    annotations = audited(plane.folder, "pods", "untagged")["annotations"]
    assert "image web needs a digest" in annotations["validation.policy.admission.k8s.io/validation_failure"]


@pytest.mark.parametrize(("guard", "message"), [("policy", "Policy 'every-write'"), ("webhook", 'hook "every-write')])
def test_the_shared_server_checks_common_writes(plane, guard, message):
    for method, path, name, body in [
        ("POST", "/api/v1/namespaces/default/configmaps", "one", {}),
        ("POST", "/api/v1/namespaces/default/pods", "one", WEB["spec"]["template"]),
        ("POST", "/apis/apps/v1/namespaces/default/deployments", "one", WEB),
        ("PUT", "/api/v1/namespaces/default", "default", {}),
    ]:
        metadata = {"name": name, "labels": {REJECTED_BY: guard}}
        status, response = ask(connect(plane), method, path, body | {"metadata": metadata})
        assert 400 <= status < 500 and message in response["message"], response
