"""The custom resource of the mix: a large schema with defaults, patterns, keyed lists and CEL rules."""

from random import Random

from mix.objects import Application, Object, condition, new, word, words

GROUP = "bench.example"
VERSION = f"{GROUP}/v1"
COMPONENTS = [f"component{number}" for number in range(40)]
OPTIONS = [f"option{number}" for number in range(18)]
TEXT = {"type": "string", "maxLength": 200}
NAME = {"type": "string", "maxLength": 63, "pattern": "^[a-z][a-z0-9-]*$"}
COUNT = {"type": "integer", "minimum": 0}


def struct(fields: Object, *rules: str) -> Object:
    described = {name: schema | {"description": f"Configures {name}. " * 8} for name, schema in fields.items()}
    return {"type": "object", "properties": described, "x-kubernetes-validations": [{"rule": rule} for rule in rules]}


def list_by(key: str, item: Object) -> Object:
    return {"type": "array", "maxItems": 32, "items": item | {"required": [key]}, "x-kubernetes-list-type": "map",
            "x-kubernetes-list-map-keys": [key]}


def definition() -> Object:
    component = struct({"enabled": {"type": "boolean", "default": True}, "image": NAME, **dict.fromkeys(OPTIONS, TEXT)},
                       "!self.enabled || has(self.image)")
    user = struct({"name": NAME, "connections": COUNT | {"default": 10}}, "!self.name.startsWith('system-')")
    spec = struct({"engine": NAME, "storage": COUNT, "users": list_by("name", user),
                   "parameters": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
                   **dict.fromkeys(COMPONENTS, component)},
                  "self.engine == oldSelf.engine", "self.users.all(user, user.connections <= 100)")
    status = struct({"conditions": list_by("type", struct(dict.fromkeys(condition("", 0), TEXT))), "position": COUNT,
                     "members": {"type": "array", "items": struct({"name": NAME, "role": TEXT})}})
    return new("apiextensions.k8s.io/v1", "CustomResourceDefinition", f"databases.{GROUP}", spec={
        "group": GROUP, "scope": "Namespaced", "names": {"kind": "Database", "plural": "databases"},
        "versions": [{"name": "v1", "served": True, "storage": True, "subresources": {"status": {}},
                      "schema": {"openAPIV3Schema": struct({"spec": spec, "status": status})}}]})


def database(application: Application, storage: int = 0) -> Object:
    random = Random(application.name)
    components = {name: {"image": word(random)} | {option: word(random) for option in random.sample(OPTIONS, 12)}
                  for name in random.sample(COMPONENTS, 6)}
    return application.new(VERSION, "Database", spec={
        "engine": word(random), "storage": storage, "users": [{"name": name} for name in words(random, 2, 8)],
        "parameters": {key: word(random) for key in words(random, 4, 16)}, **components})


def status(step: int) -> Object:
    return {"position": step, "members": [{"name": f"member-{number}", "role": "replica"} for number in range(9)],
            "conditions": [condition("Ready", 0), condition("Replicating", 0), condition("BackedUp", step)]}
