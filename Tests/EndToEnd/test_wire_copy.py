"""martlet-wire submit and export, with Martlet's bulk service and with kube-apiserver's REST API."""

import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from kubectl import Kubectl
from plane import BIN, ControlPlane
from upstream import SERVER, MixedCluster, needs_kubernetes
from waiting import eventually

SHOP = """
apiVersion: example.com/v1
kind: Boat
metadata: {name: ferry, namespace: shop}
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
- {apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, metadata: {name: db, namespace: shop}, spec: {clusterIP: None, selector: {a: db}}}
- {apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: shop}}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: once, namespace: shop}
  spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: boats.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: boats, kind: Boat, shortNames: [bt]}
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
DATABASE = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {a: db}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  template: {metadata: {labels: {a: db}}, spec: {containers: [{name: a, image: a}]}}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
"""
METRICS = """
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.down.example.com}
spec: {group: down.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1,
  service: {namespace: a, name: a}}
"""
MISSPELLED = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: typo, namespace: default}\ndta: {}\n"
REPEATED = MISSPELLED.replace("dta: {}", "data: {a: b, a: c}")
REPEATED_IN_JSON = '"metadata": {"name": "typo"}, "data": {"a": "b", "a": "c"}}'


class Wire:
    def __init__(self, kubeconfig: pathlib.Path) -> None:
        self.kubeconfig = kubeconfig

    def run(self, *words: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        command = [BIN / "martlet-wire", *words, "--kubeconfig", self.kubeconfig]
        return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=180)

    def submit(self, text: str, *flags: str, status: int = 0) -> str:
        done = self.run("submit", *flags, "-f", "-", stdin=text)
        assert done.returncode == status, done.stderr
        return done.stderr

    def export(self, *words: str) -> str:
        done = self.run("export", *words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def objects(self, *words: str) -> dict[str, Any]:
        return by_name(self.export(*words))


def by_name(text: str) -> dict[str, Any]:
    return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(text)}


def start(directory: pathlib.Path) -> tuple[Wire, Kubectl]:
    directory.mkdir()
    plane = ControlPlane(directory, "--simulated-nodes", "1").start()
    return Wire(plane.kubeconfig), Kubectl(plane)


@pytest.fixture(params=["martlet", pytest.param("kubernetes", marks=needs_kubernetes)])
def server(request: pytest.FixtureRequest, tmp_path: pathlib.Path) -> Iterator[Wire]:
    if request.param == "martlet":
        yield start(tmp_path / "server")[0]
        return
    cluster = MixedCluster(tmp_path)
    try:
        cluster.use(SERVER, "kubernetes")
        wire = Wire(tmp_path / "admin.conf")
        assert "--atomic needs Martlet's bulk service" in wire.submit(SHOP, "--atomic", status=64)
        yield wire
    finally:
        cluster.close()


def test_nothing_is_dropped_silently(server: Wire) -> None:
    assert 'unknown field "dta"' in server.submit(MISSPELLED, status=1)
    for repeated in (REPEATED, '{"apiVersion": "v1", "kind": "ConfigMap",\n\n\n' + REPEATED_IN_JSON):
        assert 'warning: duplicate field "data.a" (line 4)' in server.submit(repeated, "--dry-run")
    assert "does not match --namespace" in server.submit(REPEATED, "-n", "other", status=1)
    encoded = pathlib.Path(server.kubeconfig).with_name("encoded.pb")
    encode: list[str | pathlib.Path] = [BIN / "martlet-wire", "encode", "--validate=warn", "-o", encoded]
    subprocess.run(encode, input=MISSPELLED, text=True, check=True)
    done = server.run("submit", "-f", str(encoded))
    assert done.returncode == 1 and 'unknown field "dta"' in done.stderr
    assert server.submit(MISSPELLED, "--dry-run", "--validate=ignore") == "1 of 1 objects created (dry run)\n"
    assert 'warning: unknown field "dta" (line 4; did you mean "data"?)' in server.submit(MISSPELLED, "--validate=warn")
    assert "already exists" in server.submit(REPEATED, status=1)
    for invalid in ("data: {a b: c}", "data: {a: 1}"):
        for words in (("submit", "--dry-run"), ("apply",)):
            done = server.run(*words, "-f", "-", stdin=MISSPELLED.replace("dta: {}", invalid))
            assert done.returncode == 1 and ", line 4: ConfigMap: " in done.stderr

    source = MISSPELLED.replace("typo", "encoded").replace("dta", "data")
    subprocess.run(encode, input=source, text=True, check=True)
    assert server.run("submit", "--dry-run", "-f", str(encoded)).stderr == "1 of 1 objects created (dry run)\n"

    said = server.submit(SHOP, "--dry-run", status=1)
    assert "2 of 7 objects created (dry run)" in said and said.count("not checked") == 5
    assert "7 of 7 objects created" in server.submit(SHOP)
    assert server.run("apply", "-f", "-", stdin=SHOP).returncode == 0
    assert list(server.objects("bt,svc", "jobs.batch", "-n", "shop", "-o", "yaml")) == [
        "Boat/ferry",
        "Service/db",
        "Service/web",
        "Job/once",
    ]
    assert 'did you mean "deployments"?' in server.run("export", "deploymnts").stderr

    # More than a page, beside an API that does not respond.
    server.submit(METRICS)
    many = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"m{number}"}} for number in range(501)]
    server.submit(yaml.safe_dump_all(many), "-n", "shop")
    left_out = "the export lacks the objects of down.example.com/v1"
    done = eventually(lambda: left_out in (done := server.run("export")).stderr and done)
    assert done.returncode == 69
    assert set(by_name(done.stdout)) == {
        *(f"ConfigMap/m{number}" for number in range(501)),
        *("Namespace/shop", "Boat/ferry", "Service/web", "Service/db", "Endpoints/web", "Job/once", "ConfigMap/typo"),
        *("CustomResourceDefinition/boats.example.com", "APIService/v1.down.example.com"),
    }


WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: signing}}
"""


def test_applying_the_manifests_to_a_copy_keeps_replicas_and_generated_keys(tmp_path: pathlib.Path) -> None:
    wire, kubectl = start(tmp_path / "server")
    kubectl("apply", "-f-", stdin=WEB)
    kubectl("scale", "deployment", "web", "--replicas=7")
    kubectl("patch", "secret", "signing", "-p", '{"data": {"key": "a2V5"}}')
    exported = wire.export("deployments,secrets", "-n", "default")
    saved = kubectl("get", "deployments,secrets", "-o", "yaml")
    assert "last-applied" in saved and "last-applied" not in exported
    for copy in (exported, saved):
        for uses_kubectl in (False, True):
            kubectl("delete", "-f-", stdin=WEB)
            wire.submit(copy)
            if uses_kubectl:
                kubectl("apply", "--server-side", "-f-", stdin=WEB)
            else:
                assert wire.run("apply", "-f", "-", stdin=WEB).returncode == 0
            assert kubectl.json("get", "deployment", "web")["spec"]["replicas"] == 7
            assert kubectl.json("get", "secret", "signing")["data"] == {"key": "a2V5"}


def test_a_copy_keeps_its_volumes(tmp_path: pathlib.Path) -> None:
    old, old_kubectl = start(tmp_path / "old")
    new, kubectl = start(tmp_path / "new")
    old.submit(SHOP + "---" + DATABASE)

    def bound_volume(kubectl: Kubectl) -> Any:
        claim = kubectl.json("get", "-n", "shop", "pvc", "data-db-0")
        assert claim["status"]["phase"] == "Bound"
        return kubectl.json("get", "pv", claim["spec"]["volumeName"])

    def check_and_remove_copy() -> None:
        copied = eventually(lambda: bound_volume(kubectl))
        assert copied["metadata"]["name"] == volume["metadata"]["name"]
        kubectl("delete", "-n", "shop", "sts,pvc,job", "--all")
        eventually(lambda: [one["status"]["phase"] for one in kubectl.json("get", "pv")["items"]] == ["Released"])

    volume = eventually(lambda: bound_volume(old_kubectl))
    assert volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    assert {"Namespace/shop", f"PersistentVolume/{volume['metadata']['name']}"} < set(old.objects("-n", "shop"))
    assert old.export("pods", "-n", "shop") == ""
    assert "nodeName" not in old.objects("pods", "-n", "shop", "--include-owned")["Pod/db-0"]["spec"]
    everything = old.run("export")
    assert everything.stderr == "" and "# volumes and snapshots set to Retain" in everything.stdout
    assert "10 of 10 objects created\n" in new.submit(everything.stdout)
    check_and_remove_copy()
    [released] = new.objects("pv").values()
    assert released["spec"]["claimRef"]["uid"]
    kubectl("delete", "pv", "--all")

    # As earlier versions have written it.
    earlier = old_kubectl.json("get", "-n", "shop", "job,pvc,pv,sa,priorityclass")["items"]
    for one in earlier:
        del one["metadata"]["uid"]
        one["metadata"].pop("ownerReferences", None)
        one.pop("status", None)
    said = new.submit(yaml.safe_dump_all(earlier))
    assert "3 of 6 objects created; 3 skipped" in said and "reclaim policy Retain" in said
    check_and_remove_copy()

    earlier[0]["metadata"]["name"] = "second"
    assert "`selector` not auto-generated" in new.submit(yaml.safe_dump(earlier[0]), status=1)


STALE = """
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: alone}
  spec: &volume
    {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a},
     persistentVolumeReclaimPolicy: Delete, claimRef: {namespace: default, name: gone, uid: old}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: claimed, ownerReferences: [{apiVersion: v1, kind: Node, name: old, uid: old-node}]}
  spec: {<<: *volume, claimRef: {namespace: default, name: data, uid: old}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    name: data
    annotations: {pv.kubernetes.io/bind-completed: "yes"}
    ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: old-set}]
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: "", volumeName: claimed}
"""


def test_objects_with_stale_uids_keep_their_data(tmp_path: pathlib.Path) -> None:
    new, kubectl = start(tmp_path / "new")
    assert new.submit(STALE).count("without its owner references") == 2
    volumes = kubectl.json("get", "pv")["items"]
    assert [one["spec"]["persistentVolumeReclaimPolicy"] for one in volumes] == ["Retain", "Retain"]
    eventually(lambda: kubectl.json("get", "pvc", "data")["status"]["phase"] == "Bound")
    assert not any("ownerReferences" in one["metadata"] for one in kubectl.json("get", "pv,pvc")["items"])

    # Neither may count as an unchanged object that every cluster has.
    dns = "apiVersion: v1\nkind: Service\nmetadata: {name: kube-dns, namespace: kube-system}\n"
    assert "failed to allocate IP" in new.submit(dns + "spec: {clusterIP: 172.20.0.10, ports: [port: 53]}", status=1)
    role = "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: view}\n"
    assert 'the cluster has its own "view"' in new.submit(role, status=1)


OWNED = """
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: task, namespace: shop}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}, suspend: true}
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Secret, stringData: {TOKEN: abc}, metadata: &controlled {name: task, namespace: shop,
   ownerReferences: [{apiVersion: batch/v1, kind: Job, name: task, controller: true}]}}
- {apiVersion: v1, kind: ConfigMap, metadata: *controlled}
- {apiVersion: v1, kind: ServiceAccount, metadata: *controlled}
- {apiVersion: v1, kind: Service, spec: {clusterIP: None}, metadata: {name: task, namespace: shop,
   ownerReferences: [{apiVersion: batch/v1, kind: Job, name: task}]}}
"""


def test_a_copy_has_what_no_controller_creates_again(tmp_path: pathlib.Path) -> None:
    old, old_kubectl = start(tmp_path / "old")
    new, kubectl = start(tmp_path / "new")
    old.submit(OWNED, "--atomic")
    pull = '{"imagePullSecrets": [{"name": "registry"}]}'
    eventually(lambda: old_kubectl("patch", "-n", "shop", "serviceaccount", "default", "-p", pull))
    exported = old.export("-n", "shop")
    assert "# objects written without their owner references: 3" in exported and "ownerReferences" not in exported
    names = {"Namespace/shop", "ServiceAccount/default", "Job/task", "Secret/task", "ConfigMap/task", "Service/task"}
    assert set(by_name(exported)) == names
    assert new.submit(exported) == "6 of 6 objects created\n"
    assert kubectl.json("get", "-n", "shop", "secret", "task")["data"] == {"TOKEN": "YWJj"}
    assert kubectl.json("get", "-n", "shop", "sa", "default")["imagePullSecrets"] == [{"name": "registry"}]

    # In a namespace that exists, the account is not changed.
    account = by_name(exported)["ServiceAccount/default"]
    assert "1 skipped" in new.submit(yaml.safe_dump(account))
    account["imagePullSecrets"] = [{"name": "other"}]
    assert 'the cluster has its own "default"' in new.submit(yaml.safe_dump(account), status=1)
    assert kubectl.json("get", "-n", "shop", "sa", "default")["imagePullSecrets"] == [{"name": "registry"}]


def test_an_export_has_what_was_added_to_the_default_roles(tmp_path: pathlib.Path) -> None:
    wire, kubectl = start(tmp_path / "server")
    rule = "[{op: add, path: /rules/-, value: {nonResourceURLs: [/mine], verbs: [get]}}]"
    kubectl("patch", "clusterrole", "system:discovery", "--type=json", "-p", rule)
    kubectl("create", "clusterrole", "add-on", "--verb=get", "--resource=pods")
    kubectl("label", "clusterrole", "add-on", "kubernetes.io/bootstrapping=rbac-defaults")
    assert set(wire.objects()) == {"ClusterRole/system:discovery", "ClusterRole/add-on"}
