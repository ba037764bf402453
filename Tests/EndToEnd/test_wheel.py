"""The wheel, installed by an ordinary user in a clean virtual environment outside the checkout.

MARTLET_PACKAGES is the directory that tools/package has filled. pip fetches the wheel's dependencies.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import pytest

from plane import ROOT

pytestmark = pytest.mark.release

PYTHON = "/usr/bin/python3"
NOBODY = 65534


class Account:
    """A home directory with the wheel and its dependencies. Nothing of Martlet or Swift is on the PATH."""

    def __init__(self, home, wheel):
        self.home = home
        self.wheel = shutil.copy(wheel, home)
        self.options = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        # The user who runs the tests has this machine's settings for pip.
        subprocess.run([sys.executable, "-m", "pip", "--python", PYTHON, "download", "--quiet", "--dest",
                        home / "dependencies", "--constraint", ROOT / "Tests/EndToEnd/requirements.txt",
                        wheel, "kubernetes", "pytest", "pytest-timeout", "pytest-xdist", "uv==0.13.15",
                        "kr8s==0.20.15"], check=True)
        (home / "dependencies" / wheel.name).unlink()
        shutil.copytree(ROOT / "Tests/Wheel", home / "tests")
        shutil.copy(ROOT / "Tests/BulkTests/Cases/retries.txt", home / "tests")
        (home / "tmp").mkdir()
        (home / "deploy").mkdir()
        shutil.copy(ROOT / "docs/demo/three-tiers.yaml", home / "deploy")
        if self.options:
            subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", home], check=True)

    def run(self, *words, path="venv/bin"):
        environment = {"HOME": str(self.home), "TMPDIR": f"{self.home}/tmp", "LANG": "C.UTF-8",
                       "PATH": f"{self.home}/{path}:/usr/bin:/bin"}
        return subprocess.run(words, cwd=self.home, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, **self.options)

    def __call__(self, *words, **options):
        done = self.run(*words, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def install(self, *requirements):
        self("pip", "install", "--no-compile", "--no-index", "--find-links", "dependencies", *requirements)


@pytest.fixture(scope="module")
def user():
    if not os.environ.get("MARTLET_PACKAGES"):
        pytest.skip("MARTLET_PACKAGES names no directory with packages")
    wheel, = pathlib.Path(os.environ["MARTLET_PACKAGES"]).glob("*.whl")
    with tempfile.TemporaryDirectory(prefix="martlet wheel ") as home:
        account = Account(pathlib.Path(home), wheel)
        account(PYTHON, "-m", "venv", "venv")
        account.install(account.wheel)
        # The wheel names all that it needs.
        account("python", "-c", "import martlet.bulk")
        account.install("kubernetes", "pytest", "pytest-timeout", "pytest-xdist", "uv", "kr8s")
        yield account


def test_pip_installs_the_three_commands(user):
    version = user("martlet", "--version").strip()
    assert f"/martlet-{version.split()[0]}-" in user.wheel
    assert user("python", "-m", "martlet", "--version").strip() == version
    assert "USAGE: martlet-nodes " in user("martlet-nodes", "--help")
    assert user.run("martlet", "dev", "--", "sh", "-c", "exit 7").returncode == 7
    user("martlet-wire", "validate", "-f", user("python", "-c", "import martlet; print(martlet.DEMO)").strip())


def test_uvx_runs_the_file(user):
    uvx = [f"{user.home}/venv/bin/uvx", "--offline", "--no-index", "--find-links", "dependencies"]
    script = "martlet-wire submit -f deploy && command -v martlet-wire"
    assert "/.cache/uv/" in user(*uvx, user.wheel, "dev", "--", "sh", "-c", script, path="nothing")
    assert "USAGE: martlet-wire " in user(*uvx, "--from", user.wheel, "martlet-wire", "--help", path="nothing")


def test_the_fixtures_and_the_bulk_client(user):
    user("pytest", "-q", "--timeout=600", "-W", "error", "tests")
    assert [name for name in os.listdir(user.home / "tmp") if name.startswith("martlet-dev-")] == []


def test_the_documented_examples_pass(user):
    names = ("docs/testing.md", "docs/operators.md", "docs/bulk.md", "packaging/python/README.md")
    pages = "".join((ROOT / name).read_text() for name in names)
    # test_dev.py runs test_web.py, which needs a running cluster.
    examples = re.findall(r"```python\n(?!# test_web\.py)(.*?)```", pages, re.DOTALL)
    assert len(examples) >= 4
    for number, example in enumerate(examples):
        file = user.home / f"example_{number}.py"
        file.write_text(example)
        if "def test_" in example:
            user("pytest", "-q", "--timeout=600", file)
        else:
            user("martlet", "dev", "--", "python", file)
