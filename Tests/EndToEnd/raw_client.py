"""A client that decides when it reads and sends."""

import socket
import ssl
import struct

BULK = "/martlet.bulk.v1.Bulk/"
GRPC = {"content-type": "application/grpc"}
DATA, HEADERS, RESET, SETTINGS, GOAWAY = 0, 1, 3, 4, 7


def frame(kind, flags, stream, payload):
    return struct.pack(">IBBI", len(payload), kind, flags, stream)[1:] + payload


def short(data):
    """A string of HPACK or protobuf with its length."""
    assert len(data) < 127
    return bytes([len(data)]) + data


class Client:
    """A connection that reads only on demand. It uses HTTP/2 if it has a flow-control window."""

    def __init__(self, plane, user, window=None):
        tls = ssl._create_unverified_context()
        tls.set_alpn_protocols(["http/1.1" if window is None else "h2"])
        self.link = tls.wrap_socket(socket.socket())
        self.link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.link.connect(("127.0.0.1", int(plane.url.rsplit(":", 1)[1])))
        self.input = self.link.makefile("rb")
        self.identity = {"authorization": "Bearer admin-token", "impersonate-user": user}
        self.stream = None if window is None else -1
        if window is not None:
            settings = frame(SETTINGS, 0, 0, struct.pack(">HI", 4, window))
            self.link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings)

    def send(self, path, headers, method="GET"):
        """Sends the head of a request."""
        headers = {"host": "a", **self.identity, **headers}
        if self.stream is None:
            lines = [f"{method} {path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items()), "\r\n"]
            self.link.sendall("\r\n".join(lines).encode())
            return self
        self.stream += 2
        fields = {":method": method, ":scheme": "https", ":path": path, **headers}
        block = b"".join(b"\0" + short(name.encode()) + short(value.encode()) for name, value in fields.items())
        self.link.sendall(frame(HEADERS, 5 if method == "GET" else 4, self.stream, block))
        return self

    def write_batch(self, method="Write", **headers):
        """Creates a ConfigMap through the bulk service."""
        body = b'{"apiVersion":"v1","kind":"ConfigMap","metadata":{"generateName":"a","namespace":"default"}}'
        batch = b"\x12" + short(b"\x52" + short(b"\x0a" + short(body))) + b"\x20\x02"
        self.send(BULK + method, GRPC | headers, "POST")
        self.link.sendall(frame(DATA, 1, self.stream, struct.pack(">BI", 0, len(batch)) + batch))
        return self

    def frames(self):
        """The kind of each frame of a stream, and whether it ends the stream."""
        while head := self.input.read(9):
            length, kind, flags, stream = struct.unpack(">IBBI", b"\0" + head)
            self.input.read(length)
            if stream:
                yield kind, bool(flags & 1)

    def wait_for_goaway(self, seconds):
        self.link.settimeout(seconds)
        while (head := self.input.read(9))[3] != GOAWAY:
            self.input.read(int.from_bytes(head[:3], "big"))

    def status(self):
        return int(self.input.readline().split()[1])

    def close(self):
        self.input.close()
        self.link.close()
