"""Compares Martlet with two source trees of Kubernetes."""

import dataclasses
import pathlib
import re
import tomllib
from typing import Any

from . import components, martlet
from .kubernetes import API, OTHER_PACKAGES, Tree
from .source import Entries, Messages, SourceError, not_found, read

DIRECTORIES = "tools/upstream_comparison/directories.toml"
EXPLANATIONS = "tools/upstream_comparison/explanations.toml"
SECTIONS = ("resources", "subresources", "fields", "gates", "plugins", "filters", "flags", "directories")
GENERATED = re.compile(r"zz_generated.*|.*\.pb\.go|types_swagger_doc_generated\.go|doc\.go")


@dataclasses.dataclass(frozen=True)
class Difference:
    section: str
    name: str
    #: `missing`, `removed`, `changed`, or `stale` for an explanation without a difference.
    change: str
    #: The entry's properties on each side. None if that side lacks the entry, or was not read.
    martlet: str | None = None
    old: str | None = None
    new: str | None = None
    reason: str | None = None


@dataclasses.dataclass(frozen=True)
class Report:
    #: The number of NEW's entries in each section that was compared.
    compared: dict[str, int]
    not_compared: list[str]
    unexplained: list[Difference]
    explained: list[Difference]
    #: For each of Martlet's directories, the files that are `added`, `removed` or `changed` in NEW.
    changed_files: dict[str, dict[str, str]]


def load(path: pathlib.Path) -> dict[str, Any]:
    try:
        return tomllib.loads(read(path, "table"))
    except tomllib.TOMLDecodeError as error:
        raise SourceError(f"{path} is not valid TOML: correct it ({error})") from None


def explanations(path: pathlib.Path) -> dict[tuple[str, str, str], str]:
    """Returns the reasons by section, name and change."""
    result: dict[tuple[str, str, str], str] = {}
    for section, groups in load(path).items():
        for group in groups:
            if section not in SECTIONS or set(group) != {"change", "reason", "names"} or not group["reason"]:
                raise SourceError(f"{path} has an invalid [[{section}]]: name a section, and set change, reason, names")
            result |= {(section, name, group["change"]): group["reason"] for name in group["names"]}
    return result


def inventory(tree: Tree, ours: dict[str, Entries], our_messages: Messages) -> dict[str, Entries]:
    """Returns the sections that the tree has. The fields and subresources of a missing resource are left out."""
    sections = {"resources": tree.resources(), "fields": tree.fields(our_messages)}
    if tree.is_full:
        sections["subresources"] = tree.subresources(ours["resources"])
        sections |= components.inventory(tree.root)
        sections["directories"] = {path: "" for path in ours["directories"] if tree.path(path).exists()}
    return sections


def changed_files(old: Tree, new: Tree, path: str) -> dict[str, str]:
    def contents(tree: Tree) -> dict[str, bytes]:
        base = tree.path(path)
        files = (file for file in components.go_files(base) if not GENERATED.fullmatch(file.name))
        return {str(path / file.relative_to(base)): file.read_bytes() for file in files}

    before = contents(old)
    after = contents(new)
    return {
        name: "added" if name not in before else "removed" if name not in after else "changed"
        for name in sorted(before.keys() | after.keys())
        if before.get(name) != after.get(name)
    }


def changes_by_directory(old: Tree, new: Tree, directories: dict[str, list[str]]) -> dict[str, dict[str, str]]:
    """A changed file belongs to the directories that name the longest path to it."""
    paths = {path for each in directories.values() for path in each}
    if not (old.is_full and new.is_full):
        paths = {path for path in paths if pathlib.PurePath(path).is_relative_to(API)}
    changes: dict[str, tuple[str, str]] = {}
    for path in sorted(paths, key=len):
        changes |= {name: (path, change) for name, change in changed_files(old, new, path).items()}
    result = {
        directory: {name: change for name, (path, change) in sorted(changes.items()) if path in own}
        for directory, own in directories.items()
    }
    return {directory: files for directory, files in result.items() if files}


def compare(checkout: pathlib.Path, old: Tree, new: Tree) -> Report:
    directories: dict[str, list[str]] = load(checkout / DIRECTORIES)
    if not directories:
        raise not_found("directories", checkout / DIRECTORIES)
    reasons = explanations(checkout / EXPLANATIONS)
    ours = martlet.inventory(checkout)
    ours["directories"] = {path: "" for paths in directories.values() for path in paths}
    our_messages = martlet.all_messages(checkout)
    before = inventory(old, ours, our_messages)
    after = inventory(new, ours, our_messages)

    def is_compared(section: str, name: str) -> bool:
        return section in after and (new.is_full or name.partition(".")[0] not in OTHER_PACKAGES)

    differences = []
    for section in (section for section in SECTIONS if section in after):
        for name in sorted(ours[section].keys() | after[section].keys()):
            our = ours[section].get(name)
            their = after[section].get(name)
            if our != their and is_compared(section, name):
                change = "missing" if our is None else "removed" if their is None else "changed"
                reason = reasons.pop((section, name, change), None)
                previous = before.get(section, {}).get(name)
                differences.append(Difference(section, name, change, our, previous, their, reason))
    differences += [Difference(section, name, "stale") for section, name, _ in reasons if is_compared(section, name)]

    not_compared = [section for section in SECTIONS if section not in after]
    if not new.is_full:
        not_compared.append(f"the API packages {', '.join(OTHER_PACKAGES)}")
    if not (old.is_full and new.is_full):
        not_compared.append(f"files outside {API}")
    return Report(
        compared={section: len(after[section]) for section in SECTIONS if section in after},
        not_compared=not_compared,
        unexplained=[difference for difference in differences if difference.reason is None],
        explained=[difference for difference in differences if difference.reason is not None],
        changed_files=changes_by_directory(old, new, directories),
    )
