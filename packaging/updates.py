#!/usr/bin/env python3
"""Compares the statically linked libraries with a new index of this machine's apt sources. Needs no root.

usage: updates.py list         prints the installed packages that have an update
       updates.py check FILE   fails if a library in this bill of materials has one

Any update of a stable release counts, because point releases absorb earlier security updates.
"""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.parse
from typing import Any

import components
import notices
from components import output


def fetch_index(directory: str) -> list[str]:
    """Returns apt's options for using the index."""
    pathlib.Path(directory, "partial").mkdir()
    configuration = pathlib.Path(directory, "partial/apt.conf")
    # The system's hooks are for its own index, and need root.
    configuration.write_text("#clear APT::Update;\n")
    settings = [f"Dir::State::lists={directory}", "Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=",
                "APT::Sandbox::User=", "Acquire::Languages=none"]
    options = [f"--option={setting}" for setting in settings]
    # An unrelated source may be unreachable, so the result decides and not the exit status.
    update = subprocess.run(["apt-get", "-c", configuration, *options, "-qq", "update"], capture_output=True, text=True)
    suites = output("apt-get", *options, "indextargets", "--format", "$(SUITE)", "Created-By: Packages").split()
    if not any(suite.endswith("-security") for suite in suites):
        sys.exit(f"{update.stderr}cannot check for security updates: give apt a security source that it can reach")
    return options


def newest(package: str, linked: str, options: list[str]) -> str:
    """Ignores pins and holds, which do not make a library safe, and backports."""
    rows = [line.split("|") for line in output("apt-cache", *options, "madison", package).splitlines()]
    if not rows:
        sys.exit(f"cannot check {package} for security updates: no source of apt has it")
    for _, version, source in rows:
        is_newer = subprocess.run(["dpkg", "--compare-versions", version.strip(), "gt", linked]).returncode == 0
        if is_newer and not re.search(r" \S+-(backports|proposed)\S*/", source):
            linked = version.strip()
    return linked


def outdated(described: list[dict[str, Any]]) -> dict[str, str]:
    """Returns a sentence for each package with an update."""
    by_name = {component["name"]: component for component in described}
    found = {}
    with tempfile.TemporaryDirectory() as directory:
        options = fetch_index(directory)
        for entry in components.LIBRARIES:
            linked = by_name[entry.name]["version"]
            package = urllib.parse.unquote(by_name[entry.name]["purl"].split("@")[0].split("/")[-1])
            if (update := newest(package, linked, options)) != linked:
                found[package] = f"{entry.name} {linked} has the update {update}: upgrade {package}, and build again"
    return found


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["list"]:
            print(*outdated([notices.debian_library(entry).described() for entry in components.LIBRARIES]))
        case ["check", file]:
            sys.exit("\n".join(outdated(json.loads(pathlib.Path(file).read_bytes())["components"]).values()) or 0)
        case _:
            sys.exit(__doc__)
