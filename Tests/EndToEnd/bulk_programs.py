"""What programs need to use the bulk clients of this checkout."""

import os
import shutil
import subprocess
import sys

from clients import fetch
from plane import BIN, ROOT


def python_environment(folder):
    package = shutil.copytree(ROOT / "packaging/python", folder / "python")
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "proto", f"--python_out={package}",
                    "martlet/bulk/v1/bulk.proto"], check=True)
    return os.environ | {"PYTHONPATH": str(package)}


class GoModule:
    """A copy of packaging/go, built with Debian's Go and client-go. Debian's libraries need GOPATH mode."""

    def __init__(self, workspace):
        debian = fetch("go") / "usr"
        self.folder = shutil.copytree(ROOT / "packaging/go", workspace / "src/martlet.dev/bulk")
        self.environment = os.environ | {
            "PATH": f"{BIN}:{debian}/lib/go/bin:{os.environ['PATH']}",
            "GOROOT": f"{debian}/lib/go",
            "GOPATH": f"{workspace}:{debian}/share/gocode",
            "GO111MODULE": "off",
            "GOENV": "off",
            "CGO_ENABLED": "0",
            # Unoptimized code compiles faster. Without paths, all checkouts share Go's build cache.
            "GOFLAGS": "-trimpath '-gcflags=all=-N -l -dwarf=false'",
        }

    def add_program(self, name, source):
        (self.folder / name).mkdir()
        (self.folder / name / "main.go").write_text(source)

    def run(self, *command):
        done = subprocess.run(command, cwd=self.folder, env=self.environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout
