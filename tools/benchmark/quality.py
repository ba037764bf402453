"""Measures how well strategies place pods, and how many nodes plans free. tools/bench calls this."""

import argparse
import json
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random

from arguments import positive
from placement import trace
from placement.cluster import GPU, Cluster, Scheduler, start
from placement.experiments import Figures, Inputs, churn, fill, half, plan, pool, replicas, timing, traffic
from server import StartFailed

ROOT = Path(__file__).resolve().parents[2]
PACKING = Scheduler("bin-packing")
SPREAD = Scheduler("spread")
AFFINITY = Scheduler("affinity")
#: examples/strategies/gpu-sharing.c
GPU_SHARING = Scheduler("example")
MOST_ALLOCATED = Scheduler("MostAllocated", {"cpu": 1, "memory": 1, GPU: 5}, is_kubernetes=True)
LEAST_ALLOCATED = Scheduler("LeastAllocated", {"cpu": 1, "memory": 1}, is_kubernetes=True)


@dataclass(frozen=True)
class Experiment:
    name: str
    variant: str
    run: Callable[[Cluster, Inputs], Figures]
    schedulers: list[Scheduler]
    sample: str = "default"


EXPERIMENTS = [
    Experiment("fill", "", fill, [PACKING, MOST_ALLOCATED]),
    Experiment("fill", "cpu250", fill, [PACKING, MOST_ALLOCATED], sample="cpu250"),
    Experiment("fill", "multigpu50", fill, [PACKING], sample="multigpu50"),
    Experiment("share", "", partial(fill, shares_gpus=True), [PACKING, GPU_SHARING]),
    Experiment("half", "", half, [PACKING, MOST_ALLOCATED]),
    Experiment("pool", "", pool, [PACKING, MOST_ALLOCATED]),
    Experiment("replicas", "8 cores", partial(replicas, cores=8),
               [PACKING, Scheduler("bin-packing", {"replicas": 0}), MOST_ALLOCATED]),
    Experiment("replicas", "32 cores", partial(replicas, cores=32), [PACKING]),
    Experiment("traffic", "label", partial(traffic, has_affinity=False), [AFFINITY, SPREAD, LEAST_ALLOCATED]),
    Experiment("traffic", "pod affinity", partial(traffic, has_affinity=True), [AFFINITY, SPREAD, LEAST_ALLOCATED]),
    Experiment("plan", "", plan, [SPREAD, PACKING]),
    Experiment("churn", "3 per hour", partial(churn, limits={"maxEvictions": 3}), [PACKING]),
    Experiment("churn", "60 per hour, 3 per node",
               partial(churn, limits={"maxEvictions": 60, "maxEvictionsPerNode": 3}), [PACKING]),
    Experiment("churn", "60 per hour", partial(churn, limits={"maxEvictions": 60}), [PACKING]),
    Experiment("timing", "", timing, [SPREAD]),
]


def install_strategies(build: Path, plugins: Path) -> None:
    plugins.mkdir(mode=0o755)
    source = build if (build / "libmartlet-spread.so").exists() else build.parent / "lib/martlet/plugins"
    subprocess.run([ROOT / "tools/lib/install-plugins", source, plugins], check=True)
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-I", ROOT / "Sources/SchedulerPlugins/CSchedulerABI/include",
                    ROOT / "examples/strategies/gpu-sharing.c", "-o", plugins / "libmartlet-example.so"],
                   check=True, umask=0o022)


def measure(experiments: list[Experiment], asked: argparse.Namespace) -> Iterator[tuple[Experiment, str, Figures]]:
    nodes = trace.read_nodes(asked.trace)
    samples = {sample: trace.read_tasks(asked.trace, sample) for sample in {one.sample for one in experiments}}
    plugins = asked.work / "plugins"
    install_strategies(asked.martlet.parent, plugins)
    for experiment in experiments:
        for scheduler in experiment.schedulers:
            if scheduler.is_kubernetes and not asked.kube_scheduler:
                continue
            inputs = Inputs(nodes, samples[experiment.sample], asked.scale, Random(asked.seed))
            with start(scheduler, asked.martlet, plugins, asked.kube_scheduler, asked.work) as cluster:
                figures = experiment.run(cluster, inputs) | {"unschedulable pods": cluster.unschedulable_count}
            yield experiment, str(scheduler), figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench quality")
    for name in ("martlet", "work", "trace"):
        parser.add_argument(f"--{name}", type=Path, required=True)
    parser.add_argument("--kube-scheduler", type=lambda text: Path(text).absolute())
    parser.add_argument("--scale", type=positive, default=1)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("names", nargs="*", metavar="EXPERIMENT")
    asked = parser.parse_args()
    if unknown := set(asked.names) - {one.name for one in EXPERIMENTS}:
        parser.error(f"there is no experiment {min(unknown)}: tools/bench --help lists them")
    if asked.kube_scheduler and not asked.kube_scheduler.is_file():
        parser.error(f"--kube-scheduler: {asked.kube_scheduler} is not a file")
    results = measure([one for one in EXPERIMENTS if one.name in asked.names or not asked.names], asked)
    if asked.json:
        rows = [{"experiment": one.name, "variant": one.variant, "scheduler": scheduler, **figures}
                for one, scheduler, figures in results]
        print(json.dumps({"results": rows}))
        return
    print("| experiment | variant | scheduler | figures |\n|---|---|---|---|")
    for one, scheduler, figures in results:
        text = "; ".join(f"{name}: {round(value, 3)}" for name, value in figures.items())
        print(f"| {one.name} | {one.variant} | {scheduler} | {text} |", flush=True)


if __name__ == "__main__":
    try:
        main()
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
