"""Divides operations into batches that keep their order, also if they are repeated."""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.documents import is_list
from martlet.bulk.models import fields_of, is_model, manifest_of
from martlet.bulk.operations import Delete, Operation, Outcome, Patch, encode

#: A quarter of the server's limit for a message.
BYTES_MAX = 1 << 20
#: Leaves room in a message for the other fields of a batch.
_OPERATION_BYTES_MAX = 4 * BYTES_MAX - 4096


@dataclass(eq=False)
class Entry:
    """An operation, ready to be sent."""

    message: pb.Operation
    group: str = ""
    #: The resource, for an operation with a target.
    kind: str = ""
    #: Empty if the operation names none.
    namespace: str = ""
    name: str = ""
    #: The outcome of an operation that cannot be sent.
    rejection: Outcome | None = None
    outcome: Outcome | None = None

    def __post_init__(self) -> None:
        self.byte_count: int = self.message.ByteSize()
        self.action = self.message.WhichOneof("action")

    def has_kind_of(self, other: "Entry") -> bool:
        return self.kind == other.kind and self.group == other.group

    def may_have_object_of(self, namesake: "Entry") -> bool:
        """Only the server knows the resource of a kind, and whether it has namespaces."""
        is_comparable = (self.action in ("patch", "delete")) == (namesake.action in ("patch", "delete"))
        return ((self.kind == namesake.kind or not is_comparable)
                and (self.namespace == namesake.namespace or not self.namespace or not namesake.namespace))


def entries(operations: Iterable[Operation], run_id: str, first_index: int) -> Iterator[Entry]:
    for index, operation in enumerate(operations, first_index):
        if not isinstance(operation, Operation):
            raise TypeError(f"operation {index} is a {type(operation).__name__}, not Create, Apply, Update, Patch or "
                            "Delete")
        try:
            entry = _entry(operation, index, run_id)
        except (TypeError, ValueError, RecursionError) as error:
            entry = _rejected(Outcome(index, 400, "BadRequest", f"the operation cannot be encoded: {error}"))
        if entry.byte_count > _OPERATION_BYTES_MAX:
            sizes = f"the operation has {entry.byte_count} bytes, and the limit is {_OPERATION_BYTES_MAX}"
            entry = _rejected(Outcome(index, 413, "RequestEntityTooLarge", f"Request entity too large: {sizes}"))
        yield entry


def _entry(operation: Operation, index: int, run_id: str) -> Entry:
    if not isinstance(operation, Patch | Delete):
        if is_model(operation.object):
            operation = replace(operation, object=manifest_of(operation.object))
        _check(operation.object)
    message = encode(operation, index, run_id)
    if isinstance(operation, Patch | Delete):
        target = operation.target
        return Entry(message, target.api_version.rpartition("/")[0], target.resource, target.namespace, target.name)
    assert isinstance(operation.object, Mapping)
    # The server rejects malformed metadata with a better message.
    metadata = operation.object.get("metadata")
    metadata = fields_of(metadata) if is_model(metadata) else metadata
    metadata = metadata if isinstance(metadata, Mapping) else {}
    return Entry(message, str(operation.object.get("apiVersion")).rpartition("/")[0], str(operation.object.get("kind")),
                 str(metadata.get("namespace") or ""), str(metadata.get("name") or ""))


def _check(manifest: object) -> None:
    if manifest is None or isinstance(manifest, Mapping) and is_list(manifest):
        raise TypeError("its object is an empty document or a list: pass the documents to `create` or `apply` instead")
    if not isinstance(manifest, Mapping):
        raise TypeError(f"its object is a {type(manifest).__name__}, not a dict or a model")
    if "api_version" in manifest and "apiVersion" not in manifest:
        raise TypeError("its object has Python's field names, such as `api_version`: pass the model itself, not the "
                        "result of its `to_dict()`")


def _rejected(outcome: Outcome) -> Entry:
    return Entry(pb.Operation(id=outcome.index), rejection=outcome)


class Window:
    """The operations whose outcomes are not yielded yet. It decides which of them can be sent.

    Batches follow the order of the list, and the server keeps the order within each. Several are in flight only if all
    their operations have one kind, and different objects.
    """

    def __init__(self, batch_size: int, batches_in_flight: int, is_atomic: bool) -> None:
        self.is_atomic = is_atomic
        self._batch_size = batch_size
        # With one more, a batch is ready when another one is finished.
        self._batches_max = batches_in_flight + 1
        self._entries: deque[Entry] = deque()
        self._byte_count = 0
        self._unsent: deque[Entry] = deque()
        #: The operations in flight, by name.
        self._sent: dict[str, list[Entry]] = {}
        self._sent_count = 0
        #: One of them, if all have its kind.
        self._sample: Entry | None = None

    def has_room(self) -> bool:
        if self.is_atomic or not self._entries:
            return True
        return (len(self._entries) < self._batches_max * self._batch_size
                and self._byte_count < self._batches_max * BYTES_MAX)

    def add(self, entry: Entry) -> None:
        self._entries.append(entry)
        self._byte_count += entry.byte_count
        self._unsent.append(entry)

    def can_send(self) -> bool:
        return bool(self._unsent) and (not self._sent_count or self._may_overlap(self._unsent[0]))

    def take_batch(self) -> list[Entry]:
        """Removes the next operations that can be sent, if there are any."""
        batch: list[Entry] = []
        byte_count = 0
        is_alone = not self._sent_count
        while self._unsent:
            entry = self._unsent[0]
            byte_count += entry.byte_count
            if self._sent_count and not self.is_atomic:
                is_full = bool(batch) and (len(batch) == self._batch_size or byte_count > BYTES_MAX)
                if is_full or not (self._may_follow(entry) if is_alone else self._may_overlap(entry)):
                    break
            if not self._sent_count:
                self._sample = entry
            elif self._sample and not entry.has_kind_of(self._sample):
                self._sample = None
            if entry.name:
                self._sent.setdefault(entry.name, []).append(entry)
            self._sent_count += 1
            batch.append(self._unsent.popleft())
        return batch

    def _may_overlap(self, entry: Entry) -> bool:
        return self._sample is not None and entry.has_kind_of(self._sample) and not self._sent_on_object_of(entry)

    def _may_follow(self, entry: Entry) -> bool:
        """Whether an operation can join the only batch in flight.

        A repetition of the batch must not undo a later operation on an object. A create does not: it finds its object.
        """
        earlier = self._sent_on_object_of(entry)
        return not earlier or entry.action != "delete" and all(one.action == "create" for one in earlier)

    def _sent_on_object_of(self, entry: Entry) -> list[Entry]:
        return [sent for sent in self._sent.get(entry.name, ()) if entry.may_have_object_of(sent)]

    def finish(self, batch: list[Entry], outcomes: list[Outcome]) -> None:
        self._sent_count -= len(batch)
        for entry, outcome in zip(batch, outcomes, strict=True):
            entry.outcome = outcome
            if entry.name:
                self._sent[entry.name].remove(entry)
                if not self._sent[entry.name]:
                    del self._sent[entry.name]

    def take_outcomes(self) -> list[Outcome]:
        """Removes the operations before the first unfinished one."""
        outcomes = []
        while self._entries and (outcome := self._entries[0].outcome):
            self._byte_count -= self._entries.popleft().byte_count
            outcomes.append(outcome)
        return outcomes
