"""Seeded structural schemas, changes of them, and values that mostly fit them."""

import copy

NAMES = ["a", "b", "c"]
#: The last two differ only in their normal form.
TEXTS = ["x", "y", "zz", "", "\xe9", "e\u0301"]
SCALARS = {"string": TEXTS, "integer": [0, 1, 2, 7], "number": [0, 1, 1.5, 2.0], "boolean": [True, False]}
LIMITS = {
    "string": [{"enum": ["x", "y", "\xe9"]}, {"maxLength": 1}, {"minLength": 1}, {"pattern": "^[xz]"}],
    "integer": [{"minimum": 1}, {"maximum": 2}, {"enum": [1, 2]}],
    "number": [{"minimum": 1}, {"multipleOf": 0.5}],
    "boolean": [{"enum": [True]}],
    "array": [{"maxItems": 2}, {"minItems": 1}],
    "object": [{"maxProperties": 2}, {"minProperties": 1}],
}
RULES = {"string": "self != 'y'", "integer": "self != 2", "array": "size(self) != 3"}
FREE, EITHER = "x-kubernetes-preserve-unknown-fields", "x-kubernetes-int-or-string"
LIST_TYPE, MAP_TYPE = "x-kubernetes-list-type", "x-kubernetes-map-type"


def alternative(properties, chance):
    name = chance.choice(sorted(properties))
    limits = LIMITS.get(properties[name].get("type"))
    return {"properties": {name: chance.choice(limits)}} if limits and chance.random() < 0.7 else {"required": [name]}


def structure(chance, depth):
    properties = {name: schema(chance, depth - 1) for name in chance.sample(NAMES, chance.randint(1, 3))}
    node = {"type": "object", "properties": properties}
    if chance.random() < 0.35:
        word = chance.choice(["oneOf", "oneOf", "anyOf", "anyOf", "allOf", "not"])
        options = [alternative(properties, chance) for _ in range(2)]
        node[word] = options[0] if word == "not" else options
    extras = [{"required": [min(properties)]}, {MAP_TYPE: "atomic"}, {FREE: True}]
    return node | (chance.choice(extras) if chance.random() < 0.25 else {})


def keyed_list(chance, depth):
    item = {"type": "object", "properties": {"k": {"type": "string"}, "a": schema(chance, depth - 1)}}
    if chance.random() < 0.3:
        item["properties"]["k"]["default"] = "x"
    else:
        item["required"] = ["k"]
    return {"type": "array", "items": item, LIST_TYPE: "map", "x-kubernetes-list-map-keys": ["k"]}


def schema(chance, depth):
    shapes = [lambda: {"type": chance.choice(sorted(SCALARS))}] * 5 + [
        lambda: chance.choice([{EITHER: True}, {FREE: True}, {"type": "object", FREE: True}]),
        lambda: {"type": "array", "items": {"type": "string"}, LIST_TYPE: "set"},
    ]
    if depth > 0:
        shapes += [lambda: structure(chance, depth), lambda: keyed_list(chance, depth)] * 2 + [
            lambda: {"type": "array", "items": schema(chance, depth - 1)},
            lambda: {"type": "object", "additionalProperties": schema(chance, depth - 1)},
        ]
    node = chance.choice(shapes)()
    for _ in range(chance.randint(0, 2)):
        adjust(node, chance)
    return node


def adjust(node, chance):
    """Changes a schema's default, limits or way of merging."""
    kind, way = node.get("type"), chance.choice(["default", "default", "nullable", "limit", "rule", "plain", "atomic"])
    if way == "default":
        node["default"] = value(node, chance, mistakes=0)
    elif way == "nullable":
        node["nullable"] = not node.get("nullable")
    elif way == "atomic" and kind == "object":
        node[MAP_TYPE] = "granular" if node.get(MAP_TYPE) == "atomic" else "atomic"
    elif way != "atomic":
        node.pop("default", None)
        if way == "limit" and kind:
            node.update(chance.choice(LIMITS[kind]))
        elif way == "rule" and kind in RULES:
            node["x-kubernetes-validations"] = [{"rule": RULES[kind]}]


def structures(node):
    if "properties" in node:
        yield node
    for inner in [*node.get("properties", {}).values(), node.get("items"), node.get("additionalProperties")]:
        yield from structures(inner) if inner else ()


def changed(node, chance):
    """Returns a schema in which one field is new, gone, replaced or adjusted."""
    node = copy.deepcopy(node)
    properties, name = chance.choice(list(structures(node)))["properties"], chance.choice(NAMES)
    if name not in properties or chance.random() < 0.1:
        properties[name] = schema(chance, 1)
    elif chance.random() < 0.2:
        del properties[name]
    else:
        adjust(properties[name], chance)
    return node


def value(node, chance, mistakes=0.04):
    if chance.random() < mistakes * (6 if node.get("nullable") else 1):
        return None if node.get("nullable") else chance.choice([None, None, None, "x", 1, {"d": 1}, []])
    kind = node.get("type")
    if kind in SCALARS:
        return chance.choice(node.get("enum", []) * 3 + SCALARS[kind])
    if kind == "array":
        return [value(node["items"], chance, mistakes) for _ in range(chance.choice([0, 1, 1, 2, 2, 3]))]
    if "properties" in node:
        names = [name for name in node["properties"] if name in node.get("required", ()) or chance.random() < 0.6]
        return {name: value(node["properties"][name], chance, mistakes) for name in names}
    if "additionalProperties" in node:
        keys = chance.sample([text for text in TEXTS if text], chance.randint(0, 2))
        return {key: value(node["additionalProperties"], chance, mistakes) for key in keys}
    if EITHER in node:
        return chance.choice([1, "x"])
    return chance.choice([{}, {"a": 1}, {"a": {"b": 1}}, {"b": [1]}, {"b": None}] + ([] if kind else [1, [1]]))
