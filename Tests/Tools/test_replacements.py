"""The check that a release calls the functions that replace those of Swift's runtime."""

import pathlib
import subprocess

import pytest

CHECK = pathlib.Path(__file__).resolve().parents[2] / "packaging/replacements.py"
SOURCES = {
    "runtime.c": "void lock(void) {} void unlock(void) {} void renamed(void) {} void inner(void) { own(); }",
    "own.c": "void __wrap_lock(void) {} void __wrap_unlock(void) {}",
    "main.c": "void first(void), unlock(void); int main(void) { first(); unlock(); }",
}


@pytest.mark.parametrize(
    ("first", "own", "error"),
    [
        ("lock", "renamed", ""),
        ("renamed", "renamed", "never calls the replacement of lock"),
        # The linker does not replace a call within the file that defines the function.
        ("lock", "unlock", "calls the original unlock"),
    ],
)
def test_each_replacement_must_be_called(tmp_path: pathlib.Path, first: str, own: str, error: str) -> None:
    for name, text in SOURCES.items():
        (tmp_path / name).write_text(text)
    flags = [f"-Dfirst={first}", f"-Down={own}", "-Wl,--wrap=lock,--wrap=unlock"]
    subprocess.run(["gcc", *flags, *SOURCES], cwd=tmp_path, check=True)
    done = subprocess.run([CHECK, "a.out", "own.c"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == bool(error) and error in done.stderr, done.stderr
