"""A single server whose log has lost a part after a clean stop: the start, `verify` and `salvage` agree."""
import json
import re
import shutil

import pytest

from config_maps import configmaps, put
from plane import API_ONLY, ControlPlane
from store_commands import fail, martlet, succeed
from waiting import PATIENCE_SECONDS


def cut(segment, place):
    segment.write_bytes(segment.read_bytes()[:place])


def zero(segment, place):
    content = segment.read_bytes()
    segment.write_bytes(content[:place].ljust(len(content), b"\0"))


def delete(segment, _):
    segment.unlink()


def delete_all(segment, _):
    for file in segment.parent.glob("*.log"):
        file.unlink()


def zero_without_identity(segment, place):
    zero(segment, place)
    for file in segment.parent.glob("member*"):
        file.unlink()


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    plane = ControlPlane(tmp_path_factory.mktemp("stopped"), *API_ONLY).start()
    for number in range(20):
        put(plane, f"c{number}", "x" * 500)
    assert plane.stop() == 0
    return plane.data


@pytest.mark.parametrize("harm", [cut, zero, delete, delete_all, zero_without_identity])
def test_a_loss_is_detected_and_salvage_does_not_deny_it(harm, stopped, tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY)
    shutil.copytree(stopped, plane.data, dirs_exist_ok=True)
    assert "whole and undamaged" in succeed("verify", plane.data)
    segment = next(path for path in (plane.data / "log").glob("*.log") if b"default/c10" in path.read_bytes())
    harm(segment, segment.read_bytes().index(b"default/c10"))

    plane.launch()
    assert plane.process.wait(timeout=PATIENCE_SECONDS) == 65
    said = (plane.folder / "stderr.txt").read_text()
    place = re.search(r"the log is damaged: (\S+, offset \d+)", said)
    assert place and f"martlet store salvage --data-dir {plane.data} " in said, said
    assert place[1] in fail("verify", plane.data)

    looked = martlet("salvage", "--data-dir", plane.data, "--json")
    report = json.loads(looked.stdout)
    assert looked.returncode == 1 and report["mayHideMore"] and not report["losesNothing"] and not report["done"]
    done = martlet("salvage", "--data-dir", plane.data, "--yes")
    assert done.returncode == 1 and "The new log was created, and it is unknown which changes are lost" in done.stderr
    assert "What is lost: unknown" in done.stdout and "That is all there was" not in done.stdout
    left = {name for name in configmaps(plane.start()) if re.fullmatch(r"c\d+", name)}
    assert left == (set() if harm in (delete, delete_all) else {f"c{number}" for number in range(10)})
    assert plane.stop() == 0
