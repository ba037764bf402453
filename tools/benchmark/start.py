"""Times the start of martlet dev, and of the etcd and kube-apiserver that envtest starts. tools/bench calls this."""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import time
from pathlib import Path

import yardstick
from arguments import positive
from mix import planes
from server import StartFailed


def start_martlet(asked: argparse.Namespace) -> float:
    """Returns the seconds until its command runs."""
    began = time.monotonic()
    command = [asked.martlet, "dev", "--", "echo"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=os.environ | {"TMPDIR": str(asked.work)}) as process:
        if not process.stdout or not process.stdout.readline():
            raise StartFailed("martlet dev has not run its command")
        return time.monotonic() - began


def start_kubernetes(asked: argparse.Namespace, number: int) -> float:
    """Returns the seconds until kube-apiserver is ready."""
    began = time.monotonic()
    with contextlib.ExitStack() as stack:
        planes.start(False, asked, asked.work / f"round-{number}", stack, False)
        return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench start")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--etcd", required=True)
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute(), required=True)
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--json", action="store_true")
    parser.set_defaults(on_etcd=False, members=1)
    asked = parser.parse_args()
    machine = yardstick.measure(asked.work)
    try:
        rounds = [(start_martlet(asked), start_kubernetes(asked, number)) for number in range(asked.rounds)]
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps({"seconds": rounds, "machine": machine}))
        return
    own, other = (statistics.median(side) for side in zip(*rounds, strict=True))
    ratio = statistics.median(first / second for first, second in rounds)
    print(f"martlet dev {own:.2f} s, etcd and kube-apiserver {other:.2f} s, ratio {ratio:.2f}: medians of the rounds.")
    print(yardstick.sentence(machine))


if __name__ == "__main__":
    main()
