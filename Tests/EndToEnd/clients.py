"""Fetches each real client when a test first needs it. `tools/lib/fetch-clients --help` lists the names.

    program = fetch("promtool") / "promtool"

As a pytest plugin, it also fetches the clients of a test's marker, before the test's fixtures start:

    @pytest.mark.clients("chromium", "kubernetes")
"""

import functools
import os
import pathlib
import subprocess
import unittest

from plane import CLIENTS, ROOT

#: Before any test changes it.
ENVIRONMENT = {**os.environ, "MARTLET_CLIENTS": str(CLIENTS.absolute())}


@functools.cache
def try_to_fetch(name: str) -> subprocess.CompletedProcess[str]:
    words = [ROOT / "tools/lib/fetch-clients", name]
    return subprocess.run(words, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True)


def fetch(name: str) -> pathlib.Path:
    """Returns the client's directory, which a Debian package does not use. Skips the test if the fetch fails."""
    done = try_to_fetch(name)
    if done.returncode != 0:
        # Not pytest.skip, because tools/faults/stress runs without pytest.
        raise unittest.SkipTest(f"{name} could not be fetched: {done.stderr.strip()}")
    return CLIENTS.absolute() / name


def pytest_configure(config) -> None:
    config.addinivalue_line("markers", "clients(name, ...): fetches these clients first")


def pytest_runtest_setup(item) -> None:
    for marker in item.iter_markers("clients"):
        for name in marker.args:
            fetch(name)
