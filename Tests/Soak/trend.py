"""Whether a series of memory measurements levels off."""
import itertools
import statistics
from typing import NamedTuple

#: Slower growth cannot be told from the allocator's noise within an hour.
SLOPE_MAX_MB_PER_MINUTE = 0.05


class Sample(NamedTuple):
    minute: float
    resident_mb: float


def slope(samples: list[Sample]) -> float:
    """The median of the slopes between all pairs of samples, in MB per minute. A short peak does not change it."""
    return statistics.median(
        (later.resident_mb - earlier.resident_mb) / (later.minute - earlier.minute)
        for earlier, later in itertools.combinations(samples, 2))


def levels_off(samples: list[Sample]) -> bool:
    return slope(samples) <= SLOPE_MAX_MB_PER_MINUTE
