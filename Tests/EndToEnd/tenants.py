"""The administrator of a namespace on a server with audit and encryption, and what the requests cost."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re

from members import connect
from plane import ControlPlane
from production import audit_and_encryption
from waiting import eventually

CORE = "/api/v1/namespaces/default/"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
THINGS = "/apis/example.com/v1/namespaces/default/things"


class Tenant:
    """The administrator of one namespace."""

    def __init__(self, plane):
        self.plane = plane

    def send(self, method, path, body=None, kind="json", token="nobody-token"):
        file = self.plane.folder / "body"
        file.write_text(body if isinstance(body, str) else json.dumps(body or {}, separators=(",", ":")))
        flags = ["-X", method, "-H", f"Content-Type: application/{kind}", "--data-binary", f"@{file}"]
        status, text = self.plane.curl(path, *flags, token=token)
        return status, json.loads(text).get("message", "")[:500]

    def read(self, path, accept="application/json", status=200):
        with contextlib.closing(connect(self.plane)) as connection:
            connection.request("GET", path, headers={"Authorization": "Bearer nobody-token", "Accept": accept})
            response = connection.getresponse()
            body = response.read()
        assert response.status == status, body[:500]
        return body

    def fill(self, path, objects):
        """Creates many objects over one connection."""
        headers = {"Authorization": "Bearer admin-token", "Content-Type": "application/json"}
        with contextlib.closing(connect(self.plane)) as connection:
            for one in objects:
                connection.request("POST", path, json.dumps(one, separators=(",", ":")), headers)
                response = connection.getresponse()
                body = response.read()
                assert response.status == 201, body[:500]

    def set_up(self, path, body):
        assert self.send("POST", path, body, token="admin-token") == (201, "")

    def define(self, spec, **version):
        self.set_up(DEFINITIONS, definition(spec, **version))
        eventually(lambda: self.plane.curl(THINGS)[0] == 200)

    def cpu_seconds(self):
        fields = pathlib.Path(f"/proc/{self.plane.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def megabytes(self, field="VmHWM"):
        """By default the peak, which includes the mapped pages of the store's log."""
        memory = pathlib.Path(f"/proc/{self.plane.process.pid}/status").read_text()
        return int(re.search(rf"{field}:\s+(\d+)", memory)[1]) // 1024

    def growth(self, work):
        """The most anonymous memory that the server adds during a function, in MB."""
        before = peak = self.megabytes("RssAnon")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(work)
            while concurrent.futures.wait([running], 0.002).not_done:
                peak = max(peak, self.megabytes("RssAnon"))
        running.result()
        print(f" {before} MB grew by {peak - before} MB")
        return peak - before

    def cost(self, work):
        """The server's CPU time for a function."""
        before = self.cpu_seconds()
        work()
        return self.cpu_seconds() - before

    def expect(self, outcome, *request, **options):
        """`outcome` is a status, or a pattern for the limit."""
        before = self.cpu_seconds()
        status, message = self.send(*request, **options)
        peak = self.megabytes()
        print(f" {status}: {self.cpu_seconds() - before:.2f} s of CPU, {peak} MB")
        if isinstance(outcome, int):
            assert status == outcome, message
        else:
            assert status == 413 and re.search(outcome, message), (status, message)
        assert peak < 300


def start_tenant(folder):
    tenant = Tenant(ControlPlane(folder, *audit_and_encryption(folder)).start())
    rule = {"apiGroups": ["example.com"], "resources": ["things"], "verbs": ["*"]}
    tenant.set_up(RBAC + "roles", named("things", rules=[rule]))
    for kind, role in [("ClusterRole", "admin"), ("Role", "things")]:
        subjects = [{"kind": "User", "name": "nobody"}]
        tenant.set_up(RBAC + "rolebindings", named(role, roleRef={"kind": kind, "name": role}, subjects=subjects))
    for path in (CORE + "serviceaccounts/default", CORE + "configmaps/kube-root-ca.crt", RBAC + "roles"):
        eventually(lambda path=path: tenant.plane.curl(path, token="nobody-token")[0] == 200)
    return tenant


def named(name="x", metadata=None, **fields):
    return {"metadata": {"name": name, **(metadata or {})}, **fields}


def names(count, prefix="n"):
    return [f"{prefix}{index}" for index in range(count)]


def pod(container=None, metadata=None, **spec):
    return named(metadata=metadata, spec={"containers": [{"name": "c", "image": "i", **(container or {})}], **spec})


def thing(spec, **metadata):
    return named(metadata=metadata, apiVersion="example.com/v1", kind="Thing", spec=spec)


def definition(spec, **version):
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema, **version}]
    kind = {"plural": "things", "kind": "Thing"}
    return named(
        "things.example.com", spec={"group": "example.com", "scope": "Namespaced", "names": kind, "versions": versions}
    )
