"""Waiting for a condition."""

import time

#: Only a failing test waits this long, so it allows for a very busy machine.
PATIENCE_SECONDS = 120


def eventually(check, seconds=PATIENCE_SECONDS):
    """Calls `check` until it returns something true; its last failure or value is in the test's report.

    What it looks for in an object may not be there yet."""
    deadline = time.monotonic() + seconds
    pause = 0.05
    while True:
        # The last attempt begins after the deadline, however long the machine has stalled.
        is_last = time.monotonic() > deadline
        try:
            if found := check():
                return found
        except (AssertionError, LookupError, TypeError):
            if is_last:
                raise
        assert not is_last, f"still {found!r} after {seconds} s"
        time.sleep(pause)
        pause = min(1.3 * pause, 0.5)
