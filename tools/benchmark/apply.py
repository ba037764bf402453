"""Times kubectl apply --server-side and martlet-wire apply in alternating rounds. tools/bench calls this."""

import argparse
import contextlib
import json
import shutil
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path

import yardstick
from arguments import positive
from kubernetes_plane import write_kubeconfig
from mix import planes
from server import StartFailed

STEPS = ("install", "apply again")
TOOLS = ("kubectl", "martlet-wire")
#: Seconds of each round, by server and step, and by tool.
Times = dict[str, dict[str, list[float]]]


def run_round(server: str, tool: str, asked: argparse.Namespace, times: Times) -> None:
    """Each tool gets a new server, and kubectl a cache that has seen it."""
    work = asked.work / server
    with contextlib.ExitStack() as stack:
        [started], _ = planes.start(server == "Martlet", asked, work, stack, False)
        kubeconfig = work / "m0/data/admin.kubeconfig" if server == "Martlet" else write_kubeconfig(started, work)
        kubectl = [asked.kubectl, "--kubeconfig", kubeconfig, "--cache-dir", work / "cache"]
        subprocess.run([*kubectl, "api-resources"], check=True, capture_output=True)
        wire = [Path(asked.martlet).with_name("martlet-wire"), "apply", "--kubeconfig", kubeconfig]
        command = [*kubectl, "apply", "--server-side"] if tool == "kubectl" else [*wire, "--server-side"]
        for step in STEPS:
            # The servers prepare their OpenAPI documents for a while after a write.
            time.sleep(asked.pause)
            began = time.monotonic()
            for path in sorted(asked.manifests.iterdir()):
                done = subprocess.run([*command, "-f", path], capture_output=True, text=True)
                if done.returncode != 0:
                    raise SystemExit(f"{tool} fails for {path} on {server}:\n{done.stderr}")
            times[f"{step} on {server}"][tool].append(time.monotonic() - began)
    shutil.rmtree(work)


def show(times: Times) -> None:
    print(f"| seconds | {' | '.join(TOOLS)} | ratio |\n|---|---:|---:|---:|")
    for row, tools in times.items():
        ratios = [own / other for other, own in zip(*(tools[tool] for tool in TOOLS), strict=True)]
        cells = [f"{statistics.median(values):.2f}" for values in (*(tools[tool] for tool in TOOLS), ratios)]
        print(f"| {row} | {' | '.join(cells)} |")
    print("\nMedians of the rounds, and of their ratios.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench apply")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--kubectl", required=True)
    parser.add_argument("--manifests", type=Path, required=True)
    parser.add_argument("--etcd")
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute())
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--json", action="store_true")
    parser.set_defaults(on_etcd=False, members=1, pause=5)
    asked = parser.parse_args()
    machine = yardstick.measure(asked.work)
    times: Times = defaultdict(lambda: defaultdict(list))
    try:
        for number in range(asked.rounds):
            print(f"round {number + 1} of {asked.rounds}", file=sys.stderr)
            for server in ("Martlet", "Kubernetes") if asked.kubernetes else ("Martlet",):
                for tool in TOOLS:
                    run_round(server, tool, asked, times)
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps({"seconds": times, "machine": machine}))
    else:
        show(times)
        print(yardstick.sentence(machine))


if __name__ == "__main__":
    main()
