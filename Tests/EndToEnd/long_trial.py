"""Takes objects with long fields through their life on a server, and measures each step."""

import collections
import itertools
import json

from long_objects import BASES, DATA, build
from metered_server import Failure
from production import ADMISSION, admission_policies
from readable import check_readable

DEFAULT = "/api/v1/namespaces/default"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
MERGE = "merge-patch+json"
NOW = {"gracePeriodSeconds": 0, "propagationPolicy": "Background"}
BODY_BYTES_MAX = 3_000_000
NAMES = (f"long-{number}" for number in itertools.count())


def prepare(server):
    """Creates the objects that the bases refer to, and turns on admission policies and Pod Security."""
    levels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("audit", "warn")}
    assert server.ask("PATCH", DEFAULT, {"metadata": {"labels": levels}}, MERGE)[0] == 200
    policies = [(f"{ADMISSION}/{resource}", tree) for resource, tree in admission_policies()]
    for path, tree in policies + DATA["surroundings"]:
        status, body = server.ask("POST", path, tree)
        assert status == 201, body
    for path in ("/api/v1/nodes/node-1", DEFAULT + "/serviceaccounts/default", "/openapi/v3/apis/example.com/v1"):
        server.wait(lambda path=path: server.ask("GET", path)[0] == 200, f"{path} does not appear")
    labels = {"metadata": {"labels": {"simulated.martlet.dev/gpus": "4"}}}
    assert server.ask("PATCH", "/api/v1/nodes/node-1", labels, MERGE)[0] == 200
    first = "/apis/apps/v1/namespaces/default/deployments/first"
    server.wait(lambda: server.ask("GET", first)[1]["status"].get("readyReplicas"), "no pod starts")
    server.settle()


def reverse(tree):
    if isinstance(tree, dict):
        return {key: reverse(value) for key, value in tree.items()}
    return [reverse(tree[0]), *tree[:0:-1]] if isinstance(tree, list) and tree else tree


class Trial:
    def __init__(self, server, fields, length):
        self.server = server
        self.length = length
        self.name = next(NAMES)
        #: CPU time by step, with what controllers, scheduler and nodes did about it.
        self.seconds = collections.Counter()
        #: Why a long field was not stored.
        self.refusal = None
        self.paths = []
        for title in dict.fromkeys(field.title for field in fields):
            self.write(title, [field for field in fields if field.title == title])
        try:
            check_readable(server.plane, self.paths)
        except AssertionError as error:
            raise Failure(f"a stored object cannot be listed, watched or written back: {error}") from error
        for path in reversed(self.paths):
            self.delete(path)
        if any(field.title == "StatefulSet" for field in fields):
            self.step("delete", "DELETE", DEFAULT + "/persistentvolumeclaims")

    def step(self, step, method, path, body=None, media="json", **options):
        if len(json.dumps(body, separators=(",", ":"))) > BODY_BYTES_MAX:
            return 413, {"message": "the request is too large to send"}
        start = self.server.seconds()
        status, response = self.server.ask(method, path, body, media, **options)
        if status < 300 and method != "GET" and "dryRun" not in path:
            self.server.settle()
        self.seconds[step] += self.server.seconds() - start
        if status >= 500 and not any(text in response["message"] for text in DATA["errors with status 500"]):
            raise Failure(f"{step}: status {status}: {response['message'][:300]}")
        return status, response

    def store(self, *request):
        status, response = self.step(*request)
        if status >= 300:
            self.refusal = self.refusal or response["message"][:300]
        return status < 300 and response

    def write(self, title, fields):
        base = BASES[title]
        if base.get("exists"):
            self.replace(f"{base['path']}/{base['name']}", title, fields)
            return
        tree = build(title, [field for field in fields if not field.subresource], self.length, self.name)
        self.step("dry run", "POST", base["path"] + "?dryRun=All", tree)
        created = self.store("create", "POST", base["path"], tree)
        if not created or base["kind"].endswith("Review"):
            return
        path = f"{base['path']}/{created['metadata']['name']}"
        self.paths.append(path)
        for subresource in sorted({field.subresource for field in fields}):
            tree = build(title, [one for one in fields if one.subresource in ("", subresource)], self.length, self.name)
            if not subresource or self.store("merge patch", "PATCH", path + subresource, tree, MERGE):
                self.change(path, subresource, tree)
        if "then" in base:
            user = json.loads(json.dumps({"metadata": {"name": "NAME"}, **base["then"]}).replace("NAME", self.name))
            collection = user.pop("path")
            if self.step("use", "POST", collection, user)[0] == 201:
                self.paths.append(f"{collection}/{user['metadata']['name']}")

    def replace(self, path, title, fields):
        original = self.server.ask("GET", path)[1]
        tree = build(title, fields, self.length, self.name)
        for subresource in sorted({field.subresource for field in fields}):
            if self.store("merge patch", "PATCH", path + subresource, tree, MERGE):
                self.change(path, subresource, tree)
            self.server.wait(lambda part=path + subresource: self.restore(part, original), "it cannot be restored")

    def restore(self, path, original):
        current = self.server.ask("GET", path)[1]["metadata"]
        metadata = {key: current.get(key) for key in ("name", "resourceVersion")}
        return self.server.ask("PUT", path, {**original, "metadata": {**metadata, "managedFields": [{}]}})[0] == 200

    def change(self, path, subresource, tree):
        status, stored = self.step("read", "GET", path)
        if status == 404:  # Controllers delete some objects, such as those whose owners do not exist.
            return
        if status != 200 or self.step("read", "GET", path, accept=TABLE)[0] not in (200, 404):
            raise Failure(f"the stored object cannot be read: {str(stored)[:300]}")
        path += subresource
        stored["metadata"].setdefault("annotations", {})["changed"] = "yes"
        self.step("update", "PUT", path, stored)
        self.step("apply", "PATCH", path + "?fieldManager=other&force=true", tree, "apply-patch+yaml")
        media = MERGE if tree["apiVersion"] == "example.com/v1" else "strategic-merge-patch+json"
        self.step("patch", "PATCH", path, reverse(tree), media)
        parts = [key for key in tree if key not in ("apiVersion", "kind", "metadata")]
        operations = [{"op": "add", "path": f"/{key}", "value": tree[key]} for key in parts]
        operations.append({"op": "add", "path": "/metadata/annotations/changed", "value": "again"})
        self.step("JSON patch", "PATCH", path, operations, "json-patch+json")
        if tree["kind"] == "Pod" and not subresource:
            self.step("resize", "PATCH", path + "/resize", tree, media)

    def delete(self, path):
        status, body = self.step("delete", "DELETE", path, NOW)
        if status not in (200, 202, 404):
            raise Failure(f"the stored object cannot be deleted: {body['message'][:300]}")
        self.server.wait(lambda: self.is_gone(path), "the deleted object remains")

    def is_gone(self, path):
        """Removes the test's own finalizers. Controllers must remove theirs."""
        status, tree = self.server.ask("GET", path)
        for part in ("metadata", "spec"):
            finalizers = tree.get(part, {}).get("finalizers", [])
            kept = [name for name in finalizers if not name.startswith(("example.com/", "aaaa"))]
            if kept != finalizers and part == "metadata":
                # As in Kubernetes, a stored version that a definition's spec lacks prevents other updates.
                subresource = "/status" if tree["kind"] == "CustomResourceDefinition" else ""
                self.step("delete", "PATCH", path + subresource, {part: {"finalizers": kept}}, MERGE)
            elif kept != finalizers:
                self.step("delete", "PUT", path + "/finalize", {**tree, part: {"finalizers": kept}})
        return status == 404
