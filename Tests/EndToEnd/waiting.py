"""Waiting for a condition."""

import http.client
import subprocess
import time

#: Only a failing test waits this long, so it allows for a very busy machine.
PATIENCE_SECONDS = 180
KUBECTL_TIMEOUT = f"--timeout={PATIENCE_SECONDS}s"
#: A field or a file is not there yet, or a server is restarting.
NOT_YET = (AssertionError, LookupError, TypeError, OSError, http.client.HTTPException, subprocess.CalledProcessError)


def eventually(check, seconds=PATIENCE_SECONDS):
    """Calls `check` until it returns something true; its last failure or value is in the test's report."""
    deadline = time.monotonic() + seconds
    pause = 0.05
    while True:
        began = time.monotonic()
        # The last attempt begins after the deadline, however long the machine has stalled.
        is_last = began > deadline
        try:
            if found := check():
                return found
        except NOT_YET:
            if is_last:
                raise
        assert not is_last, f"still {found!r} after {seconds} s"
        # A costly check, such as a run of kubectl, leaves the processors to the server half of the time.
        time.sleep(max(pause, min(time.monotonic() - began, 2)))
        pause = min(1.3 * pause, 0.5)
