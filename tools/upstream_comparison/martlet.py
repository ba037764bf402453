"""Reads what Martlet has from a checkout. test_reference.py keeps the reference pages equal to the binary."""

import pathlib
import re

from .source import Entries, Messages, describe_gate, message_bodies, messages, not_found, read, required, search

SCHEMA = "proto/kubernetes"
GATES = "Sources/Wire/Kubernetes/Features/FeatureGate+Table.swift"
VERSION = "Sources/Wire/Kubernetes/KubernetesVersion.swift"
FILTERS = "Sources/Server/Scheduling/SchedulerEngine/Filters/FilterStatus.swift"
PLUGINS = "docs/reference/admission-plugins.md"
FLAGS = "docs/reference/kubernetes-flags.md"
GATE_STATES = {
    "alpha": "alpha off",
    "betaOff": "beta off",
    "beta": "beta on",
    "stable": "stable on",
    "locked": "stable on locked",
}


def packages(root: pathlib.Path) -> dict[str, pathlib.Path]:
    return {path.stem.replace("_", "."): path for path in (root / SCHEMA).glob("*.proto")}


def all_messages(root: pathlib.Path) -> Messages:
    return {
        name: fields for package, path in packages(root).items() for name, fields in messages(path, package).items()
    }


def schema(root: pathlib.Path) -> dict[str, Entries]:
    """Returns the sections that come from the .proto files."""
    sections: dict[str, Entries] = {"resources": {}, "subresources": {}, "fields": {}}
    for message, fields in all_messages(root).items():
        sections["fields"] |= {f"{message}.{name}": field.description for name, field in fields.items()}
    for package, path in packages(root).items():
        for kind, body in message_bodies(path).items():
            if "(martlet.schema.resource)" in body:
                scope = "namespaced" if re.search(r"namespaced:\s+true", body) else "cluster-scoped"
                sections["resources"][f"{package}.{kind}"] = scope
                for name in re.findall(r'subresources\s+\{\s+name:\s+"(\w+)"', body):
                    sections["subresources"][f"{package}.{kind}/{name}"] = ""
    return {name: required(entries, name, root / SCHEMA) for name, entries in sections.items()}


def served_state(row: list[str], served: int) -> list[str]:
    """Replaces a gate's history with its stage and default. Returns nothing if only later versions have the gate."""
    history = [word.split(":") for word in row if ":" in word]
    if not history:
        return row
    stages = [stage for minor, stage in history if int(minor) <= served]
    return [row[0], *GATE_STATES[stages[-1]].split()] if stages else []


def gates(path: pathlib.Path, served: int) -> Entries:
    rows = [line.split() for line in search(r'(?s)let table[^=]*= """(.*?)"""', path, "gates").strip().splitlines()]
    rows = [state for row in rows if (state := served_state(row, served))]
    if not rows or any(len(row) < 3 for row in rows):
        raise not_found("rows of the form NAME STAGE DEFAULT", path)
    return {row[0]: describe_gate(row[1], row[2] == "on", "locked" in row[3:]) for row in rows}


def filters(path: pathlib.Path) -> Entries:
    names = search(r"(?s)enum FilterPlugin\b.*?var name: String \{(.*?)\}", path, "filters")
    return required(dict.fromkeys(re.findall(r'"(\w+)"', names), ""), "filters", path)


def plugins(path: pathlib.Path) -> Entries:
    return required(dict(re.findall(r"(?m)^\| (\w+) \| (on|off) \|", read(path, "plugins"))), "plugins", path)


def flags(path: pathlib.Path) -> Entries:
    return required(dict.fromkeys(re.findall(r"(?m)^\| `(--[\w-]+)` \|", read(path, "flags")), ""), "flags", path)


def inventory(root: pathlib.Path) -> dict[str, Entries]:
    return schema(root) | {
        "gates": gates(root / GATES, int(search(r"let minor: Int = (\d+)", root / VERSION, "version"))),
        "plugins": plugins(root / PLUGINS),
        "filters": filters(root / FILTERS),
        "flags": flags(root / FLAGS),
    }
