"""What a client sees of connections: how many there may be, how long requests take, who is believed."""
import json
import resource
import select
import socket
import ssl
import subprocess

import pytest

from config_maps import configmap, create
from members import COLLECTION, ask, connect
from plane import ControlPlane
from waiting import eventually

# Of so many open files, clients get all but 256.
FILES, CLIENTS_MAX = 600, 344


def test_more_clients_than_files_leave_the_log_what_it_needs(tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler")
    plane.options["preexec_fn"] = lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (128, FILES))
    plane.start()
    host, port = plane.url.removeprefix("https://").split(":")
    client = connect(plane)
    # A connection without a user may be closed for a newer one.
    assert ask(client, "GET", COLLECTION)[0] == 200
    crowd = [socket.create_connection((host, int(port))) for _ in range(FILES)]
    closed = select.poll()
    for one in crowd:
        closed.register(one, select.POLLIN)
    eventually(lambda: len(crowd) - len(closed.poll(0)) < CLIENTS_MAX)
    # Enough for new segments of the log.
    for number in range(20):
        status, answer = ask(client, "POST", COLLECTION, {
            "metadata": {"name": f"c{number}"}, "data": {"text": "x" * 900_000}})
        assert status == 201, answer
    for one in crowd:
        one.close()
    eventually(lambda: create(plane, "afterwards")[0] == 201)
    assert plane.stop() == 0


def test_a_request_ends_with_its_timeout(plane):
    """Its body never comes."""
    connection = connect(plane)
    connection.putrequest("POST", f"{COLLECTION}?timeout=1s")
    for name, value in [("Authorization", "Bearer admin-token"), ("Content-Type", "application/json"),
                        ("Content-Length", "10")]:
        connection.putheader(name, value)
    connection.endheaders()
    answer = connection.getresponse()
    assert answer.status == 504
    assert json.loads(answer.read()) == {
        "metadata": {}, "status": "Failure", "reason": "Timeout", "details": {}, "code": 504,
        "message": "Timeout: request did not complete within the allotted timeout"}
    status, body = plane.curl(f"{COLLECTION}?timeout=soon")
    assert status == 400 and json.loads(body)["message"] == (
        'invalid timeout specified in the request URL - time: invalid duration "soon"')


def test_a_client_that_sends_on_still_gets_its_answer(plane):
    """It reads the answer only after it has sent a body of 20 MB."""
    status, answer = ask(connect(plane), "POST", COLLECTION, configmap("large", "x" * 20_000_000))
    assert (status, answer["reason"]) == (413, "RequestEntityTooLarge")


def test_a_certificate_of_another_authority_is_refused_unless_a_token_comes_with_it(plane, tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-keyout", tmp_path / "key", "-out", tmp_path / "certificate", "-subj", "/O=devs/CN=eve"],
                   check=True, capture_output=True)
    flags = ["--cert", tmp_path / "certificate", "--key", tmp_path / "key"]
    assert plane.curl("/api/v1/namespaces", *flags)[0] == 200
    status, body = plane.curl("/api/v1/namespaces", *flags, token="")
    assert status == 401 and json.loads(body)["message"] == "Unauthorized"


AES, CHACHA = "ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"


@pytest.mark.parametrize("flag, agreed", [
    ("--tls-min-version=VersionTLS12", [AES, CHACHA]),
    ("--tls-min-version=VersionTLS13", []),
    ("--tls-cipher-suites=TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305",
     [CHACHA]),
    ("--tls-cipher-suites=TLS_AES_128_GCM_SHA256", [])])
def test_versions_and_cipher_suites_of_tls_can_be_limited(tmp_path, flag, agreed):
    def agrees(suite):
        context = ssl._create_unverified_context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(suite)
        with socket.create_connection(("127.0.0.1", int(plane.url.rsplit(":", 1)[1]))) as connection:
            try:
                context.wrap_socket(connection).close()
            except (ssl.SSLError, ConnectionError):
                return False
        return True

    plane = ControlPlane(tmp_path, flag).start()
    assert [suite for suite in (AES, CHACHA) if agrees(suite)] == agreed
    assert plane.curl("/readyz", "--tlsv1.3")[0] == 200
    assert plane.stop() == 0
