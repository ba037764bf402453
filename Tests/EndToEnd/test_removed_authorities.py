"""A CA that is taken out of its file."""

import re
import shutil
import signal

import pytest

from certificates import make_authority, sign
from plane import ControlPlane, make_key_and_certificate
from server_output import said
from waiting import eventually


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
