"""Finds the objects in the documents of a file."""

from collections.abc import Iterable, Iterator, Mapping
from typing import IO, Any

import yaml

from martlet.bulk.models import is_model
from martlet.bulk.operations import Manifest


class _Loader(yaml.SafeLoader):
    pass


def _binary_as_text(loader: _Loader, node: yaml.ScalarNode) -> str:
    """As in kubectl, the value is the decoded text. kubectl would replace the bytes that are not UTF-8."""
    try:
        return loader.construct_yaml_binary(node).decode()
    except UnicodeDecodeError:
        problem = "this `!!binary` value is not UTF-8 text: remove the tag to send it in base64"
        raise yaml.constructor.ConstructorError(problem=problem, problem_mark=node.start_mark) from None


_Loader.add_constructor("tag:yaml.org,2002:timestamp", lambda _, node: node.value)
_Loader.add_constructor("tag:yaml.org,2002:binary", _binary_as_text)


def load_yaml(source: str | bytes | IO[str] | IO[bytes]) -> Iterator[Any]:
    """Yields the documents of a text or a file.

    Unlike `yaml.safe_load_all`, it keeps times as they are written, and returns `!!binary` values as text.
    """
    return yaml.load_all(source, _Loader)


def objects_in(documents: Iterable[Manifest | None]) -> Iterator[Manifest]:
    """Skips empty documents, and replaces each list, such as a `List` or a `PodList`, with its items."""
    if isinstance(documents, Mapping | str) or is_model(documents):
        raise TypeError("pass a list of objects, even for one object")
    return _expanded(documents, {})


def is_list(document: Mapping[str, Any]) -> bool:
    """A custom kind can have such a name too, but its objects have names."""
    if not str(document.get("kind")).endswith("List") or "items" not in document:
        return False
    metadata = document.get("metadata")
    is_named = isinstance(metadata, Mapping) and bool(metadata.get("name") or metadata.get("generateName"))
    return isinstance(document["items"], list | None) and (document["kind"] == "List" or not is_named)


def _expanded(documents: Iterable[Manifest | None], defaults: Mapping[str, Any]) -> Iterator[Manifest]:
    for document in documents:
        if isinstance(document, Mapping) and is_list(document):
            # The API server leaves the kind out of the items of a PodList.
            kind = document["kind"].removesuffix("List")
            item_type = {"apiVersion": document.get("apiVersion"), "kind": kind} if kind else {}
            yield from _expanded(document["items"] or [], item_type)
        elif isinstance(document, Mapping) and defaults:
            yield {**defaults, **document}
        elif document is not None:
            yield document
