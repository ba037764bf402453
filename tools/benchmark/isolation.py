"""Pods per second with the same strategy in the server and in a worker process. tools/bench calls this.

The server runs only Martlet's own strategies itself, so a copy of the library under another name gets a worker.
"""
import argparse
import json
import statistics
import tempfile
import time
from pathlib import Path

import schedule
from server import Server

POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"
LOAD_SECONDS_MAX = 120
#: A copy's name replaces the original's in the binary, so it has the same length.
COPIES = {"bin-packing": "packingcopy", "affinity": "affcopy1"}


def install(built: Path, plugins: Path) -> None:
    plugins.mkdir(exist_ok=True)
    for original, copy in COPIES.items():
        library = (built / f"libmartlet-{original}.so").read_bytes()
        for name in (original, copy):
            file = plugins / f"libmartlet-{name}.so"
            file.write_bytes(library.replace(f"{original}\0".encode(), f"{name}\0".encode()))
            file.chmod(0o755)


def require_active(server: Server, strategy: str) -> None:
    deadline = time.monotonic() + LOAD_SECONDS_MAX
    while (status := server.expect("GET", POLICY)["status"]).get("active", {}).get("id") != strategy:
        if time.monotonic() > deadline:
            raise SystemExit(f"{strategy} is not active: {status.get('conditions')}")
        time.sleep(0.05)


def pods_per_second(options: argparse.Namespace, strategy: str) -> float:
    flags = ["--disable", "controllers", "--plugin-dir", str(options.work / "plugins")]
    with tempfile.TemporaryDirectory(dir=options.work) as work, Server(options.martlet, work, False, flags) as server:
        server.expect("PATCH", POLICY, {"spec": {"strategy": strategy}}, "application/merge-patch+json")
        require_active(server, strategy)
        figures = schedule.run(server, work, options.nodes, options.pods, {})
        require_active(server, strategy)
        return float(figures["pods_per_s"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--martlet", type=Path, required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--nodes", type=int, default=5_000)
    parser.add_argument("--pods", type=int, default=10_000)
    parser.add_argument("--pairs", type=int, default=2)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    if options.pods > options.nodes * 100 or options.pairs < 1:
        parser.error("use at most 100 pods per node, and at least one pair")
    install(options.martlet.parent, options.work / "plugins")
    figures = {}
    for original, copy in COPIES.items():
        pairs = [(pods_per_second(options, original), pods_per_second(options, copy)) for _ in range(options.pairs)]
        server = round(statistics.median(pair[0] for pair in pairs))
        worker = round(statistics.median(pair[1] for pair in pairs))
        figures[original] = {"server": server, "worker": worker, "ratio": round(worker / server, 2)}
    if options.json:
        print(json.dumps(figures))
        return
    print(f"{f'pods/s, {options.nodes:,} nodes':24}{'in the server':>15}{'in a worker':>15}{'ratio':>8}")
    for name, row in figures.items():
        print(f"{name:24}{row['server']:>15,}{row['worker']:>15,}{row['ratio']:>8.2f}")


if __name__ == "__main__":
    main()
