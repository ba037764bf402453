#!/usr/bin/env python3
"""Fails unless a release calls each function in the sources that replaces one of Swift's runtime, and no original.

usage: replacements.py BINARY SOURCE...

The linker's --wrap is silent if Swift renames or inlines a function. A Mutex with only some of its functions replaced
can free another thread's lock.
"""

import collections
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

#: A direct call or jump to the start of a function, on x86-64 or arm64.
BRANCH = re.compile(r"\s(?:callq?|j[a-z]+|bl?)\s+(?:0x)?[0-9a-f]+ <([^+>]+)>")


def count_calls(binary: str, names: list[str]) -> collections.Counter[str]:
    with subprocess.Popen(["objdump", "--disassemble", "--no-show-raw-insn", binary], stdout=subprocess.PIPE) as code:
        found = subprocess.run(["grep", "-F", "\n".join(names)], stdin=code.stdout, stdout=subprocess.PIPE, text=True)
    if code.returncode != 0 or found.returncode > 1:
        sys.exit(f"cannot disassemble {binary}")
    return collections.Counter(BRANCH.findall(found.stdout))


def problems(binary: str, sources: list[pathlib.Path]) -> Iterator[str]:
    files = {name: file for file in sources for name in re.findall(r"__wrap_([\w$]+)", file.read_text())}
    if not files:
        sys.exit("the sources replace no function")
    calls = count_calls(binary, list(files))
    for name, file in sorted(files.items()):
        remedy = f"build with the Swift of .github/workflows/release.yml, or adapt CPortability/{file.name}"
        if calls[name]:
            yield f"{binary} calls the original {name}: {remedy}"
        elif not calls[f"__wrap_{name}"]:
            yield f"{binary} never calls the replacement of {name}: {remedy}"


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit("\n".join(problems(sys.argv[1], [pathlib.Path(name) for name in sys.argv[2:]])) or None)
