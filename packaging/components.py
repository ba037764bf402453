#!/usr/bin/env python3
"""The link list: the third-party code in the binary. The static link, the notices and the bill of materials follow it.

usage: components.py archives      prints the paths of the libraries that a release links statically
       components.py inputs MAP    prints the third-party inputs in the linker's map; run it in the built package
       components.py check FILE    fails if the list differs from these inputs
"""

import dataclasses
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator


@dataclasses.dataclass(frozen=True)
class Bundled:
    """Code that a component has copied from another project, and for which it ships no license text."""

    name: str
    license: str
    copyright: str


@dataclasses.dataclass(frozen=True)
class Entry:
    name: str
    #: An SPDX expression.
    license: str
    #: Names of archives, startup objects and modules. With a new module, check its package's NOTICE for bundled code.
    inputs: str
    bundles: tuple[Bundled, ...] = ()


SWIFT_LICENSE = "Apache-2.0 WITH Swift-exception"

#: From Debian's packages.
LIBRARIES = [
    Entry("openssl", "Apache-2.0", "libssl.a libcrypto.a"),
    Entry("nghttp2", "MIT", "libnghttp2.a"),
    Entry("libsodium", "ISC AND BSD-2-Clause AND CC0-1.0", "libsodium.a"),
    Entry("zlib", "Zlib", "libz.a"),
    Entry("libyaml", "MIT", "libyaml.a"),
    Entry("protobuf-c", "BSD-2-Clause", "libprotobuf-c.a"),
    Entry("re2", "BSD-3-Clause AND dtoa", "libre2.a"),
    Entry("libstdc++", "GPL-3.0-or-later WITH GCC-exception-3.1", "libstdc++.a"),
]
#: From Debian's packages too, but the compiler adds them. The rest of glibc is linked dynamically.
SUPPORT = [
    Entry("libgcc", "GPL-3.0-or-later WITH GCC-exception-3.1", "libgcc.a libgcc_eh.a crtbeginS.o crtendS.o"),
    Entry("glibc-startup", "LGPL-2.1-or-later WITH GCC-exception-2.0-note", "libc_nonshared.a Scrt1.o crti.o crtn.o"),
]
#: From the Swift toolchain. The strategies contain parts of the first.
TOOLCHAIN = [
    Entry("swift", SWIFT_LICENSE, """swiftrt.o libswiftCore.a libswiftGlibc.a libswiftSynchronization.a
          libswift_Concurrency.a"""),
    Entry("swift-experimental-string-processing", SWIFT_LICENSE, "libswift_StringProcessing.a libswift_RegexParser.a"),
    Entry("swift-corelibs-libdispatch", SWIFT_LICENSE, "libdispatch.a libswiftDispatch.a libBlocksRuntime.a"),
    Entry("swift-foundation", SWIFT_LICENSE, """libFoundationEssentials.a lib_FoundationCShims.a
          lib_FoundationCollections.a""", (
        Bundled("uuid", "BSD-3-Clause", "Copyright (c) 2004 Apple Computer, Inc. All rights reserved."),
        Bundled("swift-extras-base64", "Apache-2.0", "Copyright (c) Fabian Fett"),
        Bundled("fastbase64", "BSD-2-Clause",
                "Copyright (c) 2015-2016, Wojciech Muła, Alfred Klomp, Daniel Lemire. All rights reserved."),
        Bundled("stringencoders", "MIT", "Copyright (c) Nick Galbreath"),
    )),
]
#: From Package.swift.
PACKAGES = [
    Entry("swift-argument-parser", SWIFT_LICENSE, "ArgumentParser ArgumentParserToolInfo"),
    Entry("swift-atomics", SWIFT_LICENSE, "Atomics _AtomicsShims"),
    Entry("swift-collections", SWIFT_LICENSE, "ContainersPreview DequeModule HeapModule InternalCollectionsUtilities"),
    Entry("swift-log", "Apache-2.0", "Logging"),
    Entry("swift-nio", "Apache-2.0", """CNIOAtomics CNIODarwin CNIOFreeBSD CNIOLinux CNIOOpenBSD CNIOPosix CNIOWASI
          CNIOWindows NIOConcurrencyHelpers NIOCore NIOPosix _NIOBase64 _NIODataStructures""", (
        Bundled("uSHET", "MIT", "Copyright (c) 2014 Thomas Nixon, Jonathan Heathcote"),
    )),
]
ENTRIES = LIBRARIES + PACKAGES + TOOLCHAIN + SUPPORT


def output(*words: str) -> str:
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def archive_path(name: str) -> pathlib.Path:
    return pathlib.Path(output("clang", f"-print-file-name={name}")).resolve(strict=True)


def static_archives() -> list[pathlib.Path]:
    """Exits if the link list does not fit this system."""
    names = [name for entry in LIBRARIES for name in entry.inputs.split()]
    if not pathlib.Path("/etc/debian_version").exists():
        sys.exit("a static link takes its license texts from Debian's or Ubuntu's packages")
    words = ["pkg-config", "--static", "--libs-only-l", "openssl", "re2"]
    flags = subprocess.run(words, capture_output=True, text=True)
    needed = {f"lib{flag[2:]}.a" for flag in flags.stdout.split()} - {"libdl.a", "libpthread.a"}
    if flags.returncode or needed - {*names}:
        sys.exit(f"the link list lacks what this system's OpenSSL and RE2 need: {' '.join(sorted(needed - {*names}))}")
    try:
        return [archive_path(name) for name in names]
    except FileNotFoundError as error:
        sys.exit(f"a static link needs {error.filename}")


def linked_inputs(link_map: pathlib.Path) -> set[str]:
    """The archives that gave a member, the objects, and the modules that are not in the current directory's package."""
    paths: set[str] = set()
    with link_map.open(errors="replace") as lines:
        for line in lines:
            if found := re.search(r"(/[^(]+\.a)\(|(/.+\.o)$", line):
                paths.add(found[1] or found[2])
    own = {path.name.lower() for top in ("Sources", "tools") for path in pathlib.Path(top).rglob("*/")}
    own -= {path.name.lower() for path in pathlib.Path(".build/checkouts").glob("*/Sources/*")}
    inputs = set()
    for path in paths:
        module = re.search(r".*/([^/]+)\.build/", path) if path.endswith(".o") else None
        if not module:
            inputs.add(pathlib.Path(path).name)
        elif module[1].lower() not in own:
            inputs.add(module[1])
    return inputs


def differences(inputs: set[str]) -> Iterator[str]:
    for name in sorted(inputs.difference(*(entry.inputs.split() for entry in ENTRIES))):
        yield f"{name} is linked: add it and its license to packaging/components.py"
    for entry in ENTRIES:
        if inputs.isdisjoint(entry.inputs.split()):
            yield f"{entry.name} is not linked: remove it from packaging/components.py"


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["archives"]:
            print(*static_archives(), sep="\n")
        case ["inputs", file]:
            print(*sorted(linked_inputs(pathlib.Path(file))), sep="\n")
        case ["check", file]:
            sys.exit("\n".join(differences(set(pathlib.Path(file).read_text().split()))) or 0)
        case _:
            sys.exit(__doc__)
