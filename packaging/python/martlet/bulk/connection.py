"""A gRPC channel to the server of a kubeconfig, and the rules for repeating a failed call."""

import ipaddress
import math
import random
import re
import sys
import threading
import time
import urllib.parse

import grpc

from martlet.bulk import credentials
from martlet.bulk.errors import BulkError, KubeconfigError
from martlet.bulk.kubeconfig import Kubeconfig, Section
from martlet.bulk.v1.bulk_pb2_grpc import BulkStub

_OPTIONS: list[tuple[str, int | str]] = [
    # A new channel must not inherit the reconnection delay of the last one.
    ("grpc.use_local_subchannel_pool", 1),
    # Detects a server that has vanished without closing the connection. Versions of gRPC differ in the timeout's name.
    ("grpc.keepalive_time_ms", 30_000),
    ("grpc.keepalive_timeout_ms", 15_000),
    ("grpc.http2.ping_timeout_ms", 15_000),
    ("grpc.http2.max_pings_without_data", 0),
    # The JSON of a single object can exceed gRPC's usual limit.
    ("grpc.max_receive_message_length", 32 << 20),
]
#: How long a call is repeated if none has reached the server. Enough for a load balancer to notice a failed member.
_FIRST_CONTACT_SECONDS = 15
#: gRPC's words for a wrong address or an untrusted certificate. It has no codes for them.
_MISCONFIGURATION = re.compile("connect to remote host|connection refused|resolution failed|errors resolving|"
                               "(ssl|tls) handshake failed|certificate|verification", re.IGNORECASE)
#: gRPC's words for a stream that the server or a proxy has reset. Its code is one that servers also send as a status.
_RESET = re.compile("(Received )?RST_STREAM|Stream removed")


class Backoff:
    """Growing pauses between the attempts of one call, within a time limit that begins at the first failure."""

    def __init__(self, seconds_max: float) -> None:
        self._seconds_max = seconds_max
        self.reset()

    def reset(self) -> None:
        self._failed_at: float | None = None
        self._pause = 0.05
        self.has_renewed_credentials = False

    def wait(self, seconds_min: float = 0, within_seconds: float = math.inf) -> bool:
        """Pauses before another attempt. Returns False at once if the time limit or `within_seconds` would pass."""
        if self._failed_at is None:
            self._failed_at = time.monotonic()
        pause = max(seconds_min, self._pause * random.uniform(0.5, 1))
        if time.monotonic() + pause > self._failed_at + min(self._seconds_max, within_seconds):
            return False
        time.sleep(pause)
        self._pause = min(2 * self._pause, 2)
        return True


class Connection:
    """`stub` and `metadata` change when the connection recovers from a failure."""

    def __init__(self, config: Kubeconfig) -> None:
        self._config = config
        self._address, self._options = _destination(config.cluster)
        #: Until a call has reached the server, a failure may mean a wrong address or CA.
        self.was_reached = False
        #: Keeps threads from running a credential plugin at the same time.
        self._reopening = threading.Lock()
        self._channel = self._open()

    @property
    def stub(self) -> BulkStub:
        # The pytest fixtures do not see gRPC's sockets.
        host, _, port = self._address.rpartition(":")
        sys.audit("martlet.bulk.call", host.strip("[]"), port)
        return self._stub

    def close(self) -> None:
        self._channel.close()

    def recover(self, error: grpc.RpcError, backoff: Backoff) -> None:
        """Returns when the failed call should be repeated.

        Raises:
            BulkError: The call must not be repeated.
        """
        status = error.code()
        if status == grpc.StatusCode.UNAUTHENTICATED and not backoff.has_renewed_credentials:
            backoff.has_renewed_credentials = True
            return self.reopen()
        is_overloaded = status == grpc.StatusCode.RESOURCE_EXHAUSTED and any(
            name == "retry-after" for name, _ in error.trailing_metadata() or ())
        if (_is_interrupted(error) or is_overloaded) and self._wait(error, backoff):
            return self.reopen()
        if status == grpc.StatusCode.UNIMPLEMENTED:
            raise BulkError(f"{self._address} does not have Martlet's bulk service: use a Martlet server, or a client "
                            "of the REST API", status.name) from None
        raise BulkError(f"{self._address}: {status.name}: {error.details()}", status.name) from None

    def _wait(self, error: grpc.RpcError, backoff: Backoff) -> bool:
        is_misconfigured = _MISCONFIGURATION.search(error.details() or "")
        if may_have_arrived(error) and not is_misconfigured:
            self.was_reached = True
        if self.was_reached:
            return backoff.wait()
        return not is_misconfigured and backoff.wait(within_seconds=_FIRST_CONTACT_SECONDS)

    def reopen(self) -> None:
        # Other calls may still use the old channel, which closes when the last of them has ended.
        with self._reopening:
            self._channel = self._open()

    def _open(self) -> grpc.Channel:
        found = credentials.read(self._config)
        tls = grpc.ssl_channel_credentials(
            self._config.cluster.data("certificate-authority"), found.key, found.certificate)
        channel = grpc.secure_channel(self._address, tls, self._options)
        metadata = credentials.impersonation(self._config.user)
        if found.token:
            metadata.append(("authorization", f"Bearer {found.token}"))
        self.metadata = metadata
        self._stub = BulkStub(channel)
        return channel


def may_have_arrived(error: grpc.RpcError) -> bool:
    is_unsent = (error.details() or "").startswith("failed to connect to all addresses")
    return _is_interrupted(error) and not is_unsent


def _is_interrupted(error: grpc.RpcError) -> bool:
    return error.code() == grpc.StatusCode.UNAVAILABLE or _RESET.match(error.details() or "") is not None


def _destination(cluster: Section) -> tuple[str, list[tuple[str, int | str]]]:
    """Returns the address and the options of a channel."""
    cluster.reject("insecure-skip-tls-verify")
    server = cluster.text("server")
    problem = KubeconfigError(f"{cluster.file}: the server must be https://HOST or https://HOST:PORT, not {server!r}")
    try:
        url = urllib.parse.urlsplit(server if "://" in server else f"https://{server}")
        address = url.netloc if url.port else f"{url.netloc}:443"
    except ValueError:
        raise problem from None
    if url.scheme != "https" or not url.hostname or url.path.strip("/"):
        raise problem
    options = list(_OPTIONS)
    if name := cluster.text("tls-server-name"):
        options.append(("grpc.ssl_target_name_override", name))
    if proxy := cluster.text("proxy-url"):
        if not proxy.startswith("http://"):
            raise KubeconfigError(f"{cluster.file}: the bulk client supports only a proxy-url with http://")
        options.append(("grpc.http_proxy", proxy))
    elif _is_loopback(url.hostname):
        options.append(("grpc.enable_http_proxy", 0))
    return address, options


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
