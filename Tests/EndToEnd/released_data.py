"""Data directories that released versions wrote."""

import pathlib

RELEASED = sorted((pathlib.Path(__file__).parent / "released").glob("*.tar.xz"))
