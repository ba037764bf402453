"""What the report of a failed test shows: the last responses, and the end of each server's log."""

import collections

CHARACTERS_MAX = 4000
#: Of the servers of the current file and test.
LOGS = []
#: A condition that timed out is often just False. These have the values that it compared.
RESPONSES = collections.deque(maxlen=3)


def open_log(path):
    LOGS.append(path)
    return open(path, "ab")


def note_response(request, text):
    """Keeps both ends of a long text, because an object's status comes last."""
    half = CHARACTERS_MAX // 2
    RESPONSES.append((request, text if len(text) <= CHARACTERS_MAX else f"{text[:half]}\n...\n{text[-half:]}"))


def sections():
    logs = [path for path in dict.fromkeys(LOGS) if path.exists()]
    return [*RESPONSES, *((f"end of {path}", path.read_text(errors="replace")[-CHARACTERS_MAX:]) for path in logs)]
