"""Connects the threads of a write: one feeds operations, one takes outcomes, and each batch in flight has one."""

import threading
from collections.abc import Iterable, Iterator

from martlet.bulk.batches import Entry, Window
from martlet.bulk.operations import Outcome
from martlet.bulk.sender import Sender


class Pipeline:
    """Sends operations whenever fewer than `batches_in_flight` batches are in flight."""

    def __init__(self, sender: Sender, window: Window, batches_in_flight: int) -> None:
        self._sender = sender
        self._window = window
        self._free_slots = self._slots = batches_in_flight
        lock = threading.Lock()
        self._changed = threading.Condition(lock)
        self._has_room = threading.Condition(lock)
        self._is_fed = False
        self._is_stopped = False
        #: Ends the write after the earlier operations.
        self._input_error: BaseException | None = None
        #: Ends the write after the batches in flight.
        self._failure: BaseException | None = None

    def feed(self, entries: Iterable[Entry]) -> None:
        """Returns after the last entry, or when the pipeline has stopped. `outcomes` raises the errors of `entries`."""
        try:
            for entry in entries:
                with self._changed:
                    while not self._is_stopped and not self._window.has_room():
                        self._has_room.wait()
                    if self._is_stopped:
                        return
                    self._window.add(entry)
                    if self._free_slots and not self._window.is_atomic and self._window.can_send():
                        self._changed.notify()
        except Exception as error:
            self._input_error = error
        except BaseException as interruption:
            self._input_error = interruption
            self.stop()
        finally:
            with self._changed:
                self._is_fed = True
                self._changed.notify()

    def outcomes(self) -> Iterator[Outcome]:
        """Yields the outcomes in order. Nothing is sent while the caller handles one."""
        try:
            while arrived := self._next_outcomes():
                yield from arrived
            if error := self._failure or self._input_error:
                raise error
        finally:
            self.stop()

    def stop(self) -> None:
        """Cancels the batches in flight."""
        with self._changed:
            self._is_stopped = True
            self._changed.notify()
            self._has_room.notify()
        self._sender.cancel()

    def _next_outcomes(self) -> list[Outcome]:
        """Returns none at the end."""
        with self._changed:
            while not self._is_stopped:
                if arrived := self._window.take_outcomes():
                    self._has_room.notify()
                    return arrived
                self._send()
                if self._free_slots == self._slots and (self._failure or self._is_fed):
                    break
                self._changed.wait()
            return []

    def _send(self) -> None:
        if self._failure or self._window.is_atomic and (not self._is_fed or self._input_error):
            return
        while self._free_slots and (batch := self._window.take_batch()):
            self._free_slots -= 1
            threading.Thread(target=self._execute, args=(batch,), daemon=True).start()

    def _execute(self, batch: list[Entry]) -> None:
        try:
            outcomes = self._sender.execute(batch)
            with self._changed:
                self._window.finish(batch, outcomes)
                self._free_slots += 1
                self._changed.notify()
        except BaseException as error:
            with self._changed:
                # After a stop, the error is the cancellation.
                if not self._failure and not self._is_stopped:
                    self._failure = error
                self._free_slots += 1
                self._changed.notify()
