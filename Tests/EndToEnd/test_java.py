"""fabric8's Java client, which Spark uses, with the kubeconfig that a server writes."""

import base64
import os
import pathlib
import re
import shutil
import subprocess

from clients import fetch
from members import free_ports
from plane import ControlPlane


def write_key_as_earlier_versions_did(kubeconfig):
    text = kubeconfig.read_text()
    key = re.search(r"client-key-data: (\S+)", text)[1]
    old = subprocess.check_output(["openssl", "pkcs8", "-topk8", "-nocrypt"], input=base64.b64decode(key))
    assert old.startswith(b"-----BEGIN PRIVATE KEY")
    kubeconfig.write_text(text.replace(key, base64.b64encode(old).decode()))


def test_the_kubeconfigs_of_new_and_existing_data_directories_work(tmp_path):
    jars = fetch("fabric8")
    (port,) = free_ports(1)
    plane = ControlPlane(tmp_path, "--listen", f"127.0.0.1:{port}", "--disable", "controllers,scheduler").start()
    kubeconfig = pathlib.Path(plane.kubeconfig)
    copies = [shutil.copy(kubeconfig, tmp_path / "new")]
    for name in ("restarted", "without-ca-key"):
        assert plane.stop() == 0
        write_key_as_earlier_versions_did(kubeconfig)
        if name == "without-ca-key":
            (plane.data / "pki/ca.key").unlink()
        plane.start()
        copies.append(shutil.copy(kubeconfig, tmp_path / name))

    program = pathlib.Path(__file__).with_name("Fabric8Client.java")
    java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", f"-Djava.io.tmpdir={tmp_path}"]
    # The client would obey variables for proxies and for other clusters.
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    done = subprocess.run([*java, "-cp", jars / "*", program, *copies], env=environment, capture_output=True, text=True)
    assert (done.returncode, done.stdout.split()) == (0, ["new", "restarted", "without-ca-key"]), done.stderr
