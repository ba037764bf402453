"""The bytes of a stream of the bulk service that creates pods, for clients without gRPC."""

import struct

import fixtures
from server import Server

BATCH_PODS = 100
SUBMIT = "/martlet.bulk.v1.Bulk/Submit"
GRPC = ["Content-Type: application/grpc", "te: trailers"]


def pods(server: Server, path: str) -> int:
    """How many there are."""
    found = server.expect("GET", path + "?limit=1")
    return len(found["items"]) + int(found["metadata"].get("remainingItemCount", 0))


def batch(namespace: str = "default") -> bytes:
    """A message of Submit: `martlet.bulk.v1.Batch` with creates, and gRPC's head."""
    create = fixtures.field(2, fixtures.field(10, fixtures.field(1, fixtures.pod_protobuf(namespace))))
    defaults = fixtures.field(3, fixtures.strings({1: "v1", 2: "pods", 3: namespace}))
    message: bytes = create * BATCH_PODS + defaults
    return struct.pack(">BI", 0, len(message)) + message
