"""The memory of a server."""
import pathlib
import re
from typing import NamedTuple


class Memory(NamedTuple):
    """In MB. Pages of code are in neither figure, as the kernel loads and evicts them as it needs."""

    #: The resident pages of heap and stacks.
    heap: float
    #: The store's mapped segments, including the pages that the kernel has evicted.
    segments: float


def measure(pid: int) -> Memory:
    heap = segments = 0
    for mapping in re.split(r"\n(?=[0-9a-f]+-)", pathlib.Path(f"/proc/{pid}/smaps").read_text()):
        kilobytes = {name: int(size) for name, size in re.findall(r"^(Size|Anonymous): +(\d+)", mapping, re.MULTILINE)}
        heap += kilobytes["Anonymous"]
        if mapping.partition("\n")[0].removesuffix(" (deleted)").endswith(".log"):
            segments += kilobytes["Size"]
    return Memory(heap * 1024 / 1e6, segments * 1024 / 1e6)
