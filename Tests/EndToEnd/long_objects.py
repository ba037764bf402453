"""Objects with long lists, maps and strings. The OpenAPI schema names them; long_objects.yaml has valid values."""

import base64
import dataclasses
import functools
import json
import os
import pathlib
import subprocess

import yaml

import extremes
from extremes import type_of, version_path

DATA = yaml.safe_load(pathlib.Path(__file__).with_suffix(".yaml").read_text())
VALUES = {**extremes.DATA["skeletons"], **DATA["values"]}
#: A long string has this many characters for each element of a long list.
CHARACTERS = 32
SCALARS = {"string": "a#", "integer": "<#>", "number": 1, "boolean": True}


def bases():
    """A valid object of each kind, by its title. Kinds that long_objects.yaml lacks are taken from extremes.yaml."""
    found = {title: {"kind": title.split("/")[0], **base} for title, base in DATA["bases"].items()}
    for base in (base for group in extremes.BASES.values() for base in group):
        if all((version_path(base), base["kind"]) != (version_path(other), other["kind"]) for other in found.values()):
            suffix = version_path(base).removeprefix("/apis") if base["kind"] in found else ""
            found[base["kind"] + suffix] = {key: value for key, value in base.items() if key != "only"}
    return found


BASES = bases()


@dataclasses.dataclass
class Field:
    """A list, map or string in the base `title`."""

    title: str
    #: The keys that lead to it, each with the value to use if it is missing.
    steps: tuple
    #: `Container.env`
    declaration: str
    #: "list", "map", "string", or "key" for the key of a map.
    shape: str
    #: A value with one element, whose number is still a placeholder.
    pattern: object
    #: Whether it is in a template or in metadata, which many kinds have.
    is_shared: bool

    @functools.cached_property
    def name(self):
        return f"{self.title}:" + ".".join(str(key) for key, _ in self.steps) + (".KEY" if self.shape == "key" else "")

    @property
    def subresource(self):
        if self.steps[0][0] == "status":
            return "/status"
        return "/ephemeralcontainers" if ":spec.ephemeralContainers" in self.name else ""

    def lengthen(self, tree, length):
        for key, default in self.steps:
            parent = tree
            tree = tree[key] if isinstance(tree, list) else tree.setdefault(key, json.loads(json.dumps(default)))
        if self.shape == "list":
            tree += [one[0] for one in numbered(self.pattern, range(2, length + 1))]
        elif self.shape == "map":
            for one in numbered(self.pattern, range(2, length + 1)):
                tree.update(one)
        elif self.shape == "key":
            tree["a" * length * CHARACTERS] = next(iter(tree.values()))
        else:
            start, unit, end = DATA["strings"].get(self.declaration) or DATA["strings"].get(key, ["", "a", ""])
            parent[key] = start + "".join(numbered(unit, range(length * CHARACTERS // len(unit)))) + end


def numbered(pattern, numbers):
    text = json.dumps(pattern).replace('"<#>"', "#")
    if isinstance(pattern, str) and "#" not in text and "<IP>" not in text:
        return [pattern] * len(numbers)
    copies = (text.replace("#", str(n)).replace("<IP>", f"198.18.{n // 256 % 256}.{n % 256}") for n in numbers)
    return json.loads(f"[{','.join(copies)}]")


class Schemas:
    """The types of one API version."""

    def __init__(self, schemas, values):
        self.schemas = schemas
        self.values = {**VALUES, **values}

    def resolve(self, schema):
        name = type_of(schema)
        return (name.rsplit(".", 1)[1], self.schemas[name]) if name else ("", schema)

    def pattern(self, schema, declaration=""):
        """A valid value, with placeholders for what differs between the elements of a list."""
        name, schema = self.resolve(schema)
        if declaration in self.values or name in self.values:
            return self.values.get(declaration, self.values.get(name))
        if schema.get("type") == "array":
            return [self.pattern(schema["items"])]
        if isinstance(entry := schema.get("additionalProperties"), dict):
            return {"example.com/a#" if "Quantity" in str(entry) else "a#": self.pattern(entry)}
        if schema.get("format") == "byte":
            return "aaaa"
        if schema.get("type") in SCALARS:
            return schema.get("enum", [SCALARS[schema["type"]]])[0]
        required = [key for key in schema.get("properties", {}) if key in ("name", *schema.get("required", []))]
        return {key: self.pattern(schema["properties"][key], f"{name}.{key}") for key in required}

    def fields(self, title, schema, present, steps=(), declaration="", entered=()):
        """Yields the fields in a value, outer ones first. Of a list or a map, it enters the first element."""
        name, resolved = self.resolve(schema)
        if name and name in entered:
            return
        entered = (*entered, name)

        def field(shape):
            is_shared = any(one.endswith(("TemplateSpec", "ObjectMeta")) for one in entered)
            return Field(title, steps, declaration, shape, self.pattern(schema, declaration), is_shared)

        def enter(key, inner, value, declared):
            return self.fields(title, inner, value, (*steps, (key, value)), declared, entered)

        if resolved.get("type") == "array":
            yield field("list")
            yield from enter(0, resolved["items"], present[0], declaration + ".*")
        elif resolved.get("type") == "string" or name in ("Quantity", "IntOrString"):
            declaration = name or declaration
            yield field("string")
        elif "properties" in resolved:
            for key, inner in resolved["properties"].items():
                declared = f"{name or declaration}.{key}"
                value = present[key] if key in present else numbered(self.pattern(inner, declared), [1])[0]
                yield from enter(key, inner, value, declared)
        elif isinstance(present, dict) and present:
            yield field("map")
            yield field("key")
            if isinstance(entry := resolved.get("additionalProperties"), dict):
                key = next(iter(present))
                yield from enter(key, entry, present[key], declaration + ".*")


def content(title):
    base = BASES[title]
    tree = {key: value for key, value in base.items() if key not in (*extremes.SETTINGS, "values", "exists")}
    tree["apiVersion"] = version_path(base).split("/", 2)[2]
    tree["metadata"] = {"name": base.get("name", "NAME"), **base.get("metadata", {})}
    return json.loads(json.dumps(tree))


def fields_of(title, schemas):
    kind = BASES[title]["kind"]
    types = Schemas(schemas, BASES[title].get("values", {}))
    return list(types.fields(title, extremes.find(schemas, kind), content(title), declaration=kind))


def with_companions(chosen, fields):
    """Adds the fields that the elements of the chosen ones refer to, such as the volumes of mounts."""
    found = {field.name: field for field in chosen}
    for field in chosen:
        for declaration in DATA["companions"].get(field.declaration, []):
            candidates = [other for other in fields[field.title] if other.declaration == declaration]
            nearest = max(candidates, key=lambda other: len(os.path.commonprefix([other.name, field.name])))
            found[nearest.name] = nearest
    return list(found.values())


def build(title, fields, length, name):
    """The base `title`, in which `fields` are long."""
    tree = content(title)
    for field in fields:
        field.lengthen(tree, length)
    return json.loads(json.dumps(tree).replace("NAME", name).replace("REQUEST", signing_request()))


@functools.cache
def signing_request():
    words = ["openssl", "req", "-new", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null", "-subj", "/CN=a"]
    return base64.b64encode(subprocess.run(words, check=True, capture_output=True).stdout).decode()
