"""Runs a copy of tools/checks/lint in a temporary git repository."""

import os
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
VENV = os.path.abspath(os.environ.get("MARTLET_LINT_VENV") or ROOT / ".build/lint/venv")

UNUSED_IMPORT = "import os\n"
UNQUOTED_VARIABLE = "#!/bin/sh\nls $1\n"
UNTYPED_PYTHON = "def double(number):\n    return number * 2\n"
UNTYPED_JAVASCRIPT = "export const double = (number) => number * 2;\n"
PYTHON_SHEBANG = "#!/usr/bin/env python3\n"


class Repository:
    def __init__(self, root):
        self.root = root
        # A git hook sets variables that would point git to the real repository.
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        self.environment["MARTLET_LINT_VENV"] = VENV
        shutil.copytree(ROOT / "tools/checks/lint-config", root / "tools/checks/lint-config")
        shutil.copy(ROOT / "tools/checks/lint", root / "tools/checks")
        (root / "tools/lib").mkdir()
        shutil.copy(ROOT / "tools/lib/dependencies.sh", root / "tools/lib")
        self.exempt = root / "tools/checks/lint-config/exempt.txt"
        self.exempt.write_text("tools/lib/dependencies.sh\ntools/checks/lint\n")
        self.git("init", "-q")

    def git(self, *arguments):
        subprocess.run(["git", *arguments], cwd=self.root, env=self.environment, check=True)

    def add(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def add_exempt(self, path, text):
        self.add(path, text)
        self.exempt.write_text(f"{self.exempt.read_text()}{path}\n")

    def lint(self, *arguments):
        return subprocess.run(
            [self.root / "tools/checks/lint", *arguments],
            cwd="/",
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def assert_passes(self):
        result = self.lint()
        assert result.returncode == 0, result.stdout

    def assert_fails(self, checks):
        """Asserts that exactly these checks fail, and returns the output."""
        result = self.lint()
        assert result.returncode == 1, result.stdout
        assert result.stdout.splitlines()[-1] == f"failed: {checks}", result.stdout
        return result.stdout


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path / "a repository")


BAD_FILES = [
    ("ruff", "tools/new.py", UNUSED_IMPORT, "F401"),
    ("ruff", "packaging/new", PYTHON_SHEBANG + UNUSED_IMPORT, "F401"),
    ("ruff", "Tests/test_new.py", UNUSED_IMPORT, "F401"),
    ("shellcheck", "tools/new file.sh", UNQUOTED_VARIABLE, "SC2086"),
    ("shellcheck", ".ci/new", "#!/usr/bin/env bash\nls $1\n", "SC2086"),
    ("shellcheck", "Tests/new", UNQUOTED_VARIABLE, "SC2086"),
    ("mypy", "tools/module.py", UNTYPED_PYTHON, "no-untyped-def"),
    ("mypy", "tools/new-script", PYTHON_SHEBANG + 'count: int = "one"\n', "assignment"),
    ("tsc", "Sources/new.js", UNTYPED_JAVASCRIPT, "TS7006"),
    ("tsc", "Sources/typo.js", 'import { double } from "./missing.js";\ndouble(1);\n', "TS2307"),
    ("tsc", ".ci/node-script", "#!/usr/bin/env node\n" + UNTYPED_JAVASCRIPT, "TS7006"),
]


@pytest.mark.parametrize(("check", "path", "text", "code"), BAD_FILES, ids=[case[1] for case in BAD_FILES])
def test_bad_new_file_fails(repository, check, path, text, code):
    repository.add(path, text)
    output = repository.assert_fails(check)
    assert path in output
    assert code in output


def test_every_check_runs_on_tracked_files_after_one_has_failed(repository):
    repository.add("tools/new.py", UNUSED_IMPORT + UNTYPED_PYTHON)
    repository.add("tools/new.sh", UNQUOTED_VARIABLE)
    repository.add("tools/new.mjs", UNTYPED_JAVASCRIPT)
    repository.git("add", ".")
    repository.assert_fails("ruff shellcheck mypy tsc")


def test_bad_exempt_files_pass(repository):
    for _, path, text, _ in BAD_FILES:
        repository.add_exempt(path, text)
    repository.assert_passes()


def test_ignored_and_deleted_files_are_not_checked(repository):
    repository.add(".gitignore", "build\n")
    repository.add("build/new.py", UNUSED_IMPORT)
    repository.add("tools/deleted", UNQUOTED_VARIABLE)
    repository.git("add", ".")
    (repository.root / "tools/deleted").unlink()
    repository.assert_passes()


def test_tests_need_no_annotations(repository):
    repository.add("Tests/test_new.py", UNTYPED_PYTHON)
    repository.add("Tests/new.test.mjs", UNTYPED_JAVASCRIPT)
    repository.assert_passes()


def test_new_python_may_import_exempt_modules(repository):
    repository.add_exempt("tools/old.py", UNUSED_IMPORT + UNTYPED_PYTHON + 'count: int = "one"\n')
    repository.add_exempt("Tests/EndToEnd/fixture.py", UNTYPED_PYTHON)
    text = "import fixture\nimport old\n\n\ndef show(n: int) -> None:\n    print(old.double(n), fixture.double(n))\n"
    repository.add("tools/new.py", text)
    repository.add("tools/new-script", PYTHON_SHEBANG + text)
    repository.assert_passes()


def test_new_javascript_may_import_exempt_modules(repository):
    repository.add_exempt("Sources/lib/old.js", "export const path = ({ resource, name }) => name ?? resource;\n")
    repository.add("Sources/lib/new.js", 'import { path } from "./old.js";\npath({ resource: "pods" });\n')
    repository.add("Sources/views/new.js", 'import { path } from "../lib/old.js";\npath({ resource: "pods" });\n')
    repository.assert_passes()


def test_new_shell_script_may_source_an_exempt_one(repository):
    repository.add_exempt("tools/old.sh", "name=$1\nls $name\n")
    repository.add("tools/new", '#!/bin/sh\n. tools/old.sh\necho "$name"\n')
    repository.assert_passes()


def test_types_are_checked_across_new_files(repository):
    repository.add("tools/typed.py", "def double(number: int) -> int:\n    return number * 2\n")
    repository.add("tools/caller", PYTHON_SHEBANG + 'import typed\n\ntyped.double("one")\n')
    repository.add("Sources/typed.js", "/** @param {number} number */\n" + UNTYPED_JAVASCRIPT)
    repository.add("Sources/caller.js", 'import { double } from "./typed.js";\ndouble("one");\n')
    output = repository.assert_fails("mypy tsc")
    assert "arg-type" in output
    assert "TS2345" in output


def test_python_modules_may_have_the_same_name(repository):
    for path in ("tools/main.py", "packaging/main.py", "tools/package/__init__.py", "tools/package/main.py"):
        repository.add(path, "count = 1\n")
    for path in ("tools/first", "tools/second"):
        repository.add(path, PYTHON_SHEBANG + "from package import main\n\nprint(main.count)\n")
    repository.assert_passes()


def test_entry_of_a_missing_file_fails(repository):
    repository.add_exempt("tools/old.py", "")
    (repository.root / "tools/old.py").unlink()
    output = repository.assert_fails("exempt.txt")
    assert "tools/old.py no longer exists: remove it from tools/checks/lint-config/exempt.txt" in output


def test_source_archive_is_checked(repository):
    shutil.rmtree(repository.root / ".git")
    repository.add(".gitignore", "build\n")
    repository.add("build/new.py", UNUSED_IMPORT)
    repository.add("tools/new.sh", UNQUOTED_VARIABLE)
    repository.assert_fails("shellcheck")


def test_linter_that_cannot_be_installed_fails(repository, tmp_path):
    repository.add("tools/checks/lint-config/requirements.txt", "--no-index\nruff==0\n")
    repository.environment["MARTLET_LINT_VENV"] = str(tmp_path / "venv")
    result = repository.lint()
    assert result.returncode == 1
    assert "could not install the packages of tools/checks/lint-config/requirements.txt" in result.stdout


def test_linters_write_nothing_into_the_repository(repository):
    repository.add("tools/new.py", "count = 1\n")
    repository.add("Sources/new.js", "export const count = 1;\n")
    before = sorted(repository.root.rglob("*"))
    repository.assert_passes()
    assert sorted(repository.root.rglob("*")) == before


@pytest.mark.parametrize(("argument", "status"), [("--help", 0), ("--unknown", 64)])
def test_usage(repository, argument, status):
    result = repository.lint(argument)
    assert result.returncode == status
    assert "usage: tools/checks/lint" in result.stdout
