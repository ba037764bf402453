"""Watchers get the same events from kube-apiserver and Martlet, during the whole life of every kind."""

import base64
import contextlib
import copy
import pathlib
import re
import subprocess

import pytest
import yaml

from twin_watches import BETA_FLAGS, Recorder, history_differences
from twins import APPLY, Twins
from upstream import needs_kubernetes

pytestmark = [needs_kubernetes, pytest.mark.debug]


def load(name):
    return yaml.safe_load(pathlib.Path(__file__).with_name(name).read_text().replace("/NS/", "/namespaces/default/"))


OBJECTS, LIVES = load("twin-objects.yaml"), load("twin-lives.yaml")
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
API_SERVICES, ADDRESSES = "/apis/apiregistration.k8s.io/v1/apiservices", "/apis/networking.k8s.io/v1/ipaddresses"
PODS, SERVICES = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/services"
TREES = "/apis/example.com/v1/namespaces/default/trees"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
#: A time that the server fills in could make a repeated request a change.
TIME = "2026-01-01T00:00:00Z"
#: Kubernetes has nothing to compare these with.
OWN_GROUPS = re.compile(r"/apis/[\w.]+\.martlet\.dev/")
CONNECTIONS = {"attach", "exec", "log", "portforward", "proxy"}

#: A pattern for "COLLECTION DIFFERENCE", and the reason.
KNOWN = {
    r"certificatesigningrequests .*credential-id": "each cluster has its own client certificate",
    r"customresourcedefinitions watch \? many ": "oddity: deletecollection skips the cleanup, and leaves the objects",
    r"ipaddresses\? .*\.managedFields": "on etcd, Martlet writes an IPAddress without managed fields",
    r"ipaddresses\? .*\.version: ": "on etcd, Martlet writes an IPAddress in the revision of its Service",
}


@pytest.fixture(scope="module")
def twins(tmp_path_factory):
    # kube-apiserver's cache ends the watches of a client that reads late.
    flags = ["--disable-admission-plugins=ServiceAccount", "--watch-cache=false", *BETA_FLAGS]
    with contextlib.closing(Twins(tmp_path_factory.mktemp("twins"), *flags)) as twins:
        definition = copy.deepcopy(OBJECTS[DEFINITIONS])
        [version] = definition["spec"]["versions"]
        version["selectableFields"] = [{"jsonPath": ".spec.height"}]
        status = {"type": "object", "properties": {"height": {"type": "integer"}}}
        version["schema"]["openAPIV3Schema"]["properties"]["status"] = status
        definition["spec"]["versions"].append({**version, "name": "v2", "storage": False})
        twins.must("POST", DEFINITIONS, definition)
        for cluster in twins.clusters:
            for path in (TREES, "/apis/example.com/v1", "/apis/example.com/v2"):
                cluster.until(lambda: cluster.get(path))  # noqa: B023
        yield twins


@pytest.fixture(scope="module")
def signing_request():
    words = "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/null -subj /CN=a"
    return base64.b64encode(subprocess.run(words.split(), capture_output=True, check=True).stdout).decode()


class Life(Recorder):
    """Writes objects of one kind, which it calls by words. After each write it waits for the server's controllers."""

    def __init__(self, cluster, collection):
        super().__init__(cluster, collection)
        group, self.resource = collection.replace("/namespaces/default", "").rsplit("/", 1)
        found = self.find(group)
        entries = {entry["name"]: entry for entry in found["resources"]}
        self.type = {"apiVersion": found["groupVersion"], "kind": entries[self.resource]["kind"]}
        self.verbs = entries[self.resource]["verbs"]
        self.subresources = {name.partition("/")[2] for name in entries if name.startswith(f"{self.resource}/")}
        self.plan = LIVES[collection]
        self.valid = copy.deepcopy(self.plan["object"] if "object" in self.plan else OBJECTS[collection])
        self.names = {}

    def name(self, word):
        forms = {
            DEFINITIONS: f"bushes.{word}.example.org",
            API_SERVICES: f"v1.{word}.example.net",
            ADDRESSES: f"192.0.2.{len(self.names) + 1}",
        }
        return self.names.setdefault(word, forms.get(self.collection, word))

    def path(self, word):
        return f"{self.collection}/{self.name(word)}"

    def document(self, word, spec=None, **metadata):
        document = {**self.type, **copy.deepcopy(self.valid)}
        document["metadata"] = {"name": self.name(word), "labels": {"in": "yes"}, **metadata}
        if self.collection in (DEFINITIONS, API_SERVICES):
            document["spec"]["group"] = self.name(word).partition(".")[2]
        if spec:
            document["spec"].update(spec)
        return document

    def is_settled(self, found):
        conditions = {one["type"]: one for one in found.get("status", {}).get("conditions") or []}
        if self.collection == DEFINITIONS:
            if conditions["NamesAccepted"]["status"] == "True":
                is_named = found["status"]["acceptedNames"] == found["spec"]["names"]
                if not is_named or conditions["Established"]["status"] != "True":
                    return False
            return CLEANUP not in found["metadata"].get("finalizers", [])
        if self.collection == API_SERVICES:
            return conditions["Available"]["reason"] == ("ServiceNotFound" if "service" in found["spec"] else "Local")
        is_dangling = found["spec"]["priorityLevelConfiguration"]["name"] == "missing"
        return conditions["Dangling"]["status"] == str(is_dangling)

    def settle(self, word):
        if self.resource in ("customresourcedefinitions", "apiservices", "flowschemas"):
            self.cluster.until(lambda: not (found := self.find(self.path(word))) or self.is_settled(found))

    def do(self, word, step, method, suffix="", *body, **expected):
        path = self.collection if method == "POST" and not suffix.startswith("/") else self.path(word)
        response = self.record(f"{word}: {step}", method, path + suffix, *body, **expected)
        self.settle(word)
        return response

    def create(self, word, spec=None, **metadata):
        return self.do(word, "create", "POST", "", self.document(word, spec, **metadata))

    def delete(self, word, step="delete", **options):
        self.do(word, step, "DELETE", "", options or None)

    def release(self, word):
        """Removes the finalizers of an object that is being deleted, as controllers would."""
        found = self.find(self.path(word))
        if found and self.resource == "namespaces":
            self.do(word, "empty", "PUT", "/finalize", {**found, "spec": {}})
            found = self.find(self.path(word))
        if found:
            self.do(word, "release", "PATCH", "", {"metadata": {"finalizers": None}})
            assert not self.find(self.path(word))

    def end(self, word, **options):
        self.delete(word, **options)
        self.release(word)

    def words(self):
        return {name: word for word, name in self.names.items()}


def compare(twins, collection, play):
    histories = []
    for cluster in twins.clusters:
        with contextlib.closing(Life(cluster, collection)) as life:
            life.watch(life.name("last"))
            others = play(life) or {}
            life.create("last")
            life.end("last", propagationPolicy="Foreground")
            histories.append(life.history(life.words() | others))
    lines = (f"{collection} {line}" for line in history_differences(*histories))
    unknown = [line for line in lines if not any(re.search(known, line) for known in KNOWN)]
    assert not unknown, "\n".join(unknown)


def changes(life):
    def apply(step, **metadata):
        life.do("main", step, "PATCH", "?fieldManager=applier", {**life.type, "metadata": metadata}, APPLY)

    life.do("main", "dry create", "POST", "?dryRun=All", life.document("main"))
    life.create("main")
    # Kubernetes stores a new claim without its phase, so that the first update always changes it.
    if life.resource != "persistentvolumeclaims":
        life.do("main", "same update", "PUT", "", life.find(life.path("main")))
    current = life.find(life.path("main"))
    current["metadata"]["labels"]["in"] = "no"
    life.do("main", "dry update", "PUT", "?dryRun=All", current)
    life.do("main", "update", "PUT", "", current)
    life.do("main", "stale update", "PUT", "", current, statuses=[409])
    life.do("main", "empty patch", "PATCH", "", {})
    life.do("main", "patch", "PATCH", "", {"metadata": {"labels": {"in": "yes"}}})
    apply("apply", name=life.name("main"), annotations={"a": "b"})
    apply("same apply", name=life.name("main"), annotations={"a": "b"})
    apply("empty apply", name=life.name("main"))
    if "change" in life.plan:
        life.do("main", "change", "PATCH", "", life.plan["change"])
    # A pod can be resized only while it has no node, or one that exists.
    for subresource in sorted(life.subresources - CONNECTIONS, key=lambda name: (name == "binding", name)):
        write_subresource(life, subresource)
    life.delete("main", "dry delete", dryRun=["All"])
    life.end("main", gracePeriodSeconds=0)


def write_subresource(life, name):
    metadata = {"name": life.name("main")}
    approved = {"type": "Approved", "status": "True", "lastUpdateTime": TIME, "lastTransitionTime": TIME}
    containers = [{"name": "a", "resources": {"requests": {"cpu": "200m"}}}]
    strategic = "application/strategic-merge-patch+json"
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
    method, *body = {
        "approval": ("PATCH", {"status": {"conditions": [approved]}}),
        "binding": ("POST", {"metadata": {**metadata, "annotations": {"c": "d"}}, "target": {"name": "a"}}),
        "ephemeralcontainers": ("PATCH", {"spec": {"ephemeralContainers": [{"name": "e", "image": "a"}]}}),
        "eviction": ("POST", {**eviction, "deleteOptions": {"dryRun": ["All"]}}),
        "finalize": ("PUT", {"metadata": metadata, "spec": {"finalizers": ["kubernetes", "example.com/a"]}}),
        "resize": ("PATCH", {"spec": {"containers": containers}}, strategic),
        "scale": ("PATCH", {"spec": {"replicas": 5}}),
        "status": ("PATCH", {"status": life.plan.get("status")}),
        "token": ("POST", {"spec": {}}),
    }[name]
    if name == "status":
        assert "status" in life.plan
        if life.resource == "certificatesigningrequests":
            body = [{"status": {"conditions": [approved, {**approved, "type": "Tested"}]}}]
    life.do("main", name, method, f"/{name}", *body)
    if method == "PATCH":
        life.do("main", f"same {name}", method, f"/{name}", *body)


def deletions(life):
    life.create("held", finalizers=["example.com/a", "example.com/b"])
    life.delete("held", gracePeriodSeconds=20)
    life.do("held", "one finalizer", "PATCH", "", {"metadata": {"finalizers": ["example.com/b"]}})
    life.delete("held", "foreground", propagationPolicy="Foreground")
    life.delete("held", "orphan", propagationPolicy="Orphan")
    life.delete("held", "background", propagationPolicy="Background")
    # The event of the removal has the object without this change.
    life.do("held", "last finalizer", "PATCH", "", {"metadata": {"finalizers": None, "annotations": {"a": "b"}}})
    life.release("held")
    life.create("orphan")
    life.end("orphan", propagationPolicy="Orphan")
    life.create("overruled", finalizers=["orphan"])
    life.end("overruled", propagationPolicy="Background")
    if "deletecollection" in life.verbs:
        life.do("many", "apply", "PATCH", "?fieldManager=applier", life.document("many", labels={"all": "a"}), APPLY)
        life.record("dry collection", "DELETE", f"{life.collection}?labelSelector=all&dryRun=All")
        life.record("collection", "DELETE", f"{life.collection}?labelSelector=all")
        life.settle("many")
        life.release("many")


@pytest.mark.parametrize("collection", LIVES, ids=lambda path: re.sub(r"^/apis?/|namespaces/default/", "", path))
def test_whole_life(twins, collection, signing_request):
    def play(life):
        if life.resource == "certificatesigningrequests":
            life.valid["spec"]["request"] = signing_request
        life.watch(life.name("last"), "labelSelector=in=yes")
        for selector in [f"metadata.name={life.name('main')}", *life.plan.get("fields", [])]:
            life.watch(life.name("main"), f"fieldSelector={selector}")
        for selector in life.plan.get("fields", []):
            life.watch(life.name("last"), f"fieldSelector={selector.replace('=', '!=')}")
        for view in life.plan.get("views", []):
            life.watch(life.name("last"), collection=view)
        changes(life)
        deletions(life)

    compare(twins, collection, play)


def test_every_kind_has_a_life(twins):
    martlet = twins.clusters[1]
    groups = [f"/apis/{one['groupVersion']}" for group in martlet.get("/apis")["groups"] for one in group["versions"]]
    watchable = {
        f"{group}/{'namespaces/default/' * entry['namespaced']}{entry['name']}"
        for group in ["/api/v1", *groups]
        if not re.search(r"example\.(org|net)", group)
        for entry in martlet.get(group)["resources"]
        if "watch" in entry["verbs"]
    }
    views = {view for plan in LIVES.values() for view in plan.get("views", [])}
    assert {path for path in watchable if not OWN_GROUPS.match(path)} == LIVES.keys() | views


def test_grace_periods(twins):
    def play(life):
        life.create("slow", {"nodeName": "a"})
        life.delete("slow", gracePeriodSeconds=9000)
        life.delete("slow", "again")
        life.delete("slow", "longer", gracePeriodSeconds=9999)
        life.delete("slow", "shorter", gracePeriodSeconds=8000)
        life.do("slow", "status", "PATCH", "/status", {"status": {"phase": "Succeeded"}})
        life.delete("slow", "now", gracePeriodSeconds=0)
        life.create("held", {"nodeName": "a"}, finalizers=["example.com/a"])
        life.delete("held", gracePeriodSeconds=-5)
        life.do("held", "release", "PATCH", "", {"metadata": {"finalizers": None}})
        current = life.find(life.path("held"))["metadata"]
        life.delete("held", "now", gracePeriodSeconds=0, preconditions={"resourceVersion": current["resourceVersion"]})
        life.create("ended", {"nodeName": "a"})
        life.do("ended", "status", "PATCH", "/status", {"status": {"phase": "Failed"}})
        life.delete("ended")
        life.create("quick", {"nodeName": "a", "terminationGracePeriodSeconds": 0})
        life.delete("quick")

    compare(twins, PODS, play)


def test_evictions(twins):
    def play(life):
        def evict(word, step="evict", **expected):
            body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": word}}
            life.do(word, step, "POST", "/eviction", body, **expected)

        life.watch("budget", collection=BUDGETS)
        life.create("pending")
        evict("pending")
        budget = {"metadata": {"name": "budget"}, "spec": {"minAvailable": 1, "selector": {}}}
        life.record("budget", "POST", BUDGETS, budget)
        life.create("ready", {"nodeName": "a"})
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        life.do("ready", "status", "PATCH", "/status", {"status": status})
        status = {"observedGeneration": 1, "disruptionsAllowed": 1, "currentHealthy": 2, "desiredHealthy": 1}
        life.record("budget's status", "PATCH", f"{BUDGETS}/budget/status", {"status": status})
        evict("ready")
        evict("ready", "evict again")
        life.end("ready", gracePeriodSeconds=0)
        life.record("budget's end", "DELETE", f"{BUDGETS}/budget")
        return {"budget": "budget"}

    compare(twins, PODS, play)


def test_namespace_without_finalizers(twins):
    def play(life):
        for word in ("deleted-twice", "updated"):
            life.create(word)
            life.do(word, "finalize", "PUT", "/finalize", {"metadata": {"name": word}})
            life.delete(word)
        life.delete("deleted-twice", "again")
        life.do("updated", "empty patch", "PATCH", "", {})

    compare(twins, "/api/v1/namespaces", play)


def test_definition_with_objects_and_a_rival(twins):
    def play(life):
        group, service = "garden.example.org", "v1.garden.example.org"
        bushes, rival = f"/apis/{group}/v1/namespaces/default/bushes", f"shrubs.{group}"
        life.watch(service, collection=API_SERVICES)
        life.create("garden", finalizers=["example.com/a"])
        life.cluster.until(lambda: life.find(f"{API_SERVICES}/{service}")["status"]["conditions"] and life.find(bushes))
        # One is never established. The other gets its names when the first definition is gone.
        for word, plural in (("loser", "hedges"), ("rival", "shrubs")):
            life.names[word] = f"{plural}.{group}"
            names = {"plural": plural, "singular": word, "kind": "Bush", "listKind": f"{word.title()}List"}
            life.create(word, {"names": names}, finalizers=["example.com/a"])
        life.end("loser")
        life.watch("held", collection=bushes)
        for name, finalizers in (("free", []), ("held", ["example.com/a"])):
            bush = {"apiVersion": f"{group}/v1", "kind": "Bush", "metadata": {"name": name, "finalizers": finalizers}}
            life.record(f"create {name}", "POST", bushes, bush)
        life.record("delete", "DELETE", life.path("garden"))
        life.cluster.until(
            lambda: life.find(f"{bushes}/held")["metadata"]["deletionTimestamp"] and not life.find(f"{bushes}/free")
        )
        life.record("release held", "PATCH", f"{bushes}/held", {"metadata": {"finalizers": None}})
        life.settle("garden")
        life.release("garden")
        life.cluster.until(lambda: life.find(f"{DEFINITIONS}/{rival}")["status"]["acceptedNames"]["kind"])
        life.settle("rival")
        life.end("rival")
        return {service: "service", "free": "free", "held": "held"}

    compare(twins, DEFINITIONS, play)


def test_api_service_without_its_service(twins):
    def play(life):
        life.create("remote", {"service": {"namespace": "default", "name": "missing"}})
        life.do("remote", "local", "PATCH", "", {"spec": {"service": None}})
        life.end("remote")

    compare(twins, API_SERVICES, play)


def test_addresses_of_a_service(twins):
    def play(life):
        first, second = "10.96.0.77", "10.96.0.78"
        life.watch(second, collection=ADDRESSES)
        life.create("web", {"clusterIP": first}, finalizers=["example.com/a"])
        life.do("web", "external", "PATCH", "", {"spec": {"type": "ExternalName", "externalName": "example.com"}})
        life.do(
            "web", "internal", "PATCH", "", {"spec": {"type": "ClusterIP", "externalName": None, "clusterIP": second}}
        )
        life.end("web")
        return {first: "first", second: "second"}

    compare(twins, SERVICES, play)
