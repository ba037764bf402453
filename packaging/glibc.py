#!/usr/bin/env python3
"""Fails if a binary or a strategy needs more of a system than the oldest supported glibc.

usage: glibc.py FILE...
Prints the version of that glibc.
"""

import re
import subprocess
import sys
from collections.abc import Iterator

#: RHEL 9 and Amazon Linux 2023 have it.
OLDEST = (2, 34)


def readelf(option: str, file: str) -> str:
    return subprocess.run(["readelf", "--wide", option, file], stdout=subprocess.PIPE, text=True, check=True).stdout


def problems(file: str) -> Iterator[str]:
    for library in re.findall(r"\(NEEDED\).*\[(.+)]", readelf("--dynamic", file)):
        if not re.fullmatch(r"(libc|libm|ld-linux-[\w-]+)\.so\.\d+", library):
            yield f"{file} needs {library}: link it statically"
    for version in re.findall(r"Name: (GLIBC_\S+) +Flags: \S+ +Version", readelf("--version-info", file)):
        number = re.fullmatch(r"GLIBC_(\d+)\.(\d+)(\.\d+)?", version)
        if not number or (int(number[1]), int(number[2])) > OLDEST:
            symbols = re.findall(rf"(\w+)@{re.escape(version)} ", readelf("--dyn-syms", file))
            yield (f"{file} needs {version} for {', '.join(symbols) or 'the loader'}: "
                   "build on Debian 12, or add to Sources/Server/Base/CPortability/newer_glibc.c")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if found := [problem for file in sys.argv[1:] for problem in problems(file)]:
        sys.exit("\n".join(found))
    print(*OLDEST, sep=".")
