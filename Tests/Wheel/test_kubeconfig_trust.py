"""What a kubeconfig can make the bulk client do. No test connects to a server."""
import json
import pathlib
import shutil

import pytest
from martlet.bulk import KubeconfigError, credentials, kubeconfig

LOCAL = pathlib.Path("martlet-data/admin.kubeconfig")
PLUGIN = {"exec": {"command": "echo", "args": ['{"status": {"token": "issued"}}']}}


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    LOCAL.parent.mkdir()


def token(user, path=LOCAL):
    LOCAL.write_text(json.dumps({
        "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
        "clusters": [{"name": "a", "cluster": {"server": "https://127.0.0.1"}}],
        "users": [{"name": "a", "user": user}] if user else []}))
    return credentials.read(kubeconfig.load(path, None)).token


def test_a_file_in_the_working_directory_must_be_named(monkeypatch):
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    with pytest.raises(KubeconfigError, match="no kubeconfig was found"):
        token({"token": "a"}, path=None)


def test_a_pod_has_its_own_default_namespace(tmp_path, monkeypatch):
    token(None)
    monkeypatch.setattr(kubeconfig, "_SERVICE_ACCOUNT", tmp_path)
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    monkeypatch.delenv("POD_NAMESPACE", raising=False)
    (tmp_path / "namespace").write_text("runners\n")
    assert kubeconfig.load(LOCAL, None).namespace == "default"
    (tmp_path / "token").write_text("a")
    assert [kubeconfig.load(path, None).namespace for path in (LOCAL, None)] == ["runners"] * 2
    monkeypatch.setenv("POD_NAMESPACE", "named")
    assert [kubeconfig.load(path, None).namespace for path in (LOCAL, None)] == ["named"] * 2


def test_files_that_kubectl_accepts():
    assert token({"token": "a"}) == "a"
    assert token({"token": "a", "tokenFile": "missing"}) == "a"
    assert token(None) == ""


@pytest.mark.parametrize(("policy", "commands", "is_allowed"), [
    ("", [], True), ("Allowlist", [shutil.which("echo")], True), ("Allowlist", ["true"], False),
    ("DenyAll", [], False), ("denyall", [], False), ("", ["true"], False),
])
def test_kuberc_limits_plugins(tmp_path, monkeypatch, policy, commands, is_allowed):
    (tmp_path / ".kube").mkdir()
    (tmp_path / ".kube/kuberc").write_text(json.dumps({
        "apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "credentialPluginPolicy": policy,
        "credentialPluginAllowlist": [{"command": command} for command in commands]}))
    if not is_allowed:
        with pytest.raises(KubeconfigError, match="kuberc"):
            token(PLUGIN)
        monkeypatch.setenv("KUBERC", "off")
    assert token(PLUGIN) == "issued"
