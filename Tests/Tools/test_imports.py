"""What several test files need is in a module of its own, so that each test file can change or go alone."""

import ast
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[2]


def imported_test_files(source):
    names = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            names += [node.module] if node.module else [alias.name for alias in node.names]
    return [name for name in names if name.rpartition(".")[2].startswith("test_")]


def test_every_form_of_import_is_found():
    source = "import os, test_a\nfrom test_b import x\nfrom . import test_c\ndef f():\n    import Tools.test_d"
    assert imported_test_files(source) == ["test_a", "test_b", "test_c", "Tools.test_d"]


def test_nothing_imports_a_test_file():
    files = [path for name in ("EndToEnd", "Soak", "Tools", "Wheel") for path in (ROOT / "Tests" / name).glob("*.py")]
    assert pathlib.Path(__file__).resolve() in files
    assert {path: names for path in files if (names := imported_test_files(path.read_bytes()))} == {}
