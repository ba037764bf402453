"""Selects the seeds of tests by MARTLET_SEEDS, which docs/internals/developing.md describes.

    @pytest.mark.parametrize("seed", seeds(range(1, 4)))
    def test_random_requests(seed):
        chance = random.Random(seed)

As a pytest plugin, it adds the command that repeats a failed test to its report. That command selects the test's
parameter `seed`, if it has one.
"""

import os
import pathlib
import re
import shlex
import sys
from collections.abc import Generator, Iterable

import pytest

VARIABLE = "MARTLET_SEEDS"
#: The variables that decide what a test does, before any test changes them.
SETTINGS = {name: value for name, value in os.environ.items() if name.startswith(("MARTLET_", "PYTHONHASHSEED"))}


def are_all() -> bool:
    """Whether long tests run in full."""
    return SETTINGS.get(VARIABLE) == "all"


def selected() -> range | None:
    """The seeds that replace each test's own, if any do."""
    text = SETTINGS.get(VARIABLE, "")
    if text in ("", "all"):
        return None
    match = re.fullmatch(r"([0-9]+)(?:-([0-9]+))?", text)
    if not match or not (found := range(int(match[1]), int(match[2] or match[1]) + 1)):
        raise pytest.UsageError(f"{VARIABLE} must be all, a seed such as 7, or a range such as 10-30, not '{text}'")
    return found


def seeds(own: Iterable[int]) -> list[int]:
    """The seeds of this run, for a test whose own seeds are `own`."""
    return list(selected() or own)


def repeating_command(item: pytest.Item) -> str:
    settings = dict(SETTINGS)
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    if "seed" in parameters:
        settings[VARIABLE] = str(parameters["seed"])
    words = [f"{name}={shlex.quote(value)}" for name, value in sorted(settings.items())]
    program = pathlib.Path(sys.executable).with_name("pytest")
    test = os.path.relpath(item.path, item.config.invocation_params.dir) + "::" + item.nodeid.partition("::")[2]
    return " ".join([*words, shlex.join([str(program), test])])


def pytest_configure() -> None:
    selected()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        report.sections.append(("to repeat this test", repeating_command(item)))
    return report
