"""A release fails if a linked library has an update. apt reads an archive that the test writes."""

import hashlib
import json
import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARIES = ["openssl", "nghttp2", "libsodium", "zlib", "libyaml", "protobuf-c", "re2", "libstdc++"]
LINKED = "3.0.9-1~deb12u2"


def write_suite(archive, suite, version):
    packages = "".join(f"Package: {name}-dev\nVersion: {version if name == 'openssl' else LINKED}\n"
                       "Architecture: all\nFilename: a.deb\nSize: 1\n\n" for name in LIBRARIES)
    index = archive / "dists" / suite / "main/binary-all/Packages"
    index.parent.mkdir(parents=True)
    index.write_text(packages)
    digest = hashlib.sha256(packages.encode()).hexdigest()
    (index.parents[2] / "Release").write_text(
        f"Suite: {suite}\nArchitectures: all\nSHA256:\n {digest} {len(packages)} main/binary-all/Packages\n")


@pytest.mark.parametrize(("suites", "problem"), [
    ({"stable": "3.0.8-1", "stable-security": LINKED, "stable-backports": "4.0"}, ""),
    ({"stable": LINKED, "stable-security": "3.0.22-1"}, f"openssl {LINKED} has the update 3.0.22-1: upgrade"),
    ({"stable": "3.0.9-1~deb12u3", "stable-security": LINKED}, "has the update 3.0.9-1~deb12u3"),
    ({"stable": LINKED}, "cannot check for security updates"),
    ({"stable": LINKED, "stable-security": None}, "cannot check for security updates"),
    ({"stable-security": LINKED, "unrelated": None}, ""),
])
def test_linked_versions_are_compared_with_a_new_index(tmp_path, suites, problem):
    for suite, version in suites.items():
        if version:
            write_suite(tmp_path, suite, version)
    sources = [f"deb [trusted=yes arch=all] copy:{tmp_path} {suite} main\n" for suite in suites]
    (tmp_path / "sources.list").write_text("".join(sources))
    (tmp_path / "apt.conf").write_text(f'Dir::Etc "{tmp_path}";\n')
    bill = [{"name": name, "version": LINKED, "purl": f"pkg:deb/debian/{name}-dev@1"} for name in LIBRARIES]
    (tmp_path / "bill").write_text(json.dumps({"components": bill}))
    done = subprocess.run([ROOT / "packaging/updates.py", "check", tmp_path / "bill"], capture_output=True, text=True,
                          env=os.environ | {"APT_CONFIG": str(tmp_path / "apt.conf")})
    assert done.returncode == (1 if problem else 0) and problem in done.stderr, done.stderr
