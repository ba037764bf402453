"""An object in etcd that cannot be read exists: its reads fail, and nothing takes it for deleted."""

import json
import subprocess

import pytest

from api_requests import post
from config_maps import CONFIGMAPS, configmap
from encryption import plugin as plugin
from encryption import write, write_service
from etcd import serve
from plane import BIN, ControlPlane
from waiting import eventually

SECRETS = "/api/v1/namespaces/default/secrets"
KEY = "/registry/secrets/default/owner"
API_ONLY = ("--disable", "controllers,scheduler")
FLAG = "--encryption-provider-config"


def create_owner_and_dependent(plane):
    owner = post(plane, SECRETS, {"metadata": {"name": "owner"}, "stringData": {"word": "w"}})
    reference = {"apiVersion": "v1", "kind": "Secret", "name": "owner", "uid": owner["metadata"]["uid"]}
    post(plane, CONFIGMAPS, {"metadata": {"name": "dependent", "ownerReferences": [reference]}})


def check_that_the_owner_exists(plane):
    assert plane.curl(f"{SECRETS}/owner")[0] == 500
    assert plane.curl(SECRETS)[0] == 500
    post(plane, SECRETS, {"metadata": {"name": "owner"}}, 409)
    plane.get("/api/v1/namespaces/kube-system/secrets")
    # The garbage collector has had its turn when it has deleted a later orphan.
    gone = {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "1"}
    post(plane, CONFIGMAPS, {"metadata": {"name": "orphan", "ownerReferences": [gone]}})
    eventually(lambda: plane.curl(f"{CONFIGMAPS}/orphan")[0] == 404)
    plane.get(f"{CONFIGMAPS}/dependent")


def keys_file(path, *names):
    write(path, *names, identity=True)
    path.chmod(0o644)
    return path


def test_an_object_is_read_as_soon_as_its_key_is_there(tmp_path, etcd):
    etcd = etcd()
    writer = serve(tmp_path / "a", etcd, FLAG, keys_file(tmp_path / "a.json", "new"), *API_ONLY)
    create_owner_and_dependent(writer)
    # Beside a server with other keys, the next one would run no garbage collector.
    assert writer.stop() == 0
    keys = keys_file(tmp_path / "b.json", "old")
    plane = serve(tmp_path / "b", etcd, FLAG, keys, f"{FLAG}-automatic-reload", "true")
    check_that_the_owner_exists(plane)
    keys_file(keys, "old", "new")
    eventually(lambda: plane.get(SECRETS)["items"][0]["data"] == {"word": "dw=="})
    plane.get(f"{CONFIGMAPS}/dependent")


@pytest.mark.parametrize("value", [b"garbage", b'{"apiVersion":"v9","kind":"Secret"}', b"k8s:enc:aescbc:v1:lost:x"])
def test_an_object_that_becomes_unreadable_is_not_deleted(tmp_path, etcd, value):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd)
    create_owner_and_dependent(plane)
    version = plane.get(SECRETS)["metadata"]["resourceVersion"]
    etcd.put(KEY, value)
    check_that_the_owner_exists(plane)
    events = plane.curl(f"{SECRETS}?watch=1&resourceVersion={version}&timeoutSeconds=120")[1]
    assert [json.loads(line)["type"] for line in events.splitlines()] == ["ERROR"]
    assert 'martlet_unreadable_object_info{object="core/secrets/default/owner"} 1' in plane.curl("/metrics")[1]
    words = [BIN / "martlet", "doctor", "--kubeconfig", plane.kubeconfig]
    doctor = subprocess.run(words, capture_output=True, text=True, check=False)
    assert (doctor.returncode, "core/secrets/default/owner" in doctor.stdout) == (1, True)
    assert (
        plane.curl(f"{SECRETS}/owner?ignoreStoreReadErrorWithClusterBreakingPotential=true", "-X", "DELETE")[0] == 200
    )
    assert etcd.get(KEY) == []
    assert plane.get(SECRETS)["items"] == []


@pytest.mark.parametrize("failure", ["refuses", "is down"])
def test_a_kms_plugin_that_fails_holds_up_no_other_resource(tmp_path, etcd, plugin, failure):  # noqa: F811
    etcd = etcd()
    keys = tmp_path / "keys.json"
    write_service(keys, plugin)
    plane = serve(tmp_path / "a", etcd, FLAG, keys)
    # Each server has a data key of its own, and needs the plugin for the keys of others.
    other = serve(tmp_path / "b", etcd, FLAG, keys, *API_ONLY, keys_of=plane)
    if failure == "refuses":
        plugin.set(key="first", refuses=["first"])
    else:
        plugin.stop()
    create_owner_and_dependent(other)
    post(plane, CONFIGMAPS, configmap("a"))
    check_that_the_owner_exists(plane)
    if failure == "refuses":
        plugin.set(key="first")
    else:
        plugin.start()
    eventually(lambda: plane.get(f"{SECRETS}/owner")["data"] == {"word": "dw=="})


def test_import_and_export_fail_rather_than_omit_an_object(tmp_path, etcd):
    def store(*words):
        return subprocess.run([BIN / "martlet", "store", *words], capture_output=True, text=True)

    etcd = etcd()
    keys = keys_file(tmp_path / "keys.json", "one")
    plane = serve(tmp_path / "a", etcd, FLAG, keys, *API_ONLY)
    create_owner_and_dependent(plane)
    assert plane.stop() == 0
    (tmp_path / "moved").mkdir()
    moved = ControlPlane(tmp_path / "moved", FLAG, keys)
    importing = ["import", "--etcd", etcd.urls, "--data-dir", moved.data]
    exporting = ["export", moved.data, "--etcd", etcd.urls, "--etcd-prefix", "/back"]

    done = store(*importing)
    assert done.returncode != 0 and KEY in done.stderr and FLAG in done.stderr
    etcd.put("/registry/pods/default/bad", b"garbage")
    done = store(*importing, FLAG, keys)
    assert done.returncode != 0 and "/registry/pods/default/bad" in done.stderr
    etcd.ctl("del", "/registry/pods/default/bad")
    assert store(*importing, FLAG, keys).returncode == 0

    done = store(*exporting)
    assert done.returncode != 0 and "secrets/default/owner" in done.stderr and FLAG in done.stderr
    assert etcd.keys("/back") == []
    assert "objects are in etcd" in store(*exporting, FLAG, keys).stdout
    assert "/back/secrets/default/owner" in etcd.keys("/back")
