"""Sends batches, and repeats the operations that can still succeed and are safe to repeat."""

import math
import threading
import time
import uuid
from dataclasses import dataclass

import grpc

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.batches import Entry
from martlet.bulk.connection import Backoff, Connection, may_have_arrived
from martlet.bulk.errors import BulkError
from martlet.bulk.operations import Outcome, decode

#: How long the kinds of a new CustomResourceDefinition may still be unknown.
_DEFINITION_SECONDS = 10


@dataclass
class NewDefinitions:
    """When the client last wrote a CustomResourceDefinition."""

    written_at: float = -math.inf


@dataclass
class _Attempted:
    """An operation with what its attempts have shown."""

    message: pb.Operation
    #: Whether it is safe to send it again if it may have taken effect.
    is_repeatable: bool
    latest: Outcome | None = None
    cause: int = pb.CAUSE_UNSPECIFIED
    may_have_taken_effect: bool = False

    @property
    def may_be_sent(self) -> bool:
        return self.is_repeatable or not self.may_have_taken_effect

    @property
    def is_change(self) -> bool:
        """Whether only the mark of its delivery keeps it from taking effect twice."""
        return self.message.WhichOneof("action") in ("update", "patch", "apply")


class Sender:
    """For the batches of one write, each in a thread of its own. `settings` has their fields except the operations."""

    def __init__(self, connection: Connection, settings: pb.Batch, retry_seconds: float,
                 definitions: NewDefinitions) -> None:
        self._connection = connection
        self._settings = settings
        self._retry_seconds = retry_seconds
        self._definitions = definitions
        self._lock = threading.Lock()
        self._calls: list[grpc.Future] = []
        self._is_cancelled = False

    def execute(self, batch: list[Entry]) -> list[Outcome]:
        sendable = [entry for entry in batch if not entry.rejection]
        if self._settings.atomic and len(sendable) < len(batch):
            return [entry.rejection or _failed_dependency(entry.message.id) for entry in batch]
        outcomes = iter(self._send(sendable) if sendable else [])
        return [entry.rejection or next(outcomes) for entry in batch]

    def _send(self, batch: list[Entry]) -> list[Outcome]:
        is_unsafe_as_whole = self._settings.atomic and any(self._is_unsafe(entry.message) for entry in batch)
        attempted = [_Attempted(one.message, not (is_unsafe_as_whole or self._is_unsafe(one.message))) for one in batch]
        pending = attempted
        backoff = Backoff(self._retry_seconds)
        has_definition = not self._settings.dry_run and any(one.kind == "CustomResourceDefinition" for one in batch)
        if has_definition and not self._settings.atomic:
            # A server up to 0.5.0 does not wait for it before the other operations.
            self._definitions.written_at = time.monotonic()
        # A repeated operation must not see later ones either.
        needs_delivery = (self._settings.atomic or any(one.is_change for one in attempted)
                          or any(not entry.has_kind_of(batch[0]) for entry in batch))
        delivery_id = ""
        while True:
            sent_at = time.monotonic()
            if needs_delivery and not delivery_id:
                delivery_id = uuid.uuid4().hex
            try:
                result = self._call(pending, delivery_id)
            except grpc.RpcError as error:
                if may_have_arrived(error) and not self._settings.dry_run:
                    for one in pending:
                        one.may_have_taken_effect = True
                        one.latest = _unknown(one.message.id, error.details() or "the connection was lost")
                    pending = [one for one in pending if one.may_be_sent]
                if error.code() == grpc.StatusCode.UNIMPLEMENTED and _has_doubtful(pending):
                    # Another connection may reach a member that is upgraded.
                    if not backoff.wait():
                        break
                    self._connection.reopen()
                    continue
                # Even an empty batch is sent, so that no other batch takes this place before the server is back.
                self._connection.recover(error, backoff)
                continue
            self._connection.was_reached = True
            pending, delay = self._record(result, pending, sent_at)
            # The server does not record the rejection of an atomic batch.
            if not self._settings.atomic and not _has_doubtful_change(pending):
                delivery_id = ""
            if not pending or not backoff.wait(delay):
                break
        if has_definition:
            self._definitions.written_at = time.monotonic()
        return [self._outcome(one) for one in attempted]

    def cancel(self) -> None:
        with self._lock:
            self._is_cancelled = True
            for call in self._calls:
                call.cancel()

    def _is_unsafe(self, message: pb.Operation) -> bool:
        """A JSON patch may append to a list. A delete may find a new object, also one that its atomic batch creates."""
        is_pinned = bool(message.delete.uid or message.delete.resource_version) and not self._settings.atomic
        is_unsafe = message.patch.type == pb.PATCH_TYPE_JSON or message.HasField("delete") and not is_pinned
        return is_unsafe and not self._settings.dry_run

    def _call(self, operations: list[_Attempted], delivery_id: str) -> pb.BatchResult:
        request = pb.Batch(operations=[one.message for one in operations], delivery_id=delivery_id)
        request.MergeFrom(self._settings)
        try:
            return self._invoke(self._connection.stub.WriteOnce, request)
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNIMPLEMENTED or _has_doubtful(operations):
                raise
        # A server up to 0.5.0 does not record its writes, so nobody could recognize their repetitions.
        has_create = any(one.message.HasField("create") for one in operations)
        if has_create and not self._settings.run_is_temporary and not self._settings.dry_run:
            # This fails at a server without the service.
            self._invoke(self._connection.stub.Write, pb.Batch())
            raise BulkError("the server cannot resume a run without creating objects twice: upgrade all its members "
                            "beyond 0.5.0, or omit `run_id`", grpc.StatusCode.UNIMPLEMENTED.name)
        for one in operations:
            one.is_repeatable = False
        return self._invoke(self._connection.stub.Write, request)

    def _invoke(self, method: grpc.UnaryUnaryMultiCallable, request: pb.Batch) -> pb.BatchResult:
        with self._lock:
            if self._is_cancelled:
                raise grpc.FutureCancelledError()
            call = method.future(request, metadata=self._connection.metadata)
            self._calls.append(call)
        try:
            return call.result()
        finally:
            with self._lock:
                self._calls.remove(call)

    def _record(self, result: pb.BatchResult, sent: list[_Attempted], sent_at: float) -> tuple[list[_Attempted], int]:
        """Notes the outcomes of an attempt. Returns the operations to send again, and the seconds to wait before."""
        by_id = {outcome.id: outcome for outcome in result.outcomes}
        again: list[_Attempted] = []
        delay = 0
        for one in sent:
            outcome = by_id.get(one.message.id)
            if outcome is None:
                raise BulkError(f"the server sent no outcome for operation {one.message.id}")
            one.latest = decode(outcome)
            if one.latest.ok:
                continue
            one.cause = outcome.cause
            if not self._settings.dry_run and one.latest.unknown:
                one.may_have_taken_effect = True
            # A rejection may be due to an earlier operation that is still to be done.
            is_due = self._is_early(outcome, sent_at) or again and one.latest.rejected
            if is_due and one.may_be_sent:
                again.append(one)
                delay = max(delay, outcome.retry_after_seconds)
        if again and self._settings.atomic:
            return sent, delay
        if _has_doubtful_change(again):
            # The delivery continues, and its rejections stay.
            again = [one for one in again if self._is_early(by_id[one.message.id], sent_at)]
        return again, delay

    def _is_early(self, outcome: pb.Outcome, sent_at: float) -> bool:
        """Whether an operation may succeed later, and is safe to send again."""
        if outcome.cause == pb.CAUSE_UNKNOWN_KIND:
            return sent_at < self._definitions.written_at + _DEFINITION_SECONDS
        return bool(outcome.retry_after_seconds > 0 or outcome.code == 429)

    def _outcome(self, attempted: _Attempted) -> Outcome:
        """Corrects a rejection, which an earlier attempt may have caused or may outlast.

        The object of an earlier create may also be deleted by now, and webhooks, policies and schemas may have changed.
        """
        outcome = attempted.latest
        assert outcome is not None
        if not attempted.may_have_taken_effect or not outcome.rejected:
            return outcome
        # A webhook can deny with any code.
        is_gone = outcome.code == 404 and attempted.cause != pb.CAUSE_WEBHOOK
        if is_gone and attempted.message.HasField("delete") and not self._settings.atomic:
            return Outcome(outcome.index, 200)
        return _unknown(outcome.index, outcome.message)


def _has_doubtful(operations: list[_Attempted]) -> bool:
    return any(one.may_have_taken_effect for one in operations)


def _has_doubtful_change(operations: list[_Attempted]) -> bool:
    return any(one.may_have_taken_effect and one.is_change for one in operations)


def _failed_dependency(index: int) -> Outcome:
    return Outcome(index, 424, "", "nothing was done, as another operation of the atomic batch was refused")


def _unknown(index: int, cause: str) -> Outcome:
    return Outcome(index, 504, "Timeout", f"the operation may have taken effect: {cause}", unknown=True)
