"""Writes and their outcomes."""

import datetime
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import martlet.bulk.v1.bulk_pb2 as pb
from martlet.bulk.models import Model, fields_of, is_model

#: A Kubernetes object as in JSON, with `apiVersion`, `kind` and `metadata`, or a model of the official client.
Manifest = Mapping[str, Any] | Model


@dataclass(frozen=True)
class Target:
    """An existing object. `resource` is the plural name, such as `pods`."""

    api_version: str
    resource: str
    name: str
    namespace: str = ""
    subresource: str = ""


@dataclass(frozen=True)
class Create:
    """Creates an object. A repetition with the same user and `request_id` creates no second one, and gets code 200."""

    object: Manifest
    request_id: str = ""


@dataclass(frozen=True)
class Apply:
    """Server-side apply. With `force`, it takes over the fields of other managers."""

    object: Manifest
    force: bool = False


@dataclass(frozen=True)
class Update:
    """Replaces an object, or a subresource such as `status`."""

    object: Manifest
    subresource: str = ""


@dataclass(frozen=True)
class Patch:
    """Changes an object with a merge patch, a strategic merge patch or a JSON patch."""

    target: Target
    patch: Manifest | Sequence[Manifest]
    type: Literal["merge", "strategic", "json"] = "merge"


@dataclass(frozen=True)
class Delete:
    """Deletes an object. `uid` and `resource_version` are preconditions. Without one, a lost delete is not repeated."""

    target: Target
    uid: str = ""
    resource_version: str = ""
    propagation_policy: Literal["", "Background", "Foreground", "Orphan"] = ""
    grace_period_seconds: int | None = None


Operation = Create | Apply | Update | Patch | Delete


@dataclass(frozen=True)
class Outcome:
    """The result of the operation with this index. `code` is the HTTP status that the REST API would return.

    A create has code 200 if an earlier attempt has created its object, which may be deleted by now.
    Exactly one of `ok`, `rejected` and `unknown` is true.
    """

    index: int
    code: int
    reason: str = ""
    message: str = ""
    namespace: str = ""
    name: str = ""
    uid: str = ""
    resource_version: str = ""
    warnings: tuple[str, ...] = ()
    #: The operation may have taken effect, or may still do so. Its code is 504.
    unknown: bool = False

    @property
    def ok(self) -> bool:
        return 200 <= self.code < 300

    @property
    def rejected(self) -> bool:
        """The operation has no effect."""
        return not self.ok and not self.unknown


_PATCH_TYPES = {"merge": pb.PATCH_TYPE_MERGE, "strategic": pb.PATCH_TYPE_STRATEGIC_MERGE, "json": pb.PATCH_TYPE_JSON}


def encode(operation: Operation, index: int, run_id: str) -> pb.Operation:
    """Returns the message of an operation. A create without a request ID gets one from `run_id` and `index`."""
    message = pb.Operation(id=index)
    match operation:
        case Create():
            message.create.object = _json(operation.object)
            message.create.request_id = operation.request_id or f"{run_id}/{index}"
        case Apply():
            message.apply.object = _json(operation.object)
            message.apply.force = operation.force
        case Update():
            message.update.object = _json(operation.object)
            message.target.subresource = operation.subresource
        case Patch():
            if operation.type not in _PATCH_TYPES:
                raise ValueError(f"the patch type must be one of {', '.join(_PATCH_TYPES)}")
            message.target.CopyFrom(pb.Target(**vars(operation.target)))
            message.patch.CopyFrom(pb.Patch(type=_PATCH_TYPES[operation.type], patch=_json(operation.patch)))
        case Delete():
            message.target.CopyFrom(pb.Target(**vars(operation.target)))
            message.delete.CopyFrom(pb.Delete(
                uid=operation.uid, resource_version=operation.resource_version,
                propagation_policy=operation.propagation_policy, grace_period_seconds=operation.grace_period_seconds))
    return message


def decode(message: pb.Outcome) -> Outcome:
    return Outcome(message.id, message.code, message.reason, message.message, message.namespace, message.name,
                   message.uid, message.resource_version, tuple(message.warnings), message.effect == pb.EFFECT_UNKNOWN)


def _json(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":"), allow_nan=False, default=_plain).encode()


def _plain(value: object) -> object:
    """Converts models, and what YAML loaders return besides JSON's types."""
    if is_model(value):
        return fields_of(value)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, datetime.datetime) and value.tzinfo is None:
        raise TypeError(f"the time {value} has no time zone: add one, or read YAML with `martlet.bulk.load_yaml`")
    if isinstance(value, bytes):
        raise TypeError("bytes cannot be sent: pass text, or read YAML with `martlet.bulk.load_yaml`")
    if isinstance(value, datetime.date):
        return value.isoformat().replace("+00:00", "Z")
    raise TypeError(f"a value of type {type(value).__name__} cannot be part of a Kubernetes object")
