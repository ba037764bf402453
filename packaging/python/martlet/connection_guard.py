"""Stops clients that have loaded the configuration of the user's own cluster before a test run was isolated."""

import contextlib
import ipaddress
import os
import socket
import ssl
import sys
from collections.abc import Callable
from typing import Any

import pytest

from martlet.cluster import ClusterError
from martlet.own_clusters import Address


class ConnectionGuard:
    """Raises ClusterError where Python code would reach one of `servers`. Resolves no name."""

    def __init__(self, servers: set[Address], stack: contextlib.ExitStack) -> None:
        self._servers = {_canonical(*server) for server in servers}
        stack.callback(self._servers.clear)
        sys.addaudithook(self._audit)
        # Behind a proxy, and on an open connection, only TLS knows the server's name.
        patch = stack.enter_context(pytest.MonkeyPatch.context())
        for owner, name in ((ssl.SSLSocket, "send"), (ssl.SSLSocket, "write"), (ssl.SSLObject, "write")):
            patch.setattr(owner, name, self._guarded(getattr(owner, name)))
        self._end_connections()

    def allow(self, servers: set[Address]) -> None:
        """For a new cluster, which may have got the port of a stopped one."""
        self._servers -= {_canonical(*server) for server in servers}

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "socket.connect" and isinstance(arguments[1], tuple):
            self._check(*arguments[1][:2])
        elif event in ("socket.getaddrinfo", "martlet.bulk.call"):
            self._check(*arguments[:2])

    def _check(self, host: object, port: object) -> None:
        if _canonical(host, port) in self._servers:
            raise _error(":".join(_canonical(host, port)))

    def _guarded(self, write: Callable[..., int]) -> Callable[..., int]:
        def checked(connection: ssl.SSLSocket | ssl.SSLObject, *arguments: object, **options: object) -> int:
            host, _ = _canonical(connection.server_hostname, 0)
            if host != "localhost" and any(host == known for known, _ in self._servers):
                raise _error(host)
            return write(connection, *arguments, **options)

        return checked

    def _end_connections(self) -> None:
        # With a default timeout, a new socket object would make the descriptor non-blocking.
        timeout = socket.getdefaulttimeout()
        socket.setdefaulttimeout(None)
        for name in os.listdir("/proc/self/fd"):
            # Most descriptors are no connected sockets.
            with contextlib.suppress(OSError):
                connection = socket.socket(fileno=int(name))
                try:
                    peer = connection.getpeername()
                    if isinstance(peer, tuple) and _canonical(*peer[:2]) in self._servers:
                        connection.shutdown(socket.SHUT_RDWR)
                finally:
                    connection.detach()
        socket.setdefaulttimeout(timeout)


def _canonical(host: object, port: object) -> tuple[str, str]:
    name = (os.fsdecode(host) if isinstance(host, bytes) else str(host)).lower().rstrip(".").removeprefix("::ffff:")
    try:
        address = ipaddress.ip_address(name)
    except ValueError:
        return name, str(port)
    return "localhost" if address.is_loopback or address.is_unspecified else str(address), str(port)


def _error(server: str) -> ClusterError:
    return ClusterError(f"{server} is not the test's Martlet cluster: load the client's configuration in the test, or "
                        "in a fixture that uses martlet_cluster, and run tests of other clusters separately")
