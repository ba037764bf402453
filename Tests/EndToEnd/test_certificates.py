"""Keys and certificates of a data directory: lost, replaced and renewed."""
import json
import shutil
import signal
import socket
import ssl
import subprocess
import urllib.request

import pytest

from api_requests import as_administrator
from certificates import make_authority, sign
from clocks import DAY_SECONDS, Clocks
from clocks import library as library
from config_maps import create
from members import COLLECTION
from plane import BIN, ControlPlane, make_key_and_certificate
from server_output import said
from waiting import PATIENCE_SECONDS, eventually


def shown(plane):
    """The certificate that the server shows now."""
    host, port = plane.url.removeprefix("https://").split(":")
    context = ssl._create_unverified_context()
    with socket.create_connection((host, int(port)), PATIENCE_SECONDS) as plain, context.wrap_socket(plain) as secure:
        return secure.getpeercert(binary_form=True)


def test_without_the_key_of_the_ca_the_server_goes_on(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    assert plane.stop() == 0
    assert f"made a new CA, {plane.data}/pki/ca.crt" in said(plane)
    authority = (plane.data / "pki/ca.crt").read_bytes()
    (plane.data / "pki/ca.key").unlink()
    plane.start()
    assert as_administrator(plane) == 200
    assert (plane.data / "pki/ca.crt").read_bytes() == authority
    assert f"{plane.data}/pki/ca.key is missing: put it back" in said(plane)
    assert plane.stop() == 0


def test_replaced_files_are_read_again_and_the_administrator_gets_a_new_certificate(tmp_path, library):
    (key, certificate), (new_key, new_certificate) = (
        make_key_and_certificate(tmp_path, name) for name in ("old", "new"))
    (tmp_path / "data/pki").mkdir(parents=True)
    (tmp_path / "data/pki/ca.crt").write_text(certificate.read_text() + new_certificate.read_text())
    shutil.copy(key, tmp_path / "data/pki/ca.key")
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler", "--tls-cert-file", certificate,
                         "--tls-private-key-file", key)
    clock = tmp_path / "seconds"
    clock.write_text(str(-300 * DAY_SECONDS))
    plane.environment = {"LD_PRELOAD": str(library), "JUMPING_CLOCK": str(clock)}
    plane.start()
    old, kubeconfig = shown(plane), (plane.data / "admin.kubeconfig").read_text()
    assert old == ssl.PEM_cert_to_DER_cert(certificate.read_text())
    clock.write_text("0")

    # Half of a new pair cannot be used: that is said, and nothing changes.
    shutil.copy(new_certificate, certificate)
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: "--tls-private-key-file is not the key of --tls-cert-file" in said(plane))
    assert shown(plane) == old
    shutil.copy(new_key, key)
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: shown(plane) == ssl.PEM_cert_to_DER_cert(new_certificate.read_text()))

    eventually(lambda: (plane.data / "admin.kubeconfig").read_text() != kubeconfig)
    assert plane.stop() == 0


def test_the_published_ca_verifies_the_serving_certificate(tmp_path):
    authority = make_authority(tmp_path, "ca")
    intermediate = sign(tmp_path, authority, "intermediate", "/CN=intermediate", "basicConstraints=critical,CA:true")
    certificate, key = sign(tmp_path, intermediate, "api", "/CN=api", "subjectAltName=IP:127.0.0.1")
    certificate.write_text(certificate.read_text() + intermediate[0].read_text())
    flags = ("--tls-cert-file", certificate, "--tls-private-key-file", key, "--client-ca-file", authority[0])
    refused = "--tls-cert-file is not issued by a CA in pki/ca.crt"
    plane = ControlPlane(tmp_path, *flags)
    with pytest.raises(AssertionError, match=refused):
        plane.start()
    assert plane.process.wait() == 64 and not (plane.data / "pki/ca.crt").exists()
    plane.flags = ()
    assert plane.start().stop() == 0
    plane.flags = flags
    (tmp_path / "stderr.txt").write_text("")
    with pytest.raises(AssertionError, match=refused):
        plane.start()

    for file in authority:
        shutil.copy(file, plane.data / "pki")
    (tmp_path / "stderr.txt").write_text("")
    plane.start()

    def is_verified():
        published = plane.get(f"{COLLECTION}/kube-root-ca.crt")["data"]["ca.crt"]
        with urllib.request.urlopen(f"{plane.url}/version", context=ssl.create_default_context(cadata=published)):
            return True

    eventually(is_verified)
    for new, old in zip(make_key_and_certificate(tmp_path, "foreign"), (key, certificate), strict=True):
        shutil.copyfile(new, old)
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: refused in said(plane))
    assert is_verified()


def test_a_founder_that_lost_its_disk_comes_back_by_itself_years_later(tmp_path, library):
    clocks = Clocks(tmp_path, library)
    planes = clocks.members.start().planes
    for plane in planes:
        clocks.set(plane, 0)
    assert create(planes[2], "kept")[0] == 201

    # The second has its CA from the first, and the first has made it.
    for lost in (planes[1], planes[0]):
        lost.kill()
        shutil.rmtree(lost.data)
        lost.start()
        assert as_administrator(lost, f"{COLLECTION}/kept") == 200
        eventually(lambda: voters(lost) == ["n1", "n2", "n3"])
    assert len({(plane.data / "pki/ca.crt").read_bytes() for plane in planes}) == 1
    clocks.members.stop()


def voters(plane):
    done = subprocess.run([BIN / "martlet", "store", "status", "--json", "--kubeconfig", plane.kubeconfig],
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    members = json.loads(done.stdout)["members"] if done.returncode == 0 else []
    return sorted(member["name"] for member in members if member["voter"])
