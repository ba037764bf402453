"""The demo of tools/run, with audit and encryption: controllers, encodings and a strategy swap, without kubectl."""

import json
import shutil
import subprocess

import pytest
import yaml
from members import ask, connect
from plane import BIN, ROOT, STRATEGIES, ControlPlane
from production import audit_and_encryption
from waiting import eventually

SHOP = "/api/v1/namespaces/shop"
API = "/apis/apps/v1/namespaces/shop/deployments/api"
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
PROTOBUF = "application/vnd.kubernetes.protobuf"


def apply_demo(plane):
    return subprocess.check_output([ROOT / "tools/demo", BIN / "martlet", plane.kubeconfig], text=True)


def patch(plane, path, spec):
    flags = ["-XPATCH", "-H", "Content-Type: application/merge-patch+json", "-d", json.dumps({"spec": spec})]
    status, response = plane.curl(path, *flags)
    assert status == 200, response


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    folder = tmp_path_factory.mktemp("demo")
    plane = ControlPlane(folder, "--simulated-nodes=12", *audit_and_encryption(folder)).start()
    assert "statefulset/orders" in apply_demo(plane)
    yield plane
    assert plane.stop() == 0


def test_the_controllers_bring_the_shop_up(demo):
    claims = demo.get(f"{SHOP}/persistentvolumeclaims")["items"]
    assert claims and all(claim["status"]["phase"] == "Bound" for claim in claims)
    replicas = demo.get(API)["spec"]["replicas"]
    eventually(lambda: len(demo.get(f"{SHOP}/endpoints/api")["subsets"][0]["addresses"]) == replicas)
    eventually(lambda: demo.get("/apis/apps/v1/namespaces/shop/daemonsets/logs")["status"]["numberReady"] == 12)


def test_yaml_is_converted_sent_as_protobuf_and_read_as_yaml(demo, tmp_path):
    text = "{apiVersion: v1, kind: Secret, metadata: {name: encoded}, stringData: {city: Zürich}}"
    subprocess.run([BIN / "martlet-wire", "encode", "-f", "-", "-o", tmp_path / "in"], input=text.encode(), check=True)
    headers = ["-H", f"Content-Type: {PROTOBUF}", "-H", f"Accept: {PROTOBUF}"]
    assert demo.curl(f"{SHOP}/secrets", *headers, "--data-binary", f"@{tmp_path}/in", "-o", tmp_path / "out")[0] == 201
    created = yaml.safe_load(subprocess.check_output([BIN / "martlet-wire", "decode", "-f", tmp_path / "out"]))
    status, read = demo.curl(f"{SHOP}/secrets/encoded", "-H", "Accept: application/yaml")
    assert status == 200 and read.startswith("apiVersion: v1\n")
    assert yaml.safe_load(read) == created and created["data"] == {"city": "WsO8cmljaA=="}


def test_a_swapped_strategy_places_the_next_pods(demo):
    def nodes_with(strategy):
        patch(demo, POLICY, {"strategy": strategy})
        eventually(lambda: demo.get(POLICY)["status"]["active"]["id"] == strategy)
        container = {"name": "main", "image": "main:1", "resources": {"requests": {"cpu": "10m", "memory": "1Mi"}}}
        pod = {"metadata": {"name": strategy}, "spec": {"containers": [container]}}
        assert ask(connect(demo), "POST", f"{SHOP}/pods", pod)[0] == 201
        return eventually(lambda: demo.get(f"{SHOP}/pods/{strategy}")["spec"]["nodeName"])

    deployments = "/apis/apps/v1/deployments"
    eventually(lambda: all(one["status"]["replicas"] == one["status"]["readyReplicas"]
                           for one in demo.get(deployments)["items"]))
    assert nodes_with("bin-packing") != nodes_with("spread")


@pytest.mark.parametrize(("binary_mode", "library_mode", "works"),
                         [(0o755, 0o755, True), (0o775, 0o775, True), (0o755, 0o775, False), (0o777, 0o777, False)])
def test_strategies_next_to_the_binary_as_after_swift_build(demo, tmp_path, binary_mode, library_mode, works):
    for file in [BIN / "martlet", *STRATEGIES.iterdir()]:
        shutil.copyfile(file, tmp_path / file.name).chmod(library_mode if file.suffix else binary_mode)
    done = subprocess.run([tmp_path / "martlet", "scheduler", "advise", "--kubeconfig", demo.kubeconfig],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert ("may be written to by others" not in done.stdout) == works, done.stdout
    assert not works or done.returncode == 0 and "bin-packing" in done.stdout, done.stdout


def test_the_demo_can_be_applied_again_after_a_change(demo):
    replicas = demo.get(API)["spec"]["replicas"]
    patch(demo, API, {"replicas": 1})
    apply_demo(demo)
    assert demo.get(API)["spec"]["replicas"] == replicas
