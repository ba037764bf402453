"""Certificates that expire or are not valid yet, and starts with a wrong clock."""

import re
import shutil
import signal
import subprocess
import time

import pytest

from api_requests import as_administrator
from certificates import make_authority, sign
from clocks import DAY_SECONDS, Clocks
from clocks import library as library
from config_maps import create
from kubectl import Kubectl
from machine import Machine
from members import COLLECTION
from plane import BIN, ControlPlane, make_key_and_certificate
from runbook import Runbook, Shell
from server_output import said
from waiting import eventually

API_ONLY = ("--disable", "controllers,scheduler")


def samples(text, metric="expiration"):
    """Days from now, by the label `use`."""
    found = re.findall(rf'^martlet_certificate_{metric}_timestamp_seconds{{.*use="(.*)"}} (\d+)', text, re.MULTILINE)
    return {use: round((int(seconds) - time.time()) / DAY_SECONDS) for use, seconds in found}


@pytest.mark.parametrize(
    "first_start, line",
    [(-3640, "warning .* expires at"), (-3660, "error .* expired at"), (400, "error .* is not valid before")],
)
def test_a_ca_is_reported_and_renewed(tmp_path, library, first_start, line):
    plane = ControlPlane(tmp_path, *API_ONLY)
    plane.environment = {"LD_PRELOAD": str(library), "JUMPING_CLOCK": str(tmp_path / "seconds")}
    Clocks.set(plane, first_start * DAY_SECONDS)
    plane.start()
    assert "certificate-expiry" not in said(plane)
    Clocks.set(plane, 0)
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: any(re.search(line, text) and "pki/ca.crt" in text for text in said(plane).splitlines()))
    eventually(lambda: samples(plane.curl("/metrics")[1])["admin"] == 365)
    metrics = plane.curl("/metrics")[1]
    assert samples(metrics).keys() == {"ca", "front-proxy-ca", "serving", "admin"}
    assert (samples(metrics, "not_before")["ca"], samples(metrics)["ca"]) == (first_start, first_start + 3650)
    assert plane.stop() == 0

    with Shell(tmp_path) as shell, Runbook(shell, "docs/operations.md", "Certificate expiry") as book:
        book.run(replace={"martlet-data": str(plane.data)})
    (tmp_path / "stderr.txt").write_text("")
    assert as_administrator(plane.start()) == 200
    assert "certificate-expiry" not in said(plane)


def test_the_metrics_show_the_certificate_in_use(tmp_path):
    key, certificate = make_key_and_certificate(tmp_path, "old")
    (tmp_path / "data/pki").mkdir(parents=True)
    renewed = make_authority(tmp_path, "new")
    (tmp_path / "data/pki/ca.crt").write_text(certificate.read_text() + renewed[0].read_text())
    shutil.copy(key, tmp_path / "data/pki/ca.key")
    plane = ControlPlane(
        tmp_path, *API_ONLY, "--tls-cert-file", certificate, "--tls-private-key-file", key,
        "--kubelet-client-certificate", certificate, "--kubelet-client-key", key,
    ).start()
    for new, old in zip(renewed, (certificate, key), strict=True):
        shutil.copyfile(new, old)
    plane.process.send_signal(signal.SIGHUP)
    eventually(lambda: samples(plane.curl("/metrics")[1])["serving"] == 7)
    assert samples(plane.curl("/metrics")[1])["kubelet-client"] == 2, "only a restart reads it again"


def test_the_components_of_kubeadm_report_their_certificates(tmp_path):
    machine = Machine(tmp_path)
    try:
        machine.start_server()
        eventually(lambda: machine.healthy(machine.port, "/readyz"))
        uses = "serving client-ca front-proxy-ca front-proxy-client kubelet-client etcd-ca etcd-client".split()
        assert samples(machine.kubectl("get", "--raw", "/metrics")) == dict.fromkeys(uses, 7)
        machine.start_controllers()
        eventually(lambda: machine.healthy(machine.controllers))
        server = f"--server=https://127.0.0.1:{machine.controllers}"
        metrics = machine.kubectl(server, "--insecure-skip-tls-verify", "get", "--raw", "/metrics")
        assert samples(metrics).keys() >= {"apiserver-client", "apiserver-ca", "signing-ca", "root-ca"}
    finally:
        machine.stop()


def test_a_member_that_boots_in_1972_joins_when_its_clock_is_set(tmp_path, library):
    clocks = Clocks(tmp_path, library, *API_ONLY)
    first, _, late = clocks.members.start().planes
    assert late.stop() == 0
    clocks.set(late, 800 * DAY_SECONDS - int(time.time()))
    late.launch()
    eventually(lambda: "correct the clock" in said(late) and "waiting for a majority" in said(late))
    assert create(first, "meanwhile")[0] == 201
    clocks.set(late, 0)
    assert late.process.stdout.readline().startswith("ready")
    assert as_administrator(late, f"{COLLECTION}/meanwhile") == 200
    clocks.members.stop()


def test_the_kubeconfig_works_with_a_certificate_without_loopback(tmp_path):
    (tmp_path / "data/pki").mkdir(parents=True)
    authority = make_authority(tmp_path / "data/pki", "ca")
    certificate, key = sign(tmp_path, authority, "apiserver", "/CN=kube-apiserver", "subjectAltName=DNS:kubernetes")
    plane = ControlPlane(tmp_path, *API_ONLY, "--tls-cert-file", certificate, "--tls-private-key-file", key).start()
    assert "kube-system" in Kubectl(plane)("get", "namespaces")
    subprocess.run([BIN / "martlet", "store", "status", "--kubeconfig", plane.kubeconfig], check=True)
