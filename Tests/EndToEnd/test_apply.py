"""Server-side apply as people use it: kubectl with several managers, the change from client-side apply, and Helm 4."""
import json

import pytest

from waiting import PATIENCE_SECONDS, eventually

# The old kubectl applies on the server too, but shows managed fields always.
pytestmark = pytest.mark.parametrize("kubectl", ["new"], indirect=True)

CONFIG = """
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {%s}
"""


@pytest.fixture
def apply(kubectl, namespace):
    def run(data, *flags, manager=None, ok=True):
        words = ["-n", namespace, "apply", "--server-side", "-f", "-", *flags]
        done = kubectl.run(*words, *(["--field-manager", manager] if manager else []), stdin=CONFIG % data)
        assert (done.returncode == 0) == ok, done.stdout + done.stderr
        return done.stdout + done.stderr
    return run


def data(kubectl, namespace):
    return kubectl.json("-n", namespace, "get", "configmap", "settings")["data"]


def test_managers_share_an_object(kubectl, namespace, apply):
    apply("a: '1', b: '1'", manager="one")
    apply("b: '1', c: '1'", manager="two")
    refused = apply("a: '2', b: '1', c: '1'", manager="two", ok=False)
    assert 'conflict with "one": .data.a' in refused and "--force-conflicts" in refused
    apply("a: '2', b: '1', c: '1'", "--force-conflicts", manager="two")
    apply("x: '1'", manager="one")
    assert data(kubectl, namespace) == {"a": "2", "b": "1", "c": "1", "x": "1"}
    shown = kubectl("-n", namespace, "get", "configmap", "settings", "-o", "json", "--show-managed-fields")
    owners = {entry["manager"]: entry["fieldsV1"]["f:data"] for entry in json.loads(shown)["metadata"]["managedFields"]}
    assert owners == {"one": {"f:x": {}}, "two": {"f:a": {}, "f:b": {}, "f:c": {}}}


def test_from_client_side_apply_to_the_server(kubectl, namespace, apply):
    kubectl("-n", namespace, "apply", "-f", "-", stdin=CONFIG % "a: '1', b: '1'")
    apply("a: '2', c: '1'")
    assert data(kubectl, namespace) == {"a": "2", "c": "1"}
    last = kubectl("-n", namespace, "apply", "view-last-applied", "configmap", "settings", "-o", "json")
    assert json.loads(last)["data"] == {"a": "2", "c": "1"}
    kubectl("-n", namespace, "apply", "-f", "-", stdin=CONFIG % "a: '3'")
    assert data(kubectl, namespace) == {"a": "3"}


def test_diff_asks_the_server_and_changes_nothing(kubectl, namespace, apply):
    apply("a: '1'")
    done = kubectl.run("-n", namespace, "diff", "--server-side", "-f", "-", stdin=CONFIG % "a: '2'")
    assert done.returncode == 1 and '-  a: "1"' in done.stdout and '+  a: "2"' in done.stdout, done.stderr
    assert data(kubectl, namespace) == {"a": "1"}
    apply("a: '2'", "--dry-run=server")
    assert data(kubectl, namespace) == {"a": "1"}


CHART = """
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data:
  color: {{ .Values.color }}
  {{- with .Values.extra }}
  extra: {{ . }}
  {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  template:
    metadata: {labels: {app: {{ .Release.Name }}}}
    spec:
      containers:
      - {name: main, image: example.com/app, env: [{name: COLOR, value: {{ .Values.color }}}]}
"""


def test_helm_installs_upgrades_rolls_back_and_uninstalls(kubectl, namespace, tmp_path):
    helm = pytest.importorskip("helm_python")
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: small, version: 0.1.0}")
    (tmp_path / "values.yaml").write_text("{replicas: 1, color: blue}")
    (tmp_path / "templates/all.yaml").write_text(CHART)
    with helm.Config(namespace=namespace, kubeconfig_path=kubectl.plane.kubeconfig) as releases:
        assert releases.install(str(tmp_path), "web", wait="watcher", timeout=PATIENCE_SECONDS)["status"] == "deployed"
        values = {"replicas": 2, "color": "red", "extra": "x"}
        releases.upgrade(str(tmp_path), "web", values, wait="watcher", timeout=PATIENCE_SECONDS)
        config = kubectl.json("-n", namespace, "get", "configmap", "web")
        assert config["data"] == {"color": "red", "extra": "x"}
        releases.rollback("web", version=1, wait="watcher", timeout=PATIENCE_SECONDS)
        config = kubectl.json("-n", namespace, "get", "configmap", "web")
        assert config["data"] == {"color": "blue"}
        deployment = kubectl.json("-n", namespace, "get", "deployment", "web")
        assert deployment["spec"]["replicas"] == deployment["status"]["readyReplicas"] == 1
        releases.uninstall("web", wait="watcher", timeout=PATIENCE_SECONDS)
    eventually(lambda: not kubectl.json("-n", namespace, "get", "deployments,pods")["items"])
