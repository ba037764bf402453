"""The proxies that an EgressSelectorConfiguration can name. They run in threads of the test."""

import concurrent.futures
import contextlib
import io
import json
import select
import socket
import socketserver
import threading

import grpc

DIAL_REQUEST, DIAL_RESPONSE, CLOSE_REQUEST, CLOSE_RESPONSE, DATA = range(5)
PAYLOAD_FIELDS = {DIAL_REQUEST: 2, DIAL_RESPONSE: 3, DATA: 4, CLOSE_REQUEST: 5, CLOSE_RESPONSE: 6}


def write_egress(path, protocol, transport, name="cluster"):
    selection = {"name": name, "connection": {"proxyProtocol": protocol, "transport": transport}}
    kind = {"apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration"}
    path.write_text(json.dumps({**kind, "egressSelections": [selection]}))
    return path


class Proxy:
    """Connects to ports of 127.0.0.1, and records them."""

    def __init__(self):
        self.ports, self.open, self.refuses = [], set(), False

    def dial(self, authority):
        port = int(authority.rpartition(":")[2])
        self.ports.append(port)
        if self.refuses:
            raise ConnectionRefusedError("no agent available")
        server = socket.create_connection(("127.0.0.1", port))
        self.open.add(server)
        return server

    def hang_up(self, server):
        self.open.discard(server)
        with contextlib.suppress(OSError):
            server.shutdown(socket.SHUT_RDWR)


class ConnectProxy(Proxy):
    def __init__(self, address, tls=None):
        super().__init__()
        kind = socketserver.ThreadingUnixStreamServer if isinstance(address, str) else socketserver.ThreadingTCPServer
        self.tls, self.server = tls, kind(address, self.serve)
        self.server.daemon_threads = True
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def serve(self, client, *_):
        with self.tls.wrap_socket(client, server_side=True) if self.tls else client as client:
            head = b""
            while not head.endswith(b"\r\n\r\n") and (part := client.recv(4096)):
                head += part
            try:
                server = self.dial(head.split()[1].decode())
            except OSError:
                client.sendall(b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n")
                return
            # Go's servers announce a body that does not follow.
            client.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
            with contextlib.suppress(OSError):
                while data := (source := select.select([client, server], [], [])[0][0]).recv(65536):
                    (server if source is client else client).sendall(data)
            self.hang_up(server)

    def stop(self):
        self.server.shutdown()
        self.server.server_close()


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def read_varint(stream):
    [byte] = stream.read(1)
    return byte if byte < 128 else byte & 127 | read_varint(stream) << 7


def encode(fields):
    return b"".join(
        varint(number << 3) + varint(value)
        if isinstance(value, int)
        else varint(number << 3 | 2) + varint(len(value)) + value
        for number, value in fields.items()
    )


def decode(message):
    stream, fields = io.BytesIO(message), {}
    while stream.tell() < len(message):
        key, value = read_varint(stream), read_varint(stream)
        fields[key >> 3] = stream.read(value) if key & 7 else value
    return fields


def packet(kind, payload):
    return encode({1: kind, PAYLOAD_FIELDS[kind]: encode(payload)})


class KonnectivityServer(Proxy):
    ID = 7

    def __init__(self, path):
        super().__init__()
        methods = {"Proxy": grpc.stream_stream_rpc_method_handler(self.serve)}
        handler = grpc.method_handlers_generic_handler("ProxyService", methods)
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [handler])
        self.server.add_insecure_port(f"unix:{path}")
        self.server.start()

    def serve(self, packets, _):
        dial = decode(decode(next(packets))[PAYLOAD_FIELDS[DIAL_REQUEST]])
        assert dial[1] == b"tcp"
        try:
            server = self.dial(dial[2].decode())
        except OSError as error:
            yield packet(DIAL_RESPONSE, {1: str(error).encode(), 3: dial[3]})
            return
        yield packet(DIAL_RESPONSE, {2: self.ID, 3: dial[3]})
        threading.Thread(target=self.upload, args=(packets, server), daemon=True).start()
        with contextlib.suppress(OSError):
            while data := server.recv(4096):
                yield packet(DATA, {1: self.ID, 3: data})
        yield packet(CLOSE_RESPONSE, {2: self.ID})

    def upload(self, packets, server):
        with contextlib.suppress(OSError, grpc.RpcError):
            for fields in map(decode, packets):
                if fields[1] == CLOSE_REQUEST:
                    break
                data = decode(fields[PAYLOAD_FIELDS[DATA]])
                assert data[1] == self.ID
                server.sendall(data[3])
        self.hang_up(server)

    def stop(self):
        for server in list(self.open):
            self.hang_up(server)
        self.server.stop(0).wait()
