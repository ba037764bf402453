"""Certificate authorities with RSA keys, and the certificates that they sign."""

import functools
import subprocess


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)


def make_authority(folder, name):
    """A CA with an RSA key, as envtest makes them."""
    (folder / f"{name}.key").touch(0o600)
    (folder / f"{name}.key").write_bytes(leaf_key(f"{folder.name}/{name}"))
    openssl("req", "-x509", "-addext", "keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign",
            "-days", 7, "-subj", f"/O=envtest/CN={name}",
            "-key", folder / f"{name}.key", "-out", folder / f"{name}.crt")
    return folder / f"{name}.crt", folder / f"{name}.key"


@functools.cache
def leaf_key(name):
    """An RSA key takes a quarter of a second, so certificates with the same name share one."""
    return subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True).stdout


def sign(folder, authority, name, subject, extensions):
    certificate, key = authority
    (folder / f"{name}.ext").write_text(extensions)
    (folder / f"{name}.key").touch(0o600)
    (folder / f"{name}.key").write_bytes(leaf_key(name))
    openssl("req", "-new", "-subj", subject, "-key", folder / f"{name}.key", "-out", folder / f"{name}.csr")
    openssl("x509", "-req", "-in", folder / f"{name}.csr", "-CA", certificate, "-CAkey", key, "-days", 7,
            "-CAcreateserial", "-extfile", folder / f"{name}.ext", "-out", folder / f"{name}.crt")
    return folder / f"{name}.crt", folder / f"{name}.key"
