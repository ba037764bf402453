"""Divides operations into batches that the server may execute in any order, and that can be repeated."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.operations import Delete, Operation, Patch, encode

#: A quarter of the server's limit for a message.
BYTES_MAX = 1 << 20
#: Kinds that other objects depend on.
_FOUNDATIONS = ("Namespace", "CustomResourceDefinition")


@dataclass(frozen=True)
class Entry:
    """An operation, ready to be sent."""

    operation: Operation
    message: pb.Operation
    #: Of an operation with an object; empty for one with a target, which names its resource instead.
    kind: str
    resource: str
    namespace: str
    name: str

    @property
    def is_repeatable(self) -> bool:
        """A JSON patch may append to a list, so it must not take effect twice."""
        return not (isinstance(self.operation, Patch) and self.operation.type == "json")

    @property
    def stage(self) -> str:
        return self.kind if self.kind in _FOUNDATIONS else ""

    def may_share_object(self, other: "Entry") -> bool:
        """For entries with the same namespace and name. Only the server knows the resource of a kind."""
        return bool(self.kind) != bool(other.kind) or (self.kind, self.resource) == (other.kind, other.resource)


def entries(operations: Iterable[Operation], namespace: str, run_id: str) -> Iterator[Entry]:
    for index, operation in enumerate(operations):
        if not isinstance(operation, Operation):
            raise TypeError(f"operation {index} is a {type(operation).__name__}, not Create, Apply, Update, Patch or "
                            "Delete")
        message = encode(operation, index, run_id)
        if isinstance(operation, Patch | Delete):
            target = operation.target
            yield Entry(operation, message, "", target.resource, target.namespace or namespace, target.name)
            continue
        if not isinstance(operation.object, Mapping):
            raise TypeError(f"the object of operation {index} is a {type(operation.object).__name__}, not a dict")
        # The server rejects malformed metadata with a better message.
        metadata = operation.object.get("metadata")
        metadata = metadata if isinstance(metadata, Mapping) else {}
        yield Entry(operation, message, str(operation.object.get("kind")), "",
                    str(metadata.get("namespace") or namespace), str(metadata.get("name") or ""))


def batches(all_entries: Iterable[Entry], count_max: int) -> Iterator[list[Entry]]:
    """Starts a new batch when one is full, before and after namespaces and CRDs, and when an object occurs again.

    An operation that is retried therefore never overtakes a later one on the same object.
    """
    batch: list[Entry] = []
    by_name: dict[tuple[str, str], list[Entry]] = {}
    byte_count = 0
    for entry in all_entries:
        size = entry.message.ByteSize()
        key = (entry.namespace, entry.name)
        if batch and (len(batch) == count_max or byte_count + size > BYTES_MAX or entry.stage != batch[0].stage
                      or any(map(entry.may_share_object, by_name.get(key, ())))):
            yield batch
            batch = []
            by_name = {}
            byte_count = 0
        batch.append(entry)
        byte_count += size
        if entry.name:
            by_name.setdefault(key, []).append(entry)
    if batch:
        yield batch
