"""Members whose time of day a test sets."""

import subprocess

import pytest

from members import Members
from plane import ROOT

HOUR_SECONDS = 3600
DAY_SECONDS = 24 * HOUR_SECONDS
# Certificates are good from the first start on, and no time before that is any good.
CLUSTER_AGE_SECONDS = 60 * DAY_SECONDS


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    path = tmp_path_factory.mktemp("clock") / "jumping_clock.so"
    subprocess.run(["cc", "-O1", "-Wall", "-Werror", "-shared", "-fPIC", "-o", path,
                    ROOT / "Tests/EndToEnd/jumping_clock.c"], check=True)
    path.parent.chmod(0o755)  # The servers that load it run as another user.
    return path


class Clocks:
    """Three members, each with a time of day of its own."""

    def __init__(self, folder, library, *flags):
        self.members = Members(folder, 3, *flags)
        for plane in self.members.planes:
            plane.environment = {
                "LD_PRELOAD": str(library), "JUMPING_CLOCK": str(plane.folder / "seconds")}
            self.set(plane, -CLUSTER_AGE_SECONDS)

    @staticmethod
    def set(plane, seconds):
        (plane.folder / "seconds").write_text(str(seconds))
