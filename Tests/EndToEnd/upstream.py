"""A control plane in which each of the three components is Kubernetes' own or Martlet's.

MARTLET_KUBERNETES is the directory with Kubernetes' binaries (default: conda-forge's, from tools/lib/clients.sh)."""

import http.client
import json
import os
import pathlib
import ssl
import subprocess

import pytest

from authorities import KUBEADM
from encryption import write
from evidence import note_response, open_log
from kept_connections import KeptConnections
from machine import Machine
from members import free_ports
from plane import BIN, CLIENTS, hand_over, ordinary_user
from waiting import eventually

KUBERNETES = pathlib.Path(os.environ.get("MARTLET_KUBERNETES") or CLIENTS / "kubernetes/bin")
SERVER, CONTROLLERS, SCHEDULER = COMPONENTS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
#: A busy machine must not make a component lose its Lease.
LEASE_FLAGS = [
    "--leader-elect-lease-duration=60s",
    "--leader-elect-renew-deadline=50s",
    "--leader-elect-retry-period=1s",
]

needs_kubernetes = pytest.mark.clients("kubernetes")


class Process:
    """A component that runs as an ordinary user, and is restarted after an exit, as a kubelet would do it."""

    def __init__(self, words, log, environment=None, user=None):
        self.words, self.log, self.environment = words, log, {**os.environ, **(environment or {})}
        self.user = ordinary_user() if user is None else user
        self.start()

    def start(self):
        with open_log(self.log) as output:
            self.process = subprocess.Popen(self.words, stdout=output, stderr=output, env=self.environment, **self.user)

    def revive(self):
        """Kubernetes' components exit when they lose their Lease. Martlet's must not exit."""
        if self.process.poll() is not None:
            assert self.words[0].parent == KUBERNETES, self.log.read_text()[-3000:]
            self.start()

    def stop(self):
        self.process.kill()
        self.process.wait()


class MixedCluster(Machine):
    def __init__(self, folder, profile=KUBEADM):
        super().__init__(folder, profile)
        self.running, self.ports = {}, {SERVER: self.port}
        write(folder / "keys.json", "one", identity=True)
        for name in (*COMPONENTS, "martlet-nodes"):
            (folder / "programs" / name).symlink_to((BIN / "martlet").resolve())
        if "user" in ordinary_user():
            hand_over(folder, ordinary_user()["user"])
        self.tls = self.authority.trust_in(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        self.tls.load_cert_chain(folder / "pki/admin.crt", folder / "pki/admin.key")
        self.connections = KeptConnections(self.port, self.tls)

    def launch(self, name, maker, *flags, environment=None):
        """Starts `martlet`'s or `kubernetes`' component, or another program of Martlet."""
        program = (KUBERNETES if maker == "kubernetes" else self.folder / "programs") / name
        return Process([program, *flags], self.folder / f"{maker}-{name}.txt", environment)

    def use(self, name, maker, *extra):
        """Replaces a component. A controller manager or scheduler starts as a standby, and takes over after a kill."""
        old = self.running.get(name)
        if name == SERVER:
            if old:
                old.stop()
            flags = [*self.server_flags(), f"--encryption-provider-config={self.folder}/keys.json"]
        else:
            [self.ports[name]] = free_ports(1)
            flags = self.controller_flags() if name == CONTROLLERS else self.scheduler_flags()
            flags += [*LEASE_FLAGS, f"--secure-port={self.ports[name]}"]
        if (name, maker) == (CONTROLLERS, "kubernetes"):
            # It counts a new object from a cache that lags after a restart of the API server, and corrects the
            # quota only at the next resync, which is five minutes by default.
            flags.append("--resource-quota-sync-period=5s")
        self.running[name] = self.launch(name, maker, *flags, *extra)
        self.until(lambda: self.is_ready() if name == SERVER else self.healthy(self.ports[name], "/healthz"))
        if name != SERVER and old:
            before = self.holder(name)
            old.stop()
            self.until(lambda: self.is_taken_over(name, before))

    def is_taken_over(self, name, holder):
        """Shortens the Lease of a killed holder, so that it expires soon."""
        path = f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{name}"
        lease = self.get(path)
        if lease["spec"]["holderIdentity"] != holder:
            return True
        if lease["spec"]["leaseDurationSeconds"] > 2:
            lease["spec"]["leaseDurationSeconds"] = 2
            assert self.request("PUT", path, lease)[0] in (200, 409)
        return False

    def is_ready(self):
        try:
            # kube-apiserver creates its namespaces in the background.
            return all(self.request("GET", path)[0] == 200 for path in ("/readyz", "/api/v1/namespaces/default"))
        except OSError:
            return False

    def start_nodes(self, count=2):
        self.running["nodes"] = self.launch(
            "martlet-nodes", "martlet", "--kubeconfig", self.folder / "admin.conf", "--count", str(count)
        )

    def holder(self, name):
        return self.get(f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{name}")["spec"]["holderIdentity"]

    def until(self, check):
        def revived_and_checked():
            for process in self.running.values():
                try:
                    process.revive()
                except AssertionError as error:
                    pytest.fail(f"{process.words[0]} has exited: {error}")
            return check()

        return eventually(revived_and_checked)

    def request(self, method, path, body=None):
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            with self.connections.borrow() as connection:
                connection.request(method, path, body and json.dumps(body), {"Content-Type": kind})
                response = connection.getresponse()
                text = response.read()
        except http.client.IncompleteRead:
            # On a busy machine, kube-apiserver can cut off the response to an HTTP/1.1 write that it has proxied.
            if body and "/widgets" in path and self.running[SERVER].words[0].parent == KUBERNETES:
                return response.status, b"cut off"
            raise
        note_response(f"{method} {path}: {response.status}", text.decode(errors="replace"))
        return response.status, json.loads(text) if text.startswith(b"{") else text

    def must(self, method, path, body=None):
        status, result = self.request(method, path, body)
        assert status < 300, f"{method} {path}: {result}"
        return result

    def get(self, path):
        return self.must("GET", path)

    def is_gone(self, path):
        return self.request("GET", path)[0] == 404

    def apply(self, *documents):
        text = "\n---\n".join(one if isinstance(one, str) else json.dumps(one) for one in documents)
        self.kubectl("apply", "--validate=false", "-f-", stdin=text)

    def close(self):
        self.connections.close()
        for process in self.running.values():
            process.stop()
        self.etcd.stop()
