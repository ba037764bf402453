"""HTTP/2 clients of one cluster on one thread. Each user has its own connection, as each program in a cluster does."""

import gzip
import itertools
import json
import selectors
import socket
import ssl
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import h2.connection
import h2.errors
import h2.events
import h2.settings

JSON = "application/json"
IN_FLIGHT = 16
WINDOW_BYTES = 1 << 30
SILENCE_SECONDS_MAX = 120
#: Servers close a connection after 90 idle seconds, which must not cross a request.
IDLE_SECONDS_MAX = 60


@dataclass(frozen=True)
class User:
    program: str
    token: str


@dataclass
class Request:
    user: User
    method: str
    path: str
    #: Bytes, or a value to send as JSON.
    body: Any = b""
    content_type: str = JSON
    #: By default, the content type.
    accept: str = ""

    @property
    def is_watch(self) -> bool:
        return "watch=true" in self.path


@dataclass
class Exchange:
    """A request and as much of its response as has arrived. The events of a watch are discarded."""

    request: Request
    stream: int
    unsent: bytes
    headers: dict[bytes, bytes] = field(default_factory=dict)
    body: bytes = b""
    has_ended: bool = False

    @property
    def is_success(self) -> bool:
        return self.headers.get(b":status", b"").startswith(b"2")

    @property
    def is_watching(self) -> bool:
        return self.request.is_watch and self.is_success and not self.has_ended

    def json(self) -> Any:
        return json.loads(gzip.decompress(self.body) if b"content-encoding" in self.headers else self.body)

    def end(self, is_complete: bool) -> None:
        self.has_ended = True
        if not self.is_success or not (is_complete or self.request.is_watch):
            raise SystemExit(f"{self.request.method} {self.request.path} failed: {self.body[:1000] or 'no response'!r}")


class Connection:
    def __init__(self, port: int) -> None:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname = False
        tls.verify_mode = ssl.CERT_NONE
        tls.set_alpn_protocols(["h2"])
        self.socket = tls.wrap_socket(socket.create_connection(("127.0.0.1", port), SILENCE_SECONDS_MAX))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._exchanges: dict[int, Exchange] = {}
        self._http = h2.connection.H2Connection()
        self._http.initiate_connection()
        self._http.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: WINDOW_BYTES})
        self._http.increment_flow_control_window(WINDOW_BYTES)
        self._used_at = time.monotonic()

    @property
    def is_stale(self) -> bool:
        return not self._exchanges and time.monotonic() - self._used_at > IDLE_SECONDS_MAX

    def begin(self, request: Request) -> Exchange:
        self._used_at = time.monotonic()
        body = request.body
        if not isinstance(body, bytes):
            body = json.dumps(body, separators=(",", ":")).encode()
        headers = {
            ":method": request.method, ":scheme": "https", ":authority": "127.0.0.1", ":path": request.path,
            "authorization": f"Bearer {request.user.token}", "user-agent": f"{request.user.program}/v1 (linux/amd64)",
            "accept": request.accept or request.content_type, "accept-encoding": "gzip"}
        if body:
            headers |= {"content-type": request.content_type, "content-length": str(len(body))}
        exchange = Exchange(request, self._http.get_next_available_stream_id(), body)
        self._exchanges[exchange.stream] = exchange
        self._http.send_headers(exchange.stream, list(headers.items()), end_stream=not body)
        self._flush()
        return exchange

    def cancel(self, exchange: Exchange) -> None:
        del self._exchanges[exchange.stream]
        self._http.reset_stream(exchange.stream, h2.errors.ErrorCodes.CANCEL)
        self._flush()

    def receive(self) -> bool:
        """Handles one TLS record. Returns False if the server has closed the connection."""
        data = self.socket.recv(1 << 16)
        events = self._http.receive_data(data)
        for event in events:
            if exchange := self._exchanges.get(getattr(event, "stream_id", 0)):
                self._handle(event, exchange)
        if data and not any(isinstance(event, h2.events.ConnectionTerminated) for event in events):
            self._flush()
            return True
        for exchange in self._exchanges.values():
            exchange.end(is_complete=False)
        return False

    def _handle(self, event: h2.events.Event, exchange: Exchange) -> None:
        if isinstance(event, h2.events.ResponseReceived):
            exchange.headers = dict(event.headers)
        elif isinstance(event, h2.events.DataReceived):
            self._http.acknowledge_received_data(event.flow_controlled_length, exchange.stream)
            if not exchange.is_watching:
                exchange.body += event.data
        elif isinstance(event, h2.events.StreamEnded | h2.events.StreamReset):
            del self._exchanges[exchange.stream]
            exchange.end(is_complete=isinstance(event, h2.events.StreamEnded))

    def _flush(self) -> None:
        for stream, exchange in self._exchanges.items():
            while exchange.unsent and (window := self._http.local_flow_control_window(stream)) > 0:
                size = min(window, self._http.max_outbound_frame_size)
                self._http.send_data(stream, exchange.unsent[:size], end_stream=size >= len(exchange.unsent))
                exchange.unsent = exchange.unsent[size:]
        self.socket.sendall(self._http.data_to_send())


class Session:
    """Any response other than a success ends the program. New connections go to the servers in turn."""

    def __init__(self, ports: list[int]) -> None:
        self._ports = itertools.cycle(ports)
        self._connections: dict[User, Connection] = {}
        self._selector = selectors.DefaultSelector()

    def close(self) -> None:
        for connection in self._connections.values():
            connection.socket.close()
        self._selector.close()

    def send(self, requests: Iterable[Request], keeps_watches: bool = False) -> list[Exchange]:
        """Returns when all have their response. A watch is cancelled once it is established, unless it is kept."""
        # The server may have closed idle connections.
        while self._receive(0):
            pass
        exchanges: list[Exchange] = []
        waiting: list[Exchange] = []
        for request in requests:
            while len(waiting) == IN_FLIGHT:
                waiting = self._advance(waiting, keeps_watches)
            exchanges.append(self._connection(request.user).begin(request))
            waiting.append(exchanges[-1])
        while waiting:
            waiting = self._advance(waiting, keeps_watches)
        return exchanges

    def objects(self, requests: Iterable[Request]) -> list[Any]:
        return [exchange.json() for exchange in self.send(requests)]

    def read_events(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while self._receive(max(0, end - time.monotonic())):
            pass

    def _advance(self, waiting: list[Exchange], keeps_watches: bool) -> list[Exchange]:
        if not self._receive(SILENCE_SECONDS_MAX):
            raise SystemExit(f"there is no response to {waiting[0].request.path}")
        for exchange in waiting:
            if exchange.is_watching and not keeps_watches:
                self._connections[exchange.request.user].cancel(exchange)
        return [exchange for exchange in waiting if not (exchange.has_ended or exchange.is_watching)]

    def _connection(self, user: User) -> Connection:
        if user in self._connections and self._connections[user].is_stale:
            self._disconnect(user)
        if user not in self._connections:
            self._connections[user] = Connection(next(self._ports))
            self._selector.register(self._connections[user].socket, selectors.EVENT_READ, user)
        return self._connections[user]

    def _receive(self, seconds_max: float) -> bool:
        ready = self._selector.select(seconds_max)
        for key, _ in ready:
            if not self._connections[key.data].receive():
                self._disconnect(key.data)
        return bool(ready)

    def _disconnect(self, user: User) -> None:
        connection = self._connections.pop(user)
        self._selector.unregister(connection.socket)
        connection.socket.close()
