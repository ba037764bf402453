"""Small checkouts for tools/lib/build.sh, and a `swift` that records its calls."""

import os
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
SWIFT = """#!/bin/sh
[ "$1" = --version ] && echo "Swift version ${VERSION:-6.3}" && exit
echo "$PWD" >>"$CALLS"
[ ! -e .build/stale ] || { echo "$PWD/Sources/a.swift:1: error: stale"; exit 1; }
mkdir -p .build && : >>.build/build.db
"""


class Machine:
    def __init__(self, root):
        self.root, self.calls = root, root / "calls"
        (root / "swift").write_text(SWIFT)
        (root / "swift").chmod(0o755)

    def checkout(self, name, **sources):
        checkout = self.root / name
        for directory in ("Sources", "Tests", "tools/lib", "docs", "examples"):
            (checkout / directory).mkdir(parents=True)
        for script in ("dependencies.sh", "build.sh"):
            shutil.copy(ROOT / "tools/lib" / script, checkout / "tools/lib")
        (checkout / "Package.swift").write_text('.package(url: "nio", from: "2")\n')
        for stem, text in sources.items():
            (checkout / f"Sources/{stem}.swift").write_text(text)
        return checkout

    def build(self, checkout, **variables):
        """Returns the process, and the directory of the last build."""
        script = """set -euo pipefail; here=$PWD; . tools/lib/dependencies.sh; . tools/lib/build.sh
            build() { copy_sources; swift_build; }; open_cache; choose_debug_build; in_cache "$debug" build"""
        environment = {name: value for name, value in os.environ.items() if name not in ("CI", "MARTLET_INCREMENTAL")}
        environment |= {"PATH": f"{self.root}:{os.environ['PATH']}", "CALLS": str(self.calls)}
        environment |= {"MARTLET_CACHE": str(self.root / "cache"), **variables}
        done = subprocess.run(["bash", "-c", script], cwd=checkout, env=environment, capture_output=True, text=True)
        return done, pathlib.Path(self.calls.read_text().splitlines()[-1])
