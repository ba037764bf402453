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
# A preloaded library's destructor runs after the program's exit handlers, like a thread that has not ended yet.
LATE_USE = """\
#include <openssl/crypto.h>
#include <stdio.h>
__attribute__((destructor)) static void use(void) { puts(OPENSSL_init_crypto(0, NULL) ? "usable" : "freed"); }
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


@pytest.mark.debug  # A release has its own OpenSSL, which a library cannot call.
@pytest.mark.parametrize("program", ["martlet-wire", "martlet-nodes"])
def test_threads_can_use_openssl_while_a_program_exits(program, tmp_path):
    library = tmp_path / "late.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=LATE_USE, text=True, check=True)
    output = subprocess.check_output([BIN / program, "--help"], env={**os.environ, "LD_PRELOAD": library}, text=True)
    assert output.splitlines()[-1] == "usable"


@pytest.mark.release
def test_nothing_needs_a_newer_glibc():
    strategies = list(BIN.parent.glob("lib/martlet/plugins/*.so"))
    assert strategies
    headers = subprocess.check_output(["objdump", "--private-headers", BIN / "martlet", *strategies], text=True)
    versions = set(re.findall(r"GLIBC_(\S+)", headers))
    assert max([int(part) for part in version.split(".")] for version in versions) <= [2, 34]
