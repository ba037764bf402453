"""Ports for servers whose address must be known before they start, or stay the same after a restart."""

import errno
import socket
import threading

#: Below Linux's ephemeral range, so that neither a listener on port 0 nor an outgoing connection takes one.
BLOCKS = range(12000, 30000, 100)


def bind(port):
    """Returns a bound socket, or None if the port is in use."""
    bound = socket.socket()
    try:
        bound.bind(("127.0.0.1", port))
    except OSError as error:
        bound.close()
        if error.errno != errno.EADDRINUSE:
            raise
        return None
    return bound


def own_ports():
    """A process owns a block while it holds the block's first port. This separates workers, and concurrent runs."""
    held = []
    for first in BLOCKS:
        if claim := bind(first):
            held.append(claim)
            for port in range(first + 1, first + BLOCKS.step):
                if probe := bind(port):
                    probe.close()
                    yield port
    raise RuntimeError(f"all ports from {BLOCKS.start} to {BLOCKS.stop} are taken: stop other test runs")


PORTS = own_ports()
LOCK = threading.Lock()


def free_ports(count):
    """Unused ports that no other call returns while this process runs."""
    with LOCK:
        return [next(PORTS) for _ in range(count)]
