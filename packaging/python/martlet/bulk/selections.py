"""What is read and followed, and the results."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import martlet.bulk.v1.bulk_pb2 as pb


@dataclass(frozen=True)
class Selection:
    """Objects of one resource, such as `Selection("apps/v1", "deployments")`. Without a namespace, all namespaces."""

    api_version: str
    resource: str
    namespace: str = ""
    names: Sequence[str] = ()
    label_selector: str = ""
    field_selector: str = ""


@dataclass(frozen=True)
class Snapshot:
    """All selected objects. `follow` can continue from `resource_version`."""

    objects: list[dict[str, Any]]
    resource_version: str


@dataclass(frozen=True)
class Change:
    """A change of an object. Continuing from `resource_version` yields the next change."""

    type: Literal["ADDED", "MODIFIED", "DELETED"]
    object: dict[str, Any]
    resource_version: str


_TYPES: dict[int, Literal["ADDED", "MODIFIED", "DELETED"]] = {
    pb.Change.KIND_ADDED: "ADDED", pb.Change.KIND_MODIFIED: "MODIFIED", pb.Change.KIND_DELETED: "DELETED"}


def request_fields(selections: Sequence[Selection], resource_version: str) -> dict[str, Any]:
    """Returns the fields of a ReadRequest or a FollowRequest."""
    messages = []
    for selection in selections:
        if isinstance(selection.names, str):
            raise TypeError(f"names takes a list, such as {[selection.names]!r}")
        target = pb.Target(api_version=selection.api_version, resource=selection.resource,
                           namespace=selection.namespace)
        messages.append(pb.Selection(target=target, names=selection.names, label_selector=selection.label_selector,
                                     field_selector=selection.field_selector))
    return {"selections": messages, "encoding": pb.ENCODING_JSON, "view": pb.VIEW_OBJECT,
            "resource_version": resource_version}


class Follower:
    """Turns the results of Follow calls into a snapshot and changes, and keeps the position for the next call."""

    def __init__(self, resource_version: str) -> None:
        #: Empty until the first list is complete, so that an interrupted list starts again.
        self.resource_version = resource_version
        self._listed: dict[tuple[int, str, str], bytes] = {}

    def begin_call(self) -> None:
        self._listed = {}

    def events(self, result: pb.FollowResult) -> Iterator[Snapshot | Change]:
        if not self.resource_version:
            yield from self._list(result)
            return
        for change, position in zip(result.changes, self._positions(result), strict=True):
            yield Change(_TYPES[change.kind], json.loads(change.object.object), position)
        self.resource_version = result.resource_version

    def _positions(self, result: pb.FollowResult) -> list[str]:
        """The position after a change is the revision before the later ones."""
        if not result.resource_version.isdecimal():
            # A server of version 0.5 has a position for each selection, and only after the last change.
            return ([self.resource_version] * len(result.changes) + [result.resource_version])[1:]
        position = int(result.resource_version)
        positions = []
        for change in reversed(result.changes):
            positions.append(str(position))
            position = min(position, int(change.object.resource_version) - 1)
        return positions[::-1]

    def _list(self, result: pb.FollowResult) -> Iterator[Snapshot]:
        for change in result.changes:
            key = (change.object.selection, change.object.namespace, change.object.name)
            if change.kind == pb.Change.KIND_DELETED:
                self._listed.pop(key, None)
            else:
                self._listed[key] = change.object.object
        if result.initial_list_complete:
            self.resource_version = result.resource_version
            objects = [json.loads(text) for text in self._listed.values()]
            self._listed = {}
            yield Snapshot(objects, self.resource_version)
