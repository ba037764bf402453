"""What the binaries need of a host: glibc 2.34, and no OpenSSL configuration."""

import os
import re
import subprocess

import pytest

from plane import BIN

FIPS = """\
openssl_conf = start
[start]
alg_section = algorithms
[algorithms]
default_properties = fips=yes
"""
MISSING_PROVIDER = """\
config_diagnostics = 1
openssl_conf = start
[start]
providers = providers
[providers]
absent = absent
[absent]
activate = 1
"""


@pytest.mark.parametrize("text", [FIPS, MISSING_PROVIDER, "[broken\n"], ids=["fips", "provider", "broken"])
def test_the_hosts_openssl_configuration_is_ignored(text, tmp_path):
    (tmp_path / "openssl.cnf").write_text(text)
    (tmp_path / "map.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")
    done = subprocess.run(
        [BIN / "martlet", "dev", "--", BIN / "martlet-wire", "submit", "-f", tmp_path / "map.yaml"],
        env={**os.environ, "OPENSSL_CONF": str(tmp_path / "openssl.cnf")},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.release
def test_nothing_needs_a_newer_glibc():
    strategies = list(BIN.parent.glob("lib/martlet/plugins/*.so"))
    assert strategies
    headers = subprocess.check_output(["objdump", "--private-headers", BIN / "martlet", *strategies], text=True)
    versions = set(re.findall(r"GLIBC_(\S+)", headers))
    assert max([int(part) for part in version.split(".")] for version in versions) <= [2, 34]
