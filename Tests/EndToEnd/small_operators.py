"""A small framework for operators that behaves like controller-runtime: informers, one worker, and a backoff."""

import contextlib
import http.client
import json
import socket
import threading
import time
from typing import Any

from members import connect
from plane import ControlPlane

Object = dict[str, Any]
AGENT = "operator"
GROUPS = {
    "apps": "apis/example.com/v1",
    "deployments": "apis/apps/v1",
    "statefulsets": "apis/apps/v1",
    "horizontalpodautoscalers": "apis/autoscaling/v2",
    "leases": "apis/coordination.k8s.io/v1",
}


class RequestError(Exception):
    pass


class Client:
    """For one thread and one namespace."""

    def __init__(self, plane: ControlPlane, namespace: str, name: str, *, repeats_429: bool = True) -> None:
        self.namespace, self.repeats_429, self.connection = namespace, repeats_429, connect(plane)
        self.headers = {"Authorization": "Bearer admin-token", "User-Agent": f"{name}/1"}

    def open(self, method: str, path: str, body: Object | None = None, accepted: int = 200) -> http.client.HTTPResponse:
        if not path.startswith("/"):
            path = f"/{GROUPS.get(path.replace('?', '/').split('/')[0], 'api/v1')}/namespaces/{self.namespace}/{path}"
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        while True:
            self.connection.request(method, path, body and json.dumps(body), self.headers | {"Content-Type": kind})
            response = self.connection.getresponse()
            if response.status < 300 or response.status == accepted:
                return response
            text = response.read()
            if response.status != 429 or not self.repeats_429:
                raise RequestError(response.status, text)
            time.sleep(int(response.headers["Retry-After"]))

    def __call__(self, method: str, path: str, body: Object | None = None, accepted: int = 200) -> Object:
        """Returns nothing for an accepted error."""
        response = self.open(method, path, body, accepted)
        result = json.load(response)
        return result if response.status < 300 else {}


class Operator:
    """Reconciles the App `a` after every event and every failure, until the `with` statement ends.

    A subclass has a bug unless `is_correct`, and the test that its author would write: `prepare`, `act` and `holds`.
    """

    watched: tuple[str, ...] = ()
    #: Seconds after which it reconciles without an event.
    requeue: float | None = None
    repeats_429 = True

    def __init__(self, plane: ControlPlane, *, is_correct: bool) -> None:
        self.namespace = type(self).__name__.lower() + ("-corrected" if is_correct else "")
        self.name, self.is_correct = f"{AGENT}-{self.namespace}", is_correct
        self.test, self.send = Client(plane, self.namespace, "test"), Client(plane, self.namespace, self.name)
        self.informers = {
            kind: Client(plane, self.namespace, self.name, repeats_429=self.repeats_429)
            for kind in ("apps", *self.watched)
        }
        self.caches: dict[str, dict[str, Object]] = {}
        self.changed, self.stopped = threading.Event(), threading.Event()
        self.threads = [threading.Thread(target=self.follow, args=[kind]) for kind in self.informers]
        self.threads.append(threading.Thread(target=self.work))

    def __enter__(self) -> "Operator":
        self.test("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopped.set()
        while any(thread.is_alive() for thread in self.threads):
            self.changed.set()
            for client in self.informers.values():
                with contextlib.suppress(OSError, AttributeError):
                    client.connection.sock.shutdown(socket.SHUT_RDWR)
            time.sleep(0.01)
        for client in (self.test, self.send, *self.informers.values()):
            client.connection.close()

    def follow(self, kind: str) -> None:
        client, version = self.informers[kind], None
        while not self.stopped.is_set():
            try:
                if version is None:
                    listed = client("GET", f"{kind}?resourceVersion=0")
                    found = {item["metadata"]["name"]: item for item in listed["items"]}
                    for name in self.caches.get(kind, {}).keys() - found.keys():
                        self.on_deletion(kind, name, is_tombstone=True)
                    self.caches[kind], version = found, listed["metadata"]["resourceVersion"]
                    self.changed.set()
                for line in client.open("GET", f"{kind}?watch=1&resourceVersion={version}"):
                    version = self.note(kind, json.loads(line))
            except (RequestError, OSError, http.client.HTTPException, ValueError) as error:
                client.connection.close()
                self.on_informer_error(kind, error)
                version = None
            if version is None:
                self.stopped.wait(0.8)

    def note(self, kind: str, event: Object) -> str | None:
        if event["type"] == "ERROR":
            return None
        metadata = event["object"]["metadata"]
        cache = self.caches[kind] | {metadata["name"]: event["object"]}
        self.on_event(kind, event["object"])
        if event["type"] == "DELETED":
            del cache[metadata["name"]]
            self.on_deletion(kind, metadata["name"], is_tombstone=False)
        self.caches[kind] = cache
        self.changed.set()
        return metadata["resourceVersion"]

    def work(self) -> None:
        backoff = None
        while not self.stopped.wait(0.2):
            self.changed.wait(backoff or self.requeue)
            self.changed.clear()
            try:
                if len(self.caches) == len(self.informers) and (app := self.cached("apps")):
                    self.reconcile(app)
                backoff = None
            except RequestError:
                backoff = 2 * backoff if backoff else 0.005

    def cached(self, kind: str, name: str = "a") -> Object:
        return json.loads(json.dumps(self.caches[kind].get(name, {})))

    def set_status(self, app: Object, **status: object) -> None:
        if app.get("status") != status:
            self.send("PATCH", "apps/a/status", {"status": status})

    def reconcile(self, app: Object) -> None:
        raise NotImplementedError

    def on_event(self, kind: str, found: Object) -> None:
        pass

    def on_deletion(self, kind: str, name: str, *, is_tombstone: bool) -> None:
        pass

    def on_informer_error(self, kind: str, error: Exception) -> None:
        pass

    def prepare(self) -> None:
        app = {"apiVersion": "example.com/v1", "kind": "App", "metadata": {"name": "a"}, "spec": {"size": 1}}
        self.test("POST", "apps", app)

    def act(self) -> None:
        """The test's second step, when the cluster is at rest."""

    def holds(self) -> bool:
        """The test's assertion, when the cluster is at rest again."""
        return True

    def stored(self, path: str) -> Object:
        return self.test("GET", path, accepted=404)
