"""Whether a series of memory measurements levels off."""
from typing import NamedTuple

#: Slower growth cannot be told from the allocator's noise within an hour.
SLOPE_MAX_MB_PER_MINUTE = 0.05
#: This fraction of the lowest and of the highest samples is ignored, so that a short peak changes nothing.
OUTLIERS = 0.05


class Sample(NamedTuple):
    minute: float
    megabytes: float


def band(samples: list[Sample], rate: float) -> tuple[float, float]:
    """The floor and the ceiling of the memory, after subtracting growth of `rate` MB per minute."""
    sizes = sorted(sample.megabytes - rate * sample.minute for sample in samples)
    ignored = int(len(sizes) * OUTLIERS)
    return sizes[ignored], sizes[-1 - ignored]


def slope(samples: list[Sample]) -> float:
    """The rate at which both floor and ceiling rise from the first half to the second, in MB per minute.

    A leak raises both. Memory that swings between two levels raises neither, however long it stays at each."""
    middle = len(samples) // 2
    low, high = -1e6, 1e6
    while high - low > 1e-6:
        rate = (low + high) / 2
        earlier, later = band(samples[:middle], rate), band(samples[middle:], rate)
        if later[0] > earlier[0] and later[1] > earlier[1]:
            low = rate
        else:
            high = rate
    return high


def levels_off(*parts: list[Sample]) -> bool:
    """The parts of a process's memory share the limit, and one that shrinks does not excuse another."""
    return sum(max(0, slope(samples)) for samples in parts) <= SLOPE_MAX_MB_PER_MINUTE
