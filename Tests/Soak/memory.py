"""The resident memory of a server."""
import pathlib
import re
from typing import NamedTuple


class Memory(NamedTuple):
    """In MB. Pages of code are in neither figure, as the kernel loads and evicts them as it needs."""

    #: Heap and stacks.
    anonymous: float
    #: The pages of the store's segments that are mapped.
    segments: float


def measure(pid: int) -> Memory:
    anonymous = segments = 0
    for mapping in re.split(r"\n(?=[0-9a-f]+-)", pathlib.Path(f"/proc/{pid}/smaps").read_text()):
        kilobytes = {name: int(size) for name, size in re.findall(r"^(Rss|Anonymous): +(\d+)", mapping, re.MULTILINE)}
        anonymous += kilobytes["Anonymous"]
        if mapping.partition("\n")[0].endswith(".log"):
            segments += kilobytes["Rss"]
    return Memory(anonymous * 1024 / 1e6, segments * 1024 / 1e6)
