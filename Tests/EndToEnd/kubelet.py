"""A kubelet of the tests' own: logs, commands and ports of one pod, over WebSocket and SPDY."""
import base64
import hashlib
import contextlib
import http.server
import io
import json
import ssl
import struct
import tarfile
import threading
import time
import urllib.parse

import spdy

SUCCESS = {"metadata": {}, "status": "Success"}
#: The value of `tailLines` for a log that never ends.
ENDLESS = "999999"


def failure(code):
    return {"metadata": {}, "status": "Failure", "reason": "NonZeroExitCode",
            "message": f"command terminated with non-zero exit code: exit status {code}",
            "details": {"causes": [{"reason": "ExitCode", "message": str(code)}]}}


def run(command, stdin, write):
    """Acts as if it ran a command. `stdin` yields bytes; `write` takes those of the output. Returns a Status."""
    if command[:1] in (["cat"], ["sh"]):  # A terminal shows what is typed.
        for data in stdin:
            write(data)
    elif command[:2] == ["tar", "cf"]:
        archive, content = io.BytesIO(), b"from the pod\n"
        with tarfile.open(fileobj=archive, mode="w") as tar:
            entry = tarfile.TarInfo(command[-1].lstrip("/"))
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
        write(archive.getvalue())
    elif command[:1] == ["false"]:
        return failure(3)
    else:
        write(" ".join(command).encode() + b"\n")
    return SUCCESS


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.server.seen.append((self.command, self.path, self.client_name()))
        path, _, query = self.path.partition("?")
        query = urllib.parse.parse_qs(query)
        upgrade = self.headers.get("upgrade", "").lower()
        if path.startswith("/containerLogs/"):
            self.log(query)
        elif path == "/metrics/resource":
            self.text(200, self.server.metrics)
        elif upgrade == "websocket" and self.server.speaks_websocket and not path.startswith("/portForward/"):
            self.websocket(query)
        elif upgrade == "spdy/3.1":
            self.spdy(path, query)
        else:
            self.text(400, "unable to upgrade: this kubelet speaks SPDY here")

    do_POST = do_GET

    def client_name(self):
        subject = self.connection.getpeercert()["subject"]
        return {key: value for part in subject for key, value in part}["commonName"]

    def send_response(self, code, message=None):
        super().send_response(code, message)
        if code != 101 and not self.server.keeps_connections:
            self.send_header("connection", "close")

    def text(self, status, text):
        self.send_response(status)
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log(self, query):
        self.send_response(200)
        self.send_header("transfer-encoding", "chunked")
        self.end_headers()
        if query.get("tailLines") == [ENDLESS]:
            with contextlib.suppress(OSError):
                while True:
                    self.wfile.write(b"10000\r\n" + b"x" * 0x10000 + b"\r\n")
                    self.server.endless_bytes += 0x10000
            self.close_connection = True
            self.server.dropped.set()
            return
        lines = ["first\n", "second\n"] if "follow" in query else ["first\n"]
        for line in lines:
            self.wfile.write(f"{len(line):x}\r\n{line}\r\n".encode())
            if line == "first\n" and "follow" in query:
                self.server.going_on.wait()
        self.wfile.write(b"0\r\n\r\n")

    def has_early_bytes(self):
        time.sleep(0.1)
        self.connection.setblocking(False)
        try:
            return bool(self.rfile.peek(1))
        except ssl.SSLWantReadError:
            return False
        finally:
            self.connection.setblocking(True)

    def switch(self, protocol, **fields):
        assert not self.has_early_bytes(), "a real kubelet loses what arrives before its response"
        self.send_response(101)
        self.send_header("connection", "Upgrade")
        self.send_header("upgrade", protocol)
        for name, value in fields.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.close_connection = True

    # WebSocket: the first byte of a message is its channel: 0 stdin, 1 stdout, 3 the end's Status, 255 a closed one.

    def websocket(self, query):
        key = self.headers["sec-websocket-key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        protocols = [name.strip() for name in self.headers["sec-websocket-protocol"].split(",")]
        self.switch("websocket", sec_websocket_protocol=protocols[0],
                    sec_websocket_accept=base64.b64encode(hashlib.sha1(key.encode()).digest()).decode())
        status = run(query.get("command", []), self.websocket_input(), lambda data: self.message(b"\1" + data))
        self.message(b"\3" + json.dumps(status).encode())
        self.message(struct.pack(">H", 1000), code=8)

    def websocket_input(self):
        while len(head := self.rfile.read(2)) == 2:
            size = head[1] & 127
            if size > 125:
                size = int.from_bytes(self.rfile.read(2 if size == 126 else 8), "big")
            mask = self.rfile.read(4)
            data = bytes(byte ^ mask[index % 4] for index, byte in enumerate(self.rfile.read(size)))
            code = head[0] & 15
            if code == 9:
                self.message(data, code=10)
            elif code == 8 or data[:2] == b"\xff\0":
                return
            elif code == 2 and data[:1] == b"\0":
                yield data[1:]

    def message(self, data, code=2):
        size = len(data)
        head = bytes([0x80 | code, size]) if size < 126 else bytes([0x80 | code, 126]) + struct.pack(">H", size)
        self.wfile.write((head if size < 65536 else bytes([0x80 | code, 127]) + struct.pack(">Q", size)) + data)

    # SPDY: a stream for each direction, and one for errors.

    def spdy(self, path, query):
        if path.startswith("/portForward/"):
            self.switch("SPDY/3.1", x_stream_protocol_version="portforward.k8s.io")
            return self.forward(spdy.Session(self.rfile, self.wfile))
        self.switch("SPDY/3.1", x_stream_protocol_version="v4.channel.k8s.io")
        session = spdy.Session(self.rfile, self.wfile)
        wanted = {"error"} | {name for name, flag in
                              [("stdin", "input"), ("stdout", "output"), ("stderr", "error")] if flag in query}
        streams, frames = {}, session.frames()
        while set(streams) < wanted:
            kind, stream, headers = next(frames)[:3]
            assert kind == "open"
            streams[{name.lower(): value for name, value in headers.items()}["streamtype"]] = stream

        def stdin():
            for frame in frames:
                if frame[0] == "data" and frame[1] == streams.get("stdin"):
                    if frame[2]:
                        yield frame[2]
                    if frame[3]:
                        return

        status = run(query.get("command", []), stdin(), lambda data: session.send(streams["stdout"], data))
        for name in wanted - {"error", "stdin"}:
            session.send(streams[name], b"", last=True)
        session.send(streams["error"], json.dumps(status).encode(), last=True)
        for _ in frames:  # Until the client closes the connection.
            pass

    def forward(self, session):
        """Sends back in capitals what comes to a port."""
        errors = {}
        for frame in session.frames():
            if frame[0] == "open":
                headers = {name.lower(): value for name, value in frame[2].items()}
                if headers["streamtype"] == "error":
                    errors[headers["requestid"]] = frame[1]
                else:
                    session.send(errors[headers["requestid"]], b"", last=True)
            elif frame[2]:
                session.send(frame[1], frame[2].upper(), last=frame[3])

    def log_message(self, *words):
        pass


class Kubelet(http.server.ThreadingHTTPServer):
    """Lets in only clients with a certificate of the CA in `client_ca`."""
    daemon_threads = True

    def __init__(self, key, certificate, client_ca):
        super().__init__(("127.0.0.1", 0), Handler)
        self.seen, self.going_on, self.metrics = [], threading.Event(), ""
        self.dropped = threading.Event()
        self.endless_bytes = 0
        self.speaks_websocket = True
        self.keeps_connections = True
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        context.load_verify_locations(client_ca)
        context.verify_mode = ssl.CERT_REQUIRED
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()
