#!/usr/bin/env python3
"""Writes an OCI image archive of an installed release. It needs neither Docker nor root.

usage: image.py PREFIX VERSION ARCHIVE
"""

import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile

import notices
from components import Entry, archive_path

COMPONENTS = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"]
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
MEDIA_TYPE = "application/vnd.oci.image"
#: The Debian packages whose files the image has.
PACKAGES = [
    Entry("ca-certificates", "MPL-2.0", ""),
    Entry("libc6", "LGPL-2.1-or-later", ""),
    Entry("libgcc-s1", "GPL-3.0-or-later WITH GCC-exception-3.1", ""),
    Entry("libisal2", "BSD-3-Clause", ""),
    Entry("tzdata", "LicenseRef-public-domain", ""),
]
WRITABLE = ["tmp", "var/run/kubernetes"]
SMALL_FILES = {
    "etc/passwd": "root:x:0:0::/:/sbin/nologin\nnobody:x:65534:65534::/:/sbin/nologin\n",
    "etc/group": "root:x:0:\nnogroup:x:65534:\n",
    "etc/nsswitch.conf": "hosts: files dns\n",
}


class Archive:
    """A tar file that has the same bytes for the same content."""

    def __init__(self) -> None:
        self.buffer = io.BytesIO()
        self.tar = tarfile.open(fileobj=self.buffer, mode="w")
        self.names = {"."}

    def add(self, name: str, content: bytes = b"", mode: int = 0o644, kind: bytes = tarfile.REGTYPE,
            target: str = "") -> None:
        if name in self.names:
            return
        self.names.add(name)
        self.add(os.path.dirname(name) or ".", mode=0o755, kind=tarfile.DIRTYPE)
        entry = tarfile.TarInfo(name)
        entry.type = kind
        entry.mode = mode
        entry.linkname = target
        entry.size = len(content)
        self.tar.addfile(entry, io.BytesIO(content))

    def copy(self, source: pathlib.Path, name: str) -> None:
        """Copies a file or a directory, and follows symbolic links."""
        if source.is_dir():
            for child in sorted(source.iterdir()):
                self.copy(child, f"{name}/{child.name}")
        elif source.exists():
            self.add(name, source.read_bytes(), 0o755 if os.access(source, os.X_OK) else 0o644)

    def close(self) -> bytes:
        self.tar.close()
        return self.buffer.getvalue()


def libraries(programs: list[pathlib.Path]) -> list[pathlib.Path]:
    """The loader, the linked libraries, and two that are loaded later: libgcc_s by glibc, and ISA-L for gzip."""
    listed = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    found = {pathlib.Path(path) for path in re.findall(r"(/\S+) \(0x", listed)}
    libgcc = next(path for path in found if path.name == "libc.so.6").with_name("libgcc_s.so.1")
    return sorted(found | {libgcc, archive_path("libisal.so.2").with_name("libisal.so.2")})


def add_notices(root: Archive, prefix: pathlib.Path) -> None:
    """Adds the binary's notices and bill of materials, and those of the image's other files."""
    root.copy(prefix / "share/martlet/THIRD-PARTY-NOTICES.txt", "usr/share/doc/martlet/copyright")
    root.copy(notices.COMMON_LICENSES, "usr/share/common-licenses")
    document = json.loads((prefix / "share/martlet/sbom.cdx.json").read_bytes())
    for entry in PACKAGES:
        package = notices.debian_package(entry, entry.name)
        root.add(f"usr/share/doc/{entry.name}/copyright", package.text.encode())
        document["components"].append(package.described())
        document["dependencies"][0]["dependsOn"].append(entry.name)
    document["metadata"]["component"]["type"] = "container"
    root.add("usr/local/share/martlet/sbom.cdx.json", json.dumps(document, indent=2).encode())


def layer(prefix: pathlib.Path) -> bytes:
    root = Archive()
    program, plugins = prefix / "bin/martlet", prefix / "lib/martlet/plugins"
    root.copy(program, "usr/local/bin/martlet")
    root.copy(plugins, "usr/local/lib/martlet/plugins")
    for name in [*COMPONENTS, "martlet-nodes", "martlet-wire"]:
        root.add(f"usr/local/bin/{name}", mode=0o777, kind=tarfile.SYMTYPE, target="martlet")
    for path in libraries([program, *plugins.glob("*.so")]):
        root.add(str(path).lstrip("/"), path.read_bytes(), 0o755)
    for zone in sorted(pathlib.Path("/usr/share/zoneinfo").iterdir()):
        # The first two repeat all zones, and the last one is this machine's.
        if zone.name not in ("posix", "right", "localtime"):
            root.copy(zone, f"usr/share/zoneinfo/{zone.name}")
    # This machine's bundle may have private CAs too.
    authorities = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    root.add("etc/ssl/certs/ca-certificates.crt", b"".join(path.read_bytes() for path in authorities))
    add_notices(root, prefix)
    for name, text in SMALL_FILES.items():
        root.add(name, text.encode())
    for name in WRITABLE:
        root.add(name, mode=0o1777, kind=tarfile.DIRTYPE)
    return root.close()


def image(files: bytes, version: str) -> bytes:
    archive = Archive()
    paths: list[str] = []

    def blob(content: bytes, media_type: str) -> dict[str, object]:
        digest = hashlib.sha256(content).hexdigest()
        paths.append(f"blobs/sha256/{digest}")
        archive.add(paths[-1], content)
        return {"mediaType": f"{MEDIA_TYPE}.{media_type}", "digest": f"sha256:{digest}", "size": len(content)}

    def encoded(document: object) -> bytes:
        return json.dumps(document).encode()

    platform = {"os": "linux", "architecture": ARCHITECTURES[os.uname().machine]}
    config = blob(encoded({
        **platform, "config": {"Env": ["PATH=/usr/local/bin"], "Cmd": ["martlet", "--help"]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(files).hexdigest()}"]},
    }), "config.v1+json")
    layers = [blob(gzip.compress(files, 6, mtime=0), "layer.v1.tar+gzip")]
    manifest = blob(encoded({
        "schemaVersion": 2, "mediaType": f"{MEDIA_TYPE}.manifest.v1+json", "config": config, "layers": layers,
    }), "manifest.v1+json")
    name = f"localhost/martlet:{version}"
    names = {"io.containerd.image.name": name, "org.opencontainers.image.ref.name": version}
    archive.add("oci-layout", encoded({"imageLayoutVersion": "1.0.0"}))
    archive.add("index.json", encoded({
        "schemaVersion": 2, "manifests": [{**manifest, "platform": platform, "annotations": names}]}))
    # For `docker load` before Docker 25.
    archive.add("manifest.json", encoded([{"Config": paths[0], "RepoTags": [name], "Layers": [paths[1]]}]))
    return archive.close()


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    pathlib.Path(sys.argv[3]).write_bytes(image(layer(pathlib.Path(sys.argv[1])), sys.argv[2]))
