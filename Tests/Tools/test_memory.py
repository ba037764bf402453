"""What keeps memory from growing: a rule for the sources, and the verdict of `tools/faults/stress soak`."""

import pathlib
import random
import re
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "Tests/Soak"))

from trend import Sample, levels_off  # noqa: E402


def closures_in_locks(sources: dict[str, str]) -> list[str]:
    """The files that declare a lock whose value is a closure, or an optional one.

    Swift passes the value `inout` and converts it in both directions, so each access wraps the closure in two more."""
    aliases = {name for text in sources.values()
               for name in re.findall(r"typealias (\w+) =\s+(?:@Sendable )?\(", text)}
    found = []
    for name, text in sources.items():
        for value in re.findall(r"\b(?:Mutex|Monitor|NIOLockedValueBox)<((?:->|[^<>]|<[^<>]*>)*)>", text):
            is_closure = re.match(r"\(*@Sendable ", value) or not value.startswith("[") and "->" in value
            if is_closure or value.strip("()?").split(".")[-1] in aliases:
                found.append(name)
    return found


@pytest.mark.parametrize(("line", "is_found"), [
    ("let a = Mutex<(@Sendable (String) -> Void)?>(nil)", True),
    ("let a: Mutex<@Sendable () -> Set<Int>>", True),
    ("typealias Handler = @Sendable () -> Void\nlet a = NIOLockedValueBox<Handler?>(nil)", True),
    ("let a = Mutex<Reporter?>(nil)", False),
    ("let a = Mutex<[String: @Sendable () -> Int]>([:])", False),
])
def test_a_closure_in_a_lock_is_recognized(line: str, is_found: bool) -> None:
    assert bool(closures_in_locks({"a.swift": line})) == is_found


def test_no_lock_holds_a_bare_closure() -> None:
    sources = {str(path.relative_to(ROOT)): path.read_text() for path in (ROOT / "Sources").rglob("*.swift")}
    assert closures_in_locks(sources) == [], "each access leaks memory: put the closure into a struct"


@pytest.mark.parametrize(("growth", "is_level"), [(0, True), (-0.3, True), (0.1, False), (0.3, False)])
def test_the_soak_test_tells_growth_from_noise_and_peaks(growth: float, is_level: bool) -> None:
    chance = random.Random(1)
    samples = [Sample(step / 4, 50 + growth * step / 4 + chance.uniform(-0.5, 0.5) + (30 if step == 90 else 0))
               for step in range(96)]
    assert levels_off(samples) == is_level


@pytest.mark.parametrize(("growth", "is_level"), [(0, True), (0.1, False), (0.3, False)])
def test_the_soak_test_tells_growth_from_swings(growth: float, is_level: bool) -> None:
    """Memory alternates between 42 and 53 MB, and stays at each level for two to eight minutes."""
    for seed in range(50):
        chance = random.Random(seed)
        levels = [level for level in (42, 53) * 12 for _ in range(chance.randint(4, 16))]
        samples = [Sample(step / 2, levels[step] + growth * step / 2 + chance.uniform(-0.5, 0.5)) for step in range(96)]
        assert levels_off(samples) == is_level, seed


def test_the_soak_test_detects_a_leak_that_grows_in_steps() -> None:
    assert not levels_off([Sample(step / 2, 50 + 2 * (step // 30)) for step in range(96)])


@pytest.mark.parametrize(("rates", "is_level"), [((0.02, 0.02), True), ((0.04, 0.04), False), ((0.1, -0.3), False)])
def test_heap_and_segments_share_one_limit(rates: tuple[float, float], is_level: bool) -> None:
    assert levels_off(*([Sample(step, 50 + rate * step) for step in range(96)] for rate in rates)) == is_level
