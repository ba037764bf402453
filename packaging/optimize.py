#!/usr/bin/env python3
"""Rewrites martlet with BOLT, which packs the code that runs under a training load into few pages.

usage: optimize.py LINKED OUTPUT

LINKED is a release for x86-64 that was linked with its relocations. OUTPUT has the names of its functions. Only
llvm-objcopy can remove them: after GNU strip, it crashes at its start.
"""

import collections
import contextlib
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile

import components

LLVM = pathlib.Path("/usr/lib/llvm-22/bin")
TRAINING = pathlib.Path(__file__).parent.parent / "tools/benchmark/training.py"
#: They have assembly with data in it, and code whose time must not depend on its input.
UNCHANGED_ARCHIVES = ("libcrypto.a", "libsodium.a")
#: BOLT cannot update the relative pointers in Swift's metadata, so each function keeps a jump at its old address.
COMMON_FLAGS = ("--lite", "--force-patch")
PERIOD_SECONDS = 8
#: If a server has ended inside a spin lock of BOLT's, its child never does.
LAST_PROFILE_SECONDS = 120


def defined_functions(file: pathlib.Path) -> list[tuple[str, str]]:
    """Returns their addresses and names."""
    symbols = components.output("nm", "--quiet", "--defined-only", str(file))
    return re.findall(r"^([0-9a-f]+) [tTwW] ([!-~]+)$", symbols, re.MULTILINE)


def misread_functions(binary: pathlib.Path) -> set[str]:
    """BOLT takes the load of a relative pointer before an indirect jump for a jump table, and aborts."""
    loads: set[str] = set()
    jumps: set[str] = set()
    name = ""
    with subprocess.Popen([LLVM / "llvm-objdump", "--disassemble", "--no-show-raw-insn", binary],
                          stdout=subprocess.PIPE) as code:
        lines = subprocess.run(["grep", "-E", r">:$|movslq.*\(%rip\)|jmpq\s+\*"], stdin=code.stdout,
                               stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    if code.returncode != 0:
        sys.exit(f"cannot disassemble {binary}")
    for line in lines:
        if start := re.fullmatch(r"[0-9a-f]+ <(.+)>:", line):
            name = start[1]
        else:
            (loads if "movslq" in line else jumps).add(name)
    return loads & jumps


def write_function_list(binary: pathlib.Path, file: pathlib.Path) -> None:
    """Lists the functions that BOLT may change. It numbers the local ones of each name."""
    excluded = misread_functions(binary)
    for archive in UNCHANGED_ARCHIVES:
        excluded.update(name for _, name in defined_functions(components.archive_path(archive)))
    addresses: dict[str, list[str]] = collections.defaultdict(list)
    for address, name in defined_functions(binary):
        addresses[address].append(name)
    # Any of a function's names selects it.
    counts = collections.Counter(name for names in addresses.values() if excluded.isdisjoint(names) for name in names)
    file.write_text("".join(f"{name}{suffix}\n" for name, count in counts.items()
                            for suffix in ["", *(f"/{number + 1}" for number in range(count))]))


def bolt(binary: pathlib.Path, output: pathlib.Path, functions: pathlib.Path, *flags: str) -> None:
    done = subprocess.run(
        [LLVM / "llvm-bolt", binary, "-o", output, f"--funcs-file-no-regex={functions}", *COMMON_FLAGS, *flags],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode != 0:
        sys.exit(f"BOLT has failed:\n{done.stdout[-4000:]}")


def run_with_children(words: list[str | pathlib.Path], lock: pathlib.Path, seconds: float) -> None:
    """Runs a command, and gives the processes that it leaves behind `seconds` to release the lock. Ends the rest."""
    with subprocess.Popen(words, start_new_session=True) as command:
        try:
            if command.wait() != 0:
                sys.exit(f"the training has failed with status {command.returncode}")
            if subprocess.run(["flock", "--timeout", str(seconds), lock, "true"], check=False).returncode != 0:
                print("==> a profile may be incomplete, because its writer hangs", file=sys.stderr)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGKILL)


def train(instrumented: pathlib.Path, client: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    """Returns the sum of the servers' profiles. A child of each server writes one, and holds the lock until it ends."""
    lock = work / "lock"
    server = work / "server"
    server.write_text(f"""#!/bin/sh -e
        cd {shlex.quote(str(work))}
        exec 9>{lock.name}
        flock --shared 9
        cd "$(mktemp -d run.XXXXXX)"
        exec {shlex.quote(str(instrumented))} "$@"
        """)
    server.chmod(0o755)
    run_with_children(["/usr/bin/python3", "-B", TRAINING, "--martlet", server, "--client", client, "--work",
                       work / "training", "--linger", str(PERIOD_SECONDS + 2)], lock, LAST_PROFILE_SECONDS)
    profile = work / "profile"
    subprocess.run([LLVM / "merge-fdata", "-o", profile, *(run / "counts" for run in work.glob("run.*"))], check=True)
    return profile


def optimize(linked: pathlib.Path, output: pathlib.Path, work: pathlib.Path) -> None:
    functions = work / "functions.txt"
    write_function_list(linked, functions)
    print("==> instrumenting", file=sys.stderr)
    instrumented = work / "martlet"
    # A server ends without running its destructors, so the counts have to be written periodically.
    bolt(linked, instrumented, functions, "--instrument", "--instrumentation-file=counts",
         f"--instrumentation-sleep-time={PERIOD_SECONDS}", "--instrumentation-no-counters-clear")
    profile = train(instrumented, linked, work)
    print("==> rewriting", file=sys.stderr)
    # BOLT copies each listed function, which would double the size of the file.
    reached = set(profile.read_text(errors="replace").split())
    reached |= {re.sub(r"/.*/", "/", name) for name in reached}
    functions.write_text("".join(f"{name}\n" for name in functions.read_text().split() if name in reached))
    bolt(linked, output, functions, f"--data={profile}", "--reorder-blocks=ext-tsp", "--reorder-functions=cdsort",
         "--split-functions", "--split-all-cold", "--plt=hot")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    target = pathlib.Path(sys.argv[2]).absolute()
    with tempfile.TemporaryDirectory(dir=target.parent) as directory:
        optimize(pathlib.Path(sys.argv[1]).absolute(), target, pathlib.Path(directory))
