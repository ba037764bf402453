"""The admission plugins that are off by default decide as kube-apiserver's do, with the same messages."""

import http.server
import json
import random
import re
import socket
import struct
import subprocess
import threading

import pytest

from plane import BIN, ControlPlane
from seeds import seeds
from twins import JSON, MERGE, Request, Twins
from upstream import KUBERNETES, SERVER, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

NAMESPACES = "/api/v1/namespaces"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
API_ONLY = ("--disable", "controllers,scheduler")
#: None of them rejects an ordinary workload, or needs a configuration.
PLUGINS = (
    "NamespaceAutoProvision,NamespaceExists,LimitPodHardAntiAffinityTopology,PodNodeSelector,"
    "PodTolerationRestriction,ExtendedResourceToleration,OwnerReferencesPermissionEnforcement"
)
TOLERATIONS = {"apiVersion": "podtolerationrestriction.admission.k8s.io/v1alpha1", "kind": "Configuration"}
#: Enough similar writes for Martlet to learn a recipe, if it may.
WARM = 12


class Backend(http.server.BaseHTTPRequestHandler):
    """Decides by the names of the images."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.specs.append(review["spec"])
        images = {container["image"] for container in review["spec"].get("containers", [])}
        review["status"] = {"allowed": not images & {"bad", "mute"}, "reason": "unsigned" if "bad" in images else ""}
        body = json.dumps(review).encode()
        is_first = self.server.specs.count(review["spec"]) % 2 == 1
        if "vague" in images:
            body = body.replace(b"true", b'"yes"')
        if "moved" in images and self.path.startswith("/review"):
            self.send_response(307)
            self.send_header("Location", "/elsewhere")
        elif "busy" in images and is_first:
            self.send_response(503)
            self.send_header("Retry-After", "1")
        elif "lost" in images and is_first:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.connection.close()
            return
        else:
            self.send_response(500 if "broken" in images else 200)
        self.send_header("Content-Type", JSON)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def backend():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Backend) as server:
        server.specs = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def image_policy(folder, backend, **fields):
    (folder / "backend.conf").write_text(f"""
current-context: it
contexts: [{{name: it, context: {{cluster: it, user: it}}}}]
clusters: [{{name: it, cluster: {{server: "http://127.0.0.1:{backend.server_port}/review"}}}}]
users: [{{name: it, user: {{}}}}]
""")
    return {"imagePolicy": {"kubeConfigFile": f"{folder}/backend.conf", "retryBackoff": 1, **fields}}


def file_flag(folder, *entries, whole=None):
    content = whole or {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": entries,
    }
    (folder / "admission.json").write_text(json.dumps(content))
    return f"--admission-control-config-file={folder}/admission.json"


def exists(key, **fields):
    return {"key": key, "operator": "Exists", **fields}


@pytest.fixture(scope="module")
def twins(tmp_path_factory, backend):
    folder = tmp_path_factory.mktemp("twins")
    (folder / "nodes.yaml").write_text(
        "podNodeSelectorPluginConfig: {clusterDefaultNodeSelector: pool=a, listed: 'pool=a, disk=ssd'}"
    )
    whitelist = [exists("", effect="NoSchedule"), exists("", effect="NoExecute")]
    tolerations = TOLERATIONS | {"default": [exists("all", effect="NoSchedule")], "whitelist": whitelist}
    flag = file_flag(
        folder,
        {"name": "ImagePolicyWebhook", "configuration": image_policy(folder, backend, defaultAllow=True, denyTTL=1800)},
        {"name": "PodNodeSelector", "path": "nodes.yaml"},
        {"name": "PodTolerationRestriction", "configuration": tolerations, "path": "unused"},
        {"name": "PodTolerationRestriction", "configuration": TOLERATIONS},
    )
    enabled = f"--enable-admission-plugins={PLUGINS},ImagePolicyWebhook"
    twins = Twins(folder, flag, enabled, "--disable-admission-plugins=ServiceAccount,NamespaceLifecycle")
    yield twins
    twins.close()


def same(twins, method, path, body=None, user=None):
    """Returns the status, after comparing the error message or what the plugins can change."""
    results = []
    for cluster in twins.clusters:
        headers = {"Content-Type": MERGE if method == "PATCH" else JSON} | ({"Impersonate-User": user} if user else {})
        with cluster.connections.borrow() as connection:
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            result = json.load(response)
        changed = [result.get("spec", {}).get(field) for field in ("nodeSelector", "tolerations")]
        results.append((response.status, result.get("message"), result["metadata"].get("annotations"), changed))
    assert results[0] == results[1], body
    return results[0][0]


def pod(name="p", image="good", limits=None, **spec):
    container = {"name": "c", "image": image, "resources": {"limits": limits or {}}}
    return {"metadata": {"name": name}, "spec": {"containers": [container], **spec}}


def pods_in(twins, name, **annotations):
    annotations = {f"scheduler.alpha.kubernetes.io/{key.replace('_', '-')}": text for key, text in annotations.items()}
    twins.must("POST", NAMESPACES, {"metadata": {"name": name, "annotations": annotations}})
    return f"{NAMESPACES}/{name}/pods"


def tried(twins, path, **fields):
    return same(twins, "POST", path + "?dryRun=All", pod(**fields))


@needs_kubernetes
def test_namespaces_are_provisioned_except_in_a_dry_run(twins):
    body = {"metadata": {"name": "a"}}
    assert same(twins, "POST", f"{NAMESPACES}/new/configmaps?dryRun=All", body) == 404
    assert tried(twins, f"{NAMESPACES}/new/pods") == 500
    assert same(twins, "POST", f"{NAMESPACES}/new/configmaps", body) == 201
    assert same(twins, "GET", f"{NAMESPACES}/new") == 200
    assert same(twins, "POST", f"{NAMESPACES}/Not_Valid/configmaps", body) == 403


@needs_kubernetes
def test_anti_affinity(twins):
    path = pods_in(twins, "affinity")
    for kind, key, status in [("AntiA", "kubernetes.io/hostname", 201), ("AntiA", "zone", 403), ("A", "zone", 201)]:
        terms = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": key}]}
        assert tried(twins, path, affinity={f"pod{kind}ffinity": terms}) == status


@needs_kubernetes
def test_node_selectors(twins):
    selectors = [{}, {"pool": "b"}, {"disk": "ssd"}, {"disk": "hdd"}]
    for path, statuses in [
        (pods_in(twins, "listed"), [201, 403, 201, 403]),
        (pods_in(twins, "own", node_selector=" disk = ssd,x="), [201, 201, 201, 403]),
        (pods_in(twins, "free", node_selector=""), [201] * 4),
    ]:
        assert [tried(twins, path, nodeSelector=selector) for selector in selectors] == statuses
    for number, text in enumerate(["a", "a=b,", "a==b", "a!=b", "a=b c"]):
        assert tried(twins, pods_in(twins, f"invalid-{number}", node_selector=text)) == 500


@needs_kubernetes
@pytest.mark.parametrize("seed", seeds([1]))
def test_random_tolerations(twins, seed):
    chance = random.Random(seed)

    def toleration():
        one = exists(chance.choice(["a", "a", "a", "b", "example.com/gpu", ""]))
        one["effect"] = chance.choice(["", "NoSchedule", "NoExecute", "NoExecute"])
        if one["key"] and chance.random() < 0.6:
            one |= {"operator": chance.choice(["", "Equal"]), "value": chance.choice("xy")}
        return one | ({"tolerationSeconds": chance.choice([None, 1, 300])} if one["effect"] == "NoExecute" else {})

    whitelist = json.dumps([{"Key": "a", "OPERATOR": "Exists"}, exists("", effect="NoExecute", tolerationSeconds=300)])
    defaults = json.dumps([toleration(), toleration()])
    paths = [
        pods_in(twins, f"cluster-{seed}"),
        pods_in(twins, f"open-{seed}", tolerationsWhitelist="", defaultTolerations=defaults),
        pods_in(twins, f"strict-{seed}", tolerationsWhitelist=whitelist, defaultTolerations="null"),
    ]
    limits = [{}, {}, {"cpu": "1"}, {"example.com/gpu": "1", "example.com/fpga": "1"}]
    statuses = {
        tried(twins, path, tolerations=[toleration() for _ in range(chance.randrange(7))], limits=chance.choice(limits))
        for path in paths * 40
    }
    assert statuses == {201, 500}
    assert same(twins, "POST", paths[2], pod()) == 201
    assert same(twins, "PATCH", paths[2] + "/p", {"spec": {"tolerations": [exists("b")]}}) == 500


@needs_kubernetes
def test_image_reviews(twins, backend):
    path = pods_in(twins, "images")

    def calls(status, *request):
        backend.specs.clear()
        assert same(twins, *request) == status
        half = len(backend.specs) // 2
        assert backend.specs[:half] == backend.specs[half:]
        return half

    assert sum(calls(201, "POST", path, pod(f"p{number}")) for number in range(WARM)) == 1
    for image in ("bad", "mute"):
        assert calls(403, "POST", path, pod("px", image)) == 1
    assert calls(201, "POST", path, pod("open", "broken")) == 5
    other = [{"name": "other", "image": "bad"}]
    assert calls(403, "POST", path, pod(initContainers=other)) == 1
    other.append({"name": "uncached", "image": "new"})
    assert calls(403, "PATCH", path + "/p0/ephemeralcontainers", {"spec": {"ephemeralContainers": other}}) == 1
    annotations = {"a.image-policy.k8s.io/ticket": "1", "private": "2"}
    assert calls(200, "PATCH", path + "/p0", {"metadata": {"annotations": annotations}}) == 1
    assert calls(200, "PATCH", path + "/open/status", {"status": {"message": "a"}}) == 0
    assert calls(200, "DELETE", path + "/open") == 0


@needs_kubernetes
@pytest.mark.parametrize(
    ("prefix", "resource"), [("/api/v1", "configmaps"), ("/apis/coordination.k8s.io/v1", "leases")]
)
def test_owner_references(twins, prefix, resource):
    user, path = f"writer-of-{resource}", f"{prefix}/namespaces/default/{resource}"
    rules = [
        {"apiGroups": ["*"], "resources": [resource], "verbs": ["list", "create", "update", "patch"]},
        {"apiGroups": ["*"], "resources": [resource], "verbs": ["delete"], "resourceNames": ["o0"]},
        {"apiGroups": ["", "apps"], "resources": ["*/finalizers"], "verbs": ["update"], "resourceNames": ["mine"]},
    ]
    twins.must("POST", f"{RBAC}/namespaces/default/roles", {"metadata": {"name": user}, "rules": rules})
    binding = {"roleRef": {"kind": "Role", "name": user}, "subjects": [{"kind": "User", "name": user}]}
    twins.must("POST", f"{RBAC}/namespaces/default/rolebindings", {"metadata": {"name": user}, **binding})
    eventually(lambda: same(twins, "GET", path, user=user) == 200)

    def owned(name, owner, **fields):
        uid = f"00000000-0000-4000-8000-{len(owner):012}"
        reference = {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "name": owner,
            "uid": uid,
            "blockOwnerDeletion": True,
        }
        return {"metadata": {"name": name, "ownerReferences": [reference | fields]}}

    for number in range(WARM):
        assert same(twins, "POST", path, owned(f"o{number}", "mine"), user) == 201
    for method, name, body, status in [
        ("POST", "", owned("ox", "theirs"), 403),
        ("POST", "", owned("ox", "mine", apiVersion="v1", kind="Node"), 403),
        ("POST", "", owned("ox", "mine", kind="Unknown"), 403),
        ("POST", "", owned("ox", "theirs", blockOwnerDeletion=False), 201),
        ("POST", "", owned("oy", "mine", kind="deployment"), 201),
        ("PATCH", "/o1", {"metadata": {"labels": {"a": "b"}}}, 200),
        ("PATCH", "/o1", {"metadata": {"ownerReferences": None}}, 403),
        ("PATCH", "/o0", owned("o0", "theirs", blockOwnerDeletion=False), 200),
        ("PATCH", "/o0", owned("o0", "theirs"), 403),
    ]:
        assert same(twins, method, path + name, body, user) == status
    assert same(twins, "PATCH", path + "/o0", owned("o0", "theirs", kind="Unknown")) == 200
    assert same(twins, "PATCH", path + "/o0", owned("o0", "theirs", controller=True), user) == 200


# MARK: Martlet alone


def write(plane, method, path, body):
    kind = MERGE if method == "PATCH" else JSON
    status, text = plane.curl(path, "-X", method, "-H", f"Content-Type: {kind}", "-d", json.dumps(body))
    return status, json.loads(text)


def apply_in_bulk(plane, manifest, *flags):
    words = [BIN / "martlet-wire", "apply", "--server-side", "--kubeconfig", plane.kubeconfig, *flags, "-f", "-"]
    return subprocess.run(words, input=json.dumps(manifest), capture_output=True, text=True, timeout=PATIENCE_SECONDS)


def config_map(namespace):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "namespace": namespace}}


@needs_kubernetes
def test_all_plugins_of_kubernetes_are_known_and_always_deny_rejects_every_write(tmp_path):
    """kube-apiserver does not become ready with AlwaysDeny."""
    usage = subprocess.run([KUBERNETES / SERVER, "--help"], capture_output=True, text=True).stdout
    names = re.search(r"list of admission plugins: ([\w, ]+)\.", usage)[1].replace(" ", "")
    plane = ControlPlane(tmp_path, *API_ONLY, f"--disable-admission-plugins={names}").start()
    leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    lease = write(
        plane, "POST", leases, {"metadata": {"name": "a"}, "spec": {"renewTime": "2026-01-01T00:00:00.000000Z"}}
    )[1]
    assert plane.stop() == 0
    plane.flags = (*API_ONLY, "--enable-admission-plugins=AlwaysDeny")
    plane.start()
    lease["spec"]["renewTime"] = "2026-01-01T00:00:01.000000Z"
    message = "is forbidden: admission control is denying all modifications"
    for request in [
        ("PUT", leases + "/a", lease),
        ("DELETE", leases + "/a", {}),
        ("POST", leases, {"metadata": {"name": "b"}}),
    ]:
        assert message in write(plane, *request)[1]["message"]
    assert message in apply_in_bulk(plane, config_map("default")).stderr


def test_recipes_follow_the_namespace_and_batches_provision_it(tmp_path):
    flags = (f"--enable-admission-plugins={PLUGINS}", "--disable-admission-plugins=ServiceAccount")
    plane = ControlPlane(tmp_path, *API_ONLY, *flags).start()
    for pool in "ab":
        annotations = {"scheduler.alpha.kubernetes.io/node-selector": f"pool={pool}"}
        assert write(plane, "PATCH", f"{NAMESPACES}/default", {"metadata": {"annotations": annotations}})[0] == 200
        pods = [write(plane, "POST", f"{NAMESPACES}/default/pods", pod(f"{pool}{n}"))[1] for n in range(WARM)]
        assert pods[-1]["spec"]["nodeSelector"] == {"pool": pool}
    assert re.search(r"^martlet_recipe_writes_total [1-9]", plane.curl("/metrics")[1], re.MULTILINE)
    assert "nodeSelector" not in write(plane, "POST", f"{NAMESPACES}/other/pods", pod("b0"))[1]["spec"]
    for name, flags, status in [
        ("bulk", [], 200),
        ("atomic", ["--atomic"], 200),
        ("dry", ["--atomic", "--dry-run=server"], 404),
    ]:
        done = apply_in_bulk(plane, config_map(name), *flags)
        assert (done.returncode, plane.curl(f"{NAMESPACES}/{name}")[0]) == (0, status), done.stderr


def test_controllers_may_set_their_owner_references(tmp_path):
    plane = ControlPlane(tmp_path, "--simulated-nodes", "1", f"--enable-admission-plugins={PLUGINS}").start()

    def create(prefix, resource, spec):
        path = f"{prefix}/namespaces/default/{resource}"
        assert write(plane, "POST", path, {"metadata": {"name": resource}, "spec": spec})[0] == 201

    def template(name, **spec):
        return {"template": {"metadata": {"labels": {"app": name}}, "spec": pod(**spec)["spec"]}}

    for name in ("deployments", "statefulsets", "daemonsets"):
        create("/apis/apps/v1", name, {"selector": {"matchLabels": {"app": name}}, **template(name)})
    create("/apis/batch/v1", "jobs", template("jobs", restartPolicy="Never"))
    create("/api/v1", "replicationcontrollers", template("old"))
    create("/api/v1", "services", {"selector": {"app": "deployments"}, "ports": [{"port": 80}]})
    eventually(lambda: sum("podIP" in one["status"] for one in plane.get("/api/v1/pods")["items"]) == 5)
    slices = "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name=services"
    eventually(lambda: plane.get(slices)["items"][0]["endpoints"])


@pytest.mark.parametrize("image", ["moved", "busy", "lost", "vague"])
def test_an_image_backend_that_does_not_answer_at_once(twins, image):
    body = pod(image=image)
    if image != "vague":
        body["spec"]["containers"].append({"name": "other", "image": "bad"})
    theirs, ours = twins.send(Request("POST", pods_in(twins, f"backend-{image}"), body))
    assert theirs.status == ours.status == (201 if image == "vague" else 403)


def test_a_failing_backend_denies_by_default_with_the_oldest_file_format(tmp_path, backend):
    flag = file_flag(tmp_path, whole=image_policy(tmp_path, backend) | {"podNodeSelectorPluginConfig": {}})
    flags = ("--enable-admission-plugins=ImagePolicyWebhook", "--disable-admission-plugins=ServiceAccount")
    plane = ControlPlane(tmp_path, *API_ONLY, flag, *flags).start()
    for image, status in (("broken", 403), ("good", 201)):
        assert write(plane, "POST", f"{NAMESPACES}/default/pods", pod(image=image))[0] == status
    assert '"PodNodeSelector" is not enabled' in (tmp_path / "stderr.txt").read_text()


@pytest.mark.parametrize(
    ("name", "entry", "problem"),
    [
        ("EventRateLimit", {}, "needs a configuration"),
        ("ImagePolicyWebhook", {}, "needs a configuration"),
        ("ImagePolicyWebhook", {"configuration": {"imagePolicy": {"kubeConfigFile": "/absent"}}}, "/absent"),
        ("PodSecurity", {"config": {}}, 'unknown field "plugins[0].config"'),
        ("PodNodeSelector", {"configuration": {"podNodeSelectorPluginConfig": {"a": "b"}}}, "invalid selector: [b]"),
        ("PodTolerationRestriction", {"configuration": TOLERATIONS | {"whitelist": [{}]}}, "whitelist[0].operator"),
        ("RoleEscalation", {}, "is unknown"),
    ],
)
def test_a_guard_that_cannot_work_stops_the_server(tmp_path, name, entry, problem):
    plane = ControlPlane(tmp_path, f"--enable-admission-plugins={name}", file_flag(tmp_path, {"name": name, **entry}))
    plane.launch()
    assert plane.process.wait(PATIENCE_SECONDS) == 64
    assert problem in (tmp_path / "stderr.txt").read_text()
