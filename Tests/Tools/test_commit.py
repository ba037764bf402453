"""The commit gets into a build: in the build cache, and from a source archive."""

import pathlib
import shutil
import subprocess

import pytest
from build_machine import ROOT, Machine

MODULE = pathlib.Path("Sources/Server/Base/CCommit")
MAIN = "int puts(const char *); const char *martlet_commit(void); int main(void) { puts(martlet_commit()); }"


def git(checkout, *words):
    author = ["-c", "user.name=Zoë", "-c", "user.email=private@example.com"]
    return subprocess.check_output(["git", *author, *words], cwd=checkout, text=True).strip()


def commit(checkout):
    git(checkout, "add", ".")
    git(checkout, "commit", "--allow-empty", "-m", "a step")
    return git(checkout, "rev-parse", "HEAD")


def built(package):
    """Returns the commit that a binary of these sources reports."""
    binary = package.parent / "binary"
    sources = [ROOT / MODULE.with_name("CNoCommit") / "no_commit.c", package / MODULE / "commit.c"]
    subprocess.run(["clang", *sources, "-xc", "-", "-o", binary], input=MAIN, text=True, check=True)
    return subprocess.check_output([binary], text=True).strip()


@pytest.fixture
def checkout(tmp_path):
    checkout = Machine(tmp_path).checkout("checkout", a="1")
    shutil.copytree(ROOT / MODULE, checkout / MODULE)
    # These tests may run in a source archive themselves.
    (checkout / MODULE / "commit.h").write_text('#define MARTLET_COMMIT "$Format:%H$"\n')
    shutil.copy(ROOT / ".gitattributes", checkout)
    git(checkout, "init", "-q")
    return checkout


def test_a_plain_build_in_the_checkout_names_no_commit(checkout):
    commit(checkout)
    assert built(checkout) == ""


def test_a_commit_changes_one_file_in_the_cache(checkout, tmp_path):
    def build():
        _, copy = Machine(tmp_path).build(checkout)
        return built(copy), {(file.name, file.stat().st_mtime_ns) for file in copy.rglob("*") if file.is_file()}

    first = commit(checkout)
    _, before = build()
    assert build() == (first, before)
    second = commit(checkout)
    reported, after = build()
    assert reported == second and [name for name, _ in after - before] == ["commit.h"]
    (checkout / "Sources/a.swift").write_text("2")
    assert build()[0] == second + "-dirty"


def test_a_source_archive_names_its_commit(checkout, tmp_path):
    head = commit(checkout)
    git(checkout, "archive", "-o", tmp_path / "sources.tar", "HEAD")
    unpacked = Machine(tmp_path).checkout("unpacked")
    subprocess.run(["tar", "-C", unpacked, "-xf", tmp_path / "sources.tar"], check=True)
    assert built(unpacked) == head == built(Machine(tmp_path).build(unpacked)[1])
