"""CEL expressions have the same values in the admission policies of kube-apiserver and of Martlet."""

import json
import pathlib
import random
import re

from seeds import seeds
from twins import Request, Twins, send
from upstream import MixedCluster, needs_kubernetes
from waiting import eventually

LINES = pathlib.Path(__file__).with_name("twin-expressions.txt").read_text().splitlines()
FORMATS_PER_SEED = 10
QUANTITIES_PER_SEED = 20
#: The last block has characters of Unicode 15.1, which Go lacks.
CODE_POINTS = [range(0x80), range(0x80, 0x400), range(0x2000, 0x2070), range(0x2FF0, 0x3000)]


def random_format(chance: random.Random) -> str:
    """A call of `format` with numbers of any size, numbers close to a tie, and characters of any category."""
    decimals = chance.randint(0, 20)
    tie = (chance.randrange(10 ** min(decimals + 4, 15)) + 0.5) / 10**decimals
    number = chance.choice([-1, 1]) * chance.random() * 10.0 ** chance.randint(-30, 30)
    text = "".join(f"\\u{chance.choice(chance.choice(CODE_POINTS)):04x}" for _ in range(4))
    clauses = f"%.{decimals}f %.{decimals}f %.{decimals}e %s %s"
    return f"'{clauses}'.format([{tie!r}, {number!r}, {number!r}, [{number!r}], ['{text}']])"


def random_amounts(chance: random.Random) -> str:
    """Conversions of two quantities, their sum, their difference and a duration, with few or many digits."""

    def number(whole: list[int], fraction: list[int]) -> str:
        decimals = chance.choice(fraction)
        digits = str(chance.randrange(10 ** chance.choice(whole)))
        return digits + (f".{chance.randrange(10**decimals):0{decimals}}" if decimals else "")

    suffixes = ["", "n", "m", "k", "E", "Ki", "Gi", "Ei", "e-12", "e2"]
    a, b = (f"quantity('{number([0, 1, 3, 18], [0, 0, 1, 10])}{chance.choice(suffixes)}')" for _ in range(2))
    amounts = f"[{a}, {b}, {a}.add({b}), {a}.sub({b})].map(q, string(q.asApproximateFloat()) + string(q.isInteger()))"
    return f"{amounts} + [string(duration('{number([1, 6], [3, 9, 22])}{chance.choice('hms')}'))]"


CHANCES = [random.Random(seed) for seed in seeds([1])]
EXPRESSIONS = [
    *(line for line in LINES if line and not line.startswith("#")),
    *(random_format(chance) for chance in CHANCES for _ in range(FORMATS_PER_SEED)),
    *(random_amounts(chance) for chance in CHANCES for _ in range(QUANTITIES_PER_SEED)),
]
#: docs/reference/api-differences.md lists them.
DIFFERENT = {
    "double('1_0')",
    "{'a': 1, 'a': 2}",
}
#: Kubernetes accepts these functions from v1.35 on.
NEWER = {text for text in EXPRESSIONS if re.search(r"\]\.(slice|flatten|distinct|sort|reverse)|lists\.range", text)}
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}


def add_policy(cluster: MixedCluster, name: str, expression: str) -> bool:
    """It rejects objects with the label `name`, and its message has the value. Returns whether it compiles."""
    spec = {
        "matchConstraints": {"resourceRules": [RULE], "objectSelector": {"matchLabels": {name: ""}}},
        "validations": [{"expression": "false", "messageExpression": f"'<%s>'.format([dyn({expression})])"}],
    }
    metadata = {"name": name}
    body = {"metadata": metadata, "spec": spec}
    policy = send(cluster, Request("POST", f"{ADMISSION}/validatingadmissionpolicies", body))
    assert policy.status in (201, 422), policy
    if policy.status == 201:
        binding = {"metadata": metadata, "spec": {"policyName": name, "validationActions": ["Deny"]}}
        cluster.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings", binding)
    return policy.status == 201


def value(cluster: MixedCluster, name: str) -> str:
    body = {"metadata": {"name": "a", "labels": {name: ""}}}
    path = "/api/v1/namespaces/default/configmaps?dryRun=All"
    message = eventually(lambda: cluster.request("POST", path, body)[1]["message"]).partition("denied request: ")[2]
    return "an error" if message == "failed expression: false" else message


def values(cluster: MixedCluster) -> list[str]:
    compiles = {f"e{number}": add_policy(cluster, f"e{number}", text) for number, text in enumerate(EXPRESSIONS)}
    return [value(cluster, name) if is_valid else "invalid" for name, is_valid in compiles.items()]


@needs_kubernetes
def test_expressions_have_the_same_values(tmp_path):
    twins = Twins(tmp_path)
    try:
        minor = int(twins.clusters[0].get("/version")["minor"].rstrip("+"))
        results = list(zip(EXPRESSIONS, *map(values, twins.clusters), strict=True))
    finally:
        twins.close()
    assert sum(theirs.startswith("<") for _, theirs, _ in results) > 0.8 * len(results)
    different = DIFFERENT | NEWER if minor < 35 else DIFFERENT
    faults = [
        f"{text}: {theirs} in Kubernetes, {ours} in Martlet"
        for text, theirs, ours in results
        if (theirs != ours) != (text in different)
    ]
    assert not faults, "\n".join(faults)


@needs_kubernetes
def test_rules_read_the_same_fields(tmp_path):
    rule = {"x-kubernetes-validations": [{"rule": "self == self"}]}
    fields = {
        "count": {"type": "integer", **rule},
        "port": {"x-kubernetes-int-or-string": True, "maxLength": 9, **rule},
        "key": {"type": "string", "format": "byte", "maxLength": 9, **rule},
        "plain": {"type": "integer", "default": 1.0},
    }
    spec = {"type": "object", "properties": fields, "x-kubernetes-validations": [{"rule": "self.plain == 1"}]}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    definition = {"group": "example.com", "scope": "Cluster", "names": {"plural": "ponds", "kind": "Pond"}}
    definition["versions"] = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    path = "/apis/example.com/v1/ponds"
    twins = Twins(tmp_path)
    try:
        body = {"metadata": {"name": "ponds.example.com"}, "spec": definition}
        twins.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", body)
        eventually(lambda: all(response.status == 200 for response in twins.send(Request("GET", path))))
        for spec, content_type, status in [
            ({"count": 1, "port": 1, "key": "YWI="}, "application/json", 201),
            ({"count": 1.0, "port": 1.0}, "application/yaml", 201),
            ({"count": 1.0}, "application/json", 422),
            ({"port": 1.0}, "application/json", 422),
            ({"key": "YW+/"}, "application/json", 422),
        ]:
            pond = json.dumps({"apiVersion": "example.com/v1", "kind": "Pond", "metadata": {"name": "a"}, "spec": spec})
            text = ("# YAML\n" if content_type.endswith("yaml") else "") + pond
            theirs, ours = twins.send(Request("POST", path + "?dryRun=All", text.encode(), content_type))
            assert (theirs.status, ours.status) == (status, status), (theirs.body, ours.body)
            their_reason, our_reason = (one.body.get("message", "").rpartition('": ')[2] for one in (theirs, ours))
            assert our_reason == their_reason
    finally:
        twins.close()
