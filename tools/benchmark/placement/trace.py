"""Reads the nodes and pods of a GPU trace."""

import csv
import dataclasses
import math
from collections.abc import Callable, Collection
from pathlib import Path
from typing import TypeVar

Row = TypeVar("Row")


@dataclasses.dataclass(frozen=True, order=True)
class Size:
    """The capacity of a node, or the request of a pod."""

    millicores: int
    mebibytes: int
    gpus: int = 0


@dataclasses.dataclass(frozen=True)
class Task:
    """A pod of the trace."""

    size: Size
    #: The thousandths that it needs of each of its GPUs.
    gpu_share: int
    #: 0 if the trace does not say.
    lifetime_seconds: int


def lower_bound(sizes: Collection[Size], node: Size) -> int:
    """The number of nodes that the scarcest resource needs."""
    needs: list[float] = [sum(getattr(size, resource) for size in sizes) / capacity
                          for resource, capacity in vars(node).items() if capacity]
    return math.ceil(max(needs))


def read_nodes(directory: Path) -> list[Size]:
    return _read(directory, ["openb_node_list_all_node.csv", "nodes.csv"], lambda row: _size(row, "gpu"))


def read_tasks(directory: Path, sample: str) -> list[Task]:
    return _read(directory, [f"openb_pod_list_{sample}.csv", f"pods-{sample}.csv"],
                 lambda row: Task(_size(row, "num_gpu"), int(row["gpu_milli"]), _lifetime(row)))


def _size(row: dict[str, str], gpu_column: str) -> Size:
    return Size(int(row["cpu_milli"]), int(row["memory_mib"]), int(row[gpu_column]))


def _lifetime(row: dict[str, str]) -> int:
    if row.get("deletion_time"):
        return int(row["deletion_time"]) - int(row["creation_time"])
    return int(row.get("seconds") or 0)


def _read(directory: Path, names: list[str], convert: Callable[[dict[str, str]], Row]) -> list[Row]:
    path = next((directory / name for name in names if (directory / name).is_file()), None)
    if path is None:
        raise SystemExit(
            f"{directory} has no {' or '.join(names)}: docs/internals/benchmarks.md says where to get the trace")
    with path.open(encoding="utf-8-sig", newline="") as file:
        reader = csv.DictReader(file, restval="")
        try:
            rows = [convert(row) for row in reader]
        except KeyError as column:
            raise SystemExit(f"{path} has no column {column}") from None
        except ValueError as error:
            raise SystemExit(f"{path}:{reader.line_num}: {error}") from None
    if not rows:
        raise SystemExit(f"{path} has no rows")
    return rows
