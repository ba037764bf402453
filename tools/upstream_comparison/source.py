"""Reads lists from source files. A list that is absent or empty is an error."""

import dataclasses
import pathlib
import re

#: The entries of one section, by name. The value has the properties that must be equal on both sides.
Entries = dict[str, str]


class SourceError(Exception):
    """A source tree does not have what a reader expects. The message includes the remedy."""


def not_found(what: str, path: pathlib.Path) -> SourceError:
    return SourceError(
        f"found no {what} in {path}: use a complete source tree, or adapt tools/upstream_comparison to its new layout"
    )


def read(path: pathlib.Path, what: str) -> str:
    if not path.is_file():
        raise not_found(what, path)
    return path.read_text(encoding="utf-8", errors="replace")


def search(pattern: str, path: pathlib.Path, what: str) -> str:
    """Returns the first group of the first match in a file."""
    match = re.search(pattern, read(path, what))
    if not match:
        raise not_found(what, path)
    return match[1]


def required(entries: Entries, what: str, path: pathlib.Path) -> Entries:
    if not entries:
        raise not_found(what, path)
    return entries


def describe_gate(stage: str, is_on: bool, is_locked: bool) -> str:
    return f"{stage} {'on' if is_on else 'off'}{' locked' if is_locked else ''}"


@dataclasses.dataclass(frozen=True)
class Field:
    #: The declaration without name and packages, such as `repeated Container = 2`.
    description: str
    #: The type with its package, such as `core.v1.Container`. For a map, the type of the values.
    type: str


#: The fields of each message, by names such as `core.v1.Pod`.
Messages = dict[str, dict[str, Field]]

FIELD = re.compile(r"(?m)^\s*(?:optional|required|(repeated)|(map)<\w+,)\s*([\w.]+)>?\s+(\w+)\s*=\s*(\d+)")


def message_bodies(path: pathlib.Path) -> dict[str, str]:
    """Returns the text of each message in a .proto file, without comments."""
    text = re.sub(r"(?m)^\s*//.*", "", read(path, "messages"))
    bodies = dict(re.findall(r"(?ms)^message (\w+) \{(\}|.*?^\})", text))
    return required(bodies, "messages", path)


def messages(path: pathlib.Path, package: str) -> Messages:
    result: Messages = {}
    for message, body in message_bodies(path).items():
        fields = result[f"{package}.{message}"] = {}
        for repeated, is_map, type_name, name, number in FIELD.findall(body):
            parts = type_name.split(".")
            qualified = ".".join(parts[-3:]) if len(parts) > 1 else f"{package}.{type_name}"
            fields[name] = Field(f"{repeated or is_map} {parts[-1]} = {number}".strip(), qualified)
    if not any(result.values()):
        raise not_found("fields", path)
    return result
