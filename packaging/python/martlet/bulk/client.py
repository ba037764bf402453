"""The client of the bulk service."""

from __future__ import annotations

import dataclasses
import json
import math
import os
import time
import uuid
import warnings
from collections import deque
from collections.abc import Generator, Iterable, Iterator, Mapping
from typing import Literal

import grpc

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk import kubeconfig as kubeconfigs
from martlet.bulk.batches import Batch, Entry, batches, entries
from martlet.bulk.connection import Backoff, Connection
from martlet.bulk.errors import RejectedError
from martlet.bulk.models import is_model
from martlet.bulk.operations import Apply, Create, Delete, Manifest, Operation, Outcome, decode
from martlet.bulk.selections import Change, Follower, Selection, Snapshot, request_fields

_BATCH_SIZE_MAX = 5000
#: How long the kinds of a new CustomResourceDefinition may still be unknown.
_DEFINITION_SECONDS = 10
#: A call that lasts this long was connected: gRPC gives up connecting after 20 seconds.
_CONNECTED_SECONDS = 30


@dataclasses.dataclass(frozen=True)
class _Call:
    """An attempt to execute operations."""

    entries: list[Entry]
    future: grpc.Future
    sent_at: float


class Client:
    """Writes, reads and follows objects. It reconnects, renews credentials and repeats calls by itself.

    Args:
        kubeconfig: The file to use. By default, it is found as Martlet's commands find it.
        context: The context to use instead of the current one.
        field_manager: The manager of the fields that this client writes.
        field_validation: What the server does with unknown fields. By default it rejects them, as with kubectl.
        batch_size: The maximum number of operations in one call.
        batches_in_flight: How many batches are sent before the result of the first is awaited.
        retry_seconds: How long to repeat a call while the server is unavailable or asks for a retry.
    """

    def __init__(self, kubeconfig: str | os.PathLike[str] | None = None, *, context: str | None = None,
                 field_manager: str = "martlet-python",
                 field_validation: Literal["Strict", "Warn", "Ignore"] = "Strict", batch_size: int = 500,
                 batches_in_flight: int = 4, retry_seconds: float = 60) -> None:
        if batches_in_flight < 1:
            raise ValueError("batches_in_flight must be at least 1")
        if not 1 <= batch_size <= _BATCH_SIZE_MAX:
            raise ValueError(f"batch_size must be from 1 to {_BATCH_SIZE_MAX}")
        config = kubeconfigs.load(kubeconfig, context)
        #: Of written objects that name none.
        self.namespace = config.namespace
        self._field_manager = field_manager
        self._field_validation = field_validation
        self._batch_size = batch_size
        self._batches_in_flight = batches_in_flight
        self._retry_seconds = retry_seconds
        self._definition_written_at = -math.inf
        self._connection = Connection(config)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._connection.close()

    # Writing

    def create(self, objects: Iterable[Manifest], *, namespace: str | None = None, atomic: bool = False,
               dry_run: bool = False, run_id: str | None = None) -> list[Outcome]:
        """Creates objects; see `write`."""
        return self.write(map(Create, _many(objects)), namespace=namespace, atomic=atomic, dry_run=dry_run,
                          run_id=run_id)

    def apply(self, objects: Iterable[Manifest], *, namespace: str | None = None, atomic: bool = False,
              dry_run: bool = False, force: bool = False) -> list[Outcome]:
        """Creates or changes objects with server-side apply; see `write`."""
        operations = (Apply(manifest, force) for manifest in _many(objects))
        return self.write(operations, namespace=namespace, atomic=atomic, dry_run=dry_run)

    def write(self, operations: Iterable[Operation], *, namespace: str | None = None, atomic: bool = False,
              dry_run: bool = False, run_id: str | None = None) -> list[Outcome]:
        """Executes all operations as `submit` does, and returns their outcomes. Server warnings become Python warnings.

        Raises:
            RejectedError: Operations were rejected. Unless `atomic` is set, the others have taken effect.
        """
        outcomes = list(self.submit(operations, namespace=namespace, atomic=atomic, dry_run=dry_run, run_id=run_id))
        for text in dict.fromkeys(text for outcome in outcomes for text in outcome.warnings):
            warnings.warn(text, stacklevel=2)
        if not all(outcome.ok for outcome in outcomes):
            raise RejectedError(outcomes)
        return outcomes

    def submit(self, operations: Iterable[Operation], *, namespace: str | None = None, atomic: bool = False,
               dry_run: bool = False, run_id: str | None = None) -> Iterator[Outcome]:
        """Executes operations in batches while the caller iterates, and yields their outcomes in the same order.

        Operations on one object take effect in order. Namespaces and CustomResourceDefinitions take effect before the
        operations that follow them. A rejected operation raises nothing here. If a call fails or the caller stops
        early, the batches in flight are cancelled, and may have partly taken effect.

        Args:
            namespace: For objects that name none. By default, the context's.
            atomic: All operations are one batch, which takes effect completely or not at all.
            run_id: Makes the call resumable. If it is repeated with the same ID and the same operations, also by
                another process, objects that it has already created count as successes.
        """
        namespace = namespace or self.namespace
        settings = pb.Batch(
            defaults=pb.Target(namespace=namespace), encoding=pb.ENCODING_JSON, atomic=atomic, dry_run=dry_run,
            field_manager=self._field_manager, field_validation=self._field_validation)
        prepared = entries(operations, namespace, run_id or uuid.uuid4().hex)
        yield from self._pipeline(batches(prepared, self._batch_size, atomic), settings)

    def _pipeline(self, source: Iterator[Batch], settings: pb.Batch) -> Iterator[Outcome]:
        """Only first attempts overlap. A batch is retried when it is the oldest, so this needs no threads."""
        in_flight: deque[tuple[Batch, _Call]] = deque()

        def finish_oldest() -> list[Outcome]:
            outcomes = self._finish(in_flight[0][1], settings)
            in_flight.popleft()
            return outcomes

        try:
            while True:
                try:
                    batch = next(source, None)
                except Exception:
                    # The caller's operations have raised it. What was sent before is not left half done.
                    while in_flight:
                        yield from finish_oldest()
                    raise
                if batch is None:
                    break
                while not all(earlier.can_overlap(batch) for earlier, _ in in_flight):
                    yield from finish_oldest()
                in_flight.append((batch, self._send(batch.entries, settings)))
                while in_flight and (len(in_flight) >= self._batches_in_flight or in_flight[0][1].future.done()):
                    yield from finish_oldest()
            while in_flight:
                yield from finish_oldest()
        finally:
            for _, call in in_flight:
                call.future.cancel()

    def _send(self, batch: list[Entry], settings: pb.Batch) -> _Call:
        request = pb.Batch(operations=[entry.message for entry in batch])
        request.MergeFrom(settings)
        future = self._connection.stub.Write.future(request, metadata=self._connection.metadata)
        return _Call(batch, future, time.monotonic())

    def _finish(self, call: _Call, settings: pb.Batch) -> list[Outcome]:
        """Waits for a batch, and repeats those of its operations that the server could not execute yet."""
        outcomes: dict[int, Outcome] = {}
        backoff = Backoff(self._retry_seconds)
        batch = call.entries
        may_have_arrived = False
        while True:
            try:
                result = call.future.result()
            except grpc.RpcError as error:
                self._connection.recover(error, backoff, is_repeatable=all(one.is_repeatable for one in call.entries))
                may_have_arrived |= error.code() == grpc.StatusCode.UNAVAILABLE
                call = self._send(call.entries, settings)
                continue
            self._connection.has_responded = True
            outcomes.update((message.id, decode(message)) for message in result.outcomes)
            delays = {one.id: one.retry_after_seconds for one in result.outcomes if self._is_early(one, call.sent_at)}
            if not delays or not backoff.wait(max(delays.values())):
                break
            call = self._send([one for one in call.entries if settings.atomic or one.message.id in delays], settings)
        if not settings.dry_run and any(entry.kind == "CustomResourceDefinition" for entry in batch):
            self._definition_written_at = time.monotonic()
        found = [outcomes[entry.message.id] for entry in batch]
        if may_have_arrived and not settings.atomic:
            return [_after_repetition(entry, outcome) for entry, outcome in zip(batch, found, strict=True)]
        return found

    def _is_early(self, outcome: pb.Outcome, sent_at: float) -> bool:
        """Whether an operation had no effect, and may succeed later."""
        if outcome.code == 404 and outcome.message.startswith("no matches for kind"):
            return sent_at < self._definition_written_at + _DEFINITION_SECONDS
        # After a timeout, it is not known whether the operation took effect.
        return bool(outcome.code != 504 and (outcome.retry_after_seconds > 0 or outcome.code == 429))

    # Reading

    def read(self, *selections: Selection) -> Snapshot:
        """Returns the selected objects, all at one revision."""
        request = pb.ReadRequest(**request_fields(selections, ""))
        backoff = Backoff(self._retry_seconds)
        while True:
            objects = []
            resource_version = ""
            try:
                for result in self._connection.stub.Read(request, metadata=self._connection.metadata):
                    self._connection.has_responded = True
                    objects += [json.loads(found.object) for found in result.objects]
                    resource_version = result.resource_version
                return Snapshot(objects, resource_version)
            except grpc.RpcError as error:
                self._connection.recover(error, backoff)

    def follow(self, *selections: Selection, resource_version: str = "",
               timeout: float | None = None) -> Generator[Snapshot | Change, None, None]:
        """Yields a snapshot of the selected objects and then their changes, across lost connections.

        If changes were compacted before the client received them, it yields another snapshot, which replaces all that
        came before.

        Args:
            resource_version: Of an earlier snapshot or change with the same selections. Only later changes are yielded.
            timeout: Seconds after which TimeoutError is raised. By default, it never is.
        """
        end = None if timeout is None else time.monotonic() + timeout
        follower = Follower(resource_version)
        backoff = Backoff(self._retry_seconds)
        while True:
            began = time.monotonic()
            follower.begin_call()
            call = self._connection.stub.Follow(
                pb.FollowRequest(**request_fields(selections, follower.resource_version)),
                metadata=self._connection.metadata, timeout=None if end is None else end - began)
            try:
                for result in call:
                    self._connection.has_responded = True
                    backoff.reset()
                    yield from follower.events(result)
            except grpc.RpcError as error:
                if end is not None and (error.code() == grpc.StatusCode.DEADLINE_EXCEEDED or time.monotonic() >= end):
                    raise TimeoutError(f"stopped following after {timeout} seconds") from None
                if time.monotonic() - began > _CONNECTED_SECONDS:
                    self._connection.has_responded = True
                    backoff.reset()
                if error.code() == grpc.StatusCode.OUT_OF_RANGE and follower.resource_version:
                    follower.resource_version = ""
                else:
                    self._connection.recover(error, backoff)
            finally:
                call.cancel()


def _many(objects: Iterable[Manifest]) -> Iterable[Manifest]:
    if isinstance(objects, Mapping | str) or is_model(objects):
        raise TypeError("pass a list of objects, even for one object")
    return objects


def _after_repetition(entry: Entry, outcome: Outcome) -> Outcome:
    """An object that a repeated deletion does not find may have been deleted by the first attempt."""
    if isinstance(entry.operation, Delete) and outcome.code == 404:
        return dataclasses.replace(outcome, code=200, reason="", message="")
    return outcome
