"""Divides operations into batches that the server may execute in any order, and that can be repeated."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.models import fields_of, is_model, manifest_of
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
        if not isinstance(operation, Patch | Delete) and is_model(operation.object):
            operation = replace(operation, object=manifest_of(operation.object))
        message = encode(operation, index, run_id)
        if isinstance(operation, Patch | Delete):
            target = operation.target
            yield Entry(operation, message, "", target.resource, target.namespace or namespace, target.name)
            continue
        if not isinstance(operation.object, Mapping):
            raise TypeError(f"the object of operation {index} is a {type(operation.object).__name__}, not a dict or a "
                            "model")
        # The server rejects malformed metadata with a better message.
        metadata = operation.object.get("metadata")
        metadata = fields_of(metadata) if is_model(metadata) else metadata
        metadata = metadata if isinstance(metadata, Mapping) else {}
        yield Entry(operation, message, str(operation.object.get("kind")), "",
                    str(metadata.get("namespace") or namespace), str(metadata.get("name") or ""))


class Batch:
    """Operations that are sent in one call."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.byte_count = 0
        self._by_name: dict[tuple[str, str], list[Entry]] = {}

    def add(self, entry: Entry) -> None:
        self.entries.append(entry)
        self.byte_count += entry.message.ByteSize()
        if entry.name:
            self._by_name.setdefault((entry.namespace, entry.name), []).append(entry)

    def must_precede(self, later: Entry) -> bool:
        namesakes = self._by_name.get((later.namespace, later.name), ())
        return later.stage != self.entries[0].stage or any(map(later.may_share_object, namesakes))

    def can_overlap(self, later: "Batch") -> bool:
        """A batch that cannot be repeated is sent alone, so that another one's failure does not hide its outcomes."""
        return (all(entry.is_repeatable for entry in self.entries + later.entries)
                and not any(map(self.must_precede, later.entries)))


def batches(all_entries: Iterable[Entry], count_max: int, is_atomic: bool) -> Iterator[Batch]:
    """Starts a new batch when one is full, before and after namespaces and CRDs, and when an object occurs again.

    An operation that is retried therefore never overtakes a later one on the same object.
    """
    batch = Batch()
    for entry in all_entries:
        is_full = len(batch.entries) == count_max or batch.byte_count + entry.message.ByteSize() > BYTES_MAX
        if batch.entries and not is_atomic and (is_full or batch.must_precede(entry)):
            yield batch
            batch = Batch()
        batch.add(entry)
    if batch.entries:
        yield batch
