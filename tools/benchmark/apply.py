"""Times apply, diff and delete of kubectl and of martlet-wire in alternating rounds. tools/bench calls this."""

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
from typing import NamedTuple

import yardstick
from arguments import positive
from kubernetes_plane import write_kubeconfig
from mix import planes
from server import StartFailed

TOOLS = ("kubectl", "martlet-wire")
#: Seconds of each round, by server and step, and by tool.
Times = dict[str, dict[str, list[float]]]
ANNOTATION_BYTES_MAX = 256 * 1024


class Command(NamedTuple):
    words: list[str | Path]
    #: What kubectl needs in addition.
    kubectl_flags: tuple[str, ...] = ()
    status: int = 0


class Step(NamedTuple):
    name: str
    commands: list[Command]
    #: Seconds before it. The servers prepare their OpenAPI documents for a while after they start or get a CRD.
    pause: int = 0


def has_large_object(path: Path, wire: Path) -> bool:
    text = subprocess.run([wire, "decode", "--json", "-f", path], check=True, capture_output=True, text=True).stdout
    # Each object is indented, and ends with a brace in the first column.
    documents = json.loads("[" + text.replace("\n}\n{", "},{") + "]")
    objects = [one for document in documents for one in document.get("items", [document])]
    return any(len(json.dumps(one, separators=(",", ":"))) > ANNOTATION_BYTES_MAX for one in objects)


def steps_of_manifests(asked: argparse.Namespace) -> list[Step]:
    commands = []
    for path in sorted(asked.manifests.iterdir()):
        if asked.server_side:
            commands.append(Command(["apply", "--server-side", "-f", path]))
        elif has_large_object(path, asked.wire):
            print(f"kubectl needs --server-side for {path.name}", file=sys.stderr)
            commands.append(Command(["apply", "-f", path], ("--server-side",)))
        else:
            commands.append(Command(["apply", "-f", path]))
    return [Step("install", commands, 5), Step("apply again", commands, 5)]


def generated(number: int, version: int) -> str:
    """A ConfigMap or a Deployment, in YAML."""
    head = f"metadata:\n  name: app-{number}\n"
    if number % 2:
        return f"apiVersion: v1\nkind: ConfigMap\n{head}data:\n  version: '{version}'\n"
    labels = f"{{app: app-{number}}}"
    return (
        f"apiVersion: apps/v1\nkind: Deployment\n{head}spec:\n  selector:\n    matchLabels: {labels}\n"
        f"  template:\n    metadata:\n      labels: {labels}\n"
        f"    spec:\n      containers:\n      - name: web\n        image: web:{version}\n"
    )


def generated_steps(asked: argparse.Namespace) -> list[Step]:
    first, edited = asked.work / "first.yaml", asked.work / "edited.yaml"
    numbers = range(asked.objects)
    first.write_text("---\n".join(generated(number, 1) for number in numbers))
    edited.write_text("---\n".join(generated(number, 1 if number % 10 else 2) for number in numbers))
    mode = ["--server-side"] if asked.server_side else []
    apply = [Command(["apply", *mode, "-f", first])]
    return [
        Step("install", apply, 3),
        Step("apply again", apply),
        Step("diff", [Command(["diff", *mode, "-f", edited], status=1)]),
        # With --wait, kubectl's rate-limited check of each object would dominate.
        Step("delete", [Command(["delete", "--wait=false", "-f", first])]),
    ]


def run_round(server: str, tool: str, steps: list[Step], asked: argparse.Namespace, times: Times) -> None:
    """Each tool gets a new server, and kubectl a cache that has seen it."""
    work = asked.work / server
    with contextlib.ExitStack() as stack:
        [started], _ = planes.start(server == "Martlet", asked, work, stack, False)
        kubeconfig = work / "m0/data/admin.kubeconfig" if server == "Martlet" else write_kubeconfig(started, work)
        kubectl = [asked.kubectl, "--kubeconfig", kubeconfig, "--cache-dir", work / "cache"]
        subprocess.run([*kubectl, "api-resources"], check=True, capture_output=True)
        wire = [asked.wire, "--kubeconfig", kubeconfig]
        for step in steps:
            time.sleep(step.pause)
            began = time.monotonic()
            for words, flags, status in step.commands:
                line = [*kubectl, *words, *flags] if tool == "kubectl" else [*wire, *words]
                done = subprocess.run(line, capture_output=True, text=True)
                if done.returncode != status:
                    raise SystemExit(f"{tool} {words[0]} fails for {words[-1]} on {server}:\n{done.stderr}")
            times[f"{step.name} on {server}"][tool].append(time.monotonic() - began)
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
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--manifests", type=Path)
    source.add_argument("--objects", type=positive)
    parser.add_argument("--server-side", action="store_true")
    parser.add_argument("--etcd")
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute())
    parser.add_argument("--rounds", type=positive, default=5)
    parser.add_argument("--json", action="store_true")
    parser.set_defaults(on_etcd=False, members=1)
    asked = parser.parse_args()
    asked.wire = asked.work.absolute() / "martlet-wire"
    asked.wire.symlink_to(Path(asked.martlet).absolute())
    machine = yardstick.measure(asked.work)
    times: Times = defaultdict(lambda: defaultdict(list))
    steps = generated_steps(asked) if asked.objects else steps_of_manifests(asked)
    try:
        for number in range(asked.rounds):
            print(f"round {number + 1} of {asked.rounds}", file=sys.stderr)
            for tool in TOOLS:
                run_round("Kubernetes" if asked.kubernetes else "Martlet", tool, steps, asked, times)
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps({"seconds": times, "machine": machine}))
    else:
        show(times)
        print(yardstick.sentence(machine))


if __name__ == "__main__":
    main()
