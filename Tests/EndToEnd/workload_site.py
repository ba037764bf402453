"""What a workload uses on one control plane: a namespace, nodes of its own, and the state of its pods."""

import http.client
import json
import threading

from twins import JSON, MERGE
from upstream import MixedCluster
from waiting import PATIENCE_SECONDS, eventually

SIMULATED = "simulated.martlet.dev/"
GROUPS = {"deployments": "apps", "replicasets": "apps", "statefulsets": "apps", "daemonsets": "apps", "jobs": "batch"}


def is_ready(pod: dict) -> bool:
    conditions = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


class WatchedCluster:
    """One connection for requests and one watch of all pods, so that observing costs the control plane little."""

    def __init__(self, cluster: MixedCluster):
        self.cluster = cluster
        self.connection = self.connect(PATIENCE_SECONDS)
        self.pods: dict[str, dict] = {}
        self.changed = threading.Condition()
        self.end: Exception | None = None
        threading.Thread(target=self.watch, daemon=True).start()

    def connect(self, timeout: float | None) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.cluster.port, context=self.cluster.tls, timeout=timeout)

    def watch(self) -> None:
        """Runs until the API server exits. kube-apiserver may end a watch earlier, if it is read too slowly."""
        connection, version = self.connect(None), "0"
        try:
            while True:
                connection.request("GET", f"/api/v1/pods?watch=1&resourceVersion={version}")
                for line in connection.getresponse():
                    event = json.loads(line)
                    assert event["type"] != "ERROR", event
                    metadata = event["object"]["metadata"]
                    version = metadata["resourceVersion"]
                    with self.changed:
                        self.pods[metadata["uid"]] = event["object"]
                        if event["type"] == "DELETED":
                            del self.pods[metadata["uid"]]
                        self.changed.notify_all()
        except Exception as error:
            with self.changed:
                self.end = error
                self.changed.notify_all()

    def ready_pods(self, namespace: str) -> list[dict]:
        """The oldest first."""
        with self.changed:
            assert self.end is None, f"the watch has ended: {self.end!r}"
            return [pod for pod in self.pods.values() if pod["metadata"]["namespace"] == namespace and is_ready(pod)]

    def wait_for_ready_pods(self, namespace: str, count: int) -> None:
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.ready_pods(namespace)) >= count, PATIENCE_SECONDS), namespace

    def send(self, method: str, path: str, body: dict | None = None, tolerated: tuple[int, ...] = ()) -> dict:
        self.connection.request(
            method, path, body and json.dumps(body), {"Content-Type": MERGE if method == "PATCH" else JSON}
        )
        response = self.connection.getresponse()
        text = response.read()
        assert response.status < 300 or response.status in tolerated, f"{method} {path}: {text!r}"
        return json.loads(text)


class Site:
    """A namespace with one workload, whose objects and pods are named or labelled `app`."""

    def __init__(self, watched: WatchedCluster, name: str):
        self.watched = watched
        self.name = name
        self.send = watched.send
        self.has_own_nodes = False
        self.deleted_nodes: set[str] = set()
        self.send("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        self.create("serviceaccounts", "app")

    def path(self, resource: str, *rest: str) -> str:
        version = f"/apis/{GROUPS[resource]}/v1" if resource in GROUPS else "/api/v1"
        return "/".join([version, "namespaces", self.name, resource, *rest])

    def create(self, resource: str, name: str, **fields: object) -> None:
        self.send("POST", self.path(resource), {"metadata": {"name": name}, **fields})

    def patch(self, resource: str, name: str, **fields: object) -> None:
        self.send("PATCH", self.path(resource, name), fields, tolerated=(404,) if resource == "pods" else ())

    def template(self, app: str = "app", annotations: dict[str, str] | None = None, **spec: object) -> dict:
        """A pod for the site's own nodes, or else for the shared ones. Windows nodes reject it."""
        annotations = {SIMULATED + key: value for key, value in {"strict": "true", **(annotations or {})}.items()}
        return {
            "metadata": {"labels": {"app": app}, "annotations": annotations},
            "spec": {
                "containers": [{"name": "main", "image": "app:1"}],
                "serviceAccountName": "app",
                "automountServiceAccountToken": False,
                "os": {"name": "linux"},
                "nodeSelector": {"site": self.name if self.has_own_nodes else "shared"},
                **spec,
            },
        }

    def deploy(self, resource: str, template: dict | None = None, **spec: object) -> None:
        selector = {"matchLabels": {"app": "app"}}
        self.create(resource, "app", spec={"selector": selector, "template": template or self.template(), **spec})

    def ready(self, app: str = "app") -> list[str]:
        """The names of the ready pods, the oldest first. A pod whose node is gone serves nobody."""
        return [
            pod["metadata"]["name"]
            for pod in self.watched.ready_pods(self.name)
            if pod["metadata"]["labels"]["app"] == app and pod["spec"]["nodeName"] not in self.deleted_nodes
        ]

    def add_nodes(self, group: str, count: int, system: str = "linux") -> list[str]:
        self.has_own_nodes = True
        return start_nodes(self.watched, f"{self.name}-{group}-", count, self.name, system)

    def patch_node(self, name: str, **fields: object) -> None:
        self.send("PATCH", f"/api/v1/nodes/{name}", fields)

    def delete_node(self, name: str) -> None:
        """As with a machine that is switched off, nobody ends its pods."""
        self.patch_node(name, metadata={"annotations": {SIMULATED + "unreachable": "true"}})
        self.send("DELETE", f"/api/v1/nodes/{name}")
        self.deleted_nodes.add(name)


def start_nodes(watched: WatchedCluster, prefix: str, count: int, site: str, system: str = "linux") -> list[str]:
    """Returns their names when they have registered."""
    cluster = watched.cluster
    flags = [f"--kubeconfig={cluster.folder}/admin.conf", f"--count={count}", f"--prefix={prefix}", "--pods=250"]
    flags += ["--zones=0", "--no-events", f"--label=site={site}", f"--label=kubernetes.io/os={system}"]
    cluster.running[prefix] = cluster.launch("martlet-nodes", "martlet", *flags)
    names = [f"{prefix}{number + 1}" for number in range(count)]
    for name in names:
        eventually(lambda name=name: watched.send("GET", f"/api/v1/nodes/{name}"))
    return names
