"""Connections that serve several requests. A TLS handshake costs more than most requests do."""

import contextlib
import http.client
import select
import ssl
import time
from collections.abc import Iterator

from waiting import PATIENCE_SECONDS

#: Far below any server's idle timeout, which could otherwise end a connection just as it is used.
IDLE_SECONDS_MAX = 2


class KeptConnections:
    """To one port on this machine, for any number of threads."""

    def __init__(self, port: int, tls: ssl.SSLContext) -> None:
        self.port, self.tls = port, tls
        #: Each has the time of its last response.
        self.idle: list[tuple[http.client.HTTPSConnection, float]] = []

    @contextlib.contextmanager
    def borrow(self) -> Iterator[http.client.HTTPSConnection]:
        """The caller reads its whole response, or raises an error."""
        connection = self.take()
        try:
            yield connection
        except BaseException:
            connection.close()
            raise
        self.idle.append((connection, time.monotonic()))

    def take(self) -> http.client.HTTPSConnection:
        try:
            connection, since = self.idle.pop()
        except IndexError:
            return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=PATIENCE_SECONDS)
        if time.monotonic() - since > IDLE_SECONDS_MAX or has_ended(connection):
            # The next request opens it again.
            connection.close()
        return connection

    def close(self) -> None:
        for connection, _ in self.idle:
            connection.close()


def has_ended(connection: http.client.HTTPSConnection) -> bool:
    if connection.sock is None:
        return True
    poll = select.poll()
    poll.register(connection.sock, select.POLLIN)
    return bool(poll.poll(0))
