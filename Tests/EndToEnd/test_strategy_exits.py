"""A strategy in the server's process is blocked after two unclean exits."""

import hashlib
import time

from moving import POLICY, request
from plane import STRATEGIES, ControlPlane
from waiting import eventually


def active(plane):
    return plane.get(POLICY).get("status", {}).get("active", {}).get("id")


def select(plane, strategy):
    request(plane, "PATCH", POLICY, {"spec": {"strategy": strategy}})
    eventually(lambda: active(plane) == strategy)


def digest_of_spread():
    return hashlib.sha256((STRATEGIES / "libmartlet-spread.so").read_bytes()).hexdigest()


def start_with_spread(plane):
    """The policy's status may still be that of the previous process."""
    plane.start()
    digest = digest_of_spread().encode()
    eventually(lambda: digest in (plane.data / "crashes.in-progress").read_bytes() and active(plane) == "spread")
    return plane


def test_a_strategy_is_blocked_until_it_is_selected_again(tmp_path):
    plane = ControlPlane(tmp_path, "--disable=controllers")
    for _ in range(2):
        assert start_with_spread(plane).stop() == 0
    for _ in range(2):
        start_with_spread(plane).kill()
    plane.start()
    eventually(lambda: active(plane) == "built-in")
    assert (
        "strategy spread was in use when the server ended unexpectedly twice within ten minutes, so the built-in "
        "strategy has taken over; choose another strategy, or mend its library and choose it again"
    ) in str(plane.get(POLICY)["status"]["conditions"])
    select(plane, "bin-packing")
    select(plane, "spread")
    plane.kill()
    assert start_with_spread(plane).stop() == 0


def test_the_exits_that_an_earlier_version_has_recorded_count(tmp_path):
    plane = ControlPlane(tmp_path, "--disable=controllers")
    assert start_with_spread(plane).stop() == 0
    earlier = plane.data / "strategies-in-use"
    earlier.write_text(f"in-use {digest_of_spread()}\nended {digest_of_spread()} {int(time.time())}\n")
    plane.start()
    eventually(lambda: active(plane) == "built-in")
    assert not earlier.exists()
    assert f"ended {digest_of_spread()} " in (plane.data / "crashes").read_text()


def test_a_history_that_cannot_be_written_is_reported_and_blocks_nothing(tmp_path):
    plane = ControlPlane(tmp_path, "--disable=controllers")
    assert start_with_spread(plane).stop() == 0
    earlier = plane.data / "strategies-in-use"
    earlier.write_text("ended aa 5 6\n")
    (plane.data / "crashes.new").mkdir()
    assert start_with_spread(plane).stop() == 0
    assert "crashes.new" in (tmp_path / "stderr.txt").read_text()
    assert earlier.exists()
