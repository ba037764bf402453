"""Divides operations into batches that the server may execute in any order, and that can be repeated."""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.documents import is_list
from martlet.bulk.models import fields_of, is_model, manifest_of
from martlet.bulk.operations import Delete, Operation, Outcome, Patch, encode
from martlet.bulk.prerequisites import Order, Prerequisite, find_prerequisite

#: A quarter of the server's limit for a message.
BYTES_MAX = 1 << 20
#: Leaves room in a message for the other fields of a batch.
_OPERATION_BYTES_MAX = 4 * BYTES_MAX - 4096


@dataclass(eq=False)
class Entry:
    """An operation, ready to be sent."""

    message: pb.Operation
    #: Empty for an operation with a target.
    kind: str
    #: Empty if the operation names none.
    namespace: str
    name: str
    #: None for a kind that admission does not read.
    prerequisite: Prerequisite | None = None
    #: The outcome of an operation that cannot be sent.
    rejection: Outcome | None = None
    awaited_count: int = 0
    followers: list["Entry"] = field(default_factory=list)
    outcome: Outcome | None = None

    def __post_init__(self) -> None:
        self.byte_count: int = self.message.ByteSize()
        #: A subresource, such as the status, is no prerequisite.
        self.role = None if self.prerequisite and self.message.target.subresource else self.prerequisite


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
        return Entry(message, "", target.namespace, target.name, find_prerequisite(target.api_version, target.resource))
    assert isinstance(operation.object, Mapping)
    # The server rejects malformed metadata with a better message.
    metadata = operation.object.get("metadata")
    metadata = fields_of(metadata) if is_model(metadata) else metadata
    metadata = metadata if isinstance(metadata, Mapping) else {}
    kind = str(operation.object.get("kind"))
    return Entry(message, kind, str(metadata.get("namespace") or ""), str(metadata.get("name") or ""),
                 find_prerequisite(str(operation.object.get("apiVersion")), kind))


def _check(manifest: object) -> None:
    if manifest is None or isinstance(manifest, Mapping) and is_list(manifest):
        raise TypeError("its object is an empty document or a list: pass the documents to `create` or `apply` instead")
    if not isinstance(manifest, Mapping):
        raise TypeError(f"its object is a {type(manifest).__name__}, not a dict or a model")
    if "api_version" in manifest and "apiVersion" not in manifest:
        raise TypeError("its object has Python's field names, such as `api_version`: pass the model itself, not the "
                        "result of its `to_dict()`")


def _rejected(outcome: Outcome) -> Entry:
    return Entry(pb.Operation(id=outcome.index), "", "", "", rejection=outcome)


class Window:
    """The operations whose outcomes are not yielded yet. It decides which of them can be sent.

    An operation waits for the earlier ones on its object and on its prerequisites, so that those in flight can be
    repeated in any order. `namespace` is that of the operations that name none.
    """

    def __init__(self, batch_size: int, batches_in_flight: int, is_atomic: bool, namespace: str) -> None:
        self.is_atomic = is_atomic
        self._namespace = namespace
        self._batch_size = batch_size
        # With one more, a batch is ready when another one is finished.
        self._batches_max = batches_in_flight + 1
        self._entries: deque[Entry] = deque()
        self._byte_count = 0
        self._ready: deque[Entry] = deque()
        #: The last unfinished operation on each object, by prerequisite and name, and then by namespace.
        self._last: dict[tuple[Prerequisite | None, str], dict[str, Entry]] = {}
        self._order: Order[Entry] = Order()

    def has_room(self) -> bool:
        if self.is_atomic or not self._entries:
            return True
        return (len(self._entries) < self._batches_max * self._batch_size
                and self._byte_count < self._batches_max * BYTES_MAX)

    def add(self, entry: Entry) -> None:
        self._entries.append(entry)
        self._byte_count += entry.byte_count
        if entry.name and not self.is_atomic:
            self._await_namesakes(entry)
        if not self.is_atomic:
            may_go_ahead = not entry.awaited_count and entry.message.WhichOneof("action") in ("create", "apply")
            entry.awaited_count += self._order.add(entry, entry.role, entry.namespace or self._namespace, may_go_ahead)
        if entry.awaited_count == 0:
            self._ready.append(entry)

    def _await_namesakes(self, entry: Entry) -> None:
        """Only the server knows the resources of other kinds than prerequisites, and whether they have namespaces."""
        namesakes = self._last.setdefault((entry.prerequisite, entry.name), {})
        if entry.namespace:
            awaited = [namesakes[namespace] for namespace in (entry.namespace, "") if namespace in namesakes]
        else:
            awaited = list(namesakes.values())
            namesakes.clear()
        for earlier in awaited:
            earlier.followers.append(entry)
        entry.awaited_count = len(awaited)
        namesakes[entry.namespace] = entry

    def take_batch(self) -> list[Entry]:
        """Removes operations that are ready, if there are any."""
        batch: list[Entry] = []
        byte_count = 0
        while self._ready:
            byte_count += self._ready[0].byte_count
            if batch and not self.is_atomic and (len(batch) == self._batch_size or byte_count > BYTES_MAX):
                break
            batch.append(self._ready.popleft())
        return batch

    def finish(self, batch: list[Entry], outcomes: list[Outcome]) -> None:
        for entry, outcome in zip(batch, outcomes, strict=True):
            entry.outcome = outcome
            if self.is_atomic:
                continue
            for follower in entry.followers + self._order.finish(entry.role, entry.namespace or self._namespace):
                follower.awaited_count -= 1
                if follower.awaited_count == 0:
                    self._ready.append(follower)
            namesakes = self._last.get((entry.prerequisite, entry.name), {})
            if namesakes.get(entry.namespace) is entry:
                del namesakes[entry.namespace]
                if not namesakes:
                    del self._last[entry.prerequisite, entry.name]

    def take_outcomes(self) -> list[Outcome]:
        """Removes the operations before the first unfinished one."""
        outcomes = []
        while self._entries and (outcome := self._entries[0].outcome):
            self._byte_count -= self._entries.popleft().byte_count
            outcomes.append(outcome)
        return outcomes
