"""Objects in which numbers are as large or as small as their types allow. The OpenAPI schema names the numbers."""

import copy
import json
import pathlib
import re

import yaml

DATA = yaml.safe_load(pathlib.Path(__file__).with_suffix(".yaml").read_text())
#: Lists of objects by the name of a group. Besides its content, each object has:
#: `path` of its collection; `name`, if it needs a certain one; `then`, another object that makes use of it;
#: `alone`, if it hides the following ones and is deleted before them; `only`, a pattern for the fields to vary.
BASES = DATA["bases"]
SETTINGS = ("path", "name", "then", "alone", "only")
#: Matches the numbers that no request can store, by kind and field.
NEVER_STORED = re.compile("|".join(DATA["never stored"]))
NUMBERS = {
    "int32": [2**31 - 1, -(2**31)],
    "int64": [2**63 - 1, -(2**63)],
    "double": [1.7e308, -1.7e308],
}
NAMED = {
    "Quantity": [str(2**63 - 1), "1000e1073741824", f"-{2**63 - 1}"],
    "IntOrString": [2**31 - 1, f"{2**63 - 1}%"],
    "Duration": ["2562047h47m16s", "-2562047h47m16s"],
    "Time": ["9999-12-31T23:59:59-05:00", "0001-01-01T00:00:01Z"],
    "MicroTime": ["9999-12-31T23:59:59.999999-05:00", "0001-01-01T00:00:01.000000Z"],
}
#: A device class offers the last one.
RESOURCES = ["cpu", "memory", "storage", "example.com/gpu"]
EACH = "*"
#: The numbers of a template are those of a pod, a job or a claim. Of metadata, only the generation is the client's.
COVERED_ELSEWHERE = ("TemplateSpec", "ObjectMeta")


def type_of(schema):
    reference = schema.get("$ref") or schema.get("allOf", [{}])[0].get("$ref")
    return reference and reference.rsplit("/", 1)[1]


def skeleton(schema):
    """A valid value for a field that a base lacks. A list has one element."""
    if schema.get("type") == "array":
        return [skeleton(schema["items"])]
    return DATA["skeletons"].get((type_of(schema) or "").rsplit(".", 1)[-1], {})


def numbers(schemas, schema, present, steps=(), entered=()):
    """Yields the way to each number with its extreme values. A step is a key with the value to use if it is missing."""
    if name := type_of(schema):
        if values := NAMED.get(name.rsplit(".", 1)[1]):
            yield steps, values
        elif not name.endswith(COVERED_ELSEWHERE) and name not in entered:
            yield from numbers(schemas, schemas[name], present, steps, (*entered, name))
    elif schema.get("type") in ("integer", "number"):
        yield steps, NUMBERS[schema.get("format", "int64")]
    elif schema.get("type") == "array":
        yield from numbers(schemas, schema["items"], present[0], (*steps, (EACH, None)), entered)
        for index, element in enumerate(present if len(present) > 1 else []):
            yield from numbers(schemas, schema["items"], element, (*steps, (index, None)), entered)
    else:
        fields = schema.get("properties", {})
        if isinstance(entry := schema.get("additionalProperties"), dict):
            fields = dict.fromkeys(RESOURCES if "Quantity" in str(entry) else ["a"], entry)
        for field, inner in fields.items():
            value = present.get(field, skeleton(inner))
            yield from numbers(schemas, inner, value, (*steps, (field, value)), entered)


def assign(tree, steps, value):
    (key, default), rest = steps[0], steps[1:]
    for place in range(len(tree)) if key == EACH else [key]:
        if not rest:
            tree[place] = value
        else:
            assign(tree.setdefault(key, copy.deepcopy(default)) if isinstance(tree, dict) else tree[place], rest, value)


def schemas_of(plane, version_path):
    return plane.get("/openapi/v3" + version_path)["components"]["schemas"]


def find(schemas, kind):
    return next(schema for name, schema in schemas.items() if name.endswith("." + kind))


def version_path(base):
    parts = base["path"].split("/")
    return "/".join(parts[: 3 if parts[1] == "api" else 4])


def changes(plane, base):
    """Yields a field, the way to it and a value for each extreme value of each number of a kind."""
    schemas = schemas_of(plane, version_path(base))
    for steps, values in numbers(schemas, find(schemas, base["kind"]), changed(base, [])):
        field = ".".join(EACH if isinstance(key, int) else key for key, _ in steps)
        for value in values if re.search(base.get("only", ""), field) else []:
            yield field, steps, value


def mixtures(plane, base, chance, count):
    """Yields objects in which a few or most numbers are extreme, zero or next to zero. Most of them are invalid."""
    schemas = schemas_of(plane, version_path(base))
    fields = list(numbers(schemas, find(schemas, base["kind"]), changed(base, [])))
    for _ in range(count):
        share, chosen = chance.choice([2 / len(fields), 0.3, 0.9]), []
        for steps, values in fields:
            is_time = values in (NAMED["Time"], NAMED["MicroTime"], NAMED["Duration"])
            if chance.random() < share:
                chosen.append((None, steps, chance.choice(values + ([] if is_time else [0, 1, -1]))))
        yield changed(base, chosen)


def changed(base, chosen):
    """The object of a base with some of its `changes`."""
    tree = json.loads(json.dumps({key: value for key, value in base.items() if key not in SETTINGS}))
    for _, steps, value in chosen:
        assign(tree, steps, value)
    return tree
