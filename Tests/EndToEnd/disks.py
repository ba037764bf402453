"""Disks that are small, full or damaged."""

import contextlib
import errno
import os
import subprocess

from skips import skip_on_this_machine


@contextlib.contextmanager
def small_disk(folder, megabytes):
    """A file system of so many megabytes at `folder`, which only root can make."""
    folder.mkdir(exist_ok=True)
    made = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={megabytes}m", "tmpfs", folder],
                          capture_output=True, text=True)
    if made.returncode != 0:
        skip_on_this_machine(f"cannot mount a small file system: {made.stderr.strip()}")
    try:
        yield folder
    finally:
        subprocess.run(["umount", "-l", folder], check=True)


def fill(folder, leaving=0):
    """Takes all the space but so many bytes, as somebody else's files do.

    The server writes meanwhile, so that there may be less space than there was a moment ago."""
    with open(folder / "ballast", "wb") as ballast:
        while True:
            free = os.statvfs(folder)
            count = free.f_bavail * free.f_frsize - leaving
            try:
                if count > 0:
                    os.posix_fallocate(ballast.fileno(), 0, count)
                return folder / "ballast"
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
                ballast.truncate(0)


def flip(plane, text):
    """Flips a bit of the newest copy of `text` in a member's log."""
    for path in sorted((plane.data / "log").glob("*.log"), reverse=True):
        place = path.read_bytes().rfind(text.encode())
        if not path.name.startswith("damaged") and place >= 0:
            with open(path, "r+b") as file:
                file.seek(place)
                byte = file.read(1)[0]
                file.seek(place)
                file.write(bytes([byte ^ 1]))
            return
    raise AssertionError(f"{text} is not in the log")
