"""What martlet serve says of settings that it cannot use, where it can be reached, and how it ends."""
import json
import pathlib
import re
import signal
import subprocess

import pytest

from kubectl import KUBECTL_VERSIONS, Kubectl
from members import ask, connect, free_ports
from plane import BIN, ControlPlane, make_key_and_certificate
from waiting import PATIENCE_SECONDS, eventually


def serve(*flags):
    return subprocess.run([BIN / "martlet", "serve", *flags], capture_output=True, text=True, timeout=600)


@pytest.mark.parametrize("flag, value, said", [
    ("--listen", "nonsense", 'takes ADDRESS:PORT, not "nonsense"'),
    ("--listen", "127.0.0.1:99999", "takes ADDRESS:PORT"),
    ("--listen", "192.0.2.1:0", "192.0.2.1:0 cannot be had: Cannot assign requested address"),
    ("--listen", "nowhere.invalid:0", "nowhere.invalid:0 cannot be had: There is no such address"),
    ("--data-dir", "/proc/data", "cannot make directory /proc/data"),
    ("--data-dir", "/dev/null", "cannot make directory /dev/null"),
    ("--simulated-nodes", "100001", "takes 0 to 100000"),
    ("--plugin-dir", "/nowhere", "/nowhere: there is no such directory"),
    ("--disable", "kitchen", 'knows controllers, scheduler and cloud, not "kitchen"'),
    ("--token-auth-file", "/nowhere", "--token-auth-file cannot read /nowhere: No such file or directory"),
    ("--token-auth-file", "JUNK", "token file, line 1: at least 3 columns"),
    ("--client-ca-file", "JUNK", "no PEM certificate"),
    ("--service-account-key-file", "JUNK", "no PEM key"),
    ("--tls-cert-file", "JUNK", "and --tls-private-key-file go together"),
    ("--service-cluster-ip-range", "10.0.0.0/33", "takes a range such as 10.0.0.0/16"),
    ("--authorization-mode", "Anyone", 'not "Anyone"'),
    ("--log-format", "xml", "takes text or json"),
])
def test_what_cannot_be_used_is_said_in_a_line_that_names_the_flag(tmp_path, flag, value, said):
    junk = tmp_path / "junk"
    junk.write_text("junk\n")
    place = [] if flag == "--data-dir" else ["--data-dir", tmp_path / "data"]
    port = [] if flag == "--listen" else ["--listen", "127.0.0.1:0"]
    done = serve(*place, *port, f"{flag}={str(junk) if value == 'JUNK' else value}")
    # The package's service is started again unless the status is 64 or 65.
    can_wait = "cannot be had" in said or "cannot make" in said or "cannot read" in said
    assert (done.returncode, done.stdout) == (75 if can_wait else 64, "")
    *logged, line = done.stderr.splitlines()
    assert line.startswith(f"{flag} ") and said in line
    assert all("made a new CA" in other for other in logged)


@pytest.mark.parametrize("flags", [
    "--config", "--audit-policy-file", "--audit-webhook-config-file", "--authorization-config",
    "--authentication-config", "--authentication-token-webhook-config-file", "--admission-control-config-file",
    "--egress-selector-config-file", "--encryption-provider-config", "--client-ca-file",
    "--authorization-mode=ABAC --authorization-policy-file",
    "--authorization-mode=Webhook --authorization-webhook-config-file",
    "--oidc-issuer-url=https://example.com --oidc-client-id=a --oidc-ca-file",
])
def test_a_file_may_be_delivered_later(tmp_path, flags):
    done = serve("--data-dir", tmp_path / "data", "--listen", "127.0.0.1:0", *flags.split(), tmp_path / "later")
    assert done.returncode == 75 and f"{tmp_path}/later" in done.stderr


def test_a_certificate_and_a_key_must_belong_together(tmp_path):
    (_, one), (other, _) = make_key_and_certificate(tmp_path, "one"), make_key_and_certificate(tmp_path, "other")
    done = serve("--data-dir", tmp_path / "data", "--listen", "127.0.0.1:0", "--tls-cert-file", one,
                 "--tls-private-key-file", other)
    assert done.returncode == 64
    assert done.stderr == "--tls-private-key-file is not the key of --tls-cert-file\n"


def test_a_port_in_use_and_a_flag_that_is_none(plane, tmp_path):
    address = plane.url.removeprefix("https://")
    done = serve("--data-dir", tmp_path, "--listen", address)
    assert done.returncode == 75
    assert done.stderr.splitlines()[-1] == f"--listen {address} cannot be had: Address already in use"
    done = serve("--authorization-mode", "", "--data-dir", tmp_path, "--listen", "127.0.0.1:0")
    assert (done.returncode, done.stderr) == (64, "--authorization-mode takes at least one mode\n")
    done = serve("--nope")
    assert done.returncode == 64 and "Unknown option '--nope'" in done.stderr


def test_a_peer_port_in_use_may_become_free(plane, tmp_path):
    done = serve("--data-dir", tmp_path, "--listen", "127.0.0.1:0", "--peer-listen", plane.url.removeprefix("https://"))
    assert done.returncode == 75 and done.stderr.splitlines()[-1].startswith("--peer-listen ")


def test_a_certificate_that_cannot_be_saved_is_served(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler").start()
    assert plane.stop() == 0
    # The temporary file cannot be written, not even by root.
    (plane.data / "pki/server.crt.new").mkdir()
    plane.flags += ("--listen", "127.0.0.2:0")
    assert ask(connect(plane.start()), "GET", "/api")[0] == 200
    assert "kept in memory" in (tmp_path / "stderr.txt").read_text()


def test_a_server_that_is_gone_is_told_in_plain_words(plane, tmp_path):
    port, = free_ports(1)
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(pathlib.Path(plane.kubeconfig).read_text().replace(plane.url, f"https://127.0.0.1:{port}"))
    done = subprocess.run([BIN / "martlet", "store", "status", "--kubeconfig", kubeconfig],
                          capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert (done.returncode, done.stderr) == (1, f"127.0.0.1:{port} gave no answer: Connection refused\n")


def test_sigterm_ends_it_cleanly_as_soon_as_it_is_ready(tmp_path):
    for _ in range(5):
        assert ControlPlane(tmp_path, "--simulated-nodes", "3").start().stop() == 0


def test_a_signal_that_wants_a_core_file_ends_it(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler")
    for number in (signal.SIGABRT, signal.SIGSEGV):
        plane.start().process.send_signal(number)
        assert plane.process.wait(PATIENCE_SECONDS) == -number
    assert plane.start().stop() == 0


def test_the_kubeconfig_works_wherever_the_server_listens(tmp_path):
    """The certificate follows when the server moves."""
    for listen, reached in [("127.0.0.1:0", "127.0.0.1"), ("0.0.0.0:0", "127.0.0.1"), ("[::]:0", "[::1]"),
                            ("127.0.0.2:0", "127.0.0.2")]:
        plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler", "--listen", listen).start()
        assert plane.url.startswith(f"https://{reached}:")
        for version in KUBECTL_VERSIONS:
            assert "namespace/default" in Kubectl(plane, version=version)("get", "ns", "-o", "name")
        assert plane.stop() == 0


def test_a_repeated_setting_is_a_warning_and_a_finding(tmp_path):
    config = tmp_path / "config.yaml"
    config.write_text("event-ttl: 1h\nnode-eviction-rate: 0.1\nevent-ttl: 2h\n")
    plane = ControlPlane(tmp_path, "--config", config, "--log-format=json").start()
    warning = f'{config}: line 3: duplicate key "event-ttl": only its last value is used'
    assert sum(warning in json.loads(line).values() for line in (tmp_path / "stderr.txt").read_text().splitlines()) == 1
    assert "event-ttl=2h" in re.sub(r"[ :=]+", "=", plane.curl("/flagz")[1])
    done = subprocess.run([BIN / "martlet", "doctor", "--kubeconfig", plane.kubeconfig, "--json"], capture_output=True)
    findings = [(one["check"], one["status"], one["message"]) for one in json.loads(done.stdout)["findings"]]
    assert ("settings", "problem", warning) in findings


def test_doctor_finds_an_encryption_file_that_does_not_encrypt(tmp_path):
    def problems():
        done = subprocess.run([BIN / "martlet", "doctor", "--kubeconfig", plane.kubeconfig, "--json"], capture_output=True)
        findings = json.loads(done.stdout)["findings"]
        return [one["message"] for one in findings if (one["check"], one["status"]) == ("settings", "problem")]

    def write(*lines):
        header = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
        file.write_text(header + "- providers: [identity: {}]\n  resources:\n  - secrets\n" + "\n".join(lines))

    file, flag = tmp_path / "keys.yaml", "--encryption-provider-config"
    write("    configmaps", "  - ponds.example.com", "  - '*.apps'")
    plane = ControlPlane(tmp_path, flag, file, f"{flag}-automatic-reload=true").start()
    assert problems() == [f'{file}: line 6: there is no resource "secrets configmaps", so this entry encrypts nothing']
    write("  resources: [configmaps]")
    eventually(lambda: any("the change is not in use: line 7: duplicate key" in one for one in problems()))
    write("  - configmaps")
    eventually(lambda: problems() == [])
