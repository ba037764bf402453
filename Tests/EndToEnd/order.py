"""A pytest plugin that starts the longest files first, so that no worker has much left when the others are done.

pytest-xdist keeps this order with --no-loadscope-reorder.
"""

import pathlib

import pytest

LINES = pathlib.Path(__file__).with_name("longest.txt").read_text().splitlines()
LONGEST = [line for line in LINES if line and not line.startswith("#")]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    ranks = {name: rank for rank, name in enumerate(LONGEST)}
    items.sort(key=lambda item: ranks.get(item.path.name, len(ranks)))
