"""martlet store undelete, with auditing, encryption, quotas, Pod Security, policies and a webhook."""

import base64
import json
import pathlib

import pytest

from encryption import write
from kubectl import Kubectl
from members import ask, connect
from plane import ControlPlane
from production import ADMISSION, EXAMPLE, write_encryption
from runbook import Runbook, Shell
from store_commands import martlet, succeed
from waiting import KUBECTL_TIMEOUT, eventually

PAGE = "docs/backup.md"
CORE = "/api/v1/namespaces/default"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
VERSION = {
    "name": "v1",
    "served": True,
    "storage": True,
    "subresources": {"status": {}},
    "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
}


class Cluster:
    def __init__(self, plane, folder):
        self.plane, self.file = plane, folder / "monday.snap.gz"
        self.kubectl = Kubectl(plane)

    def must(self, method, path, body=None):
        status, response = ask(connect(self.plane), method, path, body)
        assert status < 300, response
        return response

    def create(self, path, name, owner=None, **fields):
        metadata = {"name": name} | fields.pop("metadata", {})
        if owner:
            reference = {key: owner[key] for key in ("apiVersion", "kind")}
            metadata["ownerReferences"] = [reference | {key: owner["metadata"][key] for key in ("name", "uid")}]
        return self.must("POST", path, {"metadata": metadata, **fields})

    def is_gone(self, path):
        return ask(connect(self.plane), "GET", path)[0] == 404

    def delete(self, path, *dependents):
        self.must("DELETE", path)
        eventually(lambda: all(map(self.is_gone, [path, *dependents])))

    def snapshot(self):
        succeed("snapshot", self.file, "--kubeconfig", self.plane.kubeconfig)

    def run(self, *words):
        return martlet("undelete", "--from", self.file, "--kubeconfig", self.plane.kubeconfig, *words)

    def undelete(self, *words, status=0):
        done = self.run("--json", *words)
        assert done.returncode == status, done.stdout + done.stderr
        return {row["name"]: f"{row['result']} {row['note']}".strip() for row in json.loads(done.stdout)["objects"]}

    def token(self, secret):
        return eventually(lambda: base64.b64decode(self.must("GET", secret)["data"]["token"]).decode())

    def accepts(self, token):
        return self.plane.curl("/api", token=token)[0] != 401


@pytest.fixture
def cluster(plane, tmp_path):
    return Cluster(plane, tmp_path)


def fill_shop(cluster):
    kubectl = cluster.kubectl
    for file in (EXAMPLE / "team.yaml", EXAMPLE / "web.yaml", pathlib.Path(__file__).with_name("deleted-shop.yaml")):
        text = file.read_text().replace("team-a", "shop")
        kubectl("apply", "-nshop", "--server-side", "--validate=false", "-f-", stdin=text)
        eventually(lambda: cluster.must("GET", "/api/v1/namespaces/shop/resourcequotas/team")["status"]["used"])
    names = {"plural": "widgets", "kind": "Widget"}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [VERSION]}
    cluster.create(DEFINITIONS, "widgets.example.com", spec=spec)
    kubectl("wait", "crd/widgets.example.com", "--for=condition=Established", KUBECTL_TIMEOUT)
    widgets = "/apis/example.com/v1/namespaces/shop/widgets"
    widget = cluster.create(widgets, "w", apiVersion="example.com/v1", kind="Widget")
    cluster.must("PUT", f"{widgets}/w/status", widget | {"status": {"externalID": "i-123"}})
    cluster.create("/api/v1/namespaces/shop/secrets", "generated", widget, stringData={"password": "x"})
    kubectl("wait", "-nshop", "job/migrate", "--for=condition=Complete", KUBECTL_TIMEOUT)
    kubectl("wait", "-nshop", "pvc", "--all", "--for=jsonpath={.status.phase}=Bound", KUBECTL_TIMEOUT)


def contents_of_shop(cluster):
    cluster.kubectl("rollout", "status", "-nshop", "deployment/web")
    kinds = "deploy,rs,job,svc,secret,pvc,quota,limits,rolebinding,widgets"
    found = {}
    for item in cluster.kubectl.json("get", "-nshop", kinds, "--show-managed-fields")["items"]:
        metadata = item["metadata"]
        metadata["managedFields"] = [entry for entry in metadata.get("managedFields", []) if "subresource" not in entry]
        del metadata["resourceVersion"]
        if item["kind"] == "Secret":
            metadata.pop("generation", None)
        if item["kind"] in ("Deployment", "ResourceQuota"):
            del item["status"]
        if metadata["name"] not in ("token", "scratch"):
            found[item["kind"], metadata["name"]] = item
    return found


def test_the_runbook(cluster, tmp_path):
    shop = "/api/v1/namespaces/shop"
    fill_shop(cluster)
    before, token = contents_of_shop(cluster), cluster.token(f"{shop}/secrets/token")
    assert cluster.accepts(token)
    cluster.snapshot()
    cluster.delete(shop, "/api/v1/persistentvolumes/scratch")
    assert cluster.undelete("-n", "shop", "--dry-run")["generated"] == "restored"
    assert cluster.is_gone(shop)

    def is_as_before():
        assert contents_of_shop(cluster) == before
        return True

    shell = Shell(tmp_path, KUBECONFIG=cluster.plane.kubeconfig)
    with Runbook(shell, PAGE, "Undelete") as book:
        preview, result = book.run().split(" (dry run: nothing was changed)\n")
        assert preview == result.rstrip() and "the data may be gone with persistentvolumes/scratch" in result
        assert "grants its role again" in result
        eventually(is_as_before)
        eventually(lambda: cluster.must("GET", "/api/v1/persistentvolumes/retained")["status"]["phase"] == "Bound")
        assert cluster.is_gone("/api/v1/persistentvolumes/scratch")
        assert not cluster.must("GET", f"{shop}/pods?labelSelector=job-name")["items"]
        assert cluster.must("GET", f"{shop}/serviceaccounts/default")["imagePullSecrets"] == [{"name": "db"}]
        assert cluster.accepts(cluster.token(f"{shop}/secrets/token")) and not cluster.accepts(token)

        cluster.kubectl("delete", "-nshop", "secret/db", "deployment/web", "--cascade=foreground")
        cluster.delete(f"{DEFINITIONS}/widgets.example.com", f"{shop}/secrets/generated")
        book.run()
        eventually(is_as_before)
    assert "restored" not in cluster.run("-n", "shop").stdout
    audit = (cluster.plane.folder / "audit.log").read_text()
    assert any('"name":"db"' in line and "martlet-undelete" in line for line in audit.splitlines())
    assert base64.b64encode(b"correct-horse").decode() not in audit

    cluster.delete(f"{shop}/services/web")
    address = before["Service", "web"]["spec"]["clusterIP"]
    cluster.create(f"{CORE}/services", "other", spec={"clusterIP": address, "ports": [{"port": 80}]})
    assert "already allocated" in cluster.undelete("-n", "shop", "svc/web", status=1)["web"]
    with Runbook(shell, PAGE, "If an object fails") as book:
        assert book.run() == "service/web created\n"


def test_revoked_credentials_stay_revoked(cluster):
    secrets, system = f"{CORE}/secrets", "/api/v1/namespaces/kube-system/secrets"
    account = cluster.create(f"{CORE}/serviceaccounts", "robot")
    cluster.create(secrets, "of-robot", account)
    annotations = {"annotations": {"kubernetes.io/service-account.name": "robot"}}
    cluster.create(secrets, "legacy", metadata=annotations, type="kubernetes.io/service-account-token")
    cluster.create(secrets, "anchor")
    cluster.create(system, "bootstrap-token-abcdef", type="bootstrap.kubernetes.io/token")

    def issue(**spec):
        return cluster.must("POST", f"{CORE}/serviceaccounts/robot/token", {"spec": spec})["status"]["token"]

    anchor = {"apiVersion": "v1", "kind": "Secret", "name": "anchor"}
    tokens = [issue(), issue(boundObjectRef=anchor), cluster.token(f"{secrets}/legacy")]
    assert all(map(cluster.accepts, tokens))
    cluster.snapshot()
    for path in (f"{secrets}/legacy", f"{secrets}/anchor", f"{system}/bootstrap-token-abcdef"):
        cluster.delete(path)
    results = cluster.undelete("secret/legacy", "secret/anchor", "ns/kube-system", status=1)
    assert "revoked" in results["legacy"] and "revoked" in results["bootstrap-token-abcdef"]
    assert list(map(cluster.accepts, tokens)) == [True, False, False]
    assert cluster.accepts(issue(boundObjectRef=anchor))

    cluster.delete(f"{CORE}/serviceaccounts/robot", f"{secrets}/of-robot")
    assert cluster.undelete("sa/robot")["of-robot"] == "restored"
    assert not any(map(cluster.accepts, tokens))


def test_admission_applies_and_a_second_run_completes_the_first(cluster):
    maps = f"{CORE}/configmaps"
    owner = cluster.create(maps, "owner")
    cluster.create(maps, "guarded", owner, metadata={"labels": {"guarded": "yes"}})
    cluster.create(maps, "replaced", data={"age": "old"})
    cluster.snapshot()
    cluster.delete(f"{maps}/owner", f"{maps}/guarded")
    cluster.delete(f"{maps}/replaced")
    replaced = cluster.create(maps, "replaced", data={"age": "new"})
    configurations = f"{ADMISSION}/validatingwebhookconfigurations"
    [webhook] = cluster.must("GET", f"{configurations}/every-write")["webhooks"]
    del webhook["clientConfig"]["caBundle"]
    webhook["objectSelector"] = {"matchLabels": {"guarded": "yes"}}
    cluster.create(configurations, "broken", webhooks=[webhook])

    results = cluster.undelete("cm/owner", "ConfigMap/replaced", status=1)
    assert "failed calling webhook" in results["guarded"] and cluster.is_gone(f"{maps}/owner")
    assert "left unchanged" in results["replaced"] and cluster.must("GET", f"{maps}/replaced") == replaced
    cluster.delete(f"{configurations}/broken")
    assert cluster.undelete("cm/owner") == {"owner": "restored", "guarded": "restored"}
    assert "try --namespace default" in cluster.run("-n", "kube-system", "cm/owner").stderr
    assert cluster.run().returncode == 64


@pytest.mark.parametrize("owner", [None, "one", "two"])
def test_workloads_wait_for_a_rejected_secret(tmp_path, owner):
    cluster, shop = Cluster(ControlPlane(tmp_path).start(), tmp_path), "/api/v1/namespaces/shop"
    cluster.create("/api/v1/namespaces", "shop")
    for name in ("one", "two", "web"):
        cluster.kubectl("create", "deployment", "-nshop", name, "--image=web:1")
    deployments = "/apis/apps/v1/namespaces/shop/deployments"
    for name in ("one", "two"):
        cluster.create(f"{shop}/configmaps", f"of-{name}", cluster.must("GET", f"{deployments}/{name}"))
    cluster.create(f"{shop}/secrets", "db", owner and cluster.must("GET", f"{deployments}/{owner}"))
    cluster.snapshot()
    cluster.delete(shop)
    rule = {"apiGroups": [""], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["secrets"]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false"}]}
    cluster.create(f"{ADMISSION}/validatingadmissionpolicies", "closed", spec=policy)
    bindings = f"{ADMISSION}/validatingadmissionpolicybindings"
    cluster.create(bindings, "closed", spec={"policyName": "closed", "validationActions": ["Deny"]})

    preview = cluster.undelete("-n", "shop", "--dry-run", status=1)
    assert cluster.undelete("-n", "shop", status=1) == preview and "denied request" in preview["db"]
    assert {preview[name] for name in ("one", "two", "web")} == {"failed held back, since it may need secrets/db"}
    assert not cluster.must("GET", deployments)["items"]
    cluster.delete(f"{bindings}/closed")
    results = cluster.undelete("-n", "shop")
    assert {results[name] for name in ("one", "two", "web", "db", "of-one", "of-two")} == {"restored"}


def test_an_object_is_not_mutated_again_and_may_be_older_than_its_schema(cluster):
    names = {"plural": "pools", "kind": "Pool"}
    version = VERSION | {"schema": {"openAPIV3Schema": {"type": "object", "properties": {"size": {"type": "integer"}}}}}
    spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
    cluster.create(DEFINITIONS, "pools.example.com", spec=spec)
    cluster.kubectl("wait", "crd/pools.example.com", "--for=condition=Established", KUBECTL_TIMEOUT)
    rule = {"apiGroups": ["example.com"], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["pools"]}
    change = {"expression": "[JSONPatch{op: 'replace', path: '/size', value: object.size + 1}]"}
    policy = {
        "reinvocationPolicy": "Never",
        "matchConstraints": {"resourceRules": [rule]},
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": change}],
    }
    cluster.create(f"{ADMISSION}/mutatingadmissionpolicies", "grow", spec=policy)
    cluster.create(f"{ADMISSION}/mutatingadmissionpolicybindings", "grow", spec={"policyName": "grow"})
    pools = "/apis/example.com/v1/namespaces/default/pools"
    assert cluster.create(pools, "small", apiVersion="example.com/v1", kind="Pool", size=1)["size"] == 2
    minimum = {"op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/size/minimum", "value": 9}
    cluster.kubectl("patch", "crd/pools.example.com", "--type=json", "-p", json.dumps([minimum]))
    cluster.snapshot()
    cluster.delete(f"{DEFINITIONS}/pools.example.com")
    assert cluster.undelete("crd/pools.example.com")["small"] == "restored"
    assert cluster.must("GET", f"{pools}/small")["size"] == 2


def test_quotas_limit_workloads_and_missing_cluster_objects_are_listed(cluster):
    kubectl, small = cluster.kubectl, "/api/v1/namespaces/small"
    kubectl("create", "namespace", "small")
    kubectl("create", "quota", "-nsmall", "two", "--hard=pods=2")
    eventually(lambda: cluster.must("GET", f"{small}/resourcequotas/two")["status"]["used"])
    kubectl("create", "deployment", "-nsmall", "web", "--image=web:1", "--replicas=7")
    kubectl("create", "clusterrole", "of-small", "--verb=get", "--resource=nodes")
    kubectl("create", "clusterrolebinding", "for-small", "--clusterrole=of-small", "--serviceaccount=small:default")
    cluster.snapshot()
    kubectl("delete", "clusterrole/of-small", "clusterrolebinding/for-small")
    cluster.delete(small)
    results = cluster.undelete("-n", "small")
    assert results["two"] == "restored" and "missing too" in results["of-small"] == results["for-small"]
    kubectl("wait", "-nsmall", "deployment/web", "--for=condition=ReplicaFailure", KUBECTL_TIMEOUT)
    assert len(cluster.must("GET", f"{small}/pods")["items"]) <= 2


def test_only_cluster_administrators_may_undelete(cluster):
    def statuses():
        paths = ("/martlet/store/undelete", "/martlet/store/undelete/inspect")
        return [cluster.plane.curl(path, "--data", "malformed", token="nobody-token")[0] for path in paths]

    cluster.kubectl("create", "clusterrole", "store", "--verb=post", "--non-resource-url=/martlet/*")
    for role, status in (("store", 403), ("admin", 403), ("cluster-admin", 400)):
        cluster.kubectl("create", "clusterrolebinding", f"nobody-{role}", f"--clusterrole={role}", "--user=nobody")
        assert statuses() == [status, status]


@pytest.mark.parametrize("remedy", ["old key", "new Secret"])
def test_nothing_comes_back_without_a_secret_that_cannot_be_read(tmp_path, remedy):
    keys, shop = tmp_path / "keys.json", "/api/v1/namespaces/shop"
    write(keys, "one", identity=True)
    cluster = Cluster(ControlPlane(tmp_path, f"--encryption-provider-config={keys}").start(), tmp_path)

    def restart(*names):
        assert cluster.plane.stop() == 0
        write(keys, *names, identity=True)
        cluster.plane.start()

    cluster.create("/api/v1/namespaces", "shop")
    cluster.create(f"{shop}/secrets", "db", cluster.create(f"{shop}/configmaps", "operator"))
    cluster.snapshot()
    cluster.delete(shop)
    restart("two")
    for words in ([], ["--dry-run"], ["configmap/operator"]):
        done = cluster.run("-n", "shop", *words)
        assert done.returncode == 1 and "Nothing was undeleted, since secrets/db" in done.stderr
        assert cluster.is_gone(shop)
    if remedy == "old key":
        restart("two", "one")
    else:
        cluster.create("/api/v1/namespaces", "shop")
        cluster.create(f"{shop}/secrets", "db")
    results = cluster.undelete("-n", "shop")
    assert (results["operator"], results["db"]) == ("restored", "restored" if remedy == "old key" else "exists")


def test_on_etcd_with_a_family_that_exceeds_a_transaction(etcd, tmp_path):
    store = etcd(flags=["--max-txn-ops=16"])
    flags = (f"--etcd-servers={store.urls}", f"--encryption-provider-config={write_encryption(tmp_path)}")
    cluster = Cluster(ControlPlane(tmp_path, *flags).start(), tmp_path)
    secrets = "/api/v1/namespaces/shop/secrets"
    cluster.create("/api/v1/namespaces", "shop")
    owner = cluster.create(secrets, "owner", stringData={"a": "b"})
    for number in range(30):
        cluster.create(secrets, f"dependent-{number}", owner)

    def contents():
        return {item["metadata"]["uid"]: item.get("data") for item in cluster.must("GET", secrets)["items"]}

    before = contents()
    cluster.snapshot()
    store.ctl("snapshot", "save", tmp_path / "etcd.db")
    cluster.delete(f"{secrets}/owner")
    eventually(lambda: not contents())
    cluster.undelete("-n", "shop", "secret/owner")
    assert contents() == before
    cluster.delete("/api/v1/namespaces/shop")
    with Runbook(Shell(tmp_path, KUBECONFIG=cluster.plane.kubeconfig), PAGE, "From an etcd snapshot") as book:
        book.run()
    assert contents() == before
