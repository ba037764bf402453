"""CEL expressions have the same values in the admission policies of kube-apiserver and of Martlet."""

import pathlib
import random
import re

from seeds import seeds
from twins import Request, Twins, send
from upstream import MixedCluster, needs_kubernetes
from waiting import eventually

LINES = pathlib.Path(__file__).with_name("twin-expressions.txt").read_text().splitlines()
FORMATS_PER_SEED = 10
#: Blocks in which Go's and Swift's versions of Unicode have the same characters.
CODE_POINTS = [range(0x80), range(0x80, 0x400), range(0x2000, 0x2070)]


def random_format(chance: random.Random) -> str:
    """A call of `format` with numbers of any size, numbers close to a tie, and characters of any category."""
    decimals = chance.randint(0, 20)
    tie = (chance.randrange(10 ** min(decimals + 4, 15)) + 0.5) / 10**decimals
    number = chance.choice([-1, 1]) * chance.random() * 10.0 ** chance.randint(-30, 30)
    text = "".join(f"\\u{chance.choice(chance.choice(CODE_POINTS)):04x}" for _ in range(4))
    clauses = f"%.{decimals}f %.{decimals}f %.{decimals}e %s %s"
    return f"'{clauses}'.format([{tie!r}, {number!r}, {number!r}, [{number!r}], ['{text}']])"


CHANCES = [random.Random(seed) for seed in seeds([1])]
EXPRESSIONS = [
    *(line for line in LINES if line and not line.startswith("#")),
    *(random_format(chance) for chance in CHANCES for _ in range(FORMATS_PER_SEED)),
]
#: docs/reference/api-differences.md lists them.
DIFFERENT = {
    "int('x')",
    "'%f'.format([1])",
    "'%d%%'.format([1, 2])",
    "double('1_0')",
    "{'a': 1, 'a': 2}",
    r"'α'.matches('\\p{Greek}')",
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
