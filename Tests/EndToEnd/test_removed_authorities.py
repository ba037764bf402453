"""A CA that is taken out of its file."""

import re
import shutil
import signal
import subprocess

import pytest

from certificates import make_authority, sign
from members import free_ports
from plane import API_ONLY, BIN, ControlPlane, make_key_and_certificate
from server_output import said
from waiting import PATIENCE_SECONDS, eventually


@pytest.mark.parametrize("flag", ["--client-ca-file", "--requestheader-client-ca-file"])
@pytest.mark.parametrize("damage", ["a commented block", "a cut block", "the serving key"])
def test_a_removed_ca_is_not_trusted_despite_damage_and_a_new_one_is_published(tmp_path, flag, damage):
    removed = make_authority(tmp_path, "old")
    bundle, new = tmp_path / "bundle.crt", make_authority(tmp_path, "new")[0].read_text()
    old = removed[0].read_text()
    bundle.write_text(old)
    client = sign(tmp_path, removed, "client", "/CN=front-proxy-client", "extendedKeyUsage=clientAuth")
    key, certificate = make_key_and_certificate(tmp_path, "serving")
    (tmp_path / "data/pki").mkdir(parents=True)
    shutil.copy(certificate, tmp_path / "data/pki/ca.crt")
    shutil.copy(key, tmp_path / "data/pki/ca.key")
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler", flag, bundle,
                         "--tls-cert-file", certificate, "--tls-private-key-file", key).start()

    def status():
        return plane.curl("/api", "--cert", client[0], "--key", client[1], "-H", "X-Remote-User: a", token=None)[0]

    assert status() == 200
    if damage == "the serving key":
        key.write_text("")
    remains = {"a commented block": re.sub("(?m)^(?=[^-])", "#", old), "a cut block": old[:200], "the serving key": ""}
    bundle.write_text(new + remains[damage])
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: status() == 401)
    assert not remains[damage] or f"{bundle}: line {len(new.splitlines()) + 1}: this certificate is skip" in said(plane)
    path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
    eventually(lambda: new in plane.get(path)["data"][flag[2:]])
    assert plane.stop() == 0


@pytest.mark.parametrize("program", ["kube-controller-manager", "kube-scheduler"])
def test_a_separate_component_reloads_its_certificates(tmp_path, program):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    authorities = {name: make_authority(tmp_path, name) for name in ("old", "new")}
    clients = [sign(tmp_path, authority, f"of-{name}", "/CN=a/O=system:masters", "extendedKeyUsage=clientAuth")
               for name, authority in authorities.items()]
    bundle, [port] = tmp_path / "bundle.crt", free_ports(1)
    shutil.copy(authorities["old"][0], bundle)
    key, certificate = make_key_and_certificate(tmp_path, "serving")

    def ask(client):
        words = ["curl", "-vsko/dev/null", "-w%{http_code}", "--cert", client[0], "--key", client[1]]
        return subprocess.run([*words, f"https://127.0.0.1:{port}/metrics"], capture_output=True, text=True)

    def statuses():
        return [ask(client).stdout for client in clients]

    process = subprocess.Popen([BIN / "martlet", program, f"--kubeconfig={plane.kubeconfig}", f"--secure-port={port}",
                                "--bind-address=127.0.0.1", f"--client-ca-file={bundle}",
                                f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}"])
    try:
        eventually(lambda: statuses() == ["200", "403"])
        shutil.copy(authorities["new"][0], bundle)
        key.write_text("")
        process.send_signal(signal.SIGHUP)
        eventually(lambda: statuses() == ["403", "200"])
        for source, target in zip(make_authority(tmp_path, "renewed"), (certificate, key), strict=True):
            shutil.copy(source, target)
        process.send_signal(signal.SIGHUP)
        eventually(lambda: "renewed" in ask(clients[1]).stderr)
    finally:
        process.terminate()
    assert process.wait(PATIENCE_SECONDS) == 0
