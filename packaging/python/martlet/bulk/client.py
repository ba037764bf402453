"""The client of the bulk service."""

from __future__ import annotations

import contextvars
import json
import os
import threading
import time
import uuid
import warnings
from collections.abc import Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Literal

import grpc

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk import kubeconfig as kubeconfigs
from martlet.bulk.batches import Window, entries
from martlet.bulk.connection import Backoff, Connection
from martlet.bulk.documents import objects_in
from martlet.bulk.errors import RejectedError, UnknownOutcomeError
from martlet.bulk.operations import Apply, Create, Manifest, Operation, Outcome
from martlet.bulk.pipeline import Pipeline
from martlet.bulk.selections import Change, Follower, Selection, Snapshot, request_fields
from martlet.bulk.sender import NewDefinitions, Sender

_BATCH_SIZE_MAX = 5000
#: A call that lasts this long was connected: gRPC gives up connecting after 20 seconds.
_CONNECTED_SECONDS = 30


class Client:
    """Writes, reads and follows objects. It reconnects, renews credentials and repeats calls by itself.

    Args:
        kubeconfig: The file to use. By default, it is found as Martlet's commands find it.
        context: The context to use instead of the current one.
        field_manager: The manager of the fields that this client writes.
        field_validation: What the server does with unknown fields. By default it rejects them, as with kubectl.
        batch_size: The maximum number of operations in one call.
        batches_in_flight: The maximum number of batches of one write that wait for their results.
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
        self._definitions = NewDefinitions()
        self._connection = Connection(config)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._connection.close()

    # Writing

    def create(self, objects: Iterable[Manifest | None], *, namespace: str | None = None, atomic: bool = False,
               dry_run: bool = False, run_id: str | None = None, first_index: int = 0) -> list[Outcome]:
        """Creates objects; see `write`. It skips empty documents, as from `load_yaml`, and expands each `List`."""
        return self.write(map(Create, objects_in(objects)), namespace=namespace, atomic=atomic, dry_run=dry_run,
                          run_id=run_id, first_index=first_index)

    def apply(self, objects: Iterable[Manifest | None], *, namespace: str | None = None, atomic: bool = False,
              dry_run: bool = False, force: bool = False) -> list[Outcome]:
        """Creates or changes objects with server-side apply; see `create` and `write`."""
        operations = (Apply(manifest, force) for manifest in objects_in(objects))
        return self.write(operations, namespace=namespace, atomic=atomic, dry_run=dry_run)

    def write(self, operations: Iterable[Operation], *, namespace: str | None = None, atomic: bool = False,
              dry_run: bool = False, run_id: str | None = None, first_index: int = 0) -> list[Outcome]:
        """Executes all operations as `submit` does, and returns their outcomes. Server warnings become Python warnings.

        The operations are iterated in the caller's thread.

        Raises:
            UnknownOutcomeError: Operations may or may not have taken effect.
            RejectedError: Operations were rejected. Unless `atomic` is set, the others have taken effect.
        """
        pipeline, run_id = self._begin(namespace, atomic, dry_run, run_id, first_index)
        with ThreadPoolExecutor(1) as collector:
            try:
                collected = collector.submit(lambda: list(pipeline.outcomes()))
                pipeline.feed(entries(operations, run_id, first_index))
                outcomes = collected.result()
            finally:
                pipeline.stop()
        for text in dict.fromkeys(text for outcome in outcomes for text in outcome.warnings):
            warnings.warn(text, stacklevel=2)
        if any(outcome.unknown for outcome in outcomes):
            raise UnknownOutcomeError(outcomes)
        if not all(outcome.ok for outcome in outcomes):
            raise RejectedError(outcomes)
        return outcomes

    def submit(self, operations: Iterable[Operation], *, namespace: str | None = None, atomic: bool = False,
               dry_run: bool = False, run_id: str | None = None, first_index: int = 0) -> Iterator[Outcome]:
        """Executes operations while the caller iterates, and yields their outcomes in the same order, as they arrive.

        It sends what it has whenever fewer than `batches_in_flight` batches are in flight. The operations are iterated
        in another thread, so they may wait for a queue.

        Operations take effect in their order. Only neighbors of one kind on different objects can overlap. A rejected
        operation raises nothing here. If a call fails or the caller stops early, the operations without an outcome may
        have taken effect. An iterator that is waiting then is not interrupted, and its next operation is dropped.

        Args:
            namespace: For objects that name none. By default, the context's.
            atomic: All operations are one batch, which takes effect completely or not at all. An owner reference
                without a `uid` can name an object that an earlier operation creates or applies.
            run_id: Makes the call resumable. If it is repeated with the same ID and the same operations, also by
                another process, no create takes effect twice. One that was done has code 200, or an unknown outcome if
                its object is long gone. Other operations need a new ID.
            first_index: The index of the first operation. To resume a run after an outcome, pass only the later
                operations, with the same `run_id` and that outcome's index plus one.
        """
        pipeline, run_id = self._begin(namespace, atomic, dry_run, run_id, first_index)
        prepared = entries(operations, run_id, first_index)
        threading.Thread(target=contextvars.copy_context().run, args=(pipeline.feed, prepared), daemon=True).start()
        yield from pipeline.outcomes()

    def _begin(self, namespace: str | None, atomic: bool, dry_run: bool, run_id: str | None,
               first_index: int) -> tuple[Pipeline, str]:
        """Returns the pipeline of a write, and the ID of its run."""
        if first_index < 0:
            raise ValueError("first_index must not be negative")
        settings = pb.Batch(
            defaults=pb.Target(namespace=namespace or self.namespace), encoding=pb.ENCODING_JSON, atomic=atomic,
            dry_run=dry_run, field_manager=self._field_manager, field_validation=self._field_validation,
            run_id=run_id or uuid.uuid4().hex, run_is_temporary=not run_id)
        sender = Sender(self._connection, settings, self._retry_seconds, self._definitions)
        window = Window(self._batch_size, self._batches_in_flight, atomic)
        return Pipeline(sender, window, self._batches_in_flight), settings.run_id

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
                    self._connection.was_reached = True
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
                    self._connection.was_reached = True
                    backoff.reset()
                    yield from follower.events(result)
            except grpc.RpcError as error:
                if end is not None and (error.code() == grpc.StatusCode.DEADLINE_EXCEEDED or time.monotonic() >= end):
                    raise TimeoutError(f"stopped following after {timeout} seconds") from None
                if time.monotonic() - began > _CONNECTED_SECONDS:
                    self._connection.was_reached = True
                    backoff.reset()
                if error.code() == grpc.StatusCode.OUT_OF_RANGE and follower.resource_version:
                    follower.resource_version = ""
                else:
                    self._connection.recover(error, backoff)
            finally:
                call.cancel()
