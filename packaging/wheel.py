#!/usr/bin/env python3
"""Writes a Python wheel with an installed release and the package in packaging/python. Needs protoc.

usage: wheel.py PREFIX VERSION DIRECTORY
Prints the name of the wheel.
"""

import base64
import csv
import hashlib
import io
import json
import os
import pathlib
import stat
import subprocess
import sys
import tempfile
import zipfile

import glibc

ROOT = pathlib.Path(__file__).resolve().parent.parent
SOURCES = ROOT / "packaging/python"
#: What the wheel has of the prefix. Wheels cannot have symbolic links, so entry points provide the other names.
INSTALLED = ["bin/martlet", "include", "lib/martlet/plugins", "share/martlet", "share/doc/martlet"]
TAG = f"py3-none-manylinux_{glibc.OLDEST[0]}_{glibc.OLDEST[1]}_{os.uname().machine}"
METADATA = """\
Metadata-Version: 2.4
Name: martlet
Version: {version}
Summary: A Kubernetes control plane in one binary, with pytest fixtures and a bulk client
License-Expression: {licenses}
License-File: LICENSE
License-File: NOTICE
License-File: THIRD-PARTY-NOTICES.txt
Classifier: Framework :: Pytest
Classifier: Operating System :: POSIX :: Linux
Classifier: Typing :: Typed
Requires-Python: >=3.10
Requires-Dist: grpcio>=1.51
Requires-Dist: protobuf>=4.21
Requires-Dist: PyYAML>=6.0
Description-Content-Type: text/markdown

{description}"""
WHEEL = f"""\
Wheel-Version: 1.0
Generator: martlet
Root-Is-Purelib: false
Tag: {TAG}
"""
ENTRY_POINTS = """\
[console_scripts]
kubectl-martlet = martlet.commands:martlet
martlet = martlet.commands:martlet
martlet-nodes = martlet.commands:martlet_nodes
martlet-wire = martlet.commands:martlet_wire

[pytest11]
martlet = martlet.pytest_plugin
"""
ENVTEST_PROGRAM = """\
#!/bin/sh
exec "$(dirname "$(readlink -f "$0")")/../../../bin/martlet" {name} "$@"
"""


class Wheel:
    """A zip file with a RECORD, which has the same bytes for the same content."""

    def __init__(self, archive: zipfile.ZipFile) -> None:
        self.archive = archive
        self.record: list[tuple[str, str, str]] = []

    def add(self, name: str, content: bytes, mode: int = 0o644) -> None:
        entry = zipfile.ZipInfo(name)
        entry.external_attr = (stat.S_IFREG | mode) << 16
        level = int(os.environ.get("MARTLET_COMPRESSION", "6"))
        self.archive.writestr(entry, content, zipfile.ZIP_DEFLATED, level)
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
        self.record.append((name, f"sha256={digest}", str(len(content))))

    def copy(self, source: pathlib.Path, name: str) -> None:
        if not source.is_dir():
            self.add(name, source.read_bytes(), 0o755 if source.stat().st_mode & stat.S_IXUSR else 0o644)
        elif source.name != "__pycache__":
            for child in sorted(source.iterdir()):
                self.copy(child, f"{name}/{child.name}")

    def finish(self, name: str) -> None:
        text = io.StringIO()
        csv.writer(text, lineterminator="\n").writerows([*self.record, (name, "", "")])
        self.add(name, text.getvalue().encode())


def license_expression(bill_of_materials: pathlib.Path) -> str:
    """The licenses of Martlet and of all that its binary contains."""
    document = json.loads(bill_of_materials.read_bytes())
    components = [document["metadata"]["component"], *document["components"]]
    components += [part for component in components for part in component.get("components", [])]
    terms = {term for component in components for term in component["licenses"][0]["expression"].split(" AND ")}
    return " AND ".join(sorted(terms))


def main(prefix: pathlib.Path, version: str, directory: pathlib.Path) -> None:
    path = directory / f"martlet-{version}-{TAG}.whl"
    info = f"martlet-{version}.dist-info"
    with zipfile.ZipFile(path, "w") as archive, tempfile.TemporaryDirectory() as generated:
        wheel = Wheel(archive)
        wheel.copy(SOURCES / "martlet", "martlet")
        subprocess.run(["protoc", "-I", ROOT / "proto", f"--python_out={generated}", f"--pyi_out={generated}",
                        "martlet/bulk/v1/bulk.proto"], check=True)
        wheel.copy(pathlib.Path(generated, "martlet"), "martlet")
        for name in INSTALLED:
            wheel.copy(prefix / name, f"martlet/prefix/{name}")
        for name in ("etcd", "kube-apiserver"):
            wheel.add(f"martlet/prefix/lib/martlet/envtest/{name}", ENVTEST_PROGRAM.format(name=name).encode(), 0o755)
        description = (SOURCES / "README.md").read_text()
        bill_of_materials = prefix / "share/martlet/sbom.cdx.json"
        metadata = METADATA.format(
            version=version, licenses=license_expression(bill_of_materials), description=description)
        wheel.add(f"{info}/METADATA", metadata.encode())
        wheel.add(f"{info}/WHEEL", WHEEL.encode())
        wheel.add(f"{info}/entry_points.txt", ENTRY_POINTS.encode())
        for file in (ROOT / "LICENSE", ROOT / "NOTICE", prefix / "share/martlet/THIRD-PARTY-NOTICES.txt"):
            wheel.copy(file, f"{info}/licenses/{file.name}")
        wheel.copy(bill_of_materials, f"{info}/sboms/martlet.cdx.json")
        wheel.finish(f"{info}/RECORD")
    print(path.name)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3]))
