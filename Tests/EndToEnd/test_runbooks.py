"""The manual's runbooks for members, key rotation and import, as they are written."""

import base64
import contextlib
import functools
import re
import shutil

import pytest

from authorities import FOREIGN
from etcd import Etcd
from machine import Machine
from plane import ELECTION_TIMEOUT
from ports import free_ports
from production import EXAMPLE, write_settings
from runbook import Runbook, Shell, replaced
from waiting import PATIENCE_SECONDS, eventually

OPERATIONS, MIGRATION = "docs/operations.md", "docs/migration.md"
CREATE = "kubectl create secret generic kept --from-literal a=b -o jsonpath='{.metadata.uid} {.data}'"
READ = "kubectl get secret kept -o jsonpath='{.metadata.uid} {.data}'"
TOKEN = "kubectl create serviceaccount reader >&2; kubectl create token reader"


def local(*addresses):
    return {address: f"127.0.0.1:{free_ports(1)[0]}" for address in addresses}


def accepts(shell, server, token):
    status = shell.run(
        f"curl -sko /dev/null -w '%{{http_code}}' -H 'Authorization: Bearer {token.strip()}' {server.url}/api"
    )
    return {"200": True, "401": False}[status]


def voters(status):
    return re.findall(r"(?m)^(n\d) +(?:leader|voter) ", status)


def test_add_and_remove_members(tmp_path):
    places = {"--peer-listen": f"{ELECTION_TIMEOUT} --peer-listen", **local("10.0.0.1:6443", "10.0.0.1:6480")}
    serve = places["martlet serve"] = f"martlet serve {write_settings(tmp_path / 'settings')}"
    with Shell(tmp_path, places, KUBECONFIG="n1/admin.kubeconfig") as shell:
        single = shell.serve(f"{serve} --data-dir n1 --listen 127.0.0.1:0")
        kept = shell.run(CREATE)
        single.stop()
        with Runbook(shell, OPERATIONS, "Add members") as book:
            book.serve({"/var/lib/martlet": "n1"})
            add, join, status = book.take({"/var/lib/martlet": "n1"}), book.take(), book.take()
        added = []
        for name in ("n2", "n3"):
            token = re.search(r"--join-token (\S+)", shell.run("unset KUBECONFIG\n" + replaced(add, {"n2": name})))[1]
            own = {"n2": name, "/var/lib/martlet": name, "TOKEN": token, **local("10.0.0.2:6443", "10.0.0.2:6480")}
            added.append(shell.serve(replaced(join, own)))
            assert shell.run(f"{READ} --kubeconfig {added[-1].kubeconfig}") == kept
        eventually(lambda: voters(shell.run(status)) == ["n1", "n2", "n3"])
        with Runbook(shell, OPERATIONS, "Remove members") as book:
            book.run()
        assert [server.process.wait(PATIENCE_SECONDS) for server in added] == [0, 0]
        eventually(lambda: voters(shell.run(status)) == ["n1"])
        assert shell.run(READ) == kept


class Pair:
    """Two members, so that every read needs both. Each has its own copy of the production settings."""

    def __init__(self, shell, provider):
        self.shell, self.servers = shell, {}
        ports = local("n1", "n2")
        self.flags = {
            name: f"--data-dir {name} --name {name} --listen 127.0.0.1:0 --peer-listen {peer} {ELECTION_TIMEOUT} "
            f"--disable controllers,scheduler {write_settings(shell.folder / f'{name}-settings')}"
            for name, peer in ports.items()
        }
        self.start("n1", "martlet serve", provider)
        token = re.search(r"--join-token (\S+)", shell.run("martlet store member add n2"))[1]
        self.start("n2", f"martlet serve --join https://{ports['n1']} --join-token {token}", provider)
        eventually(lambda: voters(shell.run("martlet store status")) == ["n1", "n2"])

    def start(self, name, script, provider):
        resources = (EXAMPLE / "encryption.template.yaml").read_text().partition("  providers:")[0]
        (self.shell.folder / f"{name}-settings/encryption.yaml").write_text(f"{resources}  providers:\n  {provider}")
        own = {"martlet-data": name, "martlet serve": f"martlet serve {self.flags[name]}"}
        self.servers[name] = self.shell.serve(replaced(script, own))

    def ask(self, command):
        """Allows for an election."""
        return eventually(lambda: self.shell.run(command))

    def restart_in_turn(self, script, provider, kept):
        """After each restart, both are ready, decrypt the Secret, and accept the restarted member's credentials."""
        for name in self.flags:
            self.servers[name].stop()
            self.start(name, script, provider)
            own = f"--kubeconfig {name}/admin.kubeconfig"
            token = self.ask(f"kubectl create token reader {own}")
            for server in self.servers.values():
                self.ask(f"kubectl get --raw /readyz {own} -s {server.url}")
                assert self.ask(f"{READ} {own} -s {server.url}") == kept
                assert accepts(self.shell, server, token)
                self.ask(f"kubectl get configmaps -A {own} -s {server.url}")


def test_rotate_all_keys(tmp_path):
    """The three runbooks share their rounds of restarts."""
    old = base64.b64encode(b"o" * 32).decode()
    with (
        Shell(tmp_path, {"OLD": old}, KUBECONFIG="n1/admin.kubeconfig") as shell,
        Runbook(shell, OPERATIONS, "Rotate the service account key") as signing,
        Runbook(shell, OPERATIONS, "Rotate the CA") as authority,
        Runbook(shell, "docs/encryption.md", "Rotate an encryption key") as encryption,
    ):
        pair = Pair(shell, f"- secretbox: {{keys: [{{name: key1, secret: {old}}}]}}")
        kept, token = shell.run(CREATE), shell.run(TOKEN)
        signing.run({"martlet-data": "n1"})
        authority.run({"martlet-data": "n1"})
        shell.replace["NEW"] = encryption.run().strip()
        for _ in range(2):
            pair.restart_in_turn(authority.take() + signing.take(), encryption.take(), kept)
            assert all(accepts(shell, server, token) for server in pair.servers.values())
        assert "secretbox/key1 is still in use" in shell.run("martlet doctor || true")
        eventually(functools.partial(shell.run, encryption.take()))
        assert "secretbox/key1" not in shell.run("martlet doctor || true")
        pair.restart_in_turn(authority.take() + "martlet serve", encryption.take(), kept)
        assert not any(accepts(shell, server, token) for server in pair.servers.values())
        authority.run()
        published = (
            "kubectl -n kube-system get configmap extension-apiserver-authentication "
            "-o jsonpath='{.data.client-ca-file}'"
        )
        eventually(lambda: shell.run(published).strip() == (tmp_path / "new-ca.crt").read_text().strip())


@pytest.fixture
def migrating(tmp_path):
    """A shell in kubeadm's directory. The cluster has run on its etcd with the production settings, and is stopped."""
    machine = Machine(tmp_path, FOREIGN)
    for suffix in ("crt", "key"):
        shutil.copy(tmp_path / f"pki/etcd/client.{suffix}", tmp_path / f"pki/apiserver-etcd-client.{suffix}")
    keys = f"--encryption-provider-config {tmp_path}/settings/encryption.yaml"
    places = {
        "martlet serve": f"martlet serve {write_settings(tmp_path / 'settings')}",
        **{f"martlet store {verb}": f"martlet store {verb} {keys}" for verb in ("import", "export")},
        "/var/lib/martlet": tmp_path / "data",
        "0.0.0.0:6443": f"127.0.0.1:{machine.port}",
        "https://127.0.0.1:2379": machine.etcd.urls,
    }
    with contextlib.ExitStack() as stack:
        stack.callback(machine.etcd.stop)
        shell = stack.enter_context(Shell(tmp_path, places, KUBECONFIG="admin.conf"))
        with Runbook(shell, MIGRATION, "On the cluster's etcd") as book:
            assert book.take().startswith("ctr "), "loading the image needs containerd"
            server = book.serve()
        kept, token = shell.run(CREATE), shell.run(TOKEN)
        server.stop()
        machine.etcd.ctl("snapshot", "save", tmp_path / "backup.db")
        yield shell, kept, token


def test_import_and_export(migrating, tmp_path):
    shell, kept, token = migrating
    (tmp_path / "empty").mkdir()
    with Runbook(shell, MIGRATION, "Into Martlet's own store") as book:
        from_etcd, from_snapshot, serve = book.take(), book.take(), book.take()
        # Into the directory that has served etcd, and into a new one.
        for script in (from_etcd, "rm -r data\n" + from_snapshot):
            server = shell.serve(script + serve)
            assert shell.run(READ) == kept and accepts(shell, server, token)
            server.stop()
        empty = Etcd(tmp_path / "empty")
        try:
            with pytest.raises(AssertionError, match=r"(?s)exited with 1:.*--bump-revision"):
                book.run({"http://127.0.0.1:2379": empty.urls})
            assert empty.keys("/registry/secrets/default") == ["/registry/secrets/default/kept"]
        finally:
            empty.stop()


def test_import_with_the_files_of_k3s(migrating):
    shell, kept, token = migrating
    for source, target in [
        ("pki/ca.crt", "tls/server-ca.crt"),
        ("pki/ca.key", "tls/server-ca.key"),
        ("pki/ca.crt", "tls/client-ca.crt"),
        ("pki/sa.key", "tls/service.key"),
        ("pki/sa.key", "tls/service.current.key"),
        ("backup.db", "db/snapshots/martlet-1"),
    ]:
        shell.run(f"install -D {source} k3s/{target}")
    shell.run("rm -r data")
    with Runbook(shell, MIGRATION, "From k3s") as book:
        server = book.serve({"k3s etcd-snapshot": "#", "systemctl": "#", "/var/lib/rancher/k3s/server": "k3s"})
    assert shell.run(READ) == kept and accepts(shell, server, token)


def test_a_runbook_that_drifts_fails(tmp_path):
    page = tmp_path / "page.md"
    page.write_text(
        "# Steps\n\n    $ echo a |\n        tr a b\n    b\n\nThen:\n\n    false | cat\n    true\n\n## Other\n\n    ls\n"
    )
    with Runbook(Shell(tmp_path), page, "Steps") as book:
        assert book.run() == "b\n"
        with pytest.raises(AssertionError, match="exited with 1"):
            book.run()
    with pytest.raises(AssertionError, match="does not use"), Runbook(Shell(tmp_path), page, "Steps") as book:
        book.run()
    with pytest.raises(AssertionError, match="lacks"):
        Runbook(Shell(tmp_path), page, "Other").run({"/var": "."})
