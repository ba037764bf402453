"""EncryptionConfiguration files, and the KMS plugin that they can name."""

import base64
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest


def write(path, *keys, identity=False, resources=("secrets",)):
    """Writes a configuration in which the first key encrypts the resources."""
    names = [{"name": name, "secret": base64.b64encode(name[0].encode() * 32).decode()} for name in keys]
    providers = [{"aesgcm": {"keys": names}}] if keys else []
    path.write_text(json.dumps({
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
        "resources": [{"resources": resources, "providers": providers + [{"identity": {}}] * identity}]}))


def write_service(path, plugin, name="vault"):
    """Writes a configuration in which a key management service has the keys."""
    path.write_text(json.dumps({
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
        "resources": [{"resources": ["secrets"], "providers": [
            {"kms": {"apiVersion": "v2", "name": name, "endpoint": f"unix://{plugin.socket}", "timeout": "20s"}},
            {"identity": {}}]}]}))
    path.chmod(0o644)


class Plugin:
    """A running kms.py. The path of a socket must be short."""

    def __init__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="kms-"))
        self.folder.chmod(0o755)
        self.socket, self.file, self.process = self.folder / "s", self.folder / "state.json", None

    def set(self, **state):
        new = self.file.with_suffix(".new")
        new.write_text(json.dumps(state))
        new.rename(self.file)

    def start(self):
        program = pathlib.Path(__file__).with_name("kms.py")
        self.process = subprocess.Popen([sys.executable, program, self.socket, self.file], stdout=subprocess.PIPE)
        assert self.process.stdout.readline() == b"ready\n"
        self.socket.chmod(0o777)

    def stop(self):
        self.process.kill()
        self.process.wait()


@pytest.fixture
def plugin():
    pytest.importorskip("grpc")
    plugin = Plugin()
    plugin.set(key="first")
    plugin.start()
    yield plugin
    plugin.stop()
    shutil.rmtree(plugin.folder)
