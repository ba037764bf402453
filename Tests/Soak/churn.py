"""A steady load under which the number of objects, watches and connections stays the same, but no name repeats."""
import functools
import http.client
import random
import subprocess
from collections import defaultdict
from collections.abc import Callable

from client import TOKEN, Client, Endpoint
from manifests import Manifest, definition, manifests

LIFE_ROUNDS = 12
NAMESPACE_ROUNDS = 10
DEFINITION_ROUNDS = 30
#: These names do repeat: as in Kubernetes, the metrics of a resource outlast its definition.
DEFINITION_GROUPS = 2
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class Churn:
    def __init__(self, endpoints: list[Endpoint], chance: random.Random) -> None:
        self.client = Client(endpoints, chance)
        self.chance = chance
        self.round = 0
        self.due: defaultdict[int, list[Callable[[], object]]] = defaultdict(list)
        self.namespace = "default"
        #: Jobs show whether controllers, scheduler and nodes all work.
        self.jobs = 0
        self.completed_jobs = 0

    def step(self) -> None:
        """Runs one round."""
        name = f"soak-{self.round}"
        if self.round % NAMESPACE_ROUNDS == 0:
            self.create_namespace(name)
        # Objects in `default` are deleted one by one, and the others with their namespace.
        namespace = self.chance.choice(["default", self.namespace])
        for number, manifest in enumerate(manifests(namespace, name)):
            if self.round % manifest.every == 0:
                self.create(manifest, f"{name}-{number}" if manifest.path.endswith("/pods") else name, namespace)
        if self.round % DEFINITION_ROUNDS == 0:
            self.create_definition(f"group-{self.round // DEFINITION_ROUNDS % DEFINITION_GROUPS}.example.com")
        self.watch(self.chance.choice([
            f"/api/v1/namespaces/{namespace}/pods?watch=1&labelSelector=app%3D{name}",
            f"/api/v1/namespaces/{namespace}/configmaps?watch=1&fieldSelector=metadata.name%3D{name}",
            f"/api/v1/pods?watch=1&fieldSelector=spec.nodeName%3D{name}",
            "/apis/apps/v1/deployments?watch=1&allowWatchBookmarks=true&timeoutSeconds=3"]))
        self.client.request("GET", f"/api/v1/pods?limit=5&labelSelector=app%21%3D{name}")
        self.client.request("GET", f"/apis/{name}/v1/{name}", accepted=(404,))
        for action in self.due.pop(self.round, []):
            action()
        if self.round % 5 == 0:
            self.client.request("GET", "/metrics")
            self.client.disconnect()
            self.list_with_http2(namespace)
        self.round += 1

    def later(self, rounds: int, action: Callable[[], object]) -> None:
        self.due[self.round + rounds].append(action)

    def delete(self, path: str) -> None:
        policy = self.chance.choice(["Background", "Foreground"])
        self.client.request("DELETE", f"{path}?propagationPolicy={policy}")

    def create_namespace(self, name: str) -> None:
        self.client.request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        # Pods need the namespace's service account, which a controller may not have created yet.
        for namespace in ("default", name):
            self.client.request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts",
                                {"metadata": {"name": "default"}}, accepted=(409,))
        self.namespace = name
        self.later(NAMESPACE_ROUNDS + LIFE_ROUNDS + 1, lambda: self.delete(f"/api/v1/namespaces/{name}"))

    def create(self, manifest: Manifest, name: str, namespace: str) -> None:
        metadata = manifest.body.get("metadata", {}) | {"name": name}
        self.client.request("POST", manifest.path, manifest.body | {"metadata": metadata})
        path = f"{manifest.path}/{name}"
        if manifest.patch is not None:
            self.later(LIFE_ROUNDS // 2, functools.partial(self.client.request, "PATCH", path, manifest.patch))
        if manifest.path.endswith("/serviceaccounts"):
            self.later(1, lambda: self.read_as(path, namespace))
        if manifest.path.endswith("/jobs"):
            self.later(LIFE_ROUNDS - 1, lambda: self.count_job(path))
        # Events expire.
        if not manifest.path.endswith("/events") and (namespace == "default" or "/namespaces/" not in path):
            self.later(LIFE_ROUNDS, lambda: self.delete(path))

    def read_as(self, account: str, namespace: str) -> None:
        token = self.client.request("POST", f"{account}/token", {"spec": {}})["status"]["token"]
        # A member may not know the new account or its role yet.
        self.client.request("GET", f"/api/v1/namespaces/{namespace}/services", accepted=(401, 403), token=token)

    def count_job(self, path: str) -> None:
        self.jobs += 1
        self.completed_jobs += self.client.request("GET", path).get("status", {}).get("succeeded", 0)

    def create_definition(self, group: str) -> None:
        self.client.request("POST", DEFINITIONS, definition(group))
        tree = {"apiVersion": f"{group}/v1", "kind": "Tree", "metadata": {"name": "oak"}, "spec": {"height": 1}}
        trees = f"/apis/{group}/v1/namespaces/default/trees"
        document = f"/openapi/v3/apis/{group}/v1"
        # Without a leader, the definition is established late.
        self.later(LIFE_ROUNDS // 2, lambda: self.client.request("POST", trees, tree, accepted=(404,)))
        self.later(LIFE_ROUNDS // 2, lambda: self.client.request("GET", document, accepted=(404,)))
        self.later(LIFE_ROUNDS, lambda: self.client.request("DELETE", f"{DEFINITIONS}/trees.{group}"))

    def watch(self, path: str) -> None:
        """Opens a watch on a new connection, and closes the connection later without reading the events."""
        connection = self.client.connect()
        try:
            connection.request("GET", path, headers={"Authorization": f"Bearer {TOKEN}"})
        except (OSError, http.client.HTTPException):
            self.client.retries += 1
        self.later(LIFE_ROUNDS, connection.close)

    def list_with_http2(self, namespace: str) -> None:
        endpoint = self.chance.choice(self.client.endpoints)
        done = subprocess.run(
            ["curl", "--silent", "--fail", "--http2", "--max-time", "30", "--cacert", endpoint.ca_file,
             "--header", f"Authorization: Bearer {TOKEN}",
             f"https://127.0.0.1:{endpoint.port}/api/v1/namespaces/{namespace}/pods"], stdout=subprocess.DEVNULL)
        self.client.retries += done.returncode != 0
