"""Operators with one typical bug each, and their corrected versions. ConfigMaps stand for their custom resources."""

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


class RequestError(Exception):
    pass


class Operator:
    """Reconciles from caches after every event, and again after every failure, until the `with` statement ends."""

    def __init__(self, plane: ControlPlane, namespace: str, *, is_correct: bool, name: str = AGENT) -> None:
        self.plane, self.path, self.is_correct = plane, f"/api/v1/namespaces/{namespace}", is_correct
        self.headers = {"Authorization": "Bearer admin-token", "User-Agent": f"{name}/1"}
        self.caches: dict[str, dict[str, Object]] = {}
        self.changed, self.stopped = threading.Event(), threading.Event()
        self.watches: dict[str, http.client.HTTPSConnection] = {}
        self.threads = [threading.Thread(target=self.follow, args=[kind]) for kind in ("configmaps", "secrets")]
        self.threads.append(threading.Thread(target=self.work))

    def __enter__(self) -> "Operator":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopped.set()
        while any(thread.is_alive() for thread in self.threads):
            self.changed.set()
            for connection in list(self.watches.values()):
                with contextlib.suppress(OSError, AttributeError):
                    connection.sock.shutdown(socket.SHUT_RDWR)
            time.sleep(0.01)

    def send(self, method: str, path: str, body: Object | None = None, accepted: int = 200) -> tuple[int, Object]:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with contextlib.closing(connect(self.plane)) as connection:
            connection.request(
                method, f"{self.path}/{path}", body and json.dumps(body), self.headers | {"Content-Type": kind}
            )
            response = connection.getresponse()
            if response.status >= 300 and response.status != accepted:
                raise RequestError(response.status)
            return response.status, json.load(response)

    def follow(self, kind: str) -> None:
        version = None
        while not self.stopped.is_set():
            try:
                if version is None:
                    listed = self.send("GET", f"{kind}?labelSelector=test")[1]
                    self.caches[kind] = {item["metadata"]["name"]: item for item in listed["items"]}
                    version = listed["metadata"]["resourceVersion"]
                    self.changed.set()
                self.watches[kind] = connection = connect(self.plane)
                with contextlib.closing(connection):
                    path = f"{self.path}/{kind}?labelSelector=test&watch=1&resourceVersion={version}"
                    connection.request("GET", path, headers=self.headers)
                    response = connection.getresponse()
                    for event in map(json.loads, response if response.status == 200 else []):
                        version = self.note(kind, event)
            except (RequestError, OSError, http.client.HTTPException, json.JSONDecodeError):
                time.sleep(0.05)

    def note(self, kind: str, event: Object) -> str | None:
        if event["type"] == "ERROR":
            return None
        metadata = event["object"]["metadata"]
        cache = self.caches[kind] | {metadata["name"]: event["object"]}
        if event["type"] == "DELETED":
            del cache[metadata["name"]]
        self.caches[kind] = cache
        self.changed.set()
        return metadata["resourceVersion"]

    def work(self) -> None:
        while self.changed.wait() and not self.stopped.is_set():
            self.changed.clear()
            try:
                if len(self.caches) == 2:
                    self.reconcile(self.caches["configmaps"], self.caches["secrets"])
            except RequestError:
                self.changed.set()
            time.sleep(0.02)

    def reconcile(self, parents: dict[str, Object], children: dict[str, Object]) -> None:
        raise NotImplementedError


class Stamper(Operator):
    """Writes the time of each reconciliation, which causes the next."""

    def reconcile(self, parents: dict[str, Object], children: dict[str, Object]) -> None:
        for name, parent in parents.items():
            if not self.is_correct or "checked" not in parent.get("data", {}):
                self.send("PATCH", f"configmaps/{name}", {"data": {"checked": str(time.time())}})


class Fighter(Operator):
    """Two of them want different values in one field."""

    def reconcile(self, parents: dict[str, Object], children: dict[str, Object]) -> None:
        own = self.headers["User-Agent"].split("/")[0]
        key = own if self.is_correct else "mode"
        for name, parent in parents.items():
            if parent.get("data", {}).get(key) != own:
                self.send("PATCH", f"configmaps/{name}", {"data": {key: own}})


class Creator(Operator):
    """Gives each parent a child. It remembers its creates, but takes a failed request for one without effect."""

    created: frozenset[str] = frozenset()

    def reconcile(self, parents: dict[str, Object], children: dict[str, Object]) -> None:
        for name in (
            parents.keys() - self.created - {child["metadata"]["labels"]["test"] for child in children.values()}
        ):
            naming = {"name": name} if self.is_correct else {"generateName": f"{name}-"}
            self.send("POST", "secrets", {"metadata": {**naming, "labels": {"test": name}}}, accepted=409)
            self.created |= {name}


class Collector(Operator):
    """Deletes the children whose parent is not in its cache."""

    def reconcile(self, parents: dict[str, Object], children: dict[str, Object]) -> None:
        for name in children.keys() - parents.keys():
            if not self.is_correct or self.send("GET", f"configmaps/{name}", accepted=404)[0] == 404:
                self.send("DELETE", f"secrets/{name}", accepted=404)
