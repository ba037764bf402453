"""The commands that pip installs. Each replaces the Python process with the binary."""

import os
import signal
import sys
from typing import NoReturn

from martlet.files import BINARY


def martlet() -> NoReturn:
    _become("martlet")


def martlet_wire() -> NoReturn:
    _become("martlet-wire")


def martlet_nodes() -> NoReturn:
    _become("martlet-nodes")


def _become(name: str) -> NoReturn:
    # Python ignores these signals, and the binary would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    os.execv(BINARY, [name, *sys.argv[1:]])
