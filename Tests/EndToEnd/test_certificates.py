"""Keys and certificates of a data directory: lost, replaced and renewed."""
import json
import shutil
import signal
import socket
import ssl
import subprocess

from api_requests import as_administrator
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


def test_a_reloaded_client_ca_is_published_and_a_half_written_one_is_not_used(tmp_path):
    (_, bundle), (_, added) = (make_key_and_certificate(tmp_path, name) for name in ("old", "new"))
    old, new = bundle.read_text(), added.read_text()
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler", "--client-ca-file", bundle).start()
    bundle.write_text(new + old[:200])
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: "the earlier certificates stay in use" in said(plane))
    assert f"{bundle}: line {len(new.splitlines()) + 1}: this certificate is skipped" in said(plane)
    bundle.write_text(new + old)
    plane.process.send_signal(signal.SIGHUP)
    path = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
    eventually(lambda: new in plane.get(path)["data"]["client-ca-file"])
    assert plane.stop() == 0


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
